//! Git and forges as the engine uses them, so that the history test can simulate both.

use std::collections::{BTreeSet, HashSet};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use change_impact::Tree;
use forge_client::{Comment, Forge, PullRequest, Status, Writing};
use git_mirror::{Access, CommitScript, Mirror};
use jiff::Timestamp;
use vcs_types::{Connection, Pipeline, Refs, Secret};
use webhooks::EgressPolicy;

/// Creates the clients of a watched repository.
pub trait Connector: Send + Sync {
    /// See [`Mirror::new`].
    fn git(&self, path: PathBuf, search_path: String) -> Arc<dyn Git>;
    /// See [`Forge::new`].
    fn forge(
        &self,
        connection: &Connection,
        identifier: &str,
        reach: Option<EgressPolicy>,
    ) -> Arc<dyn ForgeApi>;
}

/// Uses the `git` program and HTTP.
#[derive(Debug)]
pub struct NetworkConnector;

impl Connector for NetworkConnector {
    fn git(&self, path: PathBuf, search_path: String) -> Arc<dyn Git> {
        Arc::new(Mirror::new(path, search_path))
    }

    fn forge(
        &self,
        connection: &Connection,
        identifier: &str,
        reach: Option<EgressPolicy>,
    ) -> Arc<dyn ForgeApi> {
        Arc::new(Forge::new(connection, identifier, reach))
    }
}

/// A local copy of a repository.
#[async_trait]
pub trait Git: Send + Sync {
    /// Whether a fetch has created the mirror.
    fn exists(&self) -> bool {
        true
    }
    /// See [`Mirror::fetch`].
    async fn fetch(&self, access: &Access, with_default_branch: bool) -> Result<Refs, git_mirror::Error>;
    /// See [`Mirror::fetch_commits`].
    async fn fetch_commits(&self, access: &Access, reference: &str) -> Result<(), git_mirror::Error>;
    /// See [`Mirror::compact`].
    async fn compact(&self) -> Result<(), git_mirror::Error>;
    /// See [`Mirror::has_commit`].
    async fn has_commit(&self, commit: &str) -> Result<bool, git_mirror::Error>;
    /// See [`Mirror::known_commits`].
    async fn known_commits(&self, commits: &[String]) -> Result<Vec<String>, git_mirror::Error>;
    /// See [`Mirror::import`].
    async fn import(&self, script: &CommitScript) -> Result<String, git_mirror::Error>;
    /// See [`Mirror::has_submodules`].
    async fn has_submodules(&self, _revision: &str) -> Result<bool, git_mirror::Error> {
        Ok(false)
    }
    /// See [`Mirror::files`].
    async fn files(
        &self,
        _commit: &str,
        _directory: &str,
    ) -> Result<Vec<(String, String)>, git_mirror::Error> {
        Ok(Vec::new())
    }
    /// See [`Mirror::file_text`].
    async fn file_text(&self, _object: &str) -> Result<String, git_mirror::Error> {
        Ok(String::new())
    }
    /// See [`Mirror::subject`].
    async fn subject(&self, commit: &str) -> Result<String, git_mirror::Error>;
    /// See [`Mirror::changed_paths`].
    async fn changed_paths(&self, from: &str, to: &str) -> Result<BTreeSet<String>, git_mirror::Error>;
    /// See [`Mirror::merge_base`].
    async fn merge_base(&self, one: &str, other: &str) -> Option<String>;
    /// See [`Mirror::merge`].
    async fn merge(&self, base: &str, head: &str) -> Result<Option<String>, git_mirror::Error>;
    /// See [`Mirror::distance`].
    async fn distance(&self, from: &str, to: &str) -> Result<u64, git_mirror::Error>;
    /// See [`Mirror::commits`].
    async fn commits(&self, from: &str, to: &str) -> Result<HashSet<String>, git_mirror::Error>;
    /// See [`Mirror::log`].
    async fn log(
        &self,
        from: Option<&str>,
        to: &str,
    ) -> Result<Vec<git_mirror::LoggedCommit>, git_mirror::Error>;
    /// See [`Mirror::work_between`].
    async fn work_between(
        &self,
        from: Option<&str>,
        to: &str,
    ) -> Result<Vec<git_mirror::Work>, git_mirror::Error>;
    /// See [`Mirror::tree`].
    async fn tree(
        &self,
        commit: &str,
        wanted: Option<git_mirror::Wanted>,
    ) -> Result<Arc<Tree>, git_mirror::Error>;
    /// See [`Mirror::moved_files`].
    async fn moved_files(
        &self,
        from: &str,
        to: &str,
    ) -> Result<Vec<change_impact::FileChange>, git_mirror::Error>;
    /// See [`Mirror::changed_directories`].
    async fn changed_directories(
        &self,
        from: &str,
        to: &str,
    ) -> Result<Vec<change_impact::FileChange>, git_mirror::Error>;
    /// See [`Mirror::package`].
    async fn package(
        &self,
        commit: &str,
        directory: &str,
        exclude: &[String],
    ) -> Result<Vec<u8>, git_mirror::Error>;
    /// See [`Mirror::export`].
    async fn export(&self, commit: &str, directory: &str) -> Result<Vec<u8>, git_mirror::Error>;
}

