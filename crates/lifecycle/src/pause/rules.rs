//! Which plans a pause holds, how it spreads, and how it ends.

use std::collections::BTreeSet;

use super::reason::{PauseReason, Scope};
use super::run::{Purpose, RunProfile};
use crate::id::WorkspaceId;

/// How many reasons of one user and scope a workspace keeps. A newer one holds the same plans, and ends no sooner.
const MAX_ALIKE: usize = 5;

/// A workspace's pause. Without reasons, the workspace is not paused.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub struct Pause {
    /// Its reasons, oldest first.
    pub reasons: Vec<PauseReason>,
    /// The keys of the upstream reasons that have reached it, so that a copy is not made again once it has ended.
    pub received: BTreeSet<String>,
}

impl PauseReason {
    /// Whether the run's plan lists this reason, and waits for a person.
    pub fn holds(&self, run: &RunProfile) -> bool {
        let is_caused_by_run = match run.purpose {
            Purpose::Undo(_) => self.change.is_some() && self.change == run.change,
            Purpose::Repair(_) => self.run == run.id,
            Purpose::Code | Purpose::Destroy | Purpose::Refresh => false,
        };
        !is_caused_by_run && !self.is_of_creator(run)
    }

    fn is_of_creator(&self, run: &RunProfile) -> bool {
        self.scope == Scope::Others && self.by == run.creator && run.creator_may_apply
    }
}

impl Pause {
    /// Adds a reason, unless it is there.
    pub fn start(&mut self, new: PauseReason) {
        if self.reasons.iter().any(|old| old.key == new.key) {
            return;
        }
        self.reasons.retain(|old| old.origin.is_none() || !old.is_of_same_act(&new));
        let is_alike = |old: &PauseReason| {
            old.scope == new.scope && old.by == new.by && old.origin.is_some() == new.origin.is_some()
        };
        let alike = Vec::from_iter((0..self.reasons.len()).filter(|place| is_alike(&self.reasons[*place])));
        if alike.len() >= MAX_ALIKE {
            self.reasons.remove(alike[0]);
        }
        self.reasons.push(new);
    }

    /// Copies the reasons that spread from upstream workspaces. `upstream` has the reasons of them all.
    pub fn receive(&mut self, upstream: &[(WorkspaceId, PauseReason)], has_something_to_apply: bool) {
        let earlier = std::mem::take(&mut self.received);
        for (holder, reason) in upstream.iter().filter(|(_, reason)| reason.scope == Scope::Downstream) {
            let is_known = earlier.contains(&reason.key)
                || self.received.contains(&reason.key)
                || self.reasons.iter().any(|own| own.is_of_same_act(reason));
            if !is_known && has_something_to_apply {
                self.start(reason.copy_from(*holder));
            }
            if is_known || has_something_to_apply {
                self.received.insert(reason.key.clone());
            }
        }
    }

    /// Ends every reason, and returns them.
    pub fn resume(&mut self) -> Vec<PauseReason> {
        std::mem::take(&mut self.reasons)
    }

    /// Ends the reasons that a successful run has settled: those that a person confirmed its applied plan with, and those of its
    /// creator that the plan was made under.
    pub fn settle(
        &mut self,
        run: &RunProfile,
        made_under: &[PauseReason],
        was_confirmed: impl Fn(&PauseReason) -> bool,
    ) {
        let is_own = |reason: &PauseReason| {
            reason.is_of_creator(run) && made_under.iter().any(|known| known.key == reason.key)
        };
        if run.is_plain() {
            self.reasons.retain(|reason| !was_confirmed(reason) && !is_own(reason));
        }
    }
}

#[cfg(test)]
mod tests {
    use jiff::Timestamp;

    use super::*;
    use crate::id::{ChangeId, RunId};

    fn stop(by: &str, change: Option<ChangeId>) -> PauseReason {
        let run = RunProfile {
            id: Some(RunId::generate()),
            change,
            title: "Secret".into(),
            ..RunProfile::default()
        };
        PauseReason::of_stop(&run, by, Timestamp::UNIX_EPOCH)
    }

    #[test]
    fn many_stops_of_one_user_displace_no_other_reason() {
        let mut pause = Pause::default();
        pause.start(stop("ada", None));
        for _ in 0..100 {
            pause.start(stop("ci", None));
        }
        assert_eq!(pause.reasons.len(), 1 + MAX_ALIKE);
        assert_eq!(pause.reasons[0].by, "ada");
    }

    #[test]
    fn copy_is_made_once_and_hides_the_run() {
        let upstream = [(WorkspaceId::generate(), stop("bob", None))];
        let mut pause = Pause::default();
        pause.receive(&upstream, false);
        assert_eq!(pause, Pause::default());

        pause.receive(&upstream, true);
        let copies = pause.resume();
        pause.receive(&upstream, true);

        assert_eq!(copies.len(), 1);
        assert_eq!(copies[0].to_string(), "bob stopped or took back a change in an upstream workspace");
        assert_eq!(copies[0].run, None);
        assert_eq!(pause.reasons, []);
    }

    #[test]
    fn stop_of_one_change_is_one_reason_in_either_order() {
        let change = Some(ChangeId::generate());
        let upstream = [(WorkspaceId::generate(), stop("bob", change))];
        let own = stop("bob", change);
        let mut copy_first = Pause::default();
        copy_first.receive(&upstream, true);
        copy_first.start(own.clone());
        let mut own_first = Pause::default();
        own_first.start(own.clone());
        own_first.receive(&upstream, true);

        assert_eq!(copy_first, own_first);
        assert_eq!(own_first.reasons, [own]);
    }
}
