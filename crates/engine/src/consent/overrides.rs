//! The one way to go ahead despite an obstacle. Each obstacle has a code, and keeps its own permission.

use authz::Principal;
use config::OWNERS;
use lifecycle::access::Action;
use lifecycle::catalog::{BlockerKind, ReasonKind};
use lifecycle::id::RunId;
use lifecycle::obstacle::Obstacle;
use lifecycle::queue::{ForceExecuteError, is_applying, runs_to_preempt};
use lifecycle::readiness::{Blocker, Readiness};
use lifecycle::{Event, Illegal, Stage, State, step};
use store::{Run, Workspace};

use super::effect::{self, Effect};
use super::request::{Request, Routed, Wanted, check_reason};
use super::selection::{ReviewStatus, token_of};
use crate::{Engine, PullRequestOverride, Refusal};

/// An obstacle of a run that can be overridden.
#[derive(Debug)]
pub struct Override {
    /// The obstacle's code.
    pub code: &'static str,
    /// What an override does, as a sentence.
    pub effect: String,
    /// Why the caller cannot override it, even together with the run's other codes.
    pub refusal: Option<String>,
    /// If the caller cannot, the users who have the permission to.
    pub permitted: Vec<String>,
    /// Whether it lets the run's commits go ahead of a check.
    pub ships: bool,
    /// Whether it also confirms the plan.
    pub confirms: bool,
    /// Whether it starts the apply.
    pub applies: bool,
    /// Identifies its effect.
    pub token: String,
    /// The runs that it discards or cancels, oldest first.
    pub discards: Vec<Run>,
}

/// A run as the caller sees it, with its obstacles and their codes.
pub(super) struct Obstructed<'a> {
    pub(super) caller: Principal<'a>,
    pub(super) run: &'a Run,
    pub(super) workspace: &'a Workspace,
    pub(super) readiness: &'a Readiness,
    codes: Vec<(&'static str, Obstacle)>,
}

impl Obstructed<'_> {
    pub(super) fn has(&self, obstacle: Obstacle) -> bool {
        self.codes.iter().any(|(_, own)| *own == obstacle)
    }

    /// The obstacle with this code, or an error that lists the run's codes.
    pub(super) fn find(&self, code: &str) -> Result<Obstacle, Refusal> {
        if let Some((_, obstacle)) = self.codes.iter().find(|(own, _)| *own == code) {
            return Ok(*obstacle);
        }
        if self.run.state == State::PlanErrored(Stage::PolicyCheck)
            && Obstacle::FAILURES.contains(&(code, Obstacle::Policies))
        {
            return Err(Refusal::Conflict(
                Illegal { state: self.run.state, event: Event::Override }.to_string(),
            ));
        }
        let id = self.run.id.to_string();
        let own = match Vec::from_iter(self.codes.iter().map(|(code, _)| (*code).to_owned())) {
            codes if codes.is_empty() => format!("{id} has nothing to override"),
            codes => format!("{id} has {}", text::listed(&codes, "and")),
        };
        let blockers = BlockerKind::ALL.iter().map(|kind| kind.description().code);
        let reasons = ReasonKind::ALL.iter().map(|kind| kind.description().code);
        let is_known =
            blockers.chain(reasons).chain(Obstacle::FAILURES.map(|(code, _)| code)).any(|one| one == code);
        let wait = self.readiness.all(&id, &self.workspace.name).find(|(wait, ..)| wait.code == code);
        Err(match wait {
            Some((.., remedy)) => Refusal::Conflict(format!("{code} cannot be overridden; {own}. {remedy}")),
            None if is_known => Refusal::Conflict(format!("the run does not have the code {code}; {own}")),
            None => {
                Refusal::Invalid { pointer: "/codes", detail: format!("unknown code \"{code:.50}\"; {own}") }
            }
        })
    }
}

impl Engine {
    /// Lists what can be overridden in a run that the caller may read.
    pub async fn overrides(
        &self,
        caller: Principal<'_>,
        run: &Run,
        workspace: &Workspace,
        readiness: &Readiness,
    ) -> Result<Vec<Override>, Refusal> {
        self.overrides_of(&self.obstructed(caller, run, workspace, readiness).await?).await
    }

    /// Checks that the override of each code has the effect that the user was shown.
    pub(super) async fn check_shown(
        &self,
        subject: &Obstructed<'_>,
        codes: &[String],
        shown: &[String],
    ) -> Result<(), Refusal> {
        let is_changed =
            |one: &Override| codes.iter().any(|code| code == one.code) && !shown.contains(&one.token);
        match self.overrides_of(subject).await?.into_iter().find(is_changed) {
            Some(changed) => Err(Refusal::Conflict(format!(
                "the effect of overriding {} has changed since it was shown; review it again",
                changed.code
            ))),
            None => Ok(()),
        }
    }

