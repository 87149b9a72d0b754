//! The code that a workspace rejected or failed on, which its downstream workspaces must not apply unattended.
//!
//! A success vouches only for its own revision, so a failure is remembered after a later revision has succeeded. These types
//! are stored as JSON.

use serde::{Deserialize, Serialize};

use crate::id::RunId;

const MAX_DOUBTS: usize = 16;

/// The code of a run.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Code {
    /// The hash of the run's revision, or of its commit if the revision is unknown.
    pub revision: String,
    /// The hash of its commit.
    pub commit: String,
    /// The repository's key and the branch or tag, if the workspace watches them.
    pub origin: Option<(String, String)>,
}

/// How a run ended without success, mildest first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Setback {
    /// The daemon discarded it, usually for a newer run.
    Skipped,
    /// Its plan, policy check, apply or hook failed.
    Failed,
    /// A user discarded or canceled it.
    Rejected,
}

/// A revision that ran without success.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Doubt {
    run: RunId,
    code: Code,
    setback: Setback,
    /// The sequence number of its first run.
    from: i64,
    /// Once a later revision has succeeded: the sequence number of that revision's first run.
    until: Option<i64>,
}

/// A workspace's unsuccessful revisions, oldest first.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Doubts {
    /// The revision that succeeded last.
    proven: Option<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    all: Vec<Doubt>,
}

/// Why a downstream run may contain unsuccessful code.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Suspicion {
    /// The upstream run that did not succeed.
    pub run: RunId,
    /// How it ended.
    pub setback: Setback,
    /// Whether the success of a later commit of the same branch vouches for the downstream workspace's current code.
    pub spares_current_code: bool,
}

impl Doubts {
    /// The revision that succeeded last.
    pub fn proven(&self) -> Option<&str> {
        self.proven.as_deref()
    }

    /// Whether these have a setback that `earlier` lacks.
    pub fn has_new_setback(&self, earlier: &Self) -> bool {
        self.all.iter().any(|doubt| doubt.until.is_none() && !earlier.all.contains(doubt))
    }

    /// Records a run of the whole configuration that did not succeed.
    pub fn record_failure(&mut self, run: RunId, seq: i64, code: Code, setback: Setback) {
        let is_same = |doubt: &&mut Doubt| doubt.code.revision == code.revision && doubt.until.is_none();
        if let Some(doubt) = self.all.iter_mut().find(is_same) {
            (doubt.run, doubt.from) = (run, doubt.from.min(seq));
            doubt.setback = doubt.setback.max(setback);
            return;
        }
        self.all.push(Doubt { run, code, setback, from: seq, until: None });
        if self.all.len() > MAX_DOUBTS {
            // The oldest open doubt covers the most runs, and the newest lasts longest.
            self.all
                .remove(self.all.iter().position(|doubt| doubt.until.is_some()).unwrap_or(MAX_DOUBTS / 2));
        }
    }

    /// Records a successful run of the whole configuration. An upload has no revision.
    pub fn record_success(&mut self, seq: i64, revision: Option<&str>) {
        let retried = self.all.extract_if(.., |doubt| Some(doubt.code.revision.as_str()) == revision);
        let arrived = retried.filter(|doubt| doubt.until.is_none()).map(|doubt| doubt.from).min();
        for doubt in self.all.iter_mut().filter(|doubt| doubt.until.is_none() && doubt.from <= seq) {
            doubt.until = Some(arrived.filter(|arrived| (doubt.from..seq).contains(arrived)).unwrap_or(seq));
        }
        self.proven = revision.map(str::to_owned);
    }

