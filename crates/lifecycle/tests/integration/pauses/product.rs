//! Asks the product, as the engine and the store do. Each rule can be left out.

use std::collections::BTreeSet;

use lifecycle::approvals::{Approvals, Confirmation};
use lifecycle::baseline::{Baseline, Basis};
use lifecycle::consent::{AutoApplySettings, Decision};
use lifecycle::gate::{self, Approval};
use lifecycle::id::{ChangeId, RunId};
use lifecycle::pause::{Purpose, RunProfile};
use lifecycle::readiness::{self, PlanSnapshot, Review, RunSnapshot, WorkspaceSnapshot};
use lifecycle::{Consent, Refresh, RunCause, State};

use super::steps::{Code, Kind, Run, Space};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Rule {
    StopPauses,
    UndoPauses,
    VariablesPause,
    RepairPauses,
    StatePushPauses,
    OwnRunsPass,
    AutoApplyFlagWaits,
    OnlyAPlainPlanEndsIt,
    ItSpreadsBeforeItEnds,
    ItSpreadsToPlans,
    ResumeStartsNoApply,
    NewWarningEndsConsent,
    DeletionsWait,
}

impl Rule {
    pub(crate) const ALL: [Self; 13] = [
        Self::StopPauses,
        Self::UndoPauses,
        Self::VariablesPause,
        Self::RepairPauses,
        Self::StatePushPauses,
        Self::OwnRunsPass,
        Self::AutoApplyFlagWaits,
        Self::OnlyAPlainPlanEndsIt,
        Self::ItSpreadsBeforeItEnds,
        Self::ItSpreadsToPlans,
        Self::ResumeStartsNoApply,
        Self::NewWarningEndsConsent,
        Self::DeletionsWait,
    ];
}

/// All rules but this one.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Rules(pub Option<Rule>);

impl Rules {
    pub(crate) fn have(self, rule: Rule) -> bool {
        self.0 != Some(rule)
    }
}

/// What the product says about a plan.
pub(crate) struct Verdict {
    pub warnings: BTreeSet<String>,
    pub may_apply: bool,
}

pub(crate) fn profile(run: &Run) -> RunProfile {
    let id = RunId::from_entropy([run.kind as u8; 16]);
    RunProfile {
        id: Some(id),
        change: (run.kind == Kind::Undo).then(|| ChangeId::from_entropy([1; 16])),
        creator: run.by.to_owned(),
        creator_may_apply: true,
        purpose: match run.kind {
            Kind::Plain | Kind::Variables => Purpose::Code,
            Kind::Undo => Purpose::Undo(id),
            Kind::Repair => Purpose::Repair(String::new()),
        },
        variables: Vec::from_iter((run.kind == Kind::Variables).then(|| "size".to_owned())),
        ..RunProfile::default()
    }
}

pub(crate) fn confirmation(run: &Run) -> Option<Confirmation> {
    run.seen.clone().map(|seen| Confirmation {
        by: "ada".into(),
        seen: Some(seen),
        ..Confirmation::default()
    })
}

fn snapshots(space: &Space, run: &Run, rules: Rules) -> (WorkspaceSnapshot, RunSnapshot) {
    let is_automatic = run.by == "signalbox";
    let cause = if is_automatic { RunCause::Push } else { RunCause::User };
    let (mut workspace, mut snapshot) = crate::readiness::unblocked(cause, State::PolicyChecked);
    let ignores_pause = run.is_auto && !is_automatic && !rules.have(Rule::AutoApplyFlagWaits);
    let mut basis = Basis::default();
    if !ignores_pause {
        workspace.pause.clone_from(&space.pause.reasons);
        basis.pause.clone_from(&run.made_under);
    }
    workspace.settings.auto_apply = AutoApplySettings { user_runs: true, triggered_runs: true };
    workspace.settings.deletable.extend((!rules.have(Rule::DeletionsWait)).then(|| "*".to_owned()));
    snapshot.facts.consent = match run.is_auto {
        true if is_automatic => Consent::WorkspaceSetting,
        true => Consent::Creator,
        false => Consent::None,
    };
    let mut plan = PlanSnapshot { profile: profile(run), creator_may_apply: true, ..PlanSnapshot::default() };
    if !rules.have(Rule::OwnRunsPass) {
        plan.profile.creator.clear();
    }
    if run.kind == Kind::Plain && space.code != Code::Old && !space.is_live {
        plan.facts.counts.destructions = 1;
        basis.deletions.push("database.main".to_owned());
    }
    if is_automatic && space.code == Code::Reviewed {
        plan.review = Some(Review { number: 1, matches: true, refresh: Refresh::Full });
    }
    snapshot.plan = Some(PlanSnapshot { basis: Some(basis), ..plan });
    snapshot.approvals.confirmations.extend(confirmation(run));
    (workspace, snapshot)
}

pub(crate) fn ask(space: &Space, run: &Run, rules: Rules) -> Verdict {
    let (workspace, snapshot) = snapshots(space, run, rules);
    let found = readiness::of(&workspace, &snapshot);
    let plan = snapshot.plan.as_ref().unwrap();
    let is_automatic = found.auto_apply == Decision::Allowed;
    let permit = gate::check(
        gate::Plan {
            run: snapshot.entry.run,
            state: None,
            basis: plan.basis.as_ref(),
            profile: &plan.profile,
            changed_input: None,
            approval: if is_automatic { Approval::Automatic(&found.auto_apply) } else { Approval::Confirmed },
            approvals: &Approvals {
                confirmations: Vec::from_iter(confirmation(run)),
                ..Approvals::default()
            },
        },
        gate::Workspace {
            state: None,
            baseline: &Baseline::default(),
            lock: None,
            pause: &workspace.pause,
            controls: &found.controls,
        },
    );
    let keeps_consent = run.seen.is_some() && !rules.have(Rule::NewWarningEndsConsent);
    Verdict {
        warnings: found.confirmation_by("ada").seen.unwrap(),
        may_apply: found.is_confirmed && permit.is_ok() || keeps_consent,
    }
}
