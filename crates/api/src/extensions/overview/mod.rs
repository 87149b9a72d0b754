//! The overview of an organization, which the home page and `signalbox status` show.

mod groups;
mod items;
mod problems;

use std::collections::HashMap;

use lifecycle::State;
use lifecycle::id::{OrganizationId, WorkspaceId};
use lifecycle::next_step::Turn;
use lifecycle::status::{Finding, Status};
use store::{PageRequest, Run, RunFilter, Workspace};
use wire::{Overview, OverviewList};

use self::groups::{Member, Parts};
use crate::jsonapi::{ApiError, Parameter, Result};
use crate::operation::{AuthorizedRequest, InOrganization, Plain};
use crate::reader::Reader;
use crate::standing::{Detail, Examined};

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
    // With many waiting plans, finding the statuses takes about half as long as examining the runs, so it gets another core.
    let statuses = async_util::spawn({
        let reader = reader.clone();
        async move { reader.statuses(id).await }
    });
    let open = store.non_final_runs().await?;
    let of_open = workspaces_of(&reader, id, &open).await?;
    let mut members = Box::pin(examine(&reader, &open, &of_open)).await?;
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
    let of_ended = workspaces_of(&reader, id, &ended).await?;
    members.extend(Box::pin(examine(&reader, &ended, &of_ended)).await?);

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

/// The readable workspaces of these runs in one organization.
async fn workspaces_of(
    reader: &Reader,
    organization: OrganizationId,
    runs: &[Run],
) -> Result<HashMap<WorkspaceId, Workspace>> {
    let mut workspaces = reader.visible_of(runs.iter().map(|run| run.workspace)).await?;
    workspaces.retain(|_, workspace| workspace.organization == organization);
    Ok(workspaces)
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

/// Finds the caller's next step for each run in one of the workspaces.
async fn examine<'r>(
    reader: &Reader,
    runs: &'r [Run],
    workspaces: &'r HashMap<WorkspaceId, Workspace>,
) -> Result<Vec<Member<'r>>> {
    let pairs = Vec::from_iter(runs.iter().filter_map(|run| Some((run, workspaces.get(&run.workspace)?))));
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
    last.extend(problems::flags(statuses));
    last.extend(problems::unapplied_commits(statuses));
    last.extend(problems::drift(reader, organization).await?);
    list.total += first.len() + last.len();
    list.items = first.into_iter().chain(list.items.drain(..)).chain(last).take(limit).collect();
    list.items.iter_mut().for_each(|item| item.turn = Turn::Problem);
    Ok(())
}
