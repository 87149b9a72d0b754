//! Where runs stand for one reader. Documents, changes and the overview all get a run's label and next step from here.

use engine::{PullRequestOverride, ReviewStatus, confirmation_applies};
use lifecycle::State;
use lifecycle::access::Action;
use lifecycle::id::AgentPoolId;
use lifecycle::next_step::{Audience, NextStep, Situation, Tone};
use lifecycle::readiness::{Blocker, Readiness};
use store::{Run, Workspace};
use wire::{RunStanding, WaitReason};

use crate::jsonapi::Result;
use crate::reader::Reader;

/// Whether a next step names the users who have a permission. Finding them for every run of a list would cost too much.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Detail {
    Brief,
    WithNames,
}

/// What a run waits for, and what follows from that for the reader.
#[derive(Debug, Clone, Default)]
pub(crate) struct Examined {
    pub(crate) readiness: Readiness,
    pub(crate) step: NextStep,
    pub(crate) tone: Tone,
    /// Whether it is a pull request's plan, whose failed policies can be overridden.
    pub(crate) is_overridable: bool,
}

impl Reader {
    /// Returns a result for each run, in their order.
    pub(crate) async fn examine(&self, runs: &[(&Run, &Workspace)], detail: Detail) -> Result<Vec<Examined>> {
        let engine = self.api.engine();
        let all = engine.readiness(self.user.principal(), runs).await?;
        let awaits_agent = runs.iter().any(|(run, _)| run.entry().awaits_agent().is_some());
        let deserted = if awaits_agent { engine.deserted_pools().await? } else { Vec::new() };
        let mut examined = Vec::with_capacity(runs.len());
        for ((run, workspace), readiness) in runs.iter().zip(all) {
            // The plan of a pull request has ended, but an override still lets it be merged.
            let is_overridable =
                engine.pull_request_override(run).await? == Some(PullRequestOverride::Possible);
            let situation =
                if is_overridable { Situation::NeedsOverride } else { situation(run, &readiness, &deserted) };
            let permitted = |action: Action| match detail {
                Detail::Brief => Vec::new(),
                Detail::WithNames => self.user.authorizer.permitted_users(workspace, action),
            };
            let audience = Audience {
                name: &self.user.name,
                access: self.user.access(workspace),
                permitted: &permitted,
            };
            let step = NextStep::of(run.state, situation, &readiness, audience);
            let tone = Tone::of(run.state, situation, &readiness);
            examined.push(Examined { readiness, step, tone, is_overridable });
        }
        Ok(examined)
    }

    pub(crate) async fn examine_one(&self, run: &Run, workspace: &Workspace) -> Result<Examined> {
        Ok(self.examine(&[(run, workspace)], Detail::WithNames).await?.pop().unwrap_or_default())
    }
}

/// A run's situation, also where its state hides a failure. `deserted` are the pools that have no agent online.
fn situation<'r>(run: &Run, readiness: &'r Readiness, deserted: &[AgentPoolId]) -> Situation<'r> {
    let is_deserted = run.options.agent_pool.as_ref().is_some_and(|pool| deserted.contains(&pool.id));
    match (run.state, Situation::of(run.state, readiness)) {
        (State::Applied, _) if run.has_failed_hook() => Situation::HookFailed,
        (State::Canceled(_), _) if run.has_launched_apply() => Situation::Interrupted,
        (_, Situation::Blocked(Blocker::Agent { pool, .. })) if is_deserted => Situation::NoAgent(pool),
        (_, situation) => situation,
    }
}

impl Examined {
    pub(crate) fn standing(&self, run: &Run, reader: &str) -> RunStanding {
        RunStanding {
            label: self.step.status.clone(),
            tone: self.tone,
            is_confirmed: self.readiness.is_confirmed,
            next_step: self.step.clone(),
            token: ReviewStatus::of(run, &self.readiness).token,
            confirmation_applies: confirmation_applies(run, &self.readiness, reader),
        }
    }

    /// Every reason why the run waits in the workspace with this name. The first has the next step.
    pub(crate) fn wait_reasons(&self, run: &Run, workspace: &str) -> Vec<WaitReason> {
        let id = run.id.to_string();
        let reasons = self.readiness.all(&id, workspace).enumerate();
        let reasons = reasons.map(|(index, (description, message, remedy))| WaitReason {
            code: description.code.to_owned(),
            message,
            remedy,
            cleared_by: description.cleared_by.as_str().to_owned(),
            next_step: (index == 0).then(|| Box::new(self.step.clone())),
        });
        reasons.collect()
    }
}
