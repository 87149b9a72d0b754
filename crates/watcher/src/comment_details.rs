//! Reads and masks what a pull request's comment shows of one run.

use engine::OutboundMask;
use lifecycle::State;
use review::Warning;
use store::Run;
use watcher_rules::Entry;
use watcher_rules::comment::{Details, Line};

use crate::pull_requests::PullRequests;

/// The maximum number of steps per workspace, before repeated edits are folded.
const MAX_STEPS: usize = 500;

/// How much a comment shows of a plan that was compared with a review.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Extent {
    Differences,
    /// Someone must decide on the plan, and the pull request's own plan does not tell them what it does.
    Whole,
}

impl Extent {
    pub(crate) fn of(entry: &Entry, number: u64) -> Self {
        if entry.decision().is_some() && !entry.waits_as_reviewed_in(number) {
            Self::Whole
        } else {
            Self::Differences
        }
    }
}

/// Whether the run has come far enough to have details.
pub(crate) fn exist(run: &Run) -> bool {
    run.plan.is_some() || run.failure.is_some() || matches!(run.state, State::PlanErrored(_))
}

pub(crate) async fn read(
    of: &PullRequests<'_>,
    run: &Run,
    extent: Extent,
    has_values: bool,
) -> Result<Details, store::Error> {
    let mask = of.context.outbound_mask(run).await?;
    let links = run.options.commit.as_ref().and_then(|commit| commit.links.as_ref());
    let mut details = Details {
        has_values,
        checks: of.context.checks(&[run]).await?.concat(),
        files: links.and_then(|links| links.files_url.clone()),
        ..Details::default()
    };
    for check in &mut details.checks {
        check.report.mask(|text| mask.message(text));
    }
    if let Some(failure) = &run.failure {
        details.add_error(failure, |text| mask.message(text));
    }
    if let Some(reviewed) = run.plan.as_ref().and_then(|plan| plan.reviewed.as_deref()) {
        let line =
            |one: &review::Difference| Line::new('!', "differs", format!("{}: {}", one.address, one.detail));
        details.lines.extend(reviewed.differences.iter().map(line));
        details.more = reviewed.difference_count.saturating_sub(reviewed.differences.len());
    }
    if run.plan.as_ref().is_some_and(|plan| plan.reviewed.is_none() || extent == Extent::Whole) {
        add_plan(of, run, &mask, &mut details).await?;
    }
    details.addresses_mut().for_each(|address| mask.address(address));
    Ok(details)
}

async fn add_plan(
    of: &PullRequests<'_>,
    run: &Run,
    mask: &OutboundMask,
    details: &mut Details,
) -> Result<(), store::Error> {
    match mask.diff(of.context.store(), run, details.has_values).await {
        Ok(mut plan) => {
            details.more += plan.truncate(MAX_STEPS);
            let versions = run.plan.iter().flat_map(|plan| Warning::of_versions(&plan.changed_versions));
            plan.warnings.extend(versions.filter(|_| details.has_values));
            let of_apply = run.plan.iter().flat_map(|plan| plan.preview_warnings.iter().flatten());
            plan.warnings.splice(..0, of_apply.map(|warning| Warning::plain(warning)));
            details.plan = plan;
        }
        Err(error) if error.is_transient() => return Err(error),
        Err(_) => {
            let advice = "cannot be built; open the run to read the plan's log";
            details.lines.push(Line::new('!', "review", advice.to_owned()));
        }
    }
    Ok(())
}
