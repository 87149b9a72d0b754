//! Finds pull requests, and the runs that belong to them.

use lifecycle::id::{ChangeId, RunId, WorkspaceId};
use store::Run;
use watcher_rules::PullRequest;

use crate::Watcher;

/// A pull request in one watched repository.
#[derive(Debug)]
pub struct FoundPullRequest {
    /// Its record.
    pub record: PullRequest,
    /// The workspaces whose readers may learn of it: those that plan the repository's pull requests, and those with its runs.
    pub workspaces: Vec<WorkspaceId>,
}

/// The plans that the head of a pull request has kept from earlier heads.
#[derive(Debug)]
pub struct KeptPlans {
    /// The head commit.
    pub head: String,
    /// Their runs, which have the changes of those earlier heads.
    pub runs: Vec<RunId>,
}

impl Watcher {
    /// The pull requests with this number, in all repositories. The caller checks who may see them.
    pub async fn pull_requests_numbered(&self, number: u64) -> Result<Vec<FoundPullRequest>, store::Error> {
        let registry = self.context.repositories().registry().await?;
        let name = number.to_string();
        let mut found = Vec::new();
        for repository in registry.repositories.values().filter(|one| one.plans_pull_requests()) {
            let record = self.context.store().tracked_named::<PullRequest>(&repository.key, &name).await?;
            let Some(record) = record else { continue };
            let planning = repository.watches.values().filter(|watch| watch.pull_requests.is_some());
            let with_runs = record.plans.keys().chain(record.applies.keys()).copied();
            let workspaces = planning.map(|watch| watch.workspace).chain(with_runs).collect();
            found.push(FoundPullRequest { record, workspaces });
        }
        Ok(found)
    }

    /// The kept plans, if the change is that of a pull request's last head. `first` is one of its own runs, if it has any.
    pub async fn kept_plans(
        &self,
        change: ChangeId,
        first: Option<&Run>,
    ) -> Result<Option<KeptPlans>, store::Error> {
        let store = self.context.store();
        let records: Vec<PullRequest> = match first {
            Some(run) => match run.options.commit.as_ref().and_then(|commit| commit.pull_request()) {
                Some(link) => {
                    let found = self.pull_requests_numbered(link.number).await?;
                    found.into_iter().map(|one| one.record).collect()
                }
                None => return Ok(None),
            },
            None => store.tracked_of(None).await?.into_iter().map(|(_, record)| record).collect(),
        };
        let records = Vec::from_iter(records.iter().filter(|record| record.change() == change));
        let entries = records.iter().flat_map(|record| record.plans.values());
        let runs = entries.filter(|entry| entry.kept_from.is_some()).filter_map(|entry| entry.progress.run());
        Ok(records.first().map(|record| KeptPlans { head: record.head.clone(), runs: runs.collect() }))
    }
}
