//! Pauses and resumes auto-apply, in the transaction of the event that causes it. See [`lifecycle::pause`].

use std::collections::HashSet;

use jiff::Timestamp;
use lifecycle::id::{RunId, WorkspaceId};
use lifecycle::pause::{Cause, Pause, Provenance, Success};
use lifecycle::{Consent, Event, State};

use super::{Records, Store};
use crate::consent_inputs::Lapses;
use crate::record::{Run, RunEvent, Workspace};
use crate::writer::Tx;
use crate::{Change, Error, Extent, sql};

/// Whether a "no" to the run is a "no" to its code.
const fn is_concerned(run: &Run) -> bool {
    !(run.facts.plan_only || run.facts.destroy || run.options.plan.refresh_only)
}

impl Records {
    /// The workspaces that have a pause, by name.
    pub async fn paused_workspaces(&self) -> Result<Vec<Workspace>, Error> {
        sql::workspaces::paused(&mut self.reader().await?).await
    }

    /// Those of the runs whose code may still be applied unattended, by themselves or by a later run.
    pub async fn undecided_runs(&self, runs: &[&Run]) -> Result<HashSet<RunId>, Error> {
        let is_unapplied = |run: &Run| {
            !(matches!(run.state, State::Applied | State::NoChanges)
                || lifecycle::queue::is_applying(run.state))
        };
        let open = Vec::from_iter(runs.iter().filter(|run| is_concerned(run) && is_unapplied(run)));
        let ids = Vec::from_iter(HashSet::<_>::from_iter(open.iter().map(|run| run.workspace)));
        if ids.is_empty() {
            return Ok(HashSet::new());
        }
        let workspaces = self.workspaces_with(&ids).await?;
        let standings = self.baselines(&ids).await?;
        let is_undecided = |run: &Run| {
            let pause = workspaces.get(&run.workspace).and_then(|workspace| workspace.pause.as_ref());
            let applied = standings.get(&run.workspace).and_then(|one| one.baseline.applied.as_ref());
            pause.is_none_or(|pause| pause.seq < run.seq)
                && applied.is_none_or(|applied| applied.seq < run.seq)
        };
        Ok(open.into_iter().filter(|run| is_undecided(run)).map(|run| run.id).collect())
    }
}

impl Store {
    /// Records that a user has discarded the change of a run that could not be discarded itself.
    ///
    /// # Errors
    /// [`Error::NotFound`] if the workspace does not exist.
    pub async fn pause_for_change(&self, run: &Run, by: String, at: Timestamp) -> Result<(), Error> {
        let workspace = run.workspace;
        let pause = Pause { by, at, cause: Cause::ChangeDiscarded, run: Some(run.id), seq: run.seq };
        self.write(Lapses::AsFound, move |tx| {
            tx.invalidate_only(workspace);
            tx.changed(Change::Workspace { id: workspace });
            Box::pin(begin(tx, workspace, pause))
        })
        .await
    }
}

/// `run` is the record after the event.
pub(super) async fn update(tx: &mut Tx, run: &Run, happened: &RunEvent) -> Result<(), Error> {
    if !is_concerned(run) {
        return Ok(());
    }
    let pause = |by: &str, cause| Pause {
        by: by.to_owned(),
        at: happened.at,
        cause,
        run: Some(run.id),
        seq: run.seq,
    };
    let provenance = run.provenance();
    match (happened.event, happened.by.user()) {
        (Event::Discard | Event::Cancel, Some(by)) if !happened.update.is_displacement => {
            begin(tx, run.workspace, pause(by, Cause::Stopped)).await
        }
        // An apply that fails may still have rolled back a part.
        (Event::ApplyEnded(_), _) if provenance == Provenance::Older => {
            let by = run.confirmed_by.as_ref().unwrap_or(&run.created_by);
            begin(tx, run.workspace, pause(by, Cause::OlderCode)).await
        }
        _ if matches!(run.state, State::Applied | State::NoChanges) && run.stands_for_source() => {
            let success = Success { seq: run.seq, provenance, is_settled: is_settled(run) };
            if sql::pauses::of(tx.sql(), run.workspace).await?.is_some_and(|pause| pause.is_ended_by(success))
            {
                set(tx, run.workspace, None).await?;
            }
            Ok(())
        }
        _ => Ok(()),
    }
}

/// Whether a successful run had no changes, or a person consented to them.
fn is_settled(run: &Run) -> bool {
    match run.state {
        // A user who may only plan could hide the changes with variables or an upload.
        State::NoChanges => run.facts.queued_with_apply_right,
        _ => {
            let is_new_upload = run.basis().is_some_and(|basis| basis.is_new_upload);
            run.confirmed_by.is_some() || run.facts.consent == Consent::Creator || is_new_upload
        }
    }
}

async fn begin(tx: &mut Tx, workspace: WorkspaceId, pause: Pause) -> Result<(), Error> {
    if pause.replaces(sql::pauses::of(tx.sql(), workspace).await?.as_ref()) {
        set(tx, workspace, Some(&pause)).await?;
    }
    Ok(())
}

async fn set(tx: &mut Tx, id: WorkspaceId, pause: Option<&Pause>) -> Result<(), Error> {
    tx.affects_consent(Extent::Workspace(id));
    sql::pauses::set(tx.sql(), id, pause).await
}
