//! The user's clone: its remotes, and the commits that it shares with the daemon.

use std::path::{Path, PathBuf};
use std::process::Command;

use client::Client;
use wire::CommitQuery;

use super::git::{run, split};
use crate::failure::Failure;

/// How many commits the daemon is asked about first. Most work is within a few of one that it has.
const RECENT_COMMITS: usize = 64;

/// The working tree that has the current directory.
pub(super) struct Tree {
    /// Its top directory.
    pub(super) root: PathBuf,
    /// The URLs of its remotes, without credentials.
    pub(super) remotes: Vec<String>,
}

impl Tree {
    pub(super) fn find() -> Result<Self, Failure> {
        let top = run(git::with_user_configuration(Path::new(".")), &["rev-parse", "--show-toplevel"], &[]);
        let top = top.map_err(|error| {
            Failure::refused(error.to_string(), "run this command in a clone of your repository")
        })?;
        let mut tree = Self { root: split(top, '\n')?.join("\n").into(), remotes: Vec::new() };
        // Each line is `NAME <tab> URL (fetch)`.
        let listed = tree.lines(&["remote", "--verbose"])?;
        let urls = listed.iter().filter_map(|line| Some(line.split_once('\t')?.1.rsplit_once(" (")?.0));
        tree.remotes = urls.map(text::url::redacted).collect();
        tree.remotes.dedup();
        if tree.remotes.is_empty() {
            return Err(Failure::refused(
                "this clone has no remote, so its workspaces are unknown",
                "add the repository that they follow: git remote add origin URL",
            ));
        }
        Ok(tree)
    }

    pub(super) fn git(&self) -> Command {
        git::with_user_configuration(&self.root)
    }

    pub(super) fn lines(&self, arguments: &[&str]) -> Result<Vec<String>, Failure> {
        split(run(self.git(), arguments, &[])?, '\n')
    }

    /// The branch that the current one tracks, or else its own name. `None` on a detached commit.
    pub(super) fn branch(&self) -> Option<String> {
        let own = self.lines(&["symbolic-ref", "--quiet", "--short", "HEAD"]).ok()?.pop()?;
        let tracked = self.lines(&["config", &format!("branch.{own}.merge")]).unwrap_or_default().pop();
        Some(tracked.and_then(|name| Some(name.strip_prefix("refs/heads/")?.to_owned())).unwrap_or(own))
    }

    /// The newest ancestors that the daemon has, newest first. There are several after a merge that is not pushed.
    pub(super) async fn parents(&self, client: &Client) -> Result<Vec<String>, Failure> {
        for count in [RECENT_COMMITS, CommitQuery::MAX_COMMITS] {
            let limit = format!("--max-count={count}");
            let commits = self.lines(&[
                "rev-list",
                "--date-order",
                &limit,
                "--ignore-missing",
                "HEAD",
                "MERGE_HEAD",
                "--",
            ])?;
            let is_all = commits.len() < count;
            let mut known =
                client.known_commits(&CommitQuery { remotes: self.remotes.clone(), commits }).await?;
            known.truncate(RECENT_COMMITS);
            if !known.is_empty() {
                let arguments =
                    ["merge-base", "--independent"].into_iter().chain(known.iter().map(String::as_str));
                let independent = self.lines(&Vec::from_iter(arguments))?;
                known.retain(|commit| independent.contains(commit));
                return Ok(known);
            }
            if is_all {
                break;
            }
        }
        Err(Failure::refused(
            "the daemon's repository has no commit of your current branch",
            "base your work on a branch that is pushed",
        ))
    }
}
