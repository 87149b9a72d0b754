//! Reads and groups the plans of a change, within limits on memory.

use std::collections::HashMap;

use futures::{FutureExt as _, StreamExt as _};
use lifecycle::RunCause;
use review::edits::{self, Edits};
use review::group::{self, Group};
use review::{Filter, PlanDiff};
use store::{Run, Workspace};
use wire::ChangeRun;

use crate::{ApiState, plan_diffs};

/// Size limit for all distinct edits together, and for all distinct steps and values.
const MAX_BYTES: usize = 24 << 20;
const READ_CONCURRENCY: usize = 4;

/// Why a plan is not shown.
#[derive(Debug, thiserror::Error)]
enum NotShown {
    #[error("it is too large to be shown here; review it on the run's page")]
    TooLarge,
    #[error("it could not be read; review it on the run's page")]
    Unreadable,
}

/// The forms in which a request wants the plans.
pub(super) struct Wanted {
    pub(super) groups: bool,
    pub(super) edits: Option<Filter>,
}

struct Groupers<'w> {
    wanted: &'w Wanted,
    groups: group::Grouper,
    edits: edits::Grouper,
}

impl Groupers<'_> {
    fn add(&mut self, index: usize, mut plan: PlanDiff, has_changes: bool) -> Result<(), NotShown> {
        let fits = plan.is_complete()
            && self.edits.bytes() < MAX_BYTES
            && (!self.wanted.groups || !has_changes || self.groups.add(index, plan.steps()));
        if let Some(filter) = self.wanted.edits.as_ref().filter(|_| fits) {
            plan.retain(filter);
            self.edits.add(index, plan);
        }
        fits.then_some(()).ok_or(NotShown::TooLarge)
    }
}

/// `rows` describe `runs`. A plan that is not shown gets a warning, so that it is not confirmed unseen.
pub(super) async fn group(
    api: &ApiState,
    runs: &[(&Run, &Workspace)],
    rows: &mut [ChangeRun],
    wanted: &Wanted,
) -> Result<(Vec<Group>, Option<Edits>), store::Error> {
    let is_check = |run: &Run| run.facts.cause == RunCause::DriftCheck;
    let ignored = match runs.iter().any(|(run, _)| is_check(run)) {
        true => api.watcher().ignored_drift(None).await?,
        false => HashMap::new(),
    };
    let has_changes = |run: &Run| {
        run.state.waits_for_person() || run.plan.as_ref().is_some_and(|plan| plan.facts.has_changes)
    };
    // A plan without changes can still have warnings.
    let is_read = |run: &Run| {
        wanted.groups && has_changes(run)
            || wanted.edits.is_some() && (has_changes(run) || run.plan.is_some())
    };
    let mut order: Vec<usize> = (0..runs.len()).filter(|index| is_read(runs[*index].0)).collect();
    // Waiting plans get the available memory first.
    order.sort_by_key(|index| !runs[*index].0.state.waits_for_person());
    let mut read = futures::stream::iter(order)
        .map(|index| Box::pin(plan_diffs::read(api, runs[index].0)).map(move |plan| (index, plan)))
        .buffered(READ_CONCURRENCY);
    let mut groupers =
        Groupers { wanted, groups: group::Grouper::new(MAX_BYTES), edits: edits::Grouper::default() };
    while let Some((index, plan)) = read.next().await {
        let (row, has_changes) = (&mut rows[index], has_changes(runs[index].0));
        let added = plan.ok().flatten().ok_or(NotShown::Unreadable).and_then(|mut plan| {
            let run = runs[index].0;
            if let Some(patterns) = ignored.get(&run.workspace).filter(|_| is_check(run)) {
                row.ignored = plan.remove_ignored(patterns);
            }
            row.destructive |= plan.is_destructive();
            groupers.add(index, plan, has_changes)
        });
        row.warnings.extend(added.err().filter(|_| has_changes).map(|why| why.to_string()));
        tokio::task::coop::consume_budget().await;
    }
    Ok((groupers.groups.finish(), wanted.edits.as_ref().map(|_| groupers.edits.finish())))
}
