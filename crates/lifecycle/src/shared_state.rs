//! Notices that two workspaces may use one state in an external backend, however they spell its location.
//!
//! A state has the same lineage wherever it is reached from. So have its copies, and only a user can tell those apart.

use crate::baseline::Baseline;

/// A workspace, and the state that it uses.
#[derive(Debug, Clone, Copy)]
pub struct Holder<'a> {
    /// The backend's type.
    pub backend: &'a str,
    /// The fingerprint of the state's location.
    pub location: &'a str,
    /// What the workspace's earlier runs established.
    pub baseline: &'a Baseline,
}

/// The state that a plan has read.
#[derive(Debug, Clone, Copy)]
pub struct Read<'a> {
    /// The plan's workspace, with the plan's location.
    pub holder: Holder<'a>,
    /// The state's lineage.
    pub lineage: &'a str,
    /// Whether the state has resources, although the workspace has never used its location.
    pub is_adopted: bool,
}

impl Read<'_> {
    /// If `other` may use the same state, returns the entry for [`Baseline::separate_states`] that would say otherwise. That
    /// serves both workspaces, and only while neither state moves.
    pub fn doubt_about(&self, other: Holder<'_>) -> Option<String> {
        let Baseline { state, has_accepted_plan, .. } = other.baseline;
        let may_be_same = match &state.lineage {
            Some(lineage) => lineage == self.lineage,
            // Its first apply is running, or no run has recorded what its state is.
            None => {
                let is_empty = *has_accepted_plan && !state.has_resources;
                self.is_adopted && other.backend == self.holder.backend && !is_empty
            }
        };
        let mut locations = [self.holder.location, other.location];
        locations.sort_unstable();
        let pair = locations.join(" ");
        let is_settled = [self.holder, other].iter().any(|one| one.baseline.separate_states.contains(&pair));
        (may_be_same && !is_settled).then_some(pair)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::baseline::{Basis, Hazard, StateIdentity};

    fn with_state(lineage: Option<&str>, has_resources: bool) -> Baseline {
        let state = StateIdentity { lineage: lineage.map(Into::into), serial: None, has_resources };
        Baseline { state, has_accepted_plan: true, ..Baseline::default() }
    }

    fn at<'a>(location: &'a str, baseline: &'a Baseline) -> Holder<'a> {
        Holder { backend: "pg", location, baseline }
    }

    fn read(holder: Holder<'_>) -> Read<'_> {
        Read { holder, lineage: "one", is_adopted: false }
    }

    #[test]
    fn unknown_lineage_is_a_doubt_only_for_a_newcomer_to_the_same_backend() {
        let own = Baseline::default();
        for (other, backend, expected) in [
            (with_state(Some("one"), true), "s3", [true, true]),
            (with_state(Some("two"), true), "pg", [false, false]),
            (with_state(None, true), "pg", [false, true]),
            (Baseline::default(), "pg", [false, true]),
            (with_state(None, true), "s3", [false, false]),
            (with_state(None, false), "pg", [false, false]),
        ] {
            let doubts = |is_adopted| {
                let plan = Read { is_adopted, ..read(at("a", &own)) };
                plan.doubt_about(Holder { backend, ..at("b", &other) }).is_some()
            };
            assert_eq!([false, true].map(doubts), expected, "{other:?} {backend}");
        }
    }

    #[test]
    fn only_an_apply_settles_it_for_both_until_one_moves() {
        let mut copy = Baseline::default();
        let original = with_state(Some("one"), true);
        let pair = read(at("b", &copy)).doubt_about(at("a", &original)).unwrap();
        let basis = Basis {
            state: original.state.clone(),
            accepts_new_state: true,
            shared_with: [(pair, "original".to_owned())].into(),
            ..Basis::default()
        };
        copy.accept_empty(Some(&basis));
        assert_eq!(copy.hazard(Some(&basis)), Some(Hazard::SharedState));
        assert_eq!(copy.changes(Hazard::SharedState, &basis), ["original"]);
        copy.accept(Some(&basis));
        assert_eq!(copy.hazard(Some(&basis)), None);
        assert_eq!(read(at("b", &copy)).doubt_about(at("a", &original)), None);
        assert_eq!(read(at("a", &original)).doubt_about(at("b", &copy)), None);
        assert!(read(at("alias of a", &copy)).doubt_about(at("a", &original)).is_some());
    }
}
