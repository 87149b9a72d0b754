//! Reads who wrote the commits that two revisions do not share.

use std::collections::BTreeSet;

use crate::git::{Error, Mirror};
use crate::history::MAX_LOGGED;

/// No path begins with a slash, so that marks a commit. No name has a line break.
const FORMAT: &str = "--format=/%m%P%n%an%n%(trailers:key=Co-authored-by,valueonly,unfold)";

/// What one commit has changed, and who did it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Work {
    /// How the commit relates to the newer revision.
    pub kind: WorkKind,
    /// The names of its author and co-authors. Whoever commits can choose them.
    pub authors: Vec<String>,
    /// The paths that differ from each of its parents.
    pub paths: BTreeSet<String>,
}

/// How a commit relates to the newer of two revisions.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WorkKind {
    /// It is new, and has at most one parent.
    Added,
    /// It is a new merge. Git may have combined its paths without its author's help.
    Merged,
    /// Only the older revision has it.
    Removed,
}

impl Work {
    fn of_header(header: &str) -> Self {
        let mut lines = header.lines();
        let kind = match lines.next().unwrap_or_default() {
            parents if parents.starts_with('<') => WorkKind::Removed,
            parents if parents.contains(' ') => WorkKind::Merged,
            _ => WorkKind::Added,
        };
        let names = lines.filter_map(|line| line.split('<').next()).map(str::trim);
        let authors = names.filter(|name| !name.is_empty()).map(str::to_owned).collect();
        Self { kind, authors, paths: BTreeSet::new() }
    }
}

impl Mirror {
    /// At most [`MAX_LOGGED`] commits that only one of the revisions has, including those of merged branches. A commit that
    /// was merely rebased is omitted.
    pub async fn work_between(&self, from: Option<&str>, to: &str) -> Result<Vec<Work>, Error> {
        let range = from.map_or_else(|| to.to_owned(), |from| format!("{from}...{to}"));
        let options = ["log", "-z", "-c", "--cherry-pick", "--name-only", "--no-renames", FORMAT];
        let limit = format!("--max-count={MAX_LOGGED}");
        let mut all: Vec<Work> = Vec::new();
        for field in self.answer(&[&options[..], &[&limit, &range, "--"]].concat()).await?.split('\0') {
            let path = field.strip_prefix('\n').unwrap_or(field);
            if let Some(header) = path.strip_prefix('/') {
                all.push(Work::of_header(header));
            } else if let Some(work) = all.last_mut().filter(|_| !path.is_empty()) {
                work.paths.insert(path.to_owned());
            }
        }
        Ok(all)
    }
}
