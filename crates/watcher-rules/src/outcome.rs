//! How runs and held plans are described on a forge.

use checks::Check;
use lifecycle::catalog::ReasonKind;
use lifecycle::id::RunId;
use lifecycle::next_step::Situation;
use lifecycle::readiness::{Blocker, Readiness};
use lifecycle::{Refresh, Stage, State};
use store::Run;
use vcs_types::Outcome;
use vcs_types::StatusState::{Canceled, Failure, Pending, Success};

use crate::failure::{depends_on_inputs, fatal_hook};
use crate::plan_words::{self, MATCHES_REVIEW};
use crate::records::{
    Entry, Failure as Excusable, Followed, Forecast, Hold, Merge, Progress, Provisional, PullRequest,
};
use crate::review_news::ReviewNews;
use crate::wait::{Decision, Wait};

const NEEDS_APPROVAL: &str = "Waiting for approval";
const NEEDS_CONFIRMATION: &str = "Waiting for confirmation";

/// The end of a status that rests on plans with this refresh.
pub(crate) fn refresh_label(refresh: Refresh) -> String {
    refresh.labels().map(|labels| format!("; {}", labels.tag)).unwrap_or_default()
}

impl Followed {
    /// A run that has just been queued.
    pub fn queued(run: RunId) -> Self {
        Self {
            run,
            change: None,
            outcome: Outcome::new(Pending, "Queued"),
            without_match: None,
            ended: false,
            has_changes: false,
            is_applied: false,
            refresh: Refresh::Full,
            failure: None,
            waiver: None,
            dataflow: None,
            wait: None,
            reviews: None,
        }
    }

    /// A plan-only run that has just been queued.
    pub fn planning(run: RunId) -> Self {
        Self { outcome: Outcome::new(Pending, "Planning"), ..Self::queued(run) }
    }

    /// Updates the status from `run`, which is `None` if the run has been deleted.
    pub fn update(&mut self, run: Option<&Run>, readiness: Option<&Readiness>) {
        self.change = run.and_then(|run| run.options.change);
        self.ended = run.is_none_or(|run| run.state.is_final());
        self.outcome = run.map_or_else(
            || Outcome::new(Canceled, "The run has been deleted"),
            |run| with_wait(run, readiness, &run.plan.as_ref().map_or_else(String::new, plan_words::changes)),
        );
        self.without_match = run.and_then(|run| {
            let plan = run.plan.as_ref()?;
            plan.reviewed.as_ref().filter(|reviewed| reviewed.matches() && reviewed.others.is_empty())?;
            Some(with_wait(run, readiness, &plan.facts.in_one_line()).description)
        });
        self.wait = run.zip(readiness).and_then(|(run, readiness)| Wait::of(run, readiness)).map(Box::new);
        self.reviews = run.and_then(|run| ReviewNews::of(run, readiness)).map(Box::new);
        self.has_changes =
            run.and_then(|run| run.plan.as_ref()).is_some_and(|plan| self.ended && plan.facts.has_changes);
        self.is_applied = run.is_some_and(|run| run.state == State::Applied);
        self.refresh = run.and_then(Run::known_refresh).unwrap_or_default();
        self.failure = run.and_then(|run| match run.state {
            State::PolicySoftFailed => Some(Excusable::SoftPolicy),
            State::PlanErrored(Stage::Plan) => {
                depends_on_inputs(run.failure.as_ref()?).then_some(Excusable::Evaluation)
            }
            _ => None,
        });
    }

    /// Names the hook that has ended the run, if one of its `checks` is that.
    pub fn name_failed_hook(&mut self, checks: &[Check]) {
        if let Some(name) = fatal_hook(checks) {
            self.outcome = Outcome::new(Failure, format!("The hook {name} failed"));
            self.without_match = self.without_match.take().map(|_| self.outcome.description.clone());
        }
    }

    /// Records that a user has waived the plan's failure.
    pub fn waive(&mut self) {
        (self.outcome, self.failure) = (Outcome::new(Success, "Waived: the plan failed"), None);
        self.waiver = Some(store::Waiver::Failure);
        // Its changes are unknown.
        self.has_changes = true;
    }

    /// Records that a user has overridden the run's failed policies.
    pub fn override_policies(&mut self) {
        (self.outcome, self.failure) =
            (Outcome::new(Success, "Planned: the failed policies were overridden"), None);
        self.waiver = Some(store::Waiver::Policies);
    }
}

impl PullRequest {
    /// Says why no workspace is planned.
    pub fn lack_of_effect(&self) -> &'static str {
        // The record of a merge is marked as skipped too.
        match self.merge == Merge::Skipped && (self.closed.is_none() || self.plans.is_empty()) {
            true => "No workspace follows the target branch",
            false if self.is_contained => "The target branch already has these changes",
            false => "No workspace is affected",
        }
    }

    /// Returns the summary status if there is no merge result to plan.
    pub fn obstacle(&self) -> Option<Outcome> {
        self.obstacle_naming(&self.base)
    }

    /// `base` is the text that stands for the branch.
    pub(crate) fn obstacle_naming(&self, base: &str) -> Option<Outcome> {
        match self.merge {
            Merge::Unknown if self.closed.is_some() => Some(Progress::Held(Hold::Closed).outcome()),
            Merge::Unknown => Some(Outcome::new(Pending, "Waiting for the merge result")),
            Merge::Conflict => {
                let through =
                    self.below.map(|number| format!(", which it reaches through pull request {number}"));
                Some(Outcome::new(
                    Failure,
                    format!("Not planned: it conflicts with {base}{}", through.unwrap_or_default()),
                ))
            }
            Merge::Skipped | Merge::Clean { .. } => None,
        }
    }
}

