//! Reads a mirror's commits. Each argument that names a commit is a full hash.

use std::collections::{BTreeSet, HashSet};

use change_impact::{FileChange, FileVersion};

use crate::git::{Error, Mirror};
use crate::trees::{Entry, differences, entries};

/// How many commits [`Mirror::log`] returns at most.
pub const MAX_LOGGED: usize = 2000;

/// A commit, compared with its first parent.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LoggedCommit {
    /// The full hash.
    pub sha: String,
    /// The first line of its message.
    pub subject: String,
    /// The paths that it changes.
    pub paths: BTreeSet<String>,
}

impl Mirror {
    /// The first-parent history of `to` without that of `from`, newest first.
    pub async fn log(&self, from: Option<&str>, to: &str) -> Result<Vec<LoggedCommit>, Error> {
        let range = from.map_or_else(|| to.to_owned(), |from| format!("{from}..{to}"));
        // No path begins with a slash, so that marks a commit.
        let options = ["log", "-z", "-m", "--first-parent", "--name-only", "--no-renames", "--format=/%H %s"];
        let limit = format!("--max-count={MAX_LOGGED}");
        let mut commits: Vec<LoggedCommit> = Vec::new();
        for field in self.answer(&[&options[..], &[&limit, &range, "--"]].concat()).await?.split('\0') {
            let path = field.strip_prefix('\n').unwrap_or(field);
            match (path.strip_prefix('/').and_then(|header| header.split_once(' ')), commits.last_mut()) {
                (Some((sha, subject)), _) => commits.push(LoggedCommit {
                    sha: sha.to_owned(),
                    subject: subject.to_owned(),
                    paths: BTreeSet::new(),
                }),
                (None, Some(commit)) if !path.is_empty() => drop(commit.paths.insert(path.to_owned())),
                (None, _) => {}
            }
        }
        Ok(commits)
    }

    /// Whether the mirror has the commit.
    pub async fn has_commit(&self, commit: &str) -> Result<bool, Error> {
        let found =
            self.read(&["cat-file", "--batch-check=%(objecttype)"], format!("{commit}\n").as_bytes()).await?;
        Ok(found == b"commit\n")
    }

    /// Those of the commits that the mirror has, in the same order.
    pub async fn known_commits(&self, commits: &[String]) -> Result<Vec<String>, Error> {
        let names: String = commits.iter().flat_map(|commit| [commit, "\n"]).collect();
        let types = self.read(&["cat-file", "--batch-check=%(objecttype)"], names.as_bytes()).await?;
        let found = commits.iter().zip(types.split(|byte| *byte == b'\n'));
        Ok(found.filter(|(_, kind)| *kind == b"commit").map(|(commit, _)| commit.clone()).collect())
    }

    /// Lists the files below a directory of a commit, each with its path in the directory and the hash of its content.
    pub async fn files(&self, commit: &str, directory: &str) -> Result<Vec<(String, String)>, Error> {
        let listed =
            self.text(&["ls-tree", "-r", "-z", "--end-of-options", &format!("{commit}:{directory}")]).await?;
        Ok(entries(&listed).map(|entry| (entry.path.to_owned(), entry.object.to_owned())).collect())
    }

    /// The text of the file with this hash.
    pub async fn file_text(&self, object: &str) -> Result<String, Error> {
        self.text(&["cat-file", "blob", object]).await
    }

    /// The first line of a commit's message.
    pub async fn subject(&self, commit: &str) -> Result<String, Error> {
        self.text(&["log", "-1", "--format=%s", commit, "--"]).await
    }

    /// The paths that differ between two commits. A renamed file has both of its paths.
    pub async fn changed_paths(&self, from: &str, to: &str) -> Result<BTreeSet<String>, Error> {
        let listed = self
            .answer(&[
                "diff-tree",
                "-r",
                "-z",
                "--name-only",
                "--no-renames",
                "--ignore-submodules=none",
                from,
                to,
                "--",
            ])
            .await?;
        Ok(listed.split_terminator('\0').map(str::to_owned).collect())
    }

    /// The files that were added, deleted or renamed between two commits.
    pub async fn moved_files(&self, from: &str, to: &str) -> Result<Vec<FileChange>, Error> {
        let options =
            ["diff-tree", "-r", "-z", "--no-abbrev", "--find-renames", "-l5000", "--diff-filter=ADR"];
        let listed = self.text(&[&options[..], &[from, to, "--"]].concat()).await?;
        Ok(file_changes(&listed, |_| true))
    }

    /// The directories whose contents differ between two commits.
    pub async fn changed_directories(&self, from: &str, to: &str) -> Result<Vec<FileChange>, Error> {
        let listed = self
            .text(&["diff-tree", "-r", "-t", "-z", "--no-abbrev", "--no-renames", from, to, "--"])
            .await?;
        Ok(file_changes(&listed, |entry| entry.mode == "040000"))
    }

    /// The newest common ancestor, if git finds one.
    pub async fn merge_base(&self, one: &str, other: &str) -> Option<String> {
        self.answer(&["merge-base", one, other]).await.ok().map(|base| base.to_string())
    }

    /// How many commits `to` has that `from` lacks.
    pub async fn distance(&self, from: &str, to: &str) -> Result<u64, Error> {
        Ok(self
            .answer(&["rev-list", "--count", &format!("{from}..{to}"), "--"])
            .await?
            .parse()
            .unwrap_or_default())
    }

    /// Returns the newest 10,000 commits in `from..to`.
    pub async fn commits(&self, from: &str, to: &str) -> Result<HashSet<String>, Error> {
        let listed = self.answer(&["rev-list", "--max-count=10000", &format!("{from}..{to}"), "--"]).await?;
        Ok(listed.lines().map(str::to_owned).collect())
    }
}

/// The differences in which at least one side counts.
fn file_changes(listed: &str, counts: fn(&Entry<'_>) -> bool) -> Vec<FileChange> {
    let version =
        |entry: Entry<'_>| FileVersion { path: entry.path.to_owned(), object: entry.object.to_owned() };
    differences(listed)
        .map(|sides| sides.map(|side| side.filter(counts).map(version)))
        .filter_map(|[old, new]| (old.is_some() || new.is_some()).then_some(FileChange { old, new }))
        .collect()
}
