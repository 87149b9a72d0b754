//! Connects the engine to the simulated repository and forge.

use std::collections::{BTreeSet, HashSet};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use change_impact::{FileChange, FileVersion, ModuleCalls, Tree};
use engine::repositories::{Connector, ForgeApi, Git};
use forge_client::PullRequestState;
use git_mirror::Access;
use vcs_types::{Connection, Refs, Secret};

use super::forge::{Author, Forge, Outage, PullRequest, Remark, Review, Status};
use super::outside::{Outside, Shared};
use super::repository::{Commit, Files};
use crate::process::now;
use crate::settings::{SECRET, Source, Workspace};

impl Connector for Shared {
    fn git(&self, _: PathBuf, _: String) -> Arc<dyn Git> {
        Arc::new(self.clone())
    }

    fn forge(&self, _: &Connection, _: &str, _: Option<webhooks::EgressPolicy>) -> Arc<dyn ForgeApi> {
        Arc::new(self.clone())
    }
}

impl Shared {
    fn reach_git(&self) -> Result<(), git_mirror::Error> {
        let forge = &mut self.lock().forge;
        if forge.outage != Some(Outage::GitDown) {
            return Ok(());
        }
        forge.failed_requests += 1;
        Err(git_mirror::Error::Failed("connection refused".to_owned()))
    }

    /// `written` is the text that the request publishes.
    fn request<T>(
        &self,
        written: Option<&str>,
        serve: impl FnOnce(&mut Forge) -> T,
    ) -> Result<T, forge_client::Error> {
        let forge = &mut self.lock().forge;
        forge.received.extend(written.map(str::to_owned));
        let error = match (forge.outage, written) {
            (Some(Outage::ApiDown), _) => forge_client::Error::Unreachable("connection refused".to_owned()),
            (Some(Outage::RateLimit), _) => forge_client::Error::RateLimited(now() + Duration::from_secs(5)),
            (Some(Outage::RefusedWrites), Some(_)) => forge_client::Error::Status {
                request: "POST".to_owned(),
                status: 500,
                message: String::new(),
            },
            (Some(Outage::LostReplies), Some(_)) => {
                serve(forge);
                forge_client::Error::Unreachable("timed out".to_owned())
            }
            _ => return Ok(serve(forge)),
        };
        forge.failed_requests += 1;
        Err(error)
    }
}

#[async_trait]
impl Git for Shared {
    async fn fetch(&self, _: &Access, with_default_branch: bool) -> Result<Refs, git_mirror::Error> {
        self.reach_git()?;
        let Outside { repository, forge, revisions, settings, .. } = &mut *self.lock();
        revisions.record_fetch(repository, settings);
        let mut refs =
            Refs { default_branch: with_default_branch.then(|| "main".to_owned()), ..Refs::default() };
        refs.add("refs/heads/main", &repository.main.hash());
        refs.add("refs/heads/stable", &repository.main.hash());
        for pull in forge.pull_requests.iter().filter(|pull| pull.is_open && pull.author != Author::Fork) {
            refs.add(&format!("refs/heads/{}", pull.branch()), &pull.head().hash());
        }
        for (version, commit) in &repository.tags {
            refs.add(&format!("refs/tags/v{version}.0.0"), &commit.hash());
        }
        Ok(refs)
    }

    async fn fetch_commits(&self, _: &Access, _: &str) -> Result<(), git_mirror::Error> {
        self.reach_git()
    }

    async fn compact(&self) -> Result<(), git_mirror::Error> {
        Ok(())
    }

    async fn has_commit(&self, _: &str) -> Result<bool, git_mirror::Error> {
        Ok(true)
    }

    async fn known_commits(&self, commits: &[String]) -> Result<Vec<String>, git_mirror::Error> {
        Ok(commits.to_vec())
    }

    /// The only file of a simulated working tree has the hash of its commit.
    async fn import(&self, script: &git_mirror::CommitScript) -> Result<String, git_mirror::Error> {
        let script = String::from_utf8_lossy(script.as_bytes());
        Ok(script.split_once("data 40\n").unwrap().1[..40].to_owned())
    }

