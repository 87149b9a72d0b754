//! Compares a plan's source, state and values with the workspace's last known ones. A mismatch requires confirmation.
//!
//! These types are stored as JSON, so later releases must be able to read them.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::branch::AppliedCode;
use crate::claims::Destruction;
use crate::evidence::MergedPullRequest;
use crate::fingerprints::describe_changes;
pub use crate::fingerprints::{Fingerprints, Values};
use crate::id::RunId;
use crate::own_values::OwnValues;
use crate::pause::PauseReason;
use crate::revision::{Ancestry, Provenance, Verdicts};
use crate::rollout::Rollout;
use crate::team_values::{Shift, TeamValues};

/// The identity of a state in any backend. Unreadable fields are `None`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct StateIdentity {
    /// Terraform's lineage.
    pub lineage: Option<String>,
    /// Terraform's serial.
    pub serial: Option<u64>,
    /// Whether the state has any managed resources.
    pub has_resources: bool,
}

/// The source and state that a plan was based on.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Basis {
    /// The configuration and state location.
    pub fingerprints: Fingerprints,
    /// The baseline's fingerprints that differ from this plan's only in spelling.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub respelled: Vec<String>,
    /// The state that the plan read.
    pub state: StateIdentity,
    /// Whether the configuration's own backend stores that state.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_external: bool,
    /// The names of the workspaces that [may use the same state](crate::shared_state), by the pair of their locations.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub shared_with: BTreeMap<String, String>,
    /// The run's creator both allowed a new state and confirmed the run in advance.
    pub accepts_new_state: bool,
    /// Whether a repository has chosen the directory and the files, and not the config file.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_discovered: bool,
    /// The revision that had succeeded last.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub follows: Option<String>,
    /// Set if the plan's commit is not known to be at least as new as the one that was applied last.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ancestry: Option<Ancestry>,
    /// How the plan's code relates to the workspace's source.
    pub provenance: Provenance,
    /// Whether a user who may apply has just uploaded the plan's code.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_new_upload: bool,
    /// A keyed digest of the plan's variables and settings, without its credentials. Releases up to format 6 did not record it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub inputs: Option<String>,
    /// What the plan did with the variables of its project's team.
    #[serde(skip_serializing_if = "TeamValues::is_unknown")]
    pub team_values: TeamValues,
    /// What it did with the workspace's own values. Releases up to format 8 did not record that.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub own_values: Option<OwnValues>,
    /// For the plan of a push, trigger or schedule, the address of each object that it deletes or replaces, with secrets masked.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub deletions: Vec<String>,
    /// Whether a newer commit had changed the workspace when its apply began, or when it ended without changes.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_newer_commit: bool,
    /// The policy sets that have checked the plan. Releases up to format 5 did not record them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub policy_sets: Option<PolicySets>,
    /// The pull requests that were merged since the last success, oldest first. Releases up to format 7 did not record them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub pull_requests: Vec<MergedPullRequest>,
    /// For an undo, the other changes that it takes back.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub also_undoes: Vec<String>,
    /// The real objects that the plan destroys, and the claims to them when it ended. Releases up to format 7 did not record them.
    #[serde(skip_serializing_if = "Destruction::is_empty")]
    pub destruction: Destruction,
    /// The result of [`Baseline::hazard`] when the plan ended, for display.
    pub hazard: Option<Hazard>,
    /// The reasons of the workspace's pause when the plan ended, and any that someone has resumed from since. The plan goes on
    /// showing them, so that the end of a pause starts no apply.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub pause: Vec<PauseReason>,
}

/// Policy sets by name or ID, each with the digest of its content if that is known.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PolicySets(pub BTreeMap<String, Option<String>>);

/// Why a plan may create duplicates, destroy the wrong resources or use the wrong values. No such plan is auto-applied.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[serde(rename_all = "snake_case")]
#[expect(missing_docs, reason = "the messages describe the variants")]
pub enum Hazard {
    #[error("the workspace's source, working directory or variable files have changed")]
    SourceChanged,
    #[error("the workspace's backend or Terraform workspace has changed")]
    LocationChanged,
    #[error("the plan started from an empty state, although the workspace had resources")]
    EmptyState,
    #[error("the plan started from an unrelated state, with another lineage than the last apply's")]
    UnrelatedState,
    #[error("the plan started from an older state than the last apply wrote")]
    OlderState,
    #[error("the plan's state may also be that of another workspace")]
    SharedState,
    #[error("a value has stopped or started to be used, although no one has edited it")]
    TeamValuesChanged,
}

