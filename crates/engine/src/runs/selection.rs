//! Bulk confirmation of plans that are unchanged since the user reviewed them.

use std::collections::HashMap;

use authz::Principal;
use automation::Cursor;
use lifecycle::access::Action;
use lifecycle::id::RunId;
use lifecycle::revision::{Arrival, Objection};
use store::{Run, Workspace};

use super::act::RunAction;
use crate::{Engine, Refusal};

/// A waiting plan's warnings, and a token that detects later changes.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ReviewStatus {
    /// Identifies the run's record and these warnings. Empty unless the run waits for a user.
    pub token: String,
    /// The reasons to select the plan explicitly.
    pub warnings: Vec<String>,
}

/// A plan to confirm.
#[derive(Debug, Clone, Copy)]
pub struct Selected<'a> {
    /// The run to confirm.
    pub run: RunId,
    /// The [`ReviewStatus::token`] that the user was shown.
    pub token: &'a str,
    /// Whether the user selected this plan individually, which destructive plans and warnings require.
    pub is_explicit: bool,
}

impl Engine {
    /// Returns the warnings and review token of each run.
    pub async fn review_statuses(
        &self,
        runs: &[(&Run, &Workspace)],
    ) -> Result<Vec<ReviewStatus>, store::Error> {
        let waiting = runs.iter().filter(|(run, _)| run.state.waits_for_person());
        let owners: Vec<_> = waiting.map(|(run, _)| run.workspace.to_string()).collect();
        let cursors = self.context.store.tracked_of::<Cursor>(Some(&owners)).await?;
        let is_current = |run: &Run, cursor: &Cursor| cursor.revision().as_ref() == run.revision();
        let cursors: HashMap<_, _> = cursors.into_iter().collect();
        let mut standings = Vec::new();
        for (run, workspace) in runs {
            if !run.state.waits_for_person() {
                standings.push(ReviewStatus::default());
                continue;
            }
            // These conditions save queries for the usual case, which is the run of the latest push.
            let cursor = cursors.get(&run.workspace.to_string());
            let newer = match cursor.filter(|cursor| !is_current(run, cursor)) {
                Some(_) => self.newer_commit(run).await?,
                None => None,
            };
            let objection = if run.is_push()
                && run.revision().is_some_and(|revision| revision.arrival == Arrival::Push)
            {
                None
            } else {
                Box::pin(self.context.objection(run, false)).await?
            };
            standings.push(review_status(run, workspace, newer, objection));
        }
        Ok(standings)
    }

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
        let refuse = |why: &str| Err(Refusal::Conflict(why.to_owned()));
        let (run, workspace) = self.run_for(caller, selected.run, Action::Apply).await?;
        if !run.state.waits_for_person() {
            return refuse(&format!(
                "the run does not wait for a confirmation: its state is {}",
                run.state.name()
            ));
        }
        let ReviewStatus { token, warnings } =
            self.review_statuses(&[(&run, &workspace)]).await?.pop().unwrap_or_default();
        if token != selected.token {
            return refuse("the run or its commit has changed since it was shown; review it again");
        }
        if !selected.is_explicit {
            if let Some(warning) = warnings.first() {
                return refuse(&format!("the plan must be selected explicitly, because {warning}"));
            }
            let review = self.context.masked_review(&run).await?;
            if review.is_none_or(|review| review.changes.iter().any(|change| change.action.is_destructive()))
            {
                return refuse("the plan must be selected explicitly, because it is destructive");
            }
        }
        Box::pin(self.act(caller, run.id, RunAction::Apply, comment)).await
    }
}

fn review_status(
    run: &Run,
    workspace: &Workspace,
    newer_commit: Option<String>,
    objection: Option<Objection>,
) -> ReviewStatus {
    let reviewed = run.plan.as_ref().and_then(|plan| plan.reviewed.as_ref());
    let warnings = [
        newer_commit.map(|newer| format!("the newer commit {newer:.10} changes this workspace")),
        objection.map(|objection| objection.to_string()),
        run.basis().and_then(|basis| basis.hazard).map(|hazard| hazard.to_string()),
        workspace.restored_at.map(|_| "the workspace was restored from a backup".to_owned()),
        reviewed.filter(|reviewed| !reviewed.matches()).map(|reviewed| {
            format!("it differs from the plan of pull request #{}", reviewed.pull_request.number)
        }),
    ];
    let warnings: Vec<_> = warnings.into_iter().flatten().collect();
    let digest = store::Digest::of(format!("{} {} {warnings:?}", run.id, run.version).as_bytes());
    ReviewStatus { token: text::hex(&digest.as_bytes()[..8]), warnings }
}
