//! Paths with wildcards, relative to a module or to the working directory.

use std::sync::Arc;

use module_reader::MODULE_DIRECTORY;

/// Stands for unknown text, which may contain slashes.
const ANY: &str = "**";

/// A path whose start is known.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct RelativePath {
    /// Whether the path is relative to the module's directory. Other paths are relative to the working directory, even
    /// in a child module.
    pub(crate) from_module: bool,
    /// The components before the first wildcard.
    pub(crate) literal: String,
    /// The remaining components.
    pub(crate) wildcard: Option<Wildcard>,
}

impl RelativePath {
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let (from_module, text) = match text.rsplit_once(MODULE_DIRECTORY) {
            Some((_, rest)) => (true, rest),
            None if text.starts_with(['/', '~', '*']) => return None,
            None => (false, text),
        };
        let (mut literal, mut rest) = (Vec::new(), Vec::new());
        for name in text.split('/').filter(|name| !matches!(*name, "" | ".")) {
            if rest.is_empty() && !name.contains('*') {
                literal.push(name);
            } else if name == ".." {
                rest.pop();
            } else {
                rest.push(name);
            }
        }
        let wildcard = (!rest.is_empty()).then(|| Wildcard(rest.join("/").into()));
        Some(Self { from_module, literal: literal.join("/"), wildcard })
    }
}

/// A pattern for paths below a directory. Only one with `**` matches at any depth.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Wildcard(Arc<str>);

impl Wildcard {
    pub(crate) fn matches(&self, path: &str) -> bool {
        matches_path(&self.0, path)
    }

    /// Whether a directory with this path could contain a match.
    pub(crate) fn may_match_below(&self, path: &str) -> bool {
        match self.0.split_once(ANY) {
            Some((start, _)) if text::matches_wildcard(&format!("{start}*"), path) => true,
            _ => self.0.match_indices('/').any(|(end, _)| matches_path(&self.0[..end], path)),
        }
    }

    pub(crate) fn as_str(&self) -> &str {
        &self.0
    }
}

fn matches_path(pattern: &str, path: &str) -> bool {
    text::matches_wildcard(pattern, path)
        && (pattern.contains(ANY) || pattern.matches('/').count() == path.matches('/').count())
}