impl Forecast {
    /// Statuses can be public, so this names no rule, freeze or user.
    pub(crate) fn words(self) -> Option<String> {
        let controls = match (self.needs_approval, self.is_frozen) {
            (true, true) => Some("the apply will need approval, and applies are frozen"),
            (true, false) => Some("the apply will need approval"),
            (false, true) => Some("applies are frozen"),
            (false, false) => None,
        };
        let pause = self.is_paused.then(|| ReasonKind::Paused.description().summary.to_owned());
        pause
            .into_iter()
            .chain(controls.map(str::to_owned))
            .reduce(|first, second| format!("{first}; {second}"))
    }
}

impl Entry {
    /// The result of a run after the merge. The review of a later commit's run is not this pull request's.
    pub fn outcome_after_merge(&self) -> Outcome {
        let mut outcome =
            self.outcome_described(|plan| plan.without_match.clone().filter(|_| self.commit.is_some()));
        outcome.description += &self.later_commit();
        outcome
    }

    /// That result for a plan that needs a decision, without its warnings. `start` replaces the words about what it waits for.
    pub(crate) fn decision_after_merge(&self, plan: &Decision, start: Option<&str>) -> String {
        let start =
            start.unwrap_or(if plan.approvers.is_some() { NEEDS_APPROVAL } else { NEEDS_CONFIRMATION });
        let matches = (plan.reviewed_in.is_some() && self.commit.is_none()).then_some(MATCHES_REVIEW);
        let parts = [Some(plan.changes.as_str()), matches, plan.blocker.as_deref()];
        format!("{start}: {}{}", Vec::from_iter(parts.into_iter().flatten()).join("; "), self.later_commit())
    }

    /// The end of such a result, if the run is that of a later commit.
    pub(crate) fn later_commit(&self) -> String {
        self.commit.as_ref().map_or_else(String::new, |commit| {
            format!("; this is the run of the later commit {commit:.7}, which may have changed or reverted this merge")
        })
    }

    /// The refresh to label the status with. Only a plan that has ended, and was not canceled, gets a label.
    pub(crate) fn refresh(&self) -> Refresh {
        self.ended()
            .filter(|plan| plan.outcome.state != Canceled)
            .map(|plan| plan.refresh)
            .unwrap_or_default()
    }

    /// The workspace's status. A plan that needs an upstream apply passes, because that apply needs the merge.
    pub fn outcome(&self) -> Outcome {
        self.outcome_described(|_| None)
    }

    /// Whether [`Self::outcome`] says more of a successful plan than its counts, and that it will need approval.
    pub(crate) fn has_remark(&self) -> bool {
        let Forecast { needs_approval: _, is_frozen, is_paused } = self.forecast;
        self.ended().is_some_and(|plan| plan.waiver.is_some())
            || self.refresh().labels().is_some()
            || self.provisional == Some(Provisional::UpstreamChanges)
            || self.has_changes() && (is_frozen || is_paused)
            || self.kept_from.is_some()
    }

    /// `instead` can replace the run's own description.
    fn outcome_described(&self, instead: impl Fn(&Followed) -> Option<String>) -> Outcome {
        let Progress::Started(plan) = &self.progress else { return self.progress.outcome() };
        let label = refresh_label(self.refresh());
        let mut own = plan.outcome.clone();
        own.description = instead(plan).unwrap_or(own.description) + &label;
        let mut outcome = match (self.provisional, plan.failure) {
            (Some(Provisional::UpstreamPending), Some(Excusable::Evaluation)) => {
                Outcome::new(Pending, "Waiting for the plans of upstream workspaces")
            }
            (Some(Provisional::UpstreamChanges), Some(Excusable::Evaluation)) => Outcome::new(
                Success,
                format!("Provisional: the plan failed, and needs outputs that the merge changes{label}"),
            ),
            (Some(Provisional::UpstreamChanges), _) if plan.outcome.state == Success => Outcome::new(
                Success,
                format!("{}; provisional until the upstream changes are applied", own.description),
            ),
            _ => own,
        };
        if let Some(words) = self.forecast.words().filter(|_| plan.has_changes && outcome.state == Success) {
            outcome.description += &format!("; {words}");
        }
        if let Some(head) = &self.kept_from {
            outcome.description += &format!("; planned at {head:.7}");
        }
        outcome
    }
}