#[async_trait]
impl Git for Mirror {
    fn exists(&self) -> bool {
        self.path().exists()
    }

    async fn fetch(&self, access: &Access, with_default_branch: bool) -> Result<Refs, git_mirror::Error> {
        Self::fetch(self, access, with_default_branch).await
    }

    async fn fetch_commits(&self, access: &Access, reference: &str) -> Result<(), git_mirror::Error> {
        Self::fetch_commits(self, access, reference).await
    }

    async fn compact(&self) -> Result<(), git_mirror::Error> {
        Self::compact(self).await
    }

    async fn has_commit(&self, commit: &str) -> Result<bool, git_mirror::Error> {
        Self::has_commit(self, commit).await
    }

    async fn known_commits(&self, commits: &[String]) -> Result<Vec<String>, git_mirror::Error> {
        Self::known_commits(self, commits).await
    }

    async fn import(&self, script: &CommitScript) -> Result<String, git_mirror::Error> {
        Self::import(self, script).await
    }

    async fn has_submodules(&self, revision: &str) -> Result<bool, git_mirror::Error> {
        Self::has_submodules(self, revision).await
    }

    async fn files(&self, commit: &str, directory: &str) -> Result<Vec<(String, String)>, git_mirror::Error> {
        Self::files(self, commit, directory).await
    }

    async fn file_text(&self, object: &str) -> Result<String, git_mirror::Error> {
        Self::file_text(self, object).await
    }

    async fn subject(&self, commit: &str) -> Result<String, git_mirror::Error> {
        Self::subject(self, commit).await
    }

    async fn changed_paths(&self, from: &str, to: &str) -> Result<BTreeSet<String>, git_mirror::Error> {
        Self::changed_paths(self, from, to).await
    }

    async fn merge_base(&self, one: &str, other: &str) -> Option<String> {
        Self::merge_base(self, one, other).await
    }

    async fn merge(&self, base: &str, head: &str) -> Result<Option<String>, git_mirror::Error> {
        Self::merge(self, base, head).await
    }

    async fn distance(&self, from: &str, to: &str) -> Result<u64, git_mirror::Error> {
        Self::distance(self, from, to).await
    }

    async fn commits(&self, from: &str, to: &str) -> Result<HashSet<String>, git_mirror::Error> {
        Self::commits(self, from, to).await
    }

    async fn log(
        &self,
        from: Option<&str>,
        to: &str,
    ) -> Result<Vec<git_mirror::LoggedCommit>, git_mirror::Error> {
        Self::log(self, from, to).await
    }

    async fn work_between(
        &self,
        from: Option<&str>,
        to: &str,
    ) -> Result<Vec<git_mirror::Work>, git_mirror::Error> {
        Self::work_between(self, from, to).await
    }

    async fn tree(
        &self,
        commit: &str,
        wanted: Option<git_mirror::Wanted>,
    ) -> Result<Arc<Tree>, git_mirror::Error> {
        Self::tree(self, commit, wanted).await
    }

    async fn moved_files(
        &self,
        from: &str,
        to: &str,
    ) -> Result<Vec<change_impact::FileChange>, git_mirror::Error> {
        Self::moved_files(self, from, to).await
    }

    async fn changed_directories(
        &self,
        from: &str,
        to: &str,
    ) -> Result<Vec<change_impact::FileChange>, git_mirror::Error> {
        Self::changed_directories(self, from, to).await
    }

    async fn package(
        &self,
        commit: &str,
        directory: &str,
        exclude: &[String],
    ) -> Result<Vec<u8>, git_mirror::Error> {
        Self::package(self, commit, directory, exclude).await
    }

    async fn export(&self, commit: &str, directory: &str) -> Result<Vec<u8>, git_mirror::Error> {
        Self::export(self, commit, directory).await
    }
}

