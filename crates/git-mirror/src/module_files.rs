//! Selects the files of a registry module from a commit, without I/O.
//!
//! Terraform unpacks a symbolic link in an archive as an empty file, so each link is replaced by its target.

use std::collections::BTreeMap;

use change_impact::is_configuration_file;
use text::matches_wildcard;

const MAX_BYTES: usize = 100 << 20;
const MAX_ENTRIES: usize = 20_000;
/// How many links one path may pass through, as in Linux.
const MAX_LINKS: usize = 40;
pub(crate) const MAX_PATH_BYTES: usize = 4096;

/// Why a directory cannot be packed as a complete module.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum Unpublishable {
    /// The directory is missing, or has no configuration.
    #[error("the commit has no Terraform files in {0:?}; check `path` and `tag_prefix`")]
    NoConfiguration(String),
    /// The repository does not hold the content of a path.
    #[error("{path:?} {problem}; commit it as an ordinary file, or add it to `exclude`")]
    Entry {
        /// The path, relative to the module.
        path: String,
        /// The problem, such as "is a submodule".
        problem: &'static str,
    },
    /// The module exceeds the size or file count limit.
    #[error("it has more than {} MiB or {MAX_ENTRIES} files; set `path` or `exclude`", MAX_BYTES >> 20)]
    TooLarge,
}

#[derive(Clone)]
pub(crate) struct File {
    pub(crate) object: String,
    pub(crate) size: usize,
    pub(crate) is_executable: bool,
}

pub(crate) enum Node {
    File(File),
    /// A symlink and its target, which is empty if it is too long.
    Link(String),
    Submodule,
}

/// All entries of a commit, by path.
pub(crate) type Listing = BTreeMap<String, Node>;

/// The files of a module, by their paths in it.
pub(crate) type Files = BTreeMap<String, File>;

pub(crate) fn select(listing: &Listing, directory: &str, exclude: &[String]) -> Result<Files, Unpublishable> {
    let (mut files, mut bytes, mut count) = (Files::new(), 0_usize, 0);
    // A path in the commit, its path in the module, and the number of links that led to it.
    let mut pending = Vec::from_iter(resolve(listing, directory).map(|root| (root, String::new(), 0)));
    while let Some((source, destination, links)) = pending.pop() {
        for (full, node) in within(listing, &source) {
            let rest = full[source.len()..].trim_start_matches('/');
            let path = format!("{destination}/{rest}").trim_matches('/').to_owned();
            let is_excluded = exclude.iter().any(|pattern| excludes(pattern, &path));
            // Links can repeat excluded entries without bound.
            count += usize::from(!is_excluded || links > 0);
            let refuse = |problem| Unpublishable::Entry { path: format!("{path:.200}"), problem };
            match node {
                _ if is_excluded || path.is_empty() => {}
                _ if !is_portable(&path) => return Err(refuse("has a name that cannot be unpacked safely")),
                Node::Submodule => return Err(refuse("is a submodule")),
                Node::Link(_) => {
                    let target = resolve(listing, full)
                        .ok_or_else(|| refuse("is a link to nothing in the repository"))?;
                    if links == MAX_LINKS || full.starts_with(&as_prefix(&target)) {
                        return Err(refuse("is a link that forms a cycle"));
                    }
                    pending.push((target, path, links + 1));
                }
                Node::File(file) => {
                    bytes = bytes.saturating_add(file.size);
                    files.insert(path, file.clone());
                }
            }
            if bytes > MAX_BYTES || count > MAX_ENTRIES {
                return Err(Unpublishable::TooLarge);
            }
        }
    }
    if !files.keys().any(|path| is_configuration_file(path)) {
        return Err(Unpublishable::NoConfiguration(format!("./{directory}")));
    }
    Ok(files)
}

/// Rejects Git LFS pointers and git-crypt files, which lack their real content.
pub(crate) fn check_content(path: &str, content: &[u8]) -> Result<(), Unpublishable> {
    // Every revision of the pointer format has these two keys within its first 1024 bytes.
    let is_pointer = content.trim_ascii_start().starts_with(b"version http")
        && content.windows(12).take(1024).any(|line| line == b"\noid sha256:");
    let problem = if is_pointer {
        "is stored in Git LFS"
    } else if content.starts_with(b"\0GITCRYPT\0") {
        "is encrypted by git-crypt"
    } else {
        return Ok(());
    };
    Err(Unpublishable::Entry { path: path.to_owned(), problem })
}

/// A pattern that matches a directory excludes everything in it.
fn excludes(pattern: &str, path: &str) -> bool {
    let pattern = pattern.trim_start_matches("./").trim_matches('/');
    let parents = path.match_indices('/').map(|(end, _)| &path[..end]);
    parents.chain([path]).any(|path| matches_wildcard(pattern, path))
}