    async fn overrides_of(&self, subject: &Obstructed<'_>) -> Result<Vec<Override>, Refusal> {
        let all = Vec::from_iter(subject.codes.iter().map(|(_, obstacle)| *obstacle));
        let mut found = Vec::new();
        for (code, obstacle) in subject.codes.iter().copied() {
            let checked = match self.check_override(subject, obstacle, &all) {
                Ok(()) if obstacle == Obstacle::Queue => self.runs_ahead(subject, &all).await,
                checked => checked.map(|()| Vec::new()),
            };
            let (discards, refusal) = match checked {
                Ok(discards) => (discards, None),
                Err(failure @ Refusal::Failed(_)) => return Err(failure),
                Err(refusal) => (Vec::new(), Some(refusal.to_string())),
            };
            let ships = obstacle.confirms() || obstacle == Obstacle::Order;
            let Effect { words, applies, confirms } =
                effect::of(subject.run, subject.readiness, &subject.caller.name(), obstacle);
            let plan = ReviewStatus::of(subject.run, subject.readiness).token;
            let stopped = Vec::from_iter(discards.iter().map(|run| run.id));
            found.push(Override {
                code,
                token: token_of(&format!("{code} {words} {plan} {stopped:?}")),
                effect: words,
                applies,
                permitted: if refusal.is_some() { self.permitted(subject, obstacle) } else { Vec::new() },
                refusal,
                ships,
                confirms,
                discards,
            });
        }
        Ok(found)
    }

    /// Overrides the obstacles with these codes: all of them, or none. `shown` has the [`Override::token`]s that the user saw.
    ///
    /// # Errors
    /// [`Refusal`] without a reason or a code, for a code that the run does not have, or if the caller may not override one.
    pub async fn override_run(
        &self,
        caller: Principal<'_>,
        run: RunId,
        codes: &[String],
        reason: &str,
        shown: Option<&[String]>,
    ) -> Result<(), Refusal> {
        check_reason("/reason", reason)?;
        if codes.is_empty() {
            let detail = "name at least one code to override".to_owned();
            return Err(Refusal::Invalid { pointer: "/codes", detail });
        }
        let request = Request { wanted: Wanted::Codes(codes, shown), comment: None, reason: Some(reason) };
        Box::pin(self.decide(caller, run, request)).await.map(drop)
    }

    /// Moves a pending run to the front by discarding or canceling the runs ahead of it. `comment` is recorded in their
    /// journals. Never stops an apply that has started.
    ///
    /// # Errors
    /// [`Refusal`] if the run or permission is missing, something else blocks the run, or an earlier run cannot be stopped.
    pub async fn force_execute(
        &self,
        caller: Principal<'_>,
        run: RunId,
        comment: Option<String>,
    ) -> Result<(), Refusal> {
        self.decide_with_comment(caller, run, Wanted::Lift(Routed::Queue), comment).await.map(drop)
    }

