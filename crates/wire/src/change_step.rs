//! Sums up the next steps of a change's runs.

use lifecycle::State;

use crate::{ChangeReview, ChangeRun, NextStep, Offer, Turn};

impl ChangeRun {
    /// What the caller's confirmation would do, if the plan waits for it.
    pub fn offer_to_confirm(&self) -> Option<Offer> {
        self.standing.next_step.offer.filter(|offer| self.can_confirm && offer.confirms())
    }

    /// Whether the run is unfinished, or a later run could still apply its code unattended.
    pub fn is_stoppable(&self) -> bool {
        self.can_discard || self.state.known().is_none_or(|state| !state.is_final())
    }

    /// Whether a stage of the run failed.
    pub const fn has_failed(&self) -> bool {
        matches!(
            self.state.known(),
            Some(State::PlanErrored(_) | State::ApplyErrored | State::PolicySoftFailed)
        )
    }
}

impl ChangeReview {
    /// The runs that a retry repeats: those that failed, or if none has, those that were stopped. In a selection such as `failed`,
    /// it repeats both. An undone change is not repeated.
    pub fn runs_to_retry(&self) -> Vec<&ChangeRun> {
        if self.summary.undone.is_some() {
            return Vec::new();
        }
        let is_stopped =
            |run: &ChangeRun| matches!(run.state.known(), Some(State::Discarded(_) | State::Canceled(_)));
        let resumes = !self.summary.is_change() || !self.runs.iter().any(ChangeRun::has_failed);
        self.runs.iter().filter(|run| run.has_failed() || resumes && is_stopped(run)).collect()
    }

    /// The most urgent next step among the runs, for the whole change. `None` if all have ended without a failure.
    pub fn next_step(&self) -> Option<NextStep> {
        self.own_step()
            .or_else(|| self.override_step())
            .or_else(|| self.undone_step())
            .or_else(|| self.failure_step())
            .or_else(|| self.waiting_step())
            .or_else(|| self.working_step())
    }

    fn unfinished(&self) -> impl Iterator<Item = &ChangeRun> {
        self.runs.iter().filter(|run| run.state.known().is_none_or(|state| !state.is_final()))
    }

    fn override_step(&self) -> Option<NextStep> {
        let plans = self.runs.iter().filter(|run| run.policy_override.is_some()).count();
        let sentence = format!("A policy failed in {}. You can override it.", text::count(plans, "plan"));
        (plans > 0).then(|| NextStep { offer: Some(Offer::OverridePolicies), ..step(Turn::You, sentence) })
    }

    fn undone_step(&self) -> Option<NextStep> {
        let crate::UndoneBy { by, change } = self.summary.undone.as_ref()?;
        let sentence = format!("This change was undone by {by}, in {change}.");
        Some(NextStep { turn: Turn::Done, sentence, ..NextStep::default() })
    }

    fn own_step(&self) -> Option<NextStep> {
        let own = Vec::from_iter(self.runs.iter().filter_map(|run| Some((run, run.offer_to_confirm()?))));
        own.first()?;
        let approves = |(_, offer): &(_, Offer)| matches!(offer, Offer::Approve | Offer::ApproveAndApply);
        let applies = |(_, offer): &(_, Offer)| matches!(offer, Offer::Apply | Offer::ApproveAndApply);
        let offer = match (own.iter().any(approves), own.iter().any(applies)) {
            (true, true) => Offer::ApproveAndApply,
            (true, false) => Offer::Approve,
            (false, true) => Offer::Apply,
            (false, false) => Offer::ApplyLater,
        };
        let waits = if own.len() == 1 { "waits" } else { "wait" };
        let what = if own.iter().all(approves) { "approval" } else { "decision" };
        let mut step =
            step(Turn::You, format!("{} {waits} for your {what}.", text::count(own.len(), "plan")));
        step.offer = Some(offer);
        // This names a freeze that delays the applies.
        let delayed =
            own.iter().filter(|one| !applies(one)).find_map(|(run, _)| run.standing.next_step.notes.last());
        step.notes.extend(delayed.cloned());
        step.notes.extend(match own.iter().filter(|(run, _)| run.needs_explicit_selection()).count() {
            0 => None,
            1 if own.len() == 1 => {
                Some("It is destructive or has a warning, so you must select it.".to_owned())
            }
            1 => {
                Some("One is destructive or has a warning, and is left out unless you select it.".to_owned())
            }
            some => Some(format!(
                "{some} are destructive or have warnings, and are left out unless you select them."
            )),
        });
        Some(step)
    }

    fn failure_step(&self) -> Option<NextStep> {
        let failed =
            Vec::from_iter(self.runs.iter().filter(|run| run.has_failed()).map(|run| run.workspace.clone()));
        let held = self.runs.iter().filter(|run| run.standing.label == lifecycle::catalog::HELD).count();
        let mut step = match &failed[..] {
            [] => return None,
            [one] => step(Turn::Problem, format!("The run in {one} failed.")),
            many => step(Turn::Problem, format!("{} runs failed.", many.len())),
        };
        step.notes.extend((held > 0).then(|| format!("That holds {}.", text::count(held, "later run"))));
        Some(step)
    }

    /// The step of the first run that needs a person, with the workspaces that have the same.
    fn waiting_step(&self) -> Option<NextStep> {
        let steps = || self.unfinished().map(|run| (run, &run.standing.next_step));
        let is_stopped = |step: &NextStep| step.turn != Turn::Daemon;
        let (_, first) = steps().filter(|(_, step)| is_stopped(step)).min_by_key(|(_, step)| step.turn)?;
        let same =
            steps().filter(|(_, step)| step.sentence == first.sentence).map(|(run, _)| run.workspace.clone());
        let mut step = step(
            first.turn,
            format!("{}: {}", text::some_listed(&Vec::from_iter(same), 3, "and"), first.sentence),
        );
        step.notes.clone_from(&first.notes);
        Some(step)
    }

    fn working_step(&self) -> Option<NextStep> {
        let open = Vec::from_iter(self.unfinished());
        let first = open.first()?;
        let progress =
            format!("{} of {} finished.", self.runs.len() - open.len(), text::count(self.runs.len(), "run"));
        let mut step = step(Turn::Daemon, progress);
        step.notes.extend(first.wait_sentence().map(|sentence| format!("{}: {sentence}", first.workspace)));
        Some(step)
    }
}

fn step(turn: Turn, sentence: String) -> NextStep {
    NextStep { turn, sentence, ..NextStep::default() }
}