/// The effect of an executed apply on the state.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ApplyEffect {
    /// The resulting state, if it could be read.
    pub state: Option<StateIdentity>,
    /// Whether the log reports a new resource.
    pub created_resources: bool,
    /// Whether Terraform exited without being killed, and its state was stored.
    pub is_complete: bool,
}

/// A workspace's last known source and state, as established by earlier runs.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Baseline {
    /// The fingerprints of the last accepted plan.
    pub fingerprints: Fingerprints,
    /// Whether a plan of the whole configuration was applied or had no changes. Earlier releases did not record this.
    pub has_accepted_plan: bool,
    /// The last known state.
    pub state: StateIdentity,
    /// The pairs of locations that a user has confirmed to hold [separate states](crate::shared_state).
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub separate_states: BTreeSet<String>,
    /// What the last accepted plan did with the variables of its project's team.
    #[serde(skip_serializing_if = "TeamValues::is_unknown")]
    pub team_values: TeamValues,
    /// What it did with the workspace's own values.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub own_values: Option<OwnValues>,
    /// The runs that had started when the result of the last apply arrived. Their plans cannot reflect it.
    pub outdated_runs: Vec<RunId>,
    /// Which commit was accepted.
    pub verdicts: Verdicts,
    /// The code that the infrastructure has. Releases up to format 6 did not record it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub applied: Option<AppliedCode>,
    /// The run outcomes that downstream workspaces depend on.
    pub rollout: Rollout,
}

fn differ(known: &Option<String>, found: &Option<String>) -> bool {
    known.is_some() && found.is_some() && known != found
}

impl Baseline {
    /// The code that the infrastructure has, if that is known.
    pub fn applied_code(&self) -> Option<AppliedCode> {
        let proven = |revision: &str| AppliedCode { revision: Some(revision.to_owned()), seq: 0 };
        self.applied.clone().or_else(|| self.rollout.proven.as_deref().map(proven))
    }

    /// The first of [`Self::hazards`].
    pub fn hazard(&self, basis: Option<&Basis>) -> Option<Hazard> {
        self.hazards(basis).next()
    }

    /// Why this plan needs a confirmation. Plans of earlier releases have no basis.
    pub fn hazards(&self, basis: Option<&Basis>) -> impl Iterator<Item = Hazard> + use<> {
        let has_changed = |hazard, basis| self.changed(hazard, basis).next().map(|_| hazard);
        let source = basis.and_then(|basis| has_changed(Hazard::SourceChanged, basis));
        // Another location explains another state.
        let state = basis.filter(|basis| !basis.accepts_new_state).and_then(|basis| {
            has_changed(Hazard::LocationChanged, basis).or_else(|| self.state_hazard(&basis.state))
        });
        let is_unsettled = |pair| !self.separate_states.contains(pair);
        let is_shared = basis.is_some_and(|basis| basis.shared_with.keys().any(is_unsettled));
        let values = basis.filter(|basis| !self.shifts(basis).is_empty()).map(|_| Hazard::TeamValuesChanged);
        [source, state, is_shared.then_some(Hazard::SharedState), values].into_iter().flatten()
    }

    /// The team's values whose effect has changed without an edit since the last accepted plan, by name.
    pub fn team_shifts(&self, found: &TeamValues) -> BTreeSet<(String, Shift)> {
        if self.is_new() { BTreeSet::new() } else { found.shifts_since(&self.team_values) }
    }

    /// The same for the workspace's own values.
    pub fn own_shifts(&self, found: Option<&OwnValues>) -> Vec<(String, Shift)> {
        let found = found.filter(|_| !self.is_new());
        found.map(|found| found.shifts_since(self.own_values.as_ref())).unwrap_or_default()
    }

    fn shifts(&self, basis: &Basis) -> BTreeSet<(String, Shift)> {
        let mut all = self.team_shifts(&basis.team_values);
        all.extend(self.own_shifts(basis.own_values.as_ref()));
        all
    }

    /// Whether there is no earlier plan to compare with, not even one of an earlier release.
    fn is_new(&self) -> bool {
        self.team_values.is_unknown()
            && self.fingerprints == Fingerprints::default()
            && !self.state.has_resources
    }

