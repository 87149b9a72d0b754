//! Which code an undo restores, and what else that takes back.
//!
//! An undo is an ordinary run of a configuration that the workspace has applied before. It restores neither data nor state.

use serde::{Deserialize, Serialize};

use crate::id::{ChangeId, RunId};

/// A run that could change its workspace's infrastructure.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PastRun {
    /// The ID.
    pub id: RunId,
    /// The sequence number among all runs.
    pub seq: i64,
    /// The change that it belongs to.
    pub change: Option<ChangeId>,
    /// Identifies its code together with the variables that it was given, if that is known.
    pub code: Option<String>,
    /// Whether later runs contain its code, as they do that of a push.
    pub is_cumulative: bool,
    /// What it did.
    pub effect: Effect,
}

/// What a run did to the infrastructure.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Effect {
    /// Nothing, and it shows nothing about the code.
    None,
    /// It found that the infrastructure matches its code.
    Matched,
    /// It applied its whole code.
    Applied,
    /// Its apply failed, was canceled, had targets, or is in progress.
    PartlyApplied,
    /// It began to destroy everything.
    Destroyed,
}

/// What an undo run takes back. It is stored with that run, because the undone one may expire.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Undone {
    /// The run.
    pub run: RunId,
    /// Its change.
    pub change: Option<ChangeId>,
    /// Its code.
    pub code: Option<String>,
    /// The earlier run whose code is restored.
    pub restores: RunId,
    /// The sequence number of that run.
    pub restored_seq: i64,
    /// The code of that run.
    pub restored_code: Option<String>,
}

/// Why a workspace is left out of an undo. `Display` is phrased to follow "because".
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[expect(missing_docs, reason = "the messages describe the variants")]
pub enum LeftOut {
    #[error("it did not apply this")]
    NotApplied,
    #[error("this did not change its code, and an undo restores only code")]
    SameCode,
    #[error("it already has its earlier code")]
    AlreadyRestored,
    #[error(
        "this created it, so it has no earlier code; to remove its resources, use `signalbox run start --destroy`"
    )]
    Created,
    #[error(
        "this created it by importing resources that existed before; to stop managing them, add `removed` blocks with `destroy = false`"
    )]
    Imported,
    #[error("it was destroyed; `signalbox run start` creates its resources again")]
    Destroyed,
    #[error("it was removed; to keep it, restore its block or its directory")]
    Removed,
    #[error(
        "its source, directory or variable files have changed since its earlier code; push a revert instead"
    )]
    Moved,
    #[error("its earlier code is no longer stored; push a revert instead")]
    Gone,
}

impl PastRun {
    const fn has_applied(&self) -> bool {
        matches!(self.effect, Effect::Applied | Effect::PartlyApplied | Effect::Destroyed)
    }

    /// Whether the infrastructure was as this run left it, whatever came before.
    pub const fn is_conclusive(&self) -> bool {
        matches!(self.effect, Effect::Matched | Effect::Applied | Effect::Destroyed)
    }

    fn has(&self, code: &Option<String>) -> bool {
        self.code.is_some() && self.code == *code
    }
}

/// Finds the code to go back to from `run`. `history` has the workspace's runs that had an effect, the last to end first, back
/// to a conclusive one that was queued before `run`. `began_empty` is whether `run` found no resources.
///
/// # Errors
/// Why there is nothing to restore.
pub fn of(run: &PastRun, history: &[PastRun], began_empty: bool) -> Result<Undone, LeftOut> {
    let since = || history.iter().filter(|other| other.seq >= run.seq);
    let applies_it = |other: &PastRun| {
        other.id == run.id || run.is_cumulative || other.change.is_some() && other.change == run.change
    };
    if !since().any(|other| other.has_applied() && applies_it(other)) {
        return Err(LeftOut::NotApplied);
    }
    if since().find(|other| other.has_applied()).is_some_and(|last| last.effect == Effect::Destroyed) {
        return Err(LeftOut::Destroyed);
    }
    let earlier = match history.iter().find(|other| other.seq < run.seq && other.is_conclusive()) {
        Some(earlier) if earlier.effect != Effect::Destroyed => earlier,
        Some(_) => return Err(LeftOut::Created),
        None if began_empty => return Err(LeftOut::Created),
        None => return Err(LeftOut::Gone),
    };
    if run.has(&earlier.code) {
        return Err(LeftOut::SameCode);
    }
    if since().next().is_some_and(|last| last.is_conclusive() && last.has(&earlier.code)) {
        return Err(LeftOut::AlreadyRestored);
    }
    Ok(Undone {
        run: run.id,
        change: run.change,
        code: run.code.clone(),
        restores: earlier.id,
        restored_seq: earlier.seq,
        restored_code: earlier.code.clone(),
    })
}

