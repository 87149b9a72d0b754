//! Lexical operations on paths, as Go's `filepath` performs them.

use hcl_eval::ANY;

/// A placeholder for the repository's absolute path.
pub(crate) const ROOT: &str = "/\u{2}";
pub(crate) const MAX_PATH_BYTES: usize = 4096;

/// A path resolved against the repository.
#[derive(Debug, PartialEq)]
pub(crate) enum Location {
    Exact(String),
    /// A partly unknown path that contains [`ANY`].
    Pattern(String),
    Outside,
    Unknown,
}

/// Resolves an absolute path, or one relative to a directory of the repository.
pub(crate) fn locate(directory: &str, path: &str) -> Location {
    let (directory, relative) = match path.strip_prefix(ROOT) {
        _ if path.len() > MAX_PATH_BYTES || path.starts_with(ANY) => return Location::Unknown,
        Some(rest) => ("", rest),
        None if path.starts_with(['/', '~']) && !path.contains(ROOT) => return Location::Outside,
        None => (directory, path),
    };
    let mut reached: Vec<&str> = Vec::new();
    for name in names(directory).chain(names(relative)) {
        match name {
            ".." => match reached.pop() {
                None => return Location::Outside,
                Some(left) if left.contains(ANY) => return Location::Unknown,
                Some(_) => {}
            },
            _ if name.contains(&ROOT[1..]) => return Location::Unknown,
            _ => reached.push(name),
        }
    }
    let path = reached.join("/");
    if path.contains(ANY) { Location::Pattern(path) } else { Location::Exact(path) }
}

fn names(path: &str) -> impl Iterator<Item = &str> {
    path.split('/').filter(|name| !matches!(*name, "" | "."))
}

pub(crate) fn absolute(path: &str) -> String {
    join(ROOT, path)
}

pub(crate) fn join(directory: &str, name: &str) -> String {
    let separator = if directory.is_empty() || name.is_empty() { "" } else { "/" };
    format!("{directory}{separator}{name}")
}

pub(crate) fn parent(path: &str) -> &str {
    path.rsplit_once('/').map_or("", |(directory, _)| directory)
}

/// The path, and then each directory above it.
pub(crate) fn ancestors(path: &str) -> impl Iterator<Item = &str> {
    std::iter::successors(Some(path), |path| (!path.is_empty()).then(|| parent(path)))
}

/// Whether `path` is `directory` or one of its descendants.
pub(crate) fn contains(directory: &str, path: &str) -> bool {
    directory.is_empty()
        || path.strip_prefix(directory).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

pub(crate) fn relative(from: &str, to: &str) -> String {
    let shared = names(from).zip(names(to)).take_while(|(from, to)| from == to).count();
    let steps: Vec<_> = names(from).skip(shared).map(|_| "..").chain(names(to).skip(shared)).collect();
    if steps.is_empty() { ".".to_owned() } else { steps.join("/") }
}

/// Terraform's `dirname`.
pub(crate) fn dirname(path: &str) -> Option<String> {
    if path.starts_with(ROOT) {
        let Location::Exact(directory) = locate("", parent(path)) else { return None };
        return (path != ROOT).then(|| absolute(&directory));
    }
    let start = if path.starts_with('/') { "/" } else { "" };
    Some(format!("{start}{}", relative("", parent(path))))
}

/// Replaces the internal placeholders with wildcards for display.
pub(crate) fn display(text: &str) -> String {
    hcl_eval::display(text).replace(&ROOT[1..], "**")
}
