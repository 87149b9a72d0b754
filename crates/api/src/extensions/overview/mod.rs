//! The overview of an organization, which the home page and `signalbox status` show.

mod groups;
mod items;
mod problems;

use std::collections::HashMap;
use std::sync::Arc;

use lifecycle::State;
use lifecycle::access::Action;
use lifecycle::id::{OrganizationId, WorkspaceId};
use lifecycle::next_step::Turn;
use lifecycle::status::{Finding, Status};
use store::{PageRequest, Records, Run, RunFilter, Workspace};
use wire::{Overview, OverviewList};

use self::groups::{Member, Parts};
use crate::jsonapi::{ApiError, Parameter, Result};
use crate::operation::{AuthorizedRequest, InOrganization, Plain};
use crate::reader::Reader;
use crate::standing::{Detail, Examined};
use crate::state::Unfinished;

pub(super) const PARAMETERS: [Parameter; 1] =
    [Parameter::new("limit", "The most items in each list, up to 500. The default is 10.")];

const DEFAULT_LIMIT: usize = 10;
const MAX_LIMIT: usize = 500;
/// How many of the newest applies are grouped, and how many of the groups are shown.
const RECENT_APPLIES: u32 = 100;
const RECENT_CHANGES: usize = 5;

pub(super) async fn show(
    InOrganization { reader, id, .. }: InOrganization,
    request: AuthorizedRequest,
) -> Result<Plain<Overview>> {
    let limit = request.query.number("limit")?.unwrap_or(DEFAULT_LIMIT).min(MAX_LIMIT);
    let store = reader.api.store();
    let visible = reader.user.visible(id);
    // With many waiting plans, finding the statuses takes about as long as examining the runs, so it gets another core.
    let statuses = async_util::spawn({
        let reader = reader.clone();
        async move { reader.statuses(id).await }
    });
    let unfinished = unfinished(&reader, id).await?;
    let mut open =
        Vec::from_iter(unfinished.iter().flat_map(|one| one.runs.iter().map(|run| (run, &one.workspace))));
    open.sort_by_key(|(run, _)| run.seq);
    let mut members = Box::pin(examine(&reader, open)).await?;
    let statuses = statuses.await.map_err(|_| ApiError::internal())??;
    let is_failure = |finding: &&Finding| {
        matches!(finding, Finding::PlanFailed(_) | Finding::PartlyApplied(_) | Finding::HookFailed(_))
    };
    let failures =
        statuses.iter().flat_map(|(_, status)| &status.findings).filter(is_failure).filter_map(Finding::run);
    let mut ended = Vec::from_iter(store.runs_with(&Vec::from_iter(failures)).await?.into_values());
    ended.extend(
        recent_applies(&reader, RunFilter { visible: visible.clone(), ..RunFilter::default() }).await?,
    );
    let of_ended = reader.visible_of(ended.iter().map(|run| run.workspace)).await?;
    let ended = ended.iter().filter_map(|run| Some((run, of_ended.get(&run.workspace)?)));
    members
        .extend(Box::pin(examine(&reader, ended.filter(|(_, one)| one.organization == id).collect())).await?);

    let (slots_held, slots) = reader.api.engine().execution_slots();
    let Parts { for_you, in_progress, needs_attention, for_others, mut applied } = groups::of(&members);
    applied.truncate(RECENT_CHANGES);
    let mut overview = Overview {
        workspaces: store.count_workspaces(&visible).await?.iter().map(|(_, count)| count).sum(),
        slots_held,
        slots,
        queued: members.iter().filter(|member| member.step.is_queued()).count(),
        for_you: list(&reader, id, &for_you, limit).await?,
        in_progress: list(&reader, id, &in_progress, limit).await?,
        needs_attention: list(&reader, id, &needs_attention, limit).await?,
        for_others: list(&reader, id, &for_others, limit).await?,
        recently_applied: list(&reader, id, &applied, limit).await?,
    };
    add_problems(&reader, id, &statuses, &mut overview.needs_attention, limit).await?;
    Ok(Plain(overview))
}

/// The organization's readable workspaces that have unfinished runs, with those.
async fn unfinished(reader: &Reader, organization: OrganizationId) -> Result<Vec<Arc<Unfinished>>> {
    let store = reader.api.store();
    let busy = Vec::from_iter(store.queue_stamps().await?.into_keys());
    let read = |ids| read_unfinished(store, ids);
    let all = reader
        .api
        .unfinished()
        .of_workspaces(store, &busy, read, |one| one.workspace.may_be_cached())
        .await?;
    let is_shown = |workspace: &Workspace| {
        workspace.organization == organization && reader.user.access(workspace).allows(Action::Read)
    };
    Ok(all.into_iter().map(|(_, one)| one).filter(|one| is_shown(&one.workspace)).collect())
}

async fn read_unfinished(store: &Records, ids: Vec<WorkspaceId>) -> Result<Vec<(WorkspaceId, Unfinished)>> {
    let mut runs = HashMap::<_, Vec<_>>::new();
    for run in store.non_final_runs_in(&ids).await? {
        runs.entry(run.workspace).or_insert_with(|| Vec::with_capacity(1)).push(run);
    }
    let workspaces = store.workspaces_with(&ids).await?.into_iter();
    Ok(workspaces
        .map(|(id, workspace)| (id, Unfinished { workspace, runs: runs.remove(&id).unwrap_or_default() }))
        .collect())
}

/// Describes the first `limit` groups, and counts them all.
async fn list(
    reader: &Reader,
    organization: OrganizationId,
    groups: &[groups::Group<'_>],
    limit: usize,
) -> Result<OverviewList> {
    let items = Box::pin(items::of(reader, organization, &groups[..limit.min(groups.len())])).await?;
    Ok(OverviewList { items, total: groups.len() })
}

/// The newest applies. One whose hook failed is left to its workspace's status.
async fn recent_applies(reader: &Reader, within: RunFilter) -> Result<Vec<Run>> {
    let filter = RunFilter { states: Some(vec![State::Applied]), ..within };
    let mut runs = reader.api.store().newest_runs(&filter, PageRequest::first(RECENT_APPLIES)).await?.items;
    runs.retain(|run| !run.has_failed_hook());
    Ok(runs)
}

/// Finds the caller's next step for each run.
async fn examine<'r>(reader: &Reader, pairs: Vec<(&'r Run, &'r Workspace)>) -> Result<Vec<Member<'r>>> {
    let examined = reader.examine(&pairs, Detail::Brief).await?;
    let member = |((run, workspace), examined): ((&'r Run, &'r Workspace), Examined)| Member {
        run,
        workspace: &workspace.name,
        step: examined.step,
    };
    Ok(pairs.into_iter().zip(examined).map(member).collect())
}

/// Adds what is wrong apart from runs. What stops many workspaces comes before the failed runs, and drift after them.
async fn add_problems(
    reader: &Reader,
    organization: OrganizationId,
    statuses: &[(Workspace, Status)],
    list: &mut OverviewList,
    limit: usize,
) -> Result<()> {
    let first = problems::interruptions(reader, organization).await?;
    let mut last = problems::orphans(reader, organization).await?;
    last.extend(problems::pauses(statuses));
    last.extend(problems::unapplied_commits(statuses));
    last.extend(problems::drift(reader, organization).await?);
    list.total += first.len() + last.len();
    list.items = first.into_iter().chain(list.items.drain(..)).chain(last).take(limit).collect();
    list.items.iter_mut().for_each(|item| item.turn = Turn::Problem);
    Ok(())
}