impl Undone {
    /// One run for each other change that is in effect, and that the restored code lacks. Oldest first.
    pub fn others<'h>(&self, history: &'h [PastRun]) -> Vec<&'h PastRun> {
        let is_restored = |run: &PastRun| run.is_conclusive() && run.has(&self.restored_code);
        let since =
            history.iter().filter(|run| run.seq > self.restored_seq).take_while(|run| !is_restored(run));
        let is_own = |run: &PastRun| run.id == self.run || run.change.is_some() && run.change == self.change;
        let mut others: Vec<&PastRun> = Vec::new();
        for run in Vec::from_iter(since).into_iter().rev().filter(|run| run.has_applied() && !is_own(run)) {
            let mut known =
                [&self.code, &self.restored_code].into_iter().chain(others.iter().map(|other| &other.code));
            let is_listed = others.iter().any(|other| other.change.is_some() && other.change == run.change);
            if !is_listed && !known.any(|code| run.has(code)) {
                others.push(run);
            }
        }
        others
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use Effect::{Applied, Destroyed, Matched, PartlyApplied};

    /// Runs in the order in which they were queued, each of a push of its own.
    fn runs(all: &[(&str, Effect)]) -> Vec<PastRun> {
        let run = |((code, effect), seq): (&(&str, Effect), i64)| PastRun {
            id: RunId::generate(),
            seq,
            change: Some(ChangeId::generate()),
            code: Some((*code).to_owned()),
            is_cumulative: true,
            effect: *effect,
        };
        all.iter().zip(0..).map(run).collect()
    }

    /// The restored code, and the code of the other changes that are undone.
    fn undo(runs: &[PastRun], index: usize) -> Result<(String, Vec<String>), LeftOut> {
        let history = Vec::from_iter(runs.iter().rev().filter(|run| run.effect != Effect::None).cloned());
        let undone = of(&runs[index], &history, false)?;
        let others = undone.others(&history).iter().map(|run| run.code.clone().unwrap()).collect();
        Ok((undone.restored_code.unwrap(), others))
    }

    #[test]
    fn the_last_success_before_the_run_is_restored() {
        let restores = |code: &str, others: &[&str]| {
            Ok((code.to_owned(), others.iter().map(|one| (*one).to_owned()).collect()))
        };

        assert_eq!(undo(&runs(&[("a", Applied), ("b", Matched), ("c", Applied)]), 2), restores("b", &[]));
        assert_eq!(
            undo(&runs(&[("a", Applied), ("b", PartlyApplied), ("c", PartlyApplied)]), 2),
            restores("a", &["b"])
        );
        // A schedule that applies the same code again is no other change.
        let later = runs(&[
            ("a", Applied),
            ("b", Applied),
            ("b", Applied),
            ("c", Applied),
            ("c", Applied),
            ("d", Applied),
        ]);
        assert_eq!(undo(&later, 1), restores("a", &["c", "d"]));
        // The run of b was replaced, and c has applied its code.
        assert_eq!(
            undo(&runs(&[("a", Applied), ("b", Effect::None), ("c", Applied)]), 1),
            restores("a", &["c"])
        );
        // An undo that failed midway can be repeated.
        assert_eq!(
            undo(&runs(&[("a", Applied), ("b", Applied), ("a", PartlyApplied)]), 1),
            restores("a", &[])
        );
    }

    #[test]
    fn workspaces_with_nothing_to_restore_are_left_out() {
        let mut of_command = runs(&[("a", Applied), ("b", Effect::None), ("c", Applied)]);
        of_command[1].is_cumulative = false;
        let first = runs(&[("a", Applied)]);

        assert_eq!(undo(&of_command, 1), Err(LeftOut::NotApplied));
        assert_eq!(undo(&runs(&[("a", Applied), ("a", Applied)]), 1), Err(LeftOut::SameCode));
        assert_eq!(undo(&runs(&[("a", Applied), ("b", Matched)]), 1), Err(LeftOut::NotApplied));
        assert_eq!(
            undo(&runs(&[("a", Applied), ("b", Applied), ("a", Applied)]), 1),
            Err(LeftOut::AlreadyRestored)
        );
        assert_eq!(
            undo(&runs(&[("a", Applied), ("b", Applied), ("b", Destroyed)]), 1),
            Err(LeftOut::Destroyed)
        );
        assert_eq!(
            undo(&runs(&[("a", Applied), ("a", Destroyed), ("b", Applied)]), 2),
            Err(LeftOut::Created)
        );
        assert_eq!(of(&first[0], &first, true), Err(LeftOut::Created));
        assert_eq!(of(&first[0], &first, false), Err(LeftOut::Gone));
    }
}
