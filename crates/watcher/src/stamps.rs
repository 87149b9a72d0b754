//! Notices that the variables, settings or policies of a pull request's plan have changed.

use std::collections::{HashMap, hash_map};

use engine::{PolicyVersions, Refusal};
use lifecycle::id::WorkspaceId;
use store::{Digest, unless_lost};
use watcher_rules::PullRequest;

use crate::pull_requests::PullRequests;

/// The stamps that new plans would get, each computed once for all pull requests.
#[derive(Default)]
pub(crate) struct Stamps {
    known: HashMap<WorkspaceId, Option<Digest>>,
    policies: PolicyVersions,
}

impl Stamps {
    /// Notes the stamps of new plans, before they are queued. With `checks_all`, it also compares those of the others.
    pub(crate) async fn note(
        &mut self,
        of: &PullRequests<'_>,
        record: &mut PullRequest,
        checks_all: bool,
    ) -> Result<(), store::Error> {
        for (id, entry) in &mut record.plans {
            if entry.progress.is_held() || entry.stamp.is_some() && !checks_all {
                continue;
            }
            if self.of(of, *id).await?.is_some_and(|current| entry.note_stamp(current)) {
                of.repository.live.report.notify_one();
            }
        }
        Ok(())
    }

    /// The workspace's current stamp, if that is known.
    pub(crate) async fn of(
        &mut self,
        of: &PullRequests<'_>,
        id: WorkspaceId,
    ) -> Result<Option<Digest>, store::Error> {
        Ok(match self.known.entry(id) {
            hash_map::Entry::Occupied(known) => *known.get(),
            hash_map::Entry::Vacant(new) => *new.insert(stamp(of, id, &mut self.policies).await?),
        })
    }
}

async fn stamp(
    of: &PullRequests<'_>,
    id: WorkspaceId,
    policies: &mut PolicyVersions,
) -> Result<Option<Digest>, store::Error> {
    let Some((_, config)) = of.repository.planning_workspace(id) else { return Ok(None) };
    let Some(workspace) = unless_lost(of.context.store().workspace(id).await)? else { return Ok(None) };
    let mut settings = match of.context.settings().for_new_run(&workspace).await {
        Ok(settings) => settings,
        Err(Refusal::Failed(error)) if error.is_transient() => return Err(error),
        Err(_) => return Ok(None),
    };
    engine::restrict_for_pull_request(&mut settings, config);
    let stamp = of.context.stamp(&workspace, &settings, policies).await?;
    Ok(stamp.map(|stamp| Digest::of_json(&(stamp, config.refresh.setting()))))
}
