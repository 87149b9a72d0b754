//! Builds a commit from the files that a user has edited.

use std::collections::HashSet;

use crate::git::{Error, Mirror};

const MAX_PATH: usize = 4096;
const MAX_PARENTS: usize = 16;
/// `fast-import` needs a branch. The script resets it, so it is never written.
const BRANCH: &str = "refs/signalbox/working-tree";

/// What a path has become.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Edit {
    /// An ordinary file with these bytes.
    Plain(Vec<u8>),
    /// An executable file with these bytes.
    Executable(Vec<u8>),
    /// A symbolic link with this target.
    Link(Vec<u8>),
    /// Nothing.
    Deleted,
}

/// Why edits make no commit.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum InvalidEdits {
    /// There are no parents, too many, or one is not a hash.
    #[error("the parents must be 1 to {MAX_PARENTS} full commit hashes")]
    Parents,
    /// This path cannot be in a commit, for this reason.
    #[error("the path {0:.200} {1}")]
    Path(String, &'static str),
}

/// A whole commit, as input for `git fast-import`. It gives the same hash in any mirror that has the parents.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CommitScript(Vec<u8>);

/// Whether this is a commit's full hash, so that git takes it for neither an option nor a ref.
pub fn is_hash(text: &str) -> bool {
    matches!(text.len(), 40 | 64) && text.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'))
}

impl CommitScript {
    /// The commit that makes these edits to its first parent. `time` is in Unix seconds.
    pub fn new(
        parents: &[String],
        edits: &[(String, Edit)],
        author: &str,
        time: i64,
    ) -> Result<Self, InvalidEdits> {
        let are_valid = parents.len() <= MAX_PARENTS && parents.iter().all(|parent| is_hash(parent));
        let (first, others) = parents.split_first().filter(|_| are_valid).ok_or(InvalidEdits::Parents)?;
        check(edits)?;
        let author = author.replace(|char: char| char.is_control() || "<>".contains(char), "");
        let mut script =
            format!("commit {BRANCH}\nmark :1\ncommitter {author} <> {time} +0000\n").into_bytes();
        add_data(&mut script, b"Edits in a working tree\n");
        script.extend(format!("from {first}\n").bytes());
        script.extend(others.iter().flat_map(|parent| format!("merge {parent}\n").into_bytes()));
        // A file may take the place of a directory, or the reverse.
        for (path, _) in edits.iter().filter(|(_, edit)| *edit == Edit::Deleted) {
            script.extend(format!("D {}\n", quoted(path)).bytes());
        }
        for (path, edit) in edits {
            let (mode, bytes) = match edit {
                Edit::Plain(bytes) => ("100644", bytes),
                Edit::Executable(bytes) => ("100755", bytes),
                Edit::Link(target) => (git::TreeEntry::LINK, target),
                Edit::Deleted => continue,
            };
            script.extend(format!("M {mode} inline {}\n", quoted(path)).bytes());
            add_data(&mut script, bytes);
        }
        script.extend(format!("\nget-mark :1\nreset {BRANCH}\n\ndone\n").bytes());
        Ok(Self(script))
    }

    /// Restores a script from its [bytes](Self::as_bytes).
    pub const fn from_stored(bytes: Vec<u8>) -> Self {
        Self(bytes)
    }

    /// The form in which it is stored.
    pub fn as_bytes(&self) -> &[u8] {
        &self.0
    }
}

impl Mirror {
    /// Writes the commit without a ref, and returns its hash. Git keeps it for two weeks.
    pub async fn import(&self, script: &CommitScript) -> Result<String, Error> {
        let hash = self.read(&["fast-import", "--quiet", "--done"], script.as_bytes()).await?;
        Ok(String::from_utf8_lossy(&hash).trim().to_owned())
    }
}

fn add_data(script: &mut Vec<u8>, bytes: &[u8]) {
    script.extend(format!("data {}\n", bytes.len()).bytes());
    script.extend(bytes);
    script.push(b'\n');
}

fn quoted(path: &str) -> String {
    format!("\"{}\"", path.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n"))
}

/// `fast-import` accepts paths that `git add` refuses.
fn check(edits: &[(String, Edit)]) -> Result<(), InvalidEdits> {
    let written = edits.iter().filter(|(_, edit)| *edit != Edit::Deleted);
    let written = HashSet::<_>::from_iter(written.map(|(path, _)| path.as_str()));
    let mut seen = HashSet::new();
    for (path, edit) in edits {
        let is_in_file = || path.match_indices('/').any(|(end, _)| written.contains(&path[..end]));
        let why = match edit {
            _ if path.len() > MAX_PATH => "is too long",
            _ if path.contains('\0') || path.split('/').any(|name| matches!(name, "" | "." | "..")) => {
                "is not a plain path within the repository"
            }
            _ if path.split('/').any(|name| name.eq_ignore_ascii_case(".git")) => "belongs to git itself",
            _ if !seen.insert(path) => "is listed twice",
            Edit::Deleted => continue,
            _ if is_in_file() => "is below another file",
            Edit::Link(target) if target.is_empty() || target.len() > MAX_PATH || target.contains(&0) => {
                "is a link without a valid target"
            }
            Edit::Link(_) if path.eq_ignore_ascii_case(".gitmodules") => "must not be a link",
            Edit::Plain(_) | Edit::Executable(_) | Edit::Link(_) => continue,
        };
        return Err(InvalidEdits::Path(text::escaped(path), why));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn refuses_what_git_would_not_commit() {
        let parents = ["a".repeat(40)];
        let file = |path: &str| (path.to_owned(), Edit::Plain(Vec::new()));
        let link = |path: &str, target: &str| (path.to_owned(), Edit::Link(target.into()));
        let is_valid = |edits: &[_]| CommitScript::new(&parents, edits, "ada", 0).is_ok();
        for path in ["", "/a", "a/", "a//b", "../a", "a/./b", "a/.Git/config", "a\0"] {
            assert!(!is_valid(&[file(path)]), "{path:?}");
        }
        assert!(!is_valid(&[file("a"), file("a")]));
        assert!(!is_valid(&[link("a", "b"), file("a/c")]));
        assert!(!is_valid(&[link("a", "")]));
        assert!(!is_valid(&[link(".gitmodules", "a")]));
        assert!(is_valid(&[file("a"), ("a/c".to_owned(), Edit::Deleted), file(".github/a \"b\"\n")]));
        for parents in [&[][..], &["main".to_owned()]] {
            assert_eq!(CommitScript::new(parents, &[], "ada", 0), Err(InvalidEdits::Parents));
        }
    }
}