/// A repository on a forge.
#[async_trait]
pub trait ForgeApi: Send + Sync {
    /// See [`Forge::git_login`].
    async fn git_login(&self) -> Result<(&'static str, Secret), forge_client::Error>;
    /// See [`Forge::submodule_login`].
    async fn submodule_login(&self) -> Result<(&'static str, Secret), forge_client::Error> {
        self.git_login().await
    }
    /// See [`Forge::write_delay`].
    fn write_delay(&self, _allowance: usize) -> Duration {
        Duration::ZERO
    }
    /// See [`Forge::head_pipeline`]. Only GitLab has pipelines.
    async fn head_pipeline(
        &self,
        _number: u64,
        _head: &str,
        _known: Option<&Pipeline>,
    ) -> Result<Option<Pipeline>, forge_client::Error> {
        Ok(None)
    }
    /// See [`Forge::recent_pipelines`].
    async fn recent_pipelines(&self) -> Result<forge_client::RecentPipelines, forge_client::Error> {
        Ok(forge_client::RecentPipelines::default())
    }
    /// See [`Forge::check_permission`].
    async fn check_permission(&self, _writing: Writing) -> Result<(), forge_client::Error> {
        Ok(())
    }
    /// See [`Forge::forget_git_login`].
    async fn forget_git_login(&self);
    /// See [`Forge::is_private`].
    async fn is_private(&self) -> Result<bool, forge_client::Error>;
    /// See [`Forge::open_pull_requests`].
    async fn open_pull_requests(&self) -> Result<Vec<PullRequest>, forge_client::Error>;
    /// See [`Forge::pull_request`].
    async fn pull_request(&self, number: u64) -> Result<Option<PullRequest>, forge_client::Error>;
    /// See [`Forge::contributors`].
    async fn contributors(
        &self,
        commit: &str,
    ) -> Result<Option<forge_client::Contributors>, forge_client::Error>;
    /// See [`Forge::reviews`].
    async fn reviews(&self, number: u64) -> Result<Vec<forge_client::Review>, forge_client::Error>;
    /// See [`Forge::time`].
    fn time(&self) -> Option<Timestamp>;
    /// See [`Forge::account_id`].
    async fn account_id(&self, login: &str) -> Result<Option<i64>, forge_client::Error>;
    /// See [`Forge::own_account`].
    async fn own_account(&self) -> Result<i64, forge_client::Error>;
    /// See [`Forge::set_status`].
    async fn set_status(&self, status: Status<'_>) -> Result<Option<u64>, forge_client::Error>;
    /// See [`Forge::comments_since`].
    async fn comments_since(&self, since: Timestamp) -> Result<Vec<Comment>, forge_client::Error>;
    /// See [`Forge::is_original`].
    async fn is_original(&self, comment: &Comment) -> Result<bool, forge_client::Error>;
    /// See [`Forge::find_comment`].
    async fn find_comment(&self, number: u64, marker: &str) -> Result<Option<u64>, forge_client::Error>;
    /// See [`Forge::create_comment`].
    async fn create_comment(&self, number: u64, body: &str) -> Result<u64, forge_client::Error>;
    /// See [`Forge::edit_comment`].
    async fn edit_comment(&self, number: u64, id: u64, body: &str) -> Result<(), forge_client::Error>;
}

#[async_trait]
impl ForgeApi for Forge {
    async fn git_login(&self) -> Result<(&'static str, Secret), forge_client::Error> {
        Self::git_login(self).await
    }

    async fn submodule_login(&self) -> Result<(&'static str, Secret), forge_client::Error> {
        Self::submodule_login(self).await
    }

    fn write_delay(&self, allowance: usize) -> Duration {
        Self::write_delay(self, allowance)
    }

    async fn head_pipeline(
        &self,
        number: u64,
        head: &str,
        known: Option<&Pipeline>,
    ) -> Result<Option<Pipeline>, forge_client::Error> {
        Self::head_pipeline(self, number, head, known).await
    }

    async fn recent_pipelines(&self) -> Result<forge_client::RecentPipelines, forge_client::Error> {
        Self::recent_pipelines(self).await
    }

    async fn contributors(
        &self,
        commit: &str,
    ) -> Result<Option<forge_client::Contributors>, forge_client::Error> {
        Self::contributors(self, commit).await
    }

    async fn reviews(&self, number: u64) -> Result<Vec<forge_client::Review>, forge_client::Error> {
        Self::reviews(self, number).await
    }

    fn time(&self) -> Option<Timestamp> {
        Self::time(self)
    }

    async fn account_id(&self, login: &str) -> Result<Option<i64>, forge_client::Error> {
        Self::account_id(self, login).await
    }

    async fn own_account(&self) -> Result<i64, forge_client::Error> {
        Self::own_account(self).await
    }

    async fn check_permission(&self, writing: Writing) -> Result<(), forge_client::Error> {
        Self::check_permission(self, writing).await
    }

    async fn forget_git_login(&self) {
        Self::forget_git_login(self).await
    }

    async fn is_private(&self) -> Result<bool, forge_client::Error> {
        Self::is_private(self).await
    }

    async fn open_pull_requests(&self) -> Result<Vec<PullRequest>, forge_client::Error> {
        Self::open_pull_requests(self).await
    }

    async fn pull_request(&self, number: u64) -> Result<Option<PullRequest>, forge_client::Error> {
        Self::pull_request(self, number).await
    }

    async fn set_status(&self, status: Status<'_>) -> Result<Option<u64>, forge_client::Error> {
        Self::set_status(self, status).await
    }

    async fn comments_since(&self, since: Timestamp) -> Result<Vec<Comment>, forge_client::Error> {
        Self::comments_since(self, since).await
    }

    async fn is_original(&self, comment: &Comment) -> Result<bool, forge_client::Error> {
        Self::is_original(self, comment).await
    }

    async fn find_comment(&self, number: u64, marker: &str) -> Result<Option<u64>, forge_client::Error> {
        Self::find_comment(self, number, marker).await
    }

    async fn create_comment(&self, number: u64, body: &str) -> Result<u64, forge_client::Error> {
        Self::create_comment(self, number, body).await
    }

    async fn edit_comment(&self, number: u64, id: u64, body: &str) -> Result<(), forge_client::Error> {
        Self::edit_comment(self, number, id, body).await
    }
}