    pub(super) async fn obstructed<'a>(
        &self,
        caller: Principal<'a>,
        run: &'a Run,
        workspace: &'a Workspace,
        readiness: &'a Readiness,
    ) -> Result<Obstructed<'a>, Refusal> {
        let [policies, failure] = Obstacle::FAILURES;
        let has_failed_policies = run.state == State::PolicyOverride
            || self.pull_request_override(run).await? == Some(PullRequestOverride::Possible);
        let mut codes = Vec::from_iter(has_failed_policies.then_some(policies));
        codes.extend(self.is_waivable(run).await?.then_some(failure));
        codes.extend(Obstacle::among(readiness));
        Ok(Obstructed { caller, run, workspace, readiness, codes })
    }

    /// Checks an obstacle that a route names, and that the run may therefore not have.
    pub(super) async fn check_present(
        &self,
        subject: &Obstructed<'_>,
        routed: Routed,
    ) -> Result<(), Refusal> {
        let run = subject.run;
        let obstacle = routed.into();
        let why = match routed {
            Routed::Queue => return self.may_lift(subject.caller, subject, obstacle),
            Routed::Freezes => {
                return self.may_confirm_despite(subject.caller, subject, run.state, obstacle);
            }
            Routed::Policies if subject.has(obstacle) => return Ok(()),
            Routed::Policies => match self.pull_request_override(run).await? {
                None => return Err(Illegal { state: run.state, event: Event::Override }.into()),
                Some(PullRequestOverride::Done) => "the policies have already been overridden",
                Some(_) => "this is not the current plan of an open pull request",
            },
        };
        Err(Refusal::Conflict(why.to_owned()))
    }

    /// Checks that the caller can lift `obstacle` together with those `chosen`.
    pub(super) fn check_override(
        &self,
        subject: &Obstructed<'_>,
        obstacle: Obstacle,
        chosen: &[Obstacle],
    ) -> Result<(), Refusal> {
        self.may_lift(subject.caller, subject, obstacle)?;
        if obstacle.confirms() && subject.has(Obstacle::Policies) && !chosen.contains(&Obstacle::Policies) {
            let why = "the plan cannot be confirmed while its policies fail; also override policy-failed";
            return Err(Refusal::Conflict(why.to_owned()));
        }
        Ok(())
    }

    fn may_lift(
        &self,
        caller: Principal<'_>,
        subject: &Obstructed<'_>,
        obstacle: Obstacle,
    ) -> Result<(), Refusal> {
        let Obstructed { run, workspace, readiness, .. } = subject;
        let action = if obstacle == Obstacle::Policies { Action::OverridePolicies } else { Action::Apply };
        self.authorize_on(caller, run, workspace, action)?;
        if let Some(ending) = &readiness.ending {
            return Err(Refusal::Conflict(format!("the run is about to end: {ending}")));
        }
        if !obstacle.confirms() {
            return Ok(());
        }
        // The policies are overridden first.
        let state = if run.state == State::PolicyOverride { State::PolicyChecked } else { run.state };
        self.may_confirm_despite(caller, subject, state, obstacle)
    }

    /// Checks that the plan can be confirmed in `state`, and that the caller is in the teams that may override each of the
    /// obstacle's freezes or rules.
    fn may_confirm_despite(
        &self,
        caller: Principal<'_>,
        Obstructed { run, workspace, readiness, .. }: &Obstructed<'_>,
        state: State,
        obstacle: Obstacle,
    ) -> Result<(), Refusal> {
        if !state.is_apply_queued() {
            let _ = step(state, run.facts, Event::Confirm)?;
        }
        if obstacle == Obstacle::Freezes && readiness.controls.freezes.is_empty() {
            let why = format!("no freeze covers {}; confirm without an override", workspace.name);
            return Err(Refusal::Conflict(why));
        }
        let authorizer = self.authorizer();
        let config = &authorizer.config;
        let owners = [OWNERS.to_owned()];
        let of_freezes =
            readiness.controls.freezes.iter().filter(|_| obstacle == Obstacle::Freezes).map(|freeze| {
                let block = config.freezes.get(&freeze.name).filter(|_| freeze.started_by.is_none());
                ("freeze", &freeze.name, block.map_or(&owners[..], |block| &block.override_teams))
            });
        let of_rules = readiness.unmet().filter(|_| obstacle == Obstacle::Rules).map(|tally| {
            (
                "rule",
                &tally.rule,
                config.approvals.get(&tally.rule).map_or(&[][..], |rule| &rule.override_teams),
            )
        });
        let is_member = |teams| matches!(caller, Principal::User(user) if authorizer.is_in_any(user, teams));
        let Some((kind, name, teams)) = of_freezes.chain(of_rules).find(|(.., teams)| !is_member(teams))
        else {
            return Ok(());
        };
        let who = match teams {
            [] => "no one".to_owned(),
            teams => format!("only a member of {}", text::listed(teams, "or")),
        };
        Err(Refusal::Conflict(format!("{who} may override the {kind} {name}")))
    }

    fn permitted(&self, subject: &Obstructed<'_>, obstacle: Obstacle) -> Vec<String> {
        let mut users = self.authorizer().members(subject.workspace.organization);
        users.retain(|user| self.may_lift(Principal::User(user), subject, obstacle).is_ok());
        users
    }

    /// The runs that must be stopped for this one to start, provided that it then does. Oldest first.
    pub(super) async fn runs_ahead(
        &self,
        subject: &Obstructed<'_>,
        chosen: &[Obstacle],
    ) -> Result<Vec<Run>, Refusal> {
        let Obstructed { caller, run, workspace, readiness, .. } = subject;
        let remains = |blocker: &&Blocker| {
            blocker.outlasts_preemption() && Obstacle::of(blocker).is_none_or(|one| !chosen.contains(&one))
        };
        if let Some(blocker) = readiness.blockers.iter().find(remains) {
            let remedy = blocker.remedy(&run.id.to_string(), &workspace.name);
            return Err(Refusal::Conflict(format!(
                "the run would not start, because it is waiting for {blocker}. {remedy}"
            )));
        }
        let store = &self.context.store;
        let ahead = runs_to_preempt(&store.queue(workspace.id).await?, run.id)
            .map_err(|why| Refusal::Conflict(why.to_string()))?;
        let mut ahead = Vec::from_iter(store.runs_with(&ahead).await?.into_values());
        ahead.sort_by_key(|other| other.seq);
        for other in &ahead {
            // Its apply was launched after the queue was read.
            if is_applying(other.state) {
                return Err(Refusal::Conflict(ForceExecuteError::Applying(other.id).to_string()));
            }
            self.authorize_on(*caller, other, workspace, Action::Cancel)?;
        }
        Ok(ahead)
    }
}