impl Progress {
    pub(crate) fn outcome(&self) -> Outcome {
        match self {
            Self::Started(followed) => followed.outcome.clone(),
            Self::Requested { .. } => Outcome::new(Pending, "Planning"),
            Self::Held(Hold::NeedsApproval) => Outcome::new(Pending, "Waiting for approval of this commit"),
            Self::Held(Hold::Untrusted) => {
                Outcome::new(Canceled, "Not planned: the pull request is untrusted")
            }
            Self::Held(Hold::Draft) => Outcome::new(Pending, "Not planned: draft"),
            Self::Held(Hold::Dormant) => {
                Outcome::new(Pending, "Not planned: opened before the repository was watched")
            }
            Self::Held(Hold::AwaitsApply) => {
                Outcome::new(Pending, "Waiting for the apply of the target branch")
            }
            Self::Held(Hold::Closed) => Outcome::new(Canceled, "Closed without a plan"),
            Self::Held(Hold::Conflict) => Outcome::new(Failure, "Not planned: the merge has conflicts"),
            Self::Held(Hold::Unaffected) => Outcome::new(Success, "No longer affected"),
            Self::Held(Hold::Refused) => Outcome::new(Failure, "The plan could not be queued"),
        }
    }

    /// Whether there is no run, and none is to be queued.
    pub const fn is_held(&self) -> bool {
        matches!(self, Self::Held(_))
    }

    /// The `signalbox vcs` subcommand that would start the plan.
    pub const fn command(&self) -> Option<&'static str> {
        match self {
            Self::Held(Hold::NeedsApproval) => Some("approve"),
            Self::Held(Hold::Draft | Hold::Dormant | Hold::Refused | Hold::AwaitsApply) => Some("plan"),
            _ => None,
        }
    }
}

/// Words an unfinished run's next step. Statuses can be public, so only the catalog's summaries appear. Waits that end
/// without any action are left out, which saves forge requests.
fn with_wait(run: &Run, readiness: Option<&Readiness>, changes: &str) -> Outcome {
    let mut outcome = of_run(run, changes);
    let Some(readiness) = readiness else { return outcome };
    let situation = Situation::of(run.state, readiness);
    match situation {
        Situation::Blocked(Blocker::Freeze(_)) => {
            return Outcome::new(Pending, format!("{}: {changes}", readiness.label(run.state)));
        }
        Situation::NeedsApproval => outcome = Outcome::new(Pending, format!("{NEEDS_APPROVAL}: {changes}")),
        _ => {}
    }
    if let Some(blocker) = plan_words::lasting_blocker(readiness) {
        // A person can decide in spite of it.
        let start = if situation.needs_decision() {
            format!("{};", outcome.description)
        } else {
            "Waiting:".to_owned()
        };
        return Outcome::new(Pending, format!("{start} {blocker}"));
    }
    // The counts already say that the plan differs from the reviewed one.
    let mut reasons = readiness.warnings().map(|reason| reason.kind());
    match reasons.find(|kind| !matches!(kind, ReasonKind::NotReviewed | ReasonKind::DiffersFromReview)) {
        Some(kind) => {
            Outcome::new(Pending, format!("{}; {}", outcome.description, kind.description().summary))
        }
        None => outcome,
    }
}

/// Maps a run to a commit status. A plan-only run keeps one description until it ends, which saves forge requests.
fn of_run(run: &Run, changes: &str) -> Outcome {
    match run.state {
        State::Pending if !run.facts.plan_only => Outcome::new(Pending, "Queued"),
        State::Applying(_) => Outcome::new(Pending, "Applying"),
        State::Tasks(_) if run.state.is_in_apply_phase() => Outcome::new(Pending, "Applying"),
        State::Pending | State::Planning(_) | State::Tasks(_) | State::PolicyCheck(_) => {
            Outcome::new(Pending, "Planning")
        }
        State::NeedsConfirmation | State::PolicyChecked | State::PlannedAndSaved => {
            Outcome::new(Pending, format!("{NEEDS_CONFIRMATION}: {changes}"))
        }
        State::PolicyOverride => Outcome::new(Pending, "Waiting for a policy override"),
        State::Applied if run.has_failed_hook() => {
            Outcome::new(Failure, "Applied, but an after_apply hook failed")
        }
        State::Applied => Outcome::new(Success, format!("Applied: {changes}")),
        State::NoChanges | State::PlannedAndFinished => Outcome::new(Success, format!("Planned: {changes}")),
        State::PolicySoftFailed | State::PlanErrored(Stage::PolicyCheck) => {
            Outcome::new(Failure, "The policy check failed")
        }
        State::PlanErrored(Stage::Tasks) => Outcome::new(Failure, "A run task failed"),
        State::PlanErrored(_) => Outcome::new(Failure, "The plan failed"),
        State::ApplyErrored => Outcome::new(Failure, "The apply failed"),
        State::Discarded(Stage::Pending) => Outcome::new(Canceled, "Discarded before it started"),
        State::Discarded(_) => Outcome::new(Canceled, "Discarded"),
        State::Canceled(_) if run.was_withdrawn() => Outcome::new(Canceled, "Discarded"),
        State::Canceled(_) => Outcome::new(Canceled, "Canceled"),
    }
}