    /// The doubts about a downstream run with this sequence number and code, newest first. `own` are the doubts of its workspace.
    pub fn about<'a>(
        &'a self,
        seq: i64,
        code: &'a Code,
        own: &'a Self,
    ) -> impl Iterator<Item = Suspicion> + 'a {
        self.all.iter().rev().filter_map(move |doubt| {
            let origins = doubt.code.origin.as_ref().zip(code.origin.as_ref());
            let is_same_code = doubt.code.revision == code.revision || doubt.code.commit == code.commit;
            // A run takes the newest commit when it is queued, which then contained the unsuccessful one.
            let was_queued_meanwhile = origins.is_some_and(|(one, other)| one.0 == other.0)
                && doubt.from < seq
                && doubt.until.is_none_or(|until| seq < until);
            // A fix or a revert may have missed the downstream workspace's part of the commit.
            let part =
                own.all.iter().find(|own| own.until.is_none() && own.code.revision == doubt.code.revision);
            let has_part = is_same_code || part.is_some();
            // No one has decided on that part here, so every later run has it, until one succeeds.
            let inherits_part = doubt.setback == Setback::Rejected
                && part.is_some_and(|part| part.setback == Setback::Skipped);
            let spares_current_code = doubt.until.is_some()
                && origins.is_some_and(|(one, other)| one == other)
                && (doubt.setback == Setback::Skipped || !has_part);
            let suspicion = Suspicion { run: doubt.run, setback: doubt.setback, spares_current_code };
            (is_same_code || was_queued_meanwhile || inherits_part).then_some(suspicion)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn on(repository: &str, reference: &str, sha: &str) -> Code {
        Code { revision: sha.into(), commit: sha.into(), origin: Some((repository.into(), reference.into())) }
    }

    fn failed(setback: Setback) -> Doubts {
        let mut doubts = Doubts::default();
        doubts.record_failure(RunId::from_entropy([1; 16]), 10, on("infra", "main", "bad"), setback);
        doubts
    }

    /// `None` without a doubt, and otherwise whether it spares current code.
    fn spares(doubts: &Doubts, seq: i64, code: &Code) -> Option<bool> {
        doubts.about(seq, code, &Doubts::default()).map(|suspicion| suspicion.spares_current_code).min()
    }

    #[test]
    fn success_vouches_only_for_its_revision() {
        let (mut doubts, bad, later) =
            (failed(Setback::Failed), on("infra", "main", "bad"), on("infra", "main", "later"));
        assert_eq!([9, 11].map(|seq| spares(&doubts, seq, &later)), [None, Some(false)]);
        doubts.record_success(20, Some("fix"));
        assert_eq!([11, 21].map(|seq| spares(&doubts, seq, &later)), [Some(true), None]);
        assert_eq!(spares(&doubts, 21, &on("infra", "v2", "bad")), Some(false));
        assert_eq!(spares(&doubts, 11, &on("other", "main", "later")), None);
        doubts.record_success(30, Some("bad"));
        assert_eq!(spares(&doubts, 11, &bad), None);
    }

    #[test]
    fn later_success_does_not_vouch_for_downstream_part_of_unsuccessful_commit() {
        let (bad, later) = (on("infra", "main", "bad"), on("infra", "main", "later"));
        for (setback, is_spared) in
            [(Setback::Skipped, true), (Setback::Failed, false), (Setback::Rejected, false)]
        {
            let (mut doubts, superseded) = (failed(setback), failed(Setback::Skipped));
            doubts.record_success(20, Some("fix"));
            assert_eq!(spares(&doubts, 11, &bad), Some(is_spared));
            assert_eq!(doubts.about(12, &later, &superseded).next().unwrap().spares_current_code, is_spared);
        }
    }

    #[test]
    fn run_after_the_fix_inherits_a_rejected_part_that_no_one_saw() {
        let later = on("infra", "main", "later");
        let is_doubted = |upstream, own| {
            let mut doubts = failed(upstream);
            doubts.record_success(20, Some("revert"));
            doubts.about(30, &later, &failed(own)).any(|suspicion| !suspicion.spares_current_code)
        };
        assert!(is_doubted(Setback::Rejected, Setback::Skipped));
        assert!(!is_doubted(Setback::Failed, Setback::Skipped));
        assert!(!is_doubted(Setback::Rejected, Setback::Rejected));
    }

    #[test]
    fn retried_fix_vouches_for_runs_since_its_push() {
        let (mut doubts, fix) = (failed(Setback::Failed), on("infra", "main", "fix"));
        doubts.record_failure(RunId::from_entropy([2; 16]), 20, fix.clone(), Setback::Failed);
        doubts.record_success(30, Some("fix"));
        assert_eq!(spares(&doubts, 21, &fix), None);
    }
}