    async fn subject(&self, _: &str) -> Result<String, git_mirror::Error> {
        Ok("Change".to_owned())
    }

    async fn changed_paths(&self, from: &str, to: &str) -> Result<BTreeSet<String>, git_mirror::Error> {
        let changed = self.lock().repository.changed(Commit::parse(from), Commit::parse(to));
        let paths = changed.into_iter().flat_map(|(workspace, file)| match workspace.is_discovered() {
            true => vec![discovered_file(workspace)],
            false => Source::directories(workspace)
                .map(|directory| format!("{directory}/{}.tf", file.name()))
                .into(),
        });
        Ok(paths.collect())
    }

    async fn merge_base(&self, one: &str, other: &str) -> Option<String> {
        Some(self.lock().repository.merge_base(Commit::parse(one), Commit::parse(other)).hash())
    }

    async fn merge(&self, base: &str, head: &str) -> Result<Option<String>, git_mirror::Error> {
        Ok(self.lock().repository.merge(Commit::parse(base), Commit::parse(head)).map(Commit::hash))
    }

    async fn distance(&self, from: &str, to: &str) -> Result<u64, git_mirror::Error> {
        Ok(self.commits(from, to).await?.len() as u64)
    }

    async fn commits(&self, from: &str, to: &str) -> Result<HashSet<String>, git_mirror::Error> {
        let [from, to] = [from, to].map(|hash| self.lock().repository.history(Commit::parse(hash)));
        Ok(to.difference(&from).map(|commit| commit.hash()).collect())
    }

    async fn log(
        &self,
        from: Option<&str>,
        to: &str,
    ) -> Result<Vec<git_mirror::LoggedCommit>, git_mirror::Error> {
        let known = from.map(|from| self.lock().repository.history(Commit::parse(from))).unwrap_or_default();
        let (mut commit, mut log) = (Commit::parse(to), Vec::new());
        let parent_of = |commit| self.lock().repository.get(commit).parents.first().copied();
        while let Some(parent) = parent_of(commit).filter(|_| !known.contains(&commit)) {
            let paths = self.changed_paths(&parent.hash(), &commit.hash()).await?;
            log.push(git_mirror::LoggedCommit { sha: commit.hash(), subject: "Change".to_owned(), paths });
            commit = parent;
        }
        Ok(log)
    }

    async fn work_between(
        &self,
        from: Option<&str>,
        to: &str,
    ) -> Result<Vec<git_mirror::Work>, git_mirror::Error> {
        let work = |one: git_mirror::LoggedCommit| git_mirror::Work {
            kind: git_mirror::WorkKind::Added,
            authors: vec!["Dev".to_owned()],
            paths: one.paths,
        };
        Ok(self.log(from, to).await?.into_iter().map(work).collect())
    }

    /// No configuration refers to another directory.
    async fn tree(
        &self,
        commit: &str,
        _: Option<git_mirror::Wanted>,
    ) -> Result<Arc<Tree>, git_mirror::Error> {
        const TEXT: &[u8] = b"resource \"t\" \"a\" {}";
        let (outside, mut tree) = (self.lock(), Tree::default());
        for path in outside.repository.directories(Commit::parse(commit)).into_iter().map(discovered_file) {
            tree.add_text(&path, TEXT);
            tree.add_file(path.clone(), ModuleCalls::read(&path, TEXT));
        }
        Ok(tree.into())
    }

    async fn changed_directories(&self, from: &str, to: &str) -> Result<Vec<FileChange>, git_mirror::Error> {
        let [old, new] = [from, to].map(|hash| self.lock().repository.get(Commit::parse(hash)).files.clone());
        let side = |files: &Files, root| {
            let path = discovered_file(root).rsplit_once('/')?.0.to_owned();
            let own =
                Vec::from_iter(files.iter().filter(|(file, _)| file.0 == root).map(|(_, content)| content));
            (!own.is_empty()).then(|| FileVersion { path, object: format!("{own:?}") })
        };
        let all = crate::settings::DISCOVERED
            .map(|root| FileChange { old: side(&old, root), new: side(&new, root) });
        Ok(all.into_iter().filter(|change| change.old != change.new).collect())
    }

