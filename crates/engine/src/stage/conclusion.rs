//! The end of a stage as an event of its run.

use lifecycle::{Event, Stage};
use runner::Ended;
use store::{Run, RunUpdate};

use crate::context::Context;

/// The event and run update that result from a finished stage.
#[derive(Debug)]
pub(crate) struct Conclusion {
    pub(crate) event: Event,
    pub(crate) why: Option<String>,
    pub(crate) update: RunUpdate,
}

impl Conclusion {
    /// The journal gives the update's failure as the reason.
    pub(super) fn of(event: Event, update: RunUpdate) -> Self {
        Self { event, why: update.failure.as_ref().map(ToString::to_string), update }
    }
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
    Conclusion::of(event, RunUpdate { failure: Some(why.into()), ..RunUpdate::default() })
}

/// Returns the lines of an error or of warnings to append to the log of a stage whose steps all succeeded.
pub(crate) async fn closing_message(
    context: &Context,
    run: &Run,
    update: &RunUpdate,
    ended: &Ended,
) -> Result<Vec<String>, store::Error> {
    match (&update.failure, &update.plan) {
        _ if ended.failure().is_some() => Ok(Vec::new()),
        (Some(why), _) => Ok(vec![format!("Error: {why}")]),
        (None, Some(plan)) => Ok(Vec::from_iter(context.confirmation_notice(run, plan).await?)),
        (None, None) => Ok(Vec::new()),
    }
}
