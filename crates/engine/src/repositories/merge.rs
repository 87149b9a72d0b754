//! Merges pull requests and working trees in a repository's mirror.

use git_mirror::CommitScript;
use lifecycle::StageError;
use store::{Cause, Digest, PinnedCommit};

use super::error::Error;
use super::state::Repositories;
use super::watched::Repository;

impl Repositories {
    /// Merges a pull request in the repository's mirror, fetching its head if that is missing. `None` is a conflict.
    pub async fn merge(
        &self,
        repository: &Repository,
        number: u64,
        base: &str,
        head: &str,
    ) -> Result<Option<String>, Error> {
        let Repository { remote, forge, live, .. } = repository;
        if !live.mirror.has_commit(head).await?
            && let Some(link) = &remote.link
        {
            let time_limit = self.config().server.fetch_time_limit;
            let access = remote.access(forge.as_deref(), self.host(), time_limit).await?;
            live.mirror.fetch_commits(&access, &link.connection.site.kind.pull_request_ref(number)).await?;
            if !live.mirror.has_commit(head).await? {
                return Err(Error::Other(format!(
                    "the forge does not serve commit {head:.10} of pull request {number} yet"
                )));
            }
        }
        Ok(live.mirror.merge(base, head).await?)
    }

    /// The commit that a run checks out. Unmerged code is built again if the mirror has lost it, as after a failover.
    pub(crate) async fn commit_to_plan(&self, pinned: &PinnedCommit) -> Result<String, StageError> {
        // A run can fetch the head of a pull request from the forge.
        let merge =
            pinned.merge.as_ref().filter(|merge| merge.commit != pinned.sha || pinned.is_working_tree());
        let Some(merge) = merge else { return Ok(pinned.sha.clone()) };
        let registry = self.registry().await?;
        let repository = registry.repositories.get(&pinned.repository);
        let repository = repository
            .filter(|one| one.forge.is_some() || pinned.is_working_tree())
            .ok_or_else(|| StageError::Permanent("the run's repository is no longer watched".to_owned()))?;
        if repository.live.mirror.has_commit(&merge.commit).await.unwrap_or(false) {
            return Ok(merge.commit.clone());
        }
        let merged = match &pinned.cause {
            Cause::PullRequest(link) => {
                Box::pin(self.merge(repository, link.number, &merge.base, &pinned.sha)).await
            }
            Cause::WorkingTree { edits } => Box::pin(self.merge_edits(repository, &merge.base, *edits)).await,
            Cause::Request | Cause::Push { .. } => return Ok(pinned.sha.clone()),
        };
        merged
            .map_err(|error| StageError::Transient(format!("cannot merge the run's code: {error}")))?
            .ok_or_else(|| {
                StageError::Permanent("the run's code conflicts with its target branch".to_owned())
            })
    }

    async fn merge_edits(
        &self,
        repository: &Repository,
        base: &str,
        edits: Digest,
    ) -> Result<Option<String>, Error> {
        let script = CommitScript::from_stored(self.store.blobs().read(edits).await?);
        // A mirror that has lost the edits may lack their parents too.
        repository
            .live
            .fetches
            .complete(self.config().server.fetch_time_limit)
            .await
            .map_err(Error::Other)?;
        let head = repository.live.mirror.import(&script).await?;
        Ok(repository.live.mirror.merge(base, &head).await?)
    }
}