    async fn moved_files(&self, from: &str, to: &str) -> Result<Vec<FileChange>, git_mirror::Error> {
        let [old, new] = [from, to].map(|hash| self.lock().repository.get(Commit::parse(hash)).files.clone());
        let only = |one: &Files, other: &Files| {
            let own = one.iter().filter(|(path, _)| path.0.is_discovered() && !other.contains_key(path));
            Vec::from_iter(own.map(|(path, content)| FileVersion {
                path: discovered_file(path.0),
                object: content.to_string(),
            }))
        };
        let deleted = only(&old, &new).into_iter().map(|file| FileChange { old: Some(file), new: None });
        Ok(deleted
            .chain(only(&new, &old).into_iter().map(|file| FileChange { old: None, new: Some(file) }))
            .collect())
    }

    async fn package(&self, _: &str, _: &str, _: &[String]) -> Result<Vec<u8>, git_mirror::Error> {
        unreachable!("histories have no registry modules")
    }

    async fn export(&self, _: &str, directory: &str) -> Result<Vec<u8>, git_mirror::Error> {
        Err(git_mirror::Error::Failed(format!("{directory} is not a policy set")))
    }
}

fn discovered_file(directory: Workspace) -> String {
    format!("live/{}/a.tf", directory.name())
}

fn document(pull: &PullRequest, skew: jiff::SignedDuration) -> forge_client::PullRequest {
    forge_client::PullRequest {
        number: pull.number,
        title: "Change".to_owned(),
        author: if pull.author == Author::Dependabot { "dependabot[bot]" } else { "ada" }.to_owned(),
        head: pull.head().hash(),
        head_branch: pull.branch(),
        base: "main".to_owned(),
        same_repository: pull.author != Author::Fork,
        draft: false,
        state: match pull.merged {
            Some((commit, at)) => {
                PullRequestState::Merged { commit: Some(commit.hash()), at: Some(at + skew) }
            }
            None if pull.is_open => PullRequestState::Open,
            None => PullRequestState::Closed,
        },
    }
}

const OWN_ACCOUNT: i64 = 99;

#[async_trait]
impl ForgeApi for Shared {
    async fn git_login(&self) -> Result<(&'static str, Secret), forge_client::Error> {
        Ok(("git", Secret::new(&format!("{SECRET}-token")).unwrap()))
    }

    async fn forget_git_login(&self) {}

    async fn is_private(&self) -> Result<bool, forge_client::Error> {
        self.request(None, |forge| !forge.is_public)
    }

    async fn contributors(
        &self,
        commit: &str,
    ) -> Result<Option<forge_client::Contributors>, forge_client::Error> {
        let commit = Commit::parse(commit);
        self.request(None, |forge| {
            let account = forge.merged_as(commit).filter(|_| !forge.links_late)?.contributor() as i64;
            Some(forge_client::Contributors { accounts: [account].into(), ..Default::default() })
        })
    }

    async fn reviews(&self, number: u64) -> Result<Vec<forge_client::Review>, forge_client::Error> {
        if self.lock().forge.outage == Some(Outage::ReviewsDown) {
            return Err(forge_client::Error::Unreachable("timed out".to_owned()));
        }
        self.request(None, |forge| {
            let skew = forge.skew;
            let given = forge.get(number).into_iter().flat_map(|pull| pull.reviews.values());
            let document = |review: &Review| forge_client::Review {
                account: review.by as i64,
                login: format!("account-{}", review.by as i64),
                verdict: review.verdict,
                commit: Some(review.head.hash()),
                at: Some(review.at + skew),
            };
            given.map(document).collect()
        })
    }

    fn time(&self) -> Option<jiff::Timestamp> {
        Some(now() + self.lock().forge.skew)
    }

    async fn account_id(&self, login: &str) -> Result<Option<i64>, forge_client::Error> {
        self.request(None, |_| login.strip_prefix("account-")?.parse().ok())
    }

    async fn own_account(&self) -> Result<i64, forge_client::Error> {
        self.request(None, |_| OWN_ACCOUNT)
    }