    /// The old and new values of the settings that cause a hazard, or the workspaces or variables that do.
    pub fn changes(&self, hazard: Hazard, basis: &Basis) -> Vec<String> {
        if hazard == Hazard::SharedState {
            return Vec::from_iter(BTreeSet::from_iter(basis.shared_with.values().cloned()));
        }
        if hazard == Hazard::TeamValuesChanged {
            return self.shifts(basis).iter().map(|(name, shift)| shift.of(name)).collect();
        }
        let described = self.changed(hazard, basis).filter_map(|(old, new)| {
            Some(describe_changes(self.fingerprints.values.get(old), basis.fingerprints.values.get(new)?))
        });
        described.flatten().collect()
    }

    /// The pairs of a known fingerprint and the plan's that cause a hazard.
    fn changed<'a>(
        &'a self,
        hazard: Hazard,
        basis: &'a Basis,
    ) -> impl Iterator<Item = (&'a String, &'a String)> {
        let (known, found) = (&self.fingerprints, &basis.fingerprints);
        [
            (Hazard::SourceChanged, &known.source, &found.source),
            (Hazard::SourceChanged, &known.var_files, &found.var_files),
            (Hazard::LocationChanged, &known.location, &found.location),
        ]
        .into_iter()
        .filter(move |(of, ..)| *of == hazard)
        .filter_map(|(_, old, new)| old.as_ref().zip(new.as_ref()))
        .filter(|(old, new)| old != new && !basis.respelled.contains(old))
    }

    fn state_hazard(&self, found: &StateIdentity) -> Option<Hazard> {
        let known = &self.state;
        let is_same =
            known.lineage.is_some() && (&known.lineage, known.serial) == (&found.lineage, found.serial);
        if is_same || !known.has_resources {
            None
        } else if !found.has_resources {
            Some(Hazard::EmptyState)
        } else if differ(&known.lineage, &found.lineage) {
            Some(Hazard::UnrelatedState)
        } else {
            (found.serial? < known.serial?).then_some(Hazard::OlderState)
        }
    }

    /// Records a plan of the whole configuration that was applied.
    pub fn accept(&mut self, basis: Option<&Basis>) {
        self.separate_states.extend(basis.iter().flat_map(|basis| basis.shared_with.keys().cloned()));
        self.adopt_values(basis);
        self.adopt(basis);
    }

    /// A plan that has waited through an upgrade has no record, and leaves the inferred one in place.
    fn adopt_values(&mut self, basis: Option<&Basis>) {
        if let Some(basis) = basis.filter(|basis| !basis.team_values.is_unknown()) {
            self.team_values = basis.team_values.clone();
        }
        if let Some(own) = basis.and_then(|basis| basis.own_values.as_ref()) {
            self.own_values = Some(own.clone());
        }
    }

    fn adopt(&mut self, basis: Option<&Basis>) {
        self.has_accepted_plan = true;
        let Some(basis) = basis else { return };
        self.fingerprints = basis.fingerprints.or(&self.fingerprints);
        // Only an apply shows that the resources are gone.
        if basis.state.has_resources {
            self.state = basis.state.clone();
        }
    }

    /// Like [`Self::accept`], for a plan without changes. No one has confirmed it, so it accepts no source or state that only a
    /// repository has chosen, and does not show that another workspace's state is separate. Nor does it accept a shift of a
    /// value, which only later code may use.
    pub fn accept_empty(&mut self, basis: Option<&Basis>) {
        self.adopt_values(basis.filter(|basis| self.shifts(basis).is_empty()));
        let is_changed = |hazard| matches!(hazard, Hazard::SourceChanged | Hazard::LocationChanged);
        if !(basis.is_some_and(|basis| basis.is_discovered && !basis.accepts_new_state)
            && self.hazards(basis).any(is_changed))
        {
            self.adopt(basis);
        }
    }

    /// Fills in unknown fields from a plan that has or creates resources, so that later changes are detected.
    pub fn initialize(&mut self, basis: &Basis) {
        if self.is_new() {
            self.own_values.clone_from(&basis.own_values);
        }
        if self.team_values.is_unknown() && !basis.team_values.is_unknown() {
            self.team_values = TeamValues { is_inferred: !self.is_new(), ..basis.team_values.clone() };
        }
        self.fingerprints = self.fingerprints.or(&basis.fingerprints);
        if !self.state.has_resources && basis.state.has_resources {
            self.state = basis.state.clone();
        }
    }

    /// Records an executed apply. `started_runs` are the workspace's other runs that have left Pending.
    pub fn record_apply(&mut self, basis: Option<&Basis>, effect: &ApplyEffect, started_runs: Vec<RunId>) {
        self.outdated_runs = started_runs;
        match &effect.state {
            Some(state) => self.state = state.clone(),
            None if effect.created_resources => {
                let StateIdentity { lineage, serial, .. } =
                    basis.map(|basis| basis.state.clone()).unwrap_or_default();
                self.state = StateIdentity {
                    lineage,
                    serial: serial.map(|serial| serial.saturating_add(1)),
                    has_resources: true,
                };
            }
            None => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn basis(source: &str, location: &str, lineage: Option<&str>, serial: u64, has_resources: bool) -> Basis {
        Basis {
            fingerprints: Fingerprints {
                source: Some(source.into()),
                var_files: None,
                location: Some(location.into()),
                ..Fingerprints::default()
            },
            state: StateIdentity {
                lineage: lineage.map(Into::into),
                serial: lineage.map(|_| serial),
                has_resources,
            },
            ..Basis::default()
        }
    }

    #[test]
    fn baseline_mismatches_require_confirmation() {
        let mut baseline = Baseline::default();
        baseline.accept(Some(&basis("app", "s3", Some("a"), 5, true)));
        for (plan, expected) in [
            (basis("app", "s3", Some("a"), 5, true), None),
            (basis("app", "s3", Some("a"), 9, true), None),
            (basis("app", "s3", None, 0, true), None),
            (basis("db", "s3", Some("a"), 5, true), Some(Hazard::SourceChanged)),
            (basis("app", "gcs", Some("a"), 5, true), Some(Hazard::LocationChanged)),
            (basis("app", "s3", None, 0, false), Some(Hazard::EmptyState)),
            (basis("app", "s3", Some("a"), 6, false), Some(Hazard::EmptyState)),
            (basis("app", "s3", Some("b"), 5, true), Some(Hazard::UnrelatedState)),
            (basis("app", "s3", Some("a"), 4, true), Some(Hazard::OlderState)),
        ] {
            assert_eq!(baseline.hazard(Some(&plan)), expected, "{plan:?}");
            assert_eq!(Baseline::default().hazard(Some(&plan)), None);
            let accepted = Basis { accepts_new_state: true, ..plan };
            assert_eq!(
                baseline.hazard(Some(&accepted)),
                expected.filter(|hazard| *hazard == Hazard::SourceChanged)
            );
        }
    }

    #[test]
    fn changed_source_names_old_and_new_values() {
        let plan = |digest: &str, reference: &str| {
            let mut basis = basis(digest, "s3", None, 0, true);
            let values =
                [("url", "infra"), ("ref", reference)].map(|(name, value)| (name.into(), value.into()));
            basis.fingerprints.values.insert(digest.into(), values.into());
            basis
        };
        let (mut baseline, changed) = (Baseline::default(), plan("b", "dev"));
        baseline.accept(Some(&basis("a", "s3", None, 0, true)));
        assert_eq!(baseline.changes(Hazard::SourceChanged, &changed), ["ref is dev", "url is infra"]);
        baseline.initialize(&plan("a", "main"));
        baseline.initialize(&changed);
        assert_eq!(baseline.changes(Hazard::SourceChanged, &changed), ["ref was main and is now dev"]);
        assert_eq!(baseline.hazard(Some(&Basis { respelled: vec!["a".into()], ..changed })), None);
    }

    #[test]
    fn empty_plan_accepts_no_change_that_only_a_repository_has_made() {
        let (mut baseline, moved) = (Baseline::default(), basis("db", "s3", Some("a"), 5, true));
        let unseen = |basis| Basis { is_discovered: true, ..basis };
        baseline.accept_empty(Some(&unseen(basis("app", "s3", Some("a"), 5, true))));
        assert!(baseline.has_accepted_plan);
        baseline.accept_empty(Some(&unseen(moved.clone())));
        assert_eq!(baseline.hazard(Some(&moved)), Some(Hazard::SourceChanged));
        baseline.accept_empty(Some(&moved));
        assert_eq!(baseline.hazard(Some(&moved)), None);
    }

    #[test]
    fn only_apply_empties_baseline() {
        let (mut baseline, empty) = (Baseline::default(), basis("app", "s3", None, 0, false));
        baseline.accept(Some(&basis("app", "s3", Some("a"), 5, true)));
        baseline.accept(Some(&empty));
        assert_eq!(baseline.hazard(Some(&empty)), Some(Hazard::EmptyState));
        let destroyed =
            ApplyEffect { state: Some(empty.state.clone()), created_resources: false, is_complete: true };
        baseline.record_apply(None, &destroyed, Vec::new());
        assert_eq!(baseline.hazard(Some(&empty)), None);
    }
}
