//! The end of a stage as an event of its run.

use executor::Outcome;
use lifecycle::{Event, Stage};
use runner::Ended;
use store::{Run, RunUpdate};

use super::diagnostic;
use crate::context::Context;

/// The event and run update that result from a finished stage.
#[derive(Debug)]
pub(crate) struct Conclusion {
    pub(crate) event: Event,
    pub(crate) why: Option<String>,
    pub(crate) update: RunUpdate,
}

/// The conclusion for a stage that could not even be prepared, or that is given up.
pub(crate) fn failed(stage: Stage, why: String) -> Conclusion {
    let event = match stage {
        Stage::PolicyCheck => Event::PolicyCheckEnded(lifecycle::PolicyOutcome::HardFailed),
        Stage::Apply => Event::ApplyEnded(lifecycle::ApplyOutcome::Failed),
        Stage::Pending | Stage::Plan | Stage::Tasks => {
            Event::PlanEnded { outcome: lifecycle::PlanOutcome::Failed, policies: false }
        }
    };
    let update = RunUpdate { error: Some(why.clone()), ..RunUpdate::default() };
    Conclusion { event, why: Some(why), update }
}

/// Returns an error or warning to append to the log of a stage whose steps all succeeded.
pub(crate) async fn closing_message(
    context: &Context,
    run: &Run,
    update: &RunUpdate,
    ended: &Ended,
) -> Result<Option<String>, store::Error> {
    match (&update.error, &update.plan) {
        _ if ended.failure().is_some() => Ok(None),
        (Some(why), _) => Ok(Some(format!("Error: {why}"))),
        (None, Some(plan)) => context.confirmation_notice(run, plan).await,
        (None, None) => Ok(None),
    }
}

/// Returns the stage's failure message, or `None` after success or a graceful cancel.
pub(super) fn reason(ended: &Ended, run: &Run) -> Option<String> {
    match ended {
        Ended::Finished(result)
            if result.outcome == Outcome::Interrupted && run.cancel.is_some() && !result.killed =>
        {
            None
        }
        _ => ended.failure(),
    }
}

/// Like [`reason`], with Terraform's first error appended if a step failed.
pub(super) async fn detailed_reason(ended: &Ended, context: &Context, run: &Run) -> Option<String> {
    let why = reason(ended, run)?;
    Some(match ended {
        Ended::Finished(result) if matches!(result.outcome, Outcome::Failed { .. }) => {
            diagnostic::append_diagnostic(context, run, run.state.stage(), why).await
        }
        _ => why,
    })
}
