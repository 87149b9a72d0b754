//! What can happen in a workspace. It has one release, which deletes a database, and at most one run.

use std::collections::BTreeSet;

use jiff::Timestamp;
use lifecycle::confirmation::Reason;
use lifecycle::id::{StateVersionId, WorkspaceId};
use lifecycle::pause::{EndedApply, Pause, PauseReason, RunProfile, Scope};

use super::checks::{self, Wishes};
use super::product::{self, Rule, Rules};

const NOW: Timestamp = Timestamp::UNIX_EPOCH;
/// The key of a copy whose original has been followed by a newer one.
const OUTDATED: &str = "outdated";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Place {
    Staging,
    Production,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
pub(crate) enum Code {
    #[default]
    Old,
    /// The release, pushed directly.
    Pushed,
    /// The release, merged from a pull request.
    Reviewed,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Kind {
    Plain,
    /// Its variables hide the release.
    Variables,
    Undo,
    Repair,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) struct Run {
    pub by: &'static str,
    pub kind: Kind,
    pub is_auto: bool,
    pub made_under: Vec<PauseReason>,
    /// The warnings that a person has confirmed it with.
    pub seen: Option<BTreeSet<String>>,
    /// Whether it was waiting for a person when someone resumed the workspace.
    pub has_waited: bool,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub(crate) struct Space {
    pub code: Code,
    /// Whether the infrastructure has the release.
    pub is_live: bool,
    pub pause: Pause,
    pub run: Option<Run>,
    pub wishes: Wishes,
}

/// Staging, as far as it matters to production.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub(crate) struct Upstream {
    reasons: Vec<(WorkspaceId, PauseReason)>,
    is_refused: bool,
}

/// Whether someone has just said no to what the workspace had.
pub(crate) type IsRefusal = bool;

pub(crate) struct Step<S> {
    pub name: String,
    pub after: S,
    pub fault: Option<&'static str>,
}

impl<S> Step<S> {
    pub(crate) fn map<T>(self, convert: impl FnOnce(S) -> T) -> Step<T> {
        Step { name: self.name, after: convert(self.after), fault: self.fault }
    }
}

type Steps = Vec<Step<(Space, IsRefusal)>>;

fn step(name: impl Into<String>, after: Space) -> Step<(Space, IsRefusal)> {
    Step { name: name.into(), after: (after.sorted(), false), fault: None }
}

fn refusal(name: &str, mut after: Space) -> Step<(Space, IsRefusal)> {
    after.wishes.is_refused |= after.code != Code::Old;
    Step { name: name.to_owned(), after: (after.sorted(), true), fault: None }
}

impl Space {
    fn sorted(mut self) -> Self {
        self.pause.reasons.sort_by(|one, other| one.key.cmp(&other.key));
        self.run.iter_mut().for_each(|run| run.made_under.sort_by(|one, other| one.key.cmp(&other.key)));
        self
    }

    fn disturbed(&self) -> Self {
        Self { wishes: Wishes { is_disturbed: true, ..self.wishes.clone() }, ..self.clone() }
    }

    fn forget(&mut self, key: &str) {
        self.pause.reasons.retain(|reason| reason.key != key);
        if let Some(run) = &mut self.run {
            run.made_under.retain(|reason| reason.key != key);
            run.seen.iter_mut().for_each(|seen| seen.retain(|known| known != key));
        }
    }

    /// A new reason takes the place of the earlier one of its user and scope, which keeps the states finite.
    fn with(mut self, place: Place, reason: Option<PauseReason>) -> Self {
        if let Some(reason) = reason {
            let key = format!("{place:?} {} {}", reason.scope.as_str(), reason.by);
            self.forget(&key);
            let run = reason.run.filter(|_| reason.scope == Scope::Workspace);
            self.pause.start(PauseReason { key, sentence: String::new(), run, ..reason });
        }
        self
    }

    fn receiving(mut self, upstream: &Upstream) -> Self {
        let has_something_to_apply = self.run.is_some() || self.is_live == (self.code == Code::Old);
        self.pause.receive(&upstream.reasons, has_something_to_apply);
        self
    }

    pub(crate) fn as_upstream(&self) -> Upstream {
        let spreading = self.pause.reasons.iter().filter(|reason| reason.scope == Scope::Downstream);
        let bare = |reason: &PauseReason| {
            (WorkspaceId::from_entropy([1; 16]), PauseReason { change: None, ..reason.clone() })
        };
        Upstream { reasons: spreading.map(bare).collect(), is_refused: self.wishes.is_refused }
    }

    /// Production, after staging has gone from `before` to `now`.
    pub(crate) fn after_upstream(
        &self,
        before: &Upstream,
        now: &Upstream,
        is_refusal: IsRefusal,
        rules: Rules,
    ) -> Self {
        let mut after = self.clone();
        if now.reasons.len() < before.reasons.len() && rules.have(Rule::ItSpreadsBeforeItEnds) {
            after = after.receiving(before);
        }
        after.wishes.is_disturbed |= !now.reasons.is_empty();
        if is_refusal {
            after.wishes.has_answered = false;
            after.wishes.is_refused |= now.is_refused && after.code != Code::Old && !after.is_live;
            for (_, reason) in &now.reasons {
                after.outdate(&reason.key);
            }
        }
        after.sorted()
    }

    fn outdate(&mut self, key: &str) {
        let copy = self.pause.reasons.iter().find(|reason| reason.key == key).cloned();
        self.forget(key);
        self.pause.received.remove(key);
        if let Some(copy) = copy {
            self.forget(OUTDATED);
            self.pause.reasons.push(PauseReason { key: OUTDATED.to_owned(), ..copy });
        }
    }

    pub(crate) fn steps(&self, place: Place, upstream: &Upstream, rules: Rules) -> Steps {
        let mut steps = self.pushes(upstream);
        if place == Place::Production {
            steps.push(step("the watcher looks", self.clone().receiving(upstream)));
        }
        if !self.pause.reasons.is_empty() {
            steps.push(step("resume", self.resumed(upstream, rules)));
        }
        match &self.run {
            None => steps.extend(self.starts(place, upstream, rules)),
            Some(run) => steps.extend(self.decisions(run, place, upstream, rules)),
        }
        steps
    }

    fn pushes(&self, upstream: &Upstream) -> Steps {
        let mut after = Self { run: None, ..self.clone() };
        if self.code != Code::Old {
            after.wishes.is_refused = false;
            return vec![step("revert", Self { code: Code::Old, ..after })];
        }
        after.wishes.is_refused = upstream.is_refused && !self.is_live && !self.wishes.has_answered;
        vec![
            step("push the release", Self { code: Code::Pushed, ..after.clone() }),
            step("merge the release", Self { code: Code::Reviewed, ..after }),
        ]
    }

    fn resumed(&self, upstream: &Upstream, rules: Rules) -> Self {
        let mut after = self.clone().receiving(upstream);
        let is_waiting = after.run.as_ref().is_some_and(|run| !product::ask(&after, run, rules).may_apply);
        let ended = after.pause.resume();
        after.wishes.carry_on();
        if let Some(run) = &mut after.run {
            run.has_waited |= is_waiting && run.seen.is_none();
            run.made_under.retain(|known| ended.iter().all(|reason| reason.key != known.key));
            run.made_under.extend(ended.into_iter().filter(|_| rules.have(Rule::ResumeStartsNoApply)));
        }
        after
    }

    fn planned(
        &self,
        by: &'static str,
        kind: Kind,
        is_auto: bool,
        upstream: &Upstream,
        rules: Rules,
    ) -> Self {
        let mut after = if by == "ci" { self.clone() } else { self.disturbed() };
        if rules.have(Rule::ItSpreadsToPlans) {
            after.pause.receive(&upstream.reasons, true);
        }
        let made_under = after.pause.reasons.clone();
        after.run = Some(Run { by, kind, is_auto, made_under, seen: None, has_waited: false });
        after
    }

    fn remedy(&self, kind: Kind, rule: Rule, place: Place, upstream: &Upstream, rules: Rules) -> Self {
        let run = self.planned("bob", kind, false, upstream, rules).run.unwrap();
        let reason = PauseReason::of_remedy(&product::profile(&run), "", "bob", NOW);
        self.clone()
            .with(place, reason.filter(|_| rules.have(rule)))
            .planned("bob", kind, false, upstream, rules)
    }

    fn starts(&self, place: Place, upstream: &Upstream, rules: Rules) -> Steps {
        let mut steps =
            vec![step("an automatic run", self.planned("signalbox", Kind::Plain, true, upstream, rules))];
        let users = if place == Place::Staging { &["ada", "ci"][..] } else { &["ci"] };
        for by in users {
            for (kind, is_auto) in [(Kind::Plain, false), (Kind::Plain, true), (Kind::Variables, true)] {
                let name = format!("{by} starts {kind:?}{}", if is_auto { " with --auto-apply" } else { "" });
                steps.push(step(name, self.planned(by, kind, is_auto, upstream, rules)));
            }
        }
        let pushed = PauseReason::of_state(StateVersionId::from_entropy([1; 16]), false, "bob", NOW);
        let mut edited = self.disturbed().with(place, rules.have(Rule::StatePushPauses).then_some(pushed));
        edited.wishes.is_edited = true;
        steps.push(step("bob pushes a state", edited));
        if place == Place::Staging {
            steps.push(step(
                "bob queues a repair",
                self.remedy(Kind::Repair, Rule::RepairPauses, place, upstream, rules),
            ));
            if self.is_live {
                steps.push(refusal(
                    "bob undoes the release",
                    self.remedy(Kind::Undo, Rule::UndoPauses, place, upstream, rules),
                ));
            }
        }
        steps
    }

    fn decisions(&self, run: &Run, place: Place, upstream: &Upstream, rules: Rules) -> Steps {
        let profile = product::profile(run);
        let ended = Self { run: None, ..self.clone() };
        let mut steps = vec![step("the run fails", ended.clone())];
        if run.by != "bob" {
            let stop = PauseReason::of_stop(&profile, "bob", NOW);
            steps.push(refusal(
                "bob stops the run",
                ended.disturbed().with(place, rules.have(Rule::StopPauses).then_some(stop)),
            ));
        }
        if ["ada", "ci"].contains(&run.by) {
            let after = ended.with(place, Some(PauseReason::of_stop(&profile, run.by, NOW)));
            steps.push(step(format!("{} stops their own run", run.by), after));
        }
        let mut paused = self.disturbed().with(place, Some(PauseReason::of_request("bob", NOW, "")));
        paused.wishes.is_edited = true;
        steps.push(step("bob pauses it, to work on the state", paused));

        let mut verdict = product::ask(self, run, rules);
        let confirmed = Run { seen: Some(verdict.warnings.clone()), ..run.clone() };
        let fault = checks::of_wait(self, run).filter(|_| !verdict.may_apply);
        steps.push(Step { fault, ..step("confirm", Self { run: Some(confirmed), ..self.disturbed() }) });
        let launched =
            if rules.have(Rule::ItSpreadsToPlans) { self.clone().receiving(upstream) } else { self.clone() };
        if launched.pause.reasons != self.pause.reasons {
            verdict = product::ask(&launched, run, rules);
        }
        if verdict.may_apply {
            let fault = checks::of_apply(self, run);
            steps.push(Step { fault, ..step("apply", launched.applied(run, &profile, place, rules)) });
        }
        steps
    }

    fn applied(mut self, run: &Run, profile: &RunProfile, place: Place, rules: Rules) -> Self {
        self.run = None;
        let is_warned = run.seen.as_ref().is_some_and(|seen| !seen.is_empty());
        match run.kind {
            Kind::Plain if is_warned => self.wishes.carry_on(),
            Kind::Repair => self.wishes.is_edited = true,
            Kind::Plain | Kind::Variables | Kind::Undo => {}
        }
        if run.kind != Kind::Repair {
            self.is_live = run.kind == Kind::Plain && self.code != Code::Old;
            self.wishes.hotfix = (run.kind == Kind::Variables).then_some(run.by);
        }
        let remedy = PauseReason::of_remedy(profile, "", run.by, NOW);
        let rule = if run.kind == Kind::Undo { Rule::UndoPauses } else { Rule::RepairPauses };
        // One that spreads is still the same reason.
        let is_there = |new: &PauseReason| {
            self.pause.reasons.iter().any(|old| old.scope == new.scope && old.origin.is_none())
        };
        let remedy = remedy.filter(|new| rules.have(rule) && !is_there(new));
        self = self.with(place, remedy);

        let plain = RunProfile { variables: Vec::new(), ..profile.clone() };
        let settling = if rules.have(Rule::OnlyAPlainPlanEndsIt) { profile } else { &plain };
        let confirmation = product::confirmation(run);
        let was_confirmed = |reason: &PauseReason| {
            confirmation.as_ref().is_some_and(|one| one.covers(&Reason::paused(reason)))
        };
        self.pause.settle(settling, &run.made_under, was_confirmed);
        let apply = EndedApply { confirmer: None, is_complete: true, is_partial_change: false, at: NOW };
        let reason = PauseReason::of_apply(profile, apply).pop();
        self.with(place, reason.filter(|_| rules.have(Rule::VariablesPause)))
    }
}