fn is_portable(path: &str) -> bool {
    let is_special = |part: &str| matches!(part, "" | "." | "..") || part.eq_ignore_ascii_case(".git");
    path.len() < MAX_PATH_BYTES
        && !path.contains(char::REPLACEMENT_CHARACTER)
        && !path.split(['/', '\\']).any(is_special)
}

fn as_prefix(directory: &str) -> String {
    if directory.is_empty() { String::new() } else { format!("{directory}/") }
}

/// The entry at a path, or those below it.
fn within<'a>(listing: &'a Listing, path: &str) -> impl Iterator<Item = (&'a String, &'a Node)> + use<'a> {
    let prefix = as_prefix(path);
    let below = listing.range(prefix.clone()..).take_while(move |(path, _)| path.starts_with(&prefix));
    listing.get_key_value(path).into_iter().chain(below)
}

/// Follows the links in a path. `None` if it leaves the repository, loops or does not exist.
fn resolve(listing: &Listing, path: &str) -> Option<String> {
    let (mut remaining, mut resolved, mut links) = (Vec::from_iter(path.rsplit('/')), Vec::new(), 0);
    while let Some(part) = remaining.pop() {
        match part {
            "" | "." => {}
            ".." => resolved.truncate(resolved.len().checked_sub(1)?),
            name => {
                resolved.push(name);
                let current = resolved.join("/");
                within(listing, &current).next()?;
                let Some(Node::Link(target)) = listing.get(&current) else { continue };
                links += 1;
                if links > MAX_LINKS || target.is_empty() || target.starts_with('/') {
                    return None;
                }
                resolved.pop();
                remaining.extend(target.rsplit('/'));
            }
        }
    }
    Some(resolved.join("/"))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Selects `m` from words that are `FILE`, `LINK>TARGET` or `SUBMODULE@`. Each file has 30 MiB.
    fn selected(entries: &str, exclude: &str) -> String {
        let entry = |word: &str| match (word.split_once('>'), word.strip_suffix('@')) {
            (Some((path, target)), _) => (path.to_owned(), Node::Link(target.to_owned())),
            (_, Some(path)) => (path.to_owned(), Node::Submodule),
            _ => {
                let file = File { object: word.to_owned(), size: 30 << 20, is_executable: false };
                (word.to_owned(), Node::File(file))
            }
        };
        match select(&entries.split(' ').map(entry).collect(), "m", &[exclude.to_owned()]) {
            Ok(files) => {
                Vec::from_iter(files.iter().map(|(path, file)| format!("{path}={}", file.object))).join(" ")
            }
            Err(error) => error.to_string(),
        }
    }

    #[test]
    fn links_become_copies() {
        assert_eq!(selected("m/a.tf>../s/a m/d>../s s/a m2/b x@ y>/etc", ""), "a.tf=s/a d/a=s/a");
        assert_eq!(selected("m>x/y x/y/a.tf>../../m/../b x/b", ""), "a.tf=x/b");
    }

    #[test]
    fn exclusions_cover_directories() {
        for pattern in ["docs", "docs/", "./docs/*", "*theme"] {
            assert_eq!(selected("m/docs.tf m/docs/theme@", pattern), "docs.tf=m/docs.tf");
        }
    }

    #[test]
    fn lfs_and_git_crypt_files_are_rejected() {
        for (content, is_refused) in [
            ("version https://git-lfs.github.com/spec/v1\noid sha256:0\nsize 1\n", true),
            ("version https://hawser.github.com/spec/v1\r\noid sha256:0\r\nsize 1\r\n", true),
            ("\0GITCRYPT\0data", true),
            ("version https://example.com/1\n", false),
        ] {
            assert_eq!(check_content("a", content.as_bytes()).is_err(), is_refused, "{content}");
        }
    }

    #[test]
    fn incomplete_modules_are_refused() {
        for (entries, reason) in [
            ("other/a.tf", "no Terraform files"),
            ("m/README.md", "no Terraform files"),
            ("m/a.tf m/s@", "submodule"),
            ("m/a.tf m/l>../s s@", "submodule"),
            ("m/a.tf>/b b", "link to nothing"),
            ("m/a.tf>../../b b", "link to nothing"),
            ("m/a.tf>missing", "link to nothing"),
            ("m/a.tf>a.tf", "link to nothing"),
            ("m/a.tf m/up>..", "cycle"),
            ("m/a/l>../b m/b/l>../a", "cycle"),
            ("m/../a.tf", "safely"),
            ("m/a.tf m/b>a.tf m/c>a.tf m/d>a.tf", "more than 100 MiB"),
        ] {
            assert!(selected(entries, "").contains(reason), "{entries}: {}", selected(entries, ""));
        }
    }
}
