//! Bulk confirmation of plans that are unchanged since the user reviewed them.

use authz::Principal;
use lifecycle::confirmation::Reason;
use lifecycle::readiness::Readiness;
use lifecycle::unapplied_plan::UnappliedPlan;
use store::Run;

use super::request::{Selected, Wanted};
use crate::run_data::stored_plan;
use crate::{Engine, Refusal};

/// A waiting plan's warnings, and a token that detects later changes.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ReviewStatus {
    /// Identifies the run's record and these warnings. Empty unless the run waits for a user.
    pub token: String,
    /// The reasons to select the plan explicitly.
    pub warnings: Vec<String>,
}

impl ReviewStatus {
    /// Derives the status from the run's readiness.
    pub fn of(run: &Run, readiness: &Readiness) -> Self {
        if !run.state.waits_for_person() {
            return Self::default();
        }
        let warnings: Vec<_> = readiness.warnings().map(ToString::to_string).collect();
        let keys = Vec::from_iter(readiness.warnings().map(Reason::key));
        let shown = format!("{} {} {warnings:?} {keys:?} {:?}", run.id, run.version, readiness.newer_commit);
        Self { token: token_of(&shown), warnings }
    }
}

/// A short text that identifies what a user was shown.
pub(super) fn token_of(shown: &str) -> String {
    hex::encode(&store::Digest::of(shown.as_bytes()).as_bytes()[..8])
}

/// Whether a confirmation by this user would start the run's apply.
pub fn confirmation_applies(run: &Run, readiness: &Readiness, user: &str) -> bool {
    UnappliedPlan { state: run.state, facts: run.facts, approvals: run.approvals(), readiness }
        .would_apply(user, &[])
}

impl Engine {
    /// Confirms one plan of a selection.
    ///
    /// # Errors
    /// As [`Engine::act`]. [`Refusal::Conflict`] if the run has changed, or had to be selected explicitly.
    pub async fn confirm_selected(
        &self,
        caller: Principal<'_>,
        selected: Selected<'_>,
        comment: Option<String>,
    ) -> Result<Run, Refusal> {
        self.decide_with_comment(caller, selected.run, Wanted::Selection(selected), comment).await
    }

    pub(super) async fn check_selected(
        &self,
        run: &Run,
        readiness: &Readiness,
        user: &str,
        selected: Selected<'_>,
    ) -> Result<(), Refusal> {
        let refuse = |why: &str| Err(Refusal::Conflict(why.to_owned()));
        if !run.state.waits_for_person() {
            return refuse(&format!(
                "the run does not wait for a confirmation: its state is {}",
                run.state.name()
            ));
        }
        let ReviewStatus { token, warnings } = ReviewStatus::of(run, readiness);
        if token != selected.token {
            return refuse(
                "the run, its commit or its warnings have changed since it was shown; review it again",
            );
        }
        match (selected.applies, confirmation_applies(run, readiness, user)) {
            (Some(false), true) => {
                return refuse("your confirmation would now start the apply, unlike when the plan was shown");
            }
            (Some(true), false) => {
                return refuse("the apply would no longer start at once, unlike when the plan was shown");
            }
            _ => {}
        }
        if selected.is_explicit {
            return Ok(());
        }
        if let Some(warning) = warnings.first() {
            return refuse(&format!("the plan must be selected explicitly, because {warning}"));
        }
        let review = stored_plan::masked_review(&self.context.store, run).await?;
        if review.is_none_or(|review| review.changes.iter().any(|change| change.action.is_destructive())) {
            return refuse("the plan must be selected explicitly, because it is destructive");
        }
        Ok(())
    }
}