    async fn open_pull_requests(&self) -> Result<Vec<forge_client::PullRequest>, forge_client::Error> {
        self.request(None, |forge| {
            forge.was_listed = true;
            forge
                .pull_requests
                .iter()
                .filter(|pull| pull.is_open)
                .map(|pull| document(pull, forge.skew))
                .collect()
        })
    }

    async fn pull_request(
        &self,
        number: u64,
    ) -> Result<Option<forge_client::PullRequest>, forge_client::Error> {
        self.request(None, |forge| {
            let skew = forge.skew;
            forge.get(number).map(|pull| document(pull, skew))
        })
    }

    async fn set_status(&self, status: forge_client::Status<'_>) -> Result<Option<u64>, forge_client::Error> {
        let forge_client::Status { commit, context, outcome, url, .. } = status;
        let run = url.rsplit('/').next().and_then(|id| id.parse().ok());
        self.request(Some(&format!("{context} {url} {}", outcome.description)), |forge| {
            let status = Status { state: outcome.state, description: outcome.description.clone(), run };
            forge.statuses.insert((Commit::parse(commit), context.to_owned()), status);
            None
        })
    }

    async fn comments_since(
        &self,
        since: jiff::Timestamp,
    ) -> Result<Vec<forge_client::Comment>, forge_client::Error> {
        self.request(None, |forge| {
            let all = forge.remarks.iter_mut().zip(Remark::FIRST_ID..);
            let recent = all.filter(|(one, _)| one.edited_at.unwrap_or(one.at) >= since).map(|(one, id)| {
                one.was_listed = true;
                forge_client::Comment {
                    id,
                    node: String::new(),
                    number: one.number,
                    account: Some(one.by.map_or(OWN_ACCOUNT, |person| person as i64)),
                    login: one.by.map_or("signalbox", |person| person.name()).to_owned(),
                    is_by_proxy: false,
                    body: one.body.clone(),
                    created_at: one.at,
                    updated_at: one.edited_at.unwrap_or(one.at),
                }
            });
            let reports = forge.pull_requests.iter().filter_map(|pull| {
                let at = pull.commented_at.filter(|at| *at >= since)?;
                Some(forge_client::Comment {
                    id: 0,
                    node: String::new(),
                    number: pull.number,
                    account: Some(OWN_ACCOUNT),
                    login: "signalbox".to_owned(),
                    is_by_proxy: false,
                    body: pull.comments.first()?.clone(),
                    created_at: at,
                    updated_at: at,
                })
            });
            recent.chain(reports).collect()
        })
    }

    async fn is_original(&self, comment: &forge_client::Comment) -> Result<bool, forge_client::Error> {
        self.request(None, |forge| forge.remarks[Remark::index(comment.id)].edited_at.is_none())
    }

    async fn find_comment(&self, number: u64, marker: &str) -> Result<Option<u64>, forge_client::Error> {
        self.request(None, |forge| {
            let reply = forge.remarks.iter().position(|one| one.body.starts_with(marker));
            let own = forge.get(number)?.comments.iter().position(|body| body.starts_with(marker));
            own.map(|id| id as u64).or(reply.map(|index| Remark::FIRST_ID + index as u64))
        })
    }

    async fn create_comment(&self, number: u64, body: &str) -> Result<u64, forge_client::Error> {
        self.request(Some(body), |forge| {
            if body.starts_with("<!-- signalbox:reply-") {
                forge.remarks.push(Remark::reply(number, body.to_owned()));
                return Remark::FIRST_ID + forge.remarks.len() as u64 - 1;
            }
            let pull = forge.get(number).unwrap();
            pull.comments.push(body.to_owned());
            pull.versions.push(body.to_owned());
            pull.commented_at = Some(now());
            pull.comments.len() as u64 - 1
        })
    }

    async fn edit_comment(&self, number: u64, id: u64, body: &str) -> Result<(), forge_client::Error> {
        self.request(Some(body), |forge| {
            let pull = forge.get(number).unwrap();
            pull.comments[id as usize] = body.to_owned();
            pull.versions.push(body.to_owned());
            pull.commented_at = Some(now());
        })
    }
}
