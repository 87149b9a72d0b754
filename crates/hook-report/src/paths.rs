//! Finds the file that a tool means.

use percent_encoding::percent_decode_str;

/// Directories whose files are not in the repository.
const GENERATED: [&str; 3] = [".git", ".terraform", ".terragrunt-cache"];

/// The files that a hook saw.
pub struct Checkout<'a> {
    /// The absolute paths at which the hook may have seen the root of the repository.
    pub roots: Vec<String>,
    /// The workspace's directory, relative to that root.
    pub directory: String,
    /// Whether the hook ran in a copy of a Terragrunt unit, whose other files come from its source.
    pub is_unit: bool,
    /// Whether a path, relative to the root, is a file.
    pub is_file: &'a dyn Fn(&str) -> bool,
}

/// Where a URI leads.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Located {
    /// A file of the repository, relative to its root.
    Inside(String),
    /// Anything else, in the form to show.
    Elsewhere(String),
}

impl Checkout<'_> {
    /// `base` is the URI of the location's `uriBaseId`, if the report defines it.
    pub(crate) fn locate(&self, uri: &str, base: Option<&str>) -> Located {
        let path = path_of(uri);
        let path = match base.map(path_of) {
            Some(base) if !path.starts_with('/') => format!("{}/{path}", base.trim_end_matches('/')),
            _ => path,
        };
        // Checkov drops the first slash of an absolute path, and adds one to a relative path.
        let bare = path.trim_start_matches('/');
        let in_root =
            self.roots.iter().find_map(|root| bare.strip_prefix(root.trim_matches('/'))?.strip_prefix('/'));
        let found = match in_root {
            Some(inside) => text::path::resolve("", inside).filter(|path| (self.is_file)(path)),
            None => self.search(bare),
        };
        match found {
            Some(found) if !found.split('/').any(|part| GENERATED.contains(&part)) => Located::Inside(found),
            _ => Located::Elsewhere(in_root.unwrap_or(&path).to_owned()),
        }
    }

    /// Tries the workspace's directory, and then those above it: Checkov drops the `../` of a module's path.
    fn search(&self, path: &str) -> Option<String> {
        let above = |directory: &&str| {
            (!directory.is_empty() && !self.is_unit).then(|| directory.rfind('/').unwrap_or_default())
        };
        std::iter::successors(Some(self.directory.as_str()), |directory| {
            Some(&directory[..above(directory)?])
        })
        .filter_map(|directory| text::path::resolve(directory, path))
        .find(|path| (self.is_file)(path))
    }
}

fn path_of(uri: &str) -> String {
    let path = ["file://localhost", "file://", "file:"].iter().find_map(|scheme| uri.strip_prefix(scheme));
    percent_decode_str(path.unwrap_or(uri)).decode_utf8_lossy().into_owned()
}
