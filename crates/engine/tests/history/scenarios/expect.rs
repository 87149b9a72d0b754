//! Sets up scenarios, and asserts that the intended situation arose.

use std::collections::BTreeSet;

use lifecycle::State;
use vcs_types::StatusState;

use crate::actions::Action;
use crate::settings::Link::{self, Independent};
use crate::settings::Workspace::{self, Net, Prod};
use crate::settings::{Feature, Mode, Setup};
use crate::world::World;

pub fn world(workspaces: &[(Workspace, Mode)], link: Link, features: &[Feature]) -> World {
    World::new(Setup { workspaces: workspaces.to_vec(), link, features: features.to_vec(), agents: 0 })
}

pub fn net(mode: Mode, features: &[Feature]) -> World {
    world(&[(Net, mode)], Independent, features)
}

pub fn prod(mode: Mode) -> World {
    world(&[(Prod, mode)], Independent, &[])
}

impl World {
    pub fn after(&mut self, actions: &[Action]) -> &mut Self {
        self.perform(actions).converge()
    }

    fn expect<T: PartialEq + std::fmt::Debug>(&mut self, found: T, expected: T) -> &mut Self {
        if found != expected {
            self.fail(&format!("expected {expected:?}, found {found:?}"));
        }
        self
    }

    /// The states of the workspace's full runs, oldest first.
    pub fn expect_runs(&mut self, workspace: Workspace, states: &[State]) -> &mut Self {
        let found =
            Vec::from_iter(self.oracle.runs_of(workspace).filter(|run| run.is_full()).map(|run| run.state));
        self.expect(found.as_slice(), states)
    }

    pub fn expect_up_to_date(&mut self, workspace: Workspace, is_up_to_date: bool) -> &mut Self {
        self.expect(self.is_up_to_date(workspace), is_up_to_date)
    }

    /// The state of the workspace's newest full run.
    pub fn expect_last(&mut self, workspace: Workspace, state: State) -> &mut Self {
        let found = self
            .oracle
            .seen_in(workspace)
            .rfind(|run| !(run.is_plan_only || run.is_repair))
            .map(|run| run.state);
        self.expect(found, Some(state))
    }

    /// The workspaces that are paused.
    pub fn expect_paused(&mut self, workspaces: &[Workspace]) -> &mut Self {
        let paused = self.ids.iter().filter(|(_, id)| !self.pause_of(**id).is_empty());
        let found = Vec::from_iter(paused.map(|(workspace, _)| *workspace));
        self.expect(found.as_slice(), workspaces)
    }

    /// The workspace's newest plan waits, and these are the codes of its warnings.
    pub fn expect_warnings(&mut self, workspace: Workspace, codes: &[&str]) -> &mut Self {
        let id = self.oracle.seen_in(workspace).rfind(|run| run.state.waits_for_person()).map(|run| run.id);
        let waiting = self.readiness().into_iter().find(|(run, _)| Some(run.id) == id);
        let found = waiting.map(|(_, readiness)| {
            BTreeSet::from_iter(readiness.warnings().map(|warning| warning.kind().description().code))
        });
        self.expect(found, Some(codes.iter().copied().collect()))
    }

    pub fn expect_plans(&mut self, count: usize) -> &mut Self {
        self.expect(self.oracle.runs.iter().filter(|run| !run.is_full()).count(), count)
    }

    /// Asserts the first pull request's summary status.
    pub fn expect_summary(&mut self, state: StatusState) -> &mut Self {
        let head = self.outside.lock().forge.pull_requests[0].head();
        let found = self.outside.lock().forge.status(head, "signalbox").map(|status| status.state);
        self.expect(found, Some(state))
    }

    pub fn expect_comment(&mut self, text: &str) -> &mut Self {
        let comment = self.outside.lock().forge.pull_requests[0].comments.concat();
        assert!(comment.contains(text), "{comment}");
        self
    }
}
