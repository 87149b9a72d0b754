//! Concludes applies: stores and verifies their state, and locks the workspace on failure.

use lifecycle::baseline::ApplyEffect;

use lifecycle::{ApplyOutcome, Event, Failure, Stage, StageError};
use runner::run_files::read_json;
use runner::{Ended, RunDir};
use source_fetch::{DetectedStorage, FetchReport};
use store::{Lock, Run, RunUpdate};

use super::conclusion::Conclusion;
use super::{failure, verify};
use crate::context::Context;
use crate::logs::remembered;
use crate::run_data::job_result::undelivered;
use crate::state::check::{After, End};
use crate::state::collect::{self, ApplyStorage, Collected, Recovery};
use crate::state::outputs;

/// Concludes an apply from the executor's result and the state files it salvaged. Other files in the run directory
/// cannot change the outcome.
pub(super) async fn conclude(context: &Context, run: &Run, ended: &Ended) -> Result<Conclusion, StageError> {
    if let Ended::Unknown(why) = ended {
        return Err(StageError::Permanent(why.clone()));
    }
    let run_dir = RunDir::new(&context.data_dir, run.id);
    let report = match read_json::<FetchReport>(&run_dir.fetch_report()) {
        Ok(report) => report,
        // The report is corrupt.
        Err(StageError::Permanent(_)) => None,
        Err(error) => return Err(error),
    };
    let storage = keeper(report.as_ref());
    let kept = collect::collect(context, run, &storage, ended.salvaged()).await?;
    if ended.never_ran() {
        return Ok(conclusion(context, run, ended, Failure::default(), None).await);
    }
    let checkpoint = match kept {
        Collected::Nothing | Collected::NeedsRecovery(_) => collect::store_checkpoint(context, run).await?,
        Collected::Unchanged | Collected::Version(_) => None,
    };
    let end = match ended.failure() {
        None => End::Succeeded,
        Some(_) if ended.was_cut_short() => End::Killed,
        Some(_) => End::Stopped,
    };
    let pulled = verify::pulled(&run_dir).await;
    if let Some(report) = report {
        let workspace = context.store.workspace(run.workspace).await?;
        collect::record_storage(context, &workspace, &report.state).await?;
        if pulled.is_some() {
            outputs::record(&context.store, run.workspace, &report.state, &run_dir.pulled_state()).await?;
        }
    }
    let mut warning = (end == End::Killed && matches!(storage, ApplyStorage::Backend(_))).then_some(
        "terraform did not release the backend's state lock; if the next run reports it, use `signalbox state force-unlock`",
    );
    let after = if kept.needs_recovery() {
        After::Unreadable
    } else {
        verify::state_after(context, run, &storage, &kept, pulled).await?
    };
    if end == End::Succeeded && !kept.needs_recovery() && matches!(after, After::Unreadable) {
        warning = Some("the apply succeeded, but its state could not be read back; run a plan to verify it");
    }
    let state = verify::identity_after(context, run, &storage, &after).await?;
    let findings = verify::apply(context, run, end, after).await?;
    let is_rescued = matches!(kept, Collected::Version(_)) && run_dir.printed_state().exists();
    if is_rescued {
        warning = Some("terraform could only print its state, which was stored from the log");
    }
    let trouble = match (kept.into_recovery(), findings.discrepancy) {
        (Some(Recovery { message, saved }), _) => {
            Some(Recovery { message: format!("{message} (on {})", context.machine()), saved })
        }
        (None, Some(problem)) => {
            let push = if matches!(storage, ApplyStorage::Backend(_)) { "terraform" } else { "signalbox" };
            let work = run_dir.work();
            Some(Recovery::from(format!(
                "{problem}: check which resources exist, import or remove them or repair the state with {push} state push, \
                 then unlock the workspace. Otherwise the next run may create duplicates. The working directory is saved in {} on {}",
                work.display(),
                context.machine()
            )))
        }
        (None, None) => None,
    };
    let is_complete = end != End::Killed && trouble.is_none() && !is_rescued;
    let effect = ApplyEffect { state, created_resources: findings.created_resources, is_complete };
    if trouble.is_some() {
        lock_for_recovery(context, run, &run_dir).await?;
    }
    let mut notes =
        Failure { failed_hook: ended.failed_after_apply().map(str::to_owned), ..Failure::default() };
    for recovery in trouble.into_iter().chain(checkpoint) {
        recovery.add_to(&mut notes);
    }
    notes.messages.extend(findings.in_progress.filter(|_| !is_complete));
    notes.messages.extend(warning.map(str::to_owned));
    Ok(conclusion(context, run, ended, notes, Some(effect)).await)
}

/// Concludes an apply whose state cannot be stored. Preserves its files, and locks the workspace so that no plan uses
/// stale state.
pub(super) async fn give_up(
    context: &Context,
    run: &Run,
    ended: &Ended,
    why: &str,
) -> Result<Conclusion, StageError> {
    let run_dir = RunDir::new(&context.data_dir, run.id);
    lock_for_recovery(context, run, &run_dir).await?;
    let machine = context.machine();
    let mut notes = Failure::from(match undelivered(&context.store, run.id).await? {
        Some(directory) => format!(
            "the workspace is locked, because the apply's state has not arrived. It is stored if the agent delivers it. Otherwise \
         check which resources exist, look for the state in {directory}, repair it with `signalbox state push`, then unlock the \
         workspace"
        ),
        None if run.facts.on_agent && matches!(ended, Ended::Unknown(_)) => format!(
            "the workspace is locked, because the agent's result cannot be unpacked ({why}). Find the state in {} on {machine}, \
         store it with `signalbox state push`, then unlock the workspace",
            run_dir.transfers().display()
        ),
        None => format!(
            "the apply's state could not be stored ({why}), and remains in {} on {machine}; upload it with signalbox state push, \
         then unlock the workspace",
            run_dir.work().display()
        ),
    });
    if matches!(ended, Ended::Unknown(_)) {
        match fall_back_to_checkpoint(context, run, &mut notes).await {
            Err(StageError::Permanent(why)) => {
                notes.messages.push(format!("its checkpoint and log could not be examined: {why}"))
            }
            stored => stored?,
        }
    }
    Ok(conclusion(context, run, ended, notes, Some(ApplyEffect::default())).await)
}

/// Stores the last checkpoint, and notes what it may lack.
async fn fall_back_to_checkpoint(
    context: &Context,
    run: &Run,
    notes: &mut Failure,
) -> Result<(), StageError> {
    let checkpoint = collect::store_checkpoint(context, run).await?;
    let after = match checkpoint {
        Some(checkpoint) => {
            checkpoint.add_to(notes);
            verify::state_after(context, run, &ApplyStorage::Daemon, &Collected::Unchanged, None).await?
        }
        None => After::Unreadable,
    };
    let findings = verify::apply(context, run, End::Unknown, after).await?;
    notes.messages.extend(findings.discrepancy.into_iter().chain(findings.in_progress));
    Ok(())
}

/// Stores the state of an apply whose run ended without it. The workspace is locked again, if a user has unlocked it meanwhile.
pub(crate) async fn conclude_late(context: &Context, run: &Run, ended: &Ended) -> Result<(), StageError> {
    if ended.never_ran() {
        return Ok(());
    }
    let run_dir = RunDir::new(&context.data_dir, run.id);
    let lock = |detail: &str| Lock {
        by: Lock::DAEMON.to_owned(),
        reason: format!(
            "the result of {} arrived after the run had ended{detail}; check the current state and the files in {} on {}, then unlock the workspace",
            run.id,
            run_dir.work().display(),
            context.machine()
        ),
        at: context.now(),
    };
    context.store.record_late_apply(run.id, lock("")).await?;
    let report = read_json::<FetchReport>(&run_dir.fetch_report())?;
    match collect::collect(context, run, &keeper(report.as_ref()), ended.salvaged()).await?.into_recovery() {
        Some(Recovery { message: trouble, .. }) => {
            tracing::error!(run = %run.id, "a late state was not stored as a state version: {trouble}");
            context.store.record_late_apply(run.id, lock(&format!(", and {trouble}"))).await?;
        }
        None => tracing::warn!(run = %run.id, "stored the late result of an apply"),
    }
    Ok(Box::pin(remembered::after_apply(context, run)).await?)
}

/// `notes` has what became of the state and the hooks.
async fn conclusion(
    context: &Context,
    run: &Run,
    ended: &Ended,
    mut notes: Failure,
    apply: Option<ApplyEffect>,
) -> Conclusion {
    let outcome = if ended.failure().is_none() { ApplyOutcome::Succeeded } else { ApplyOutcome::Failed };
    if let Some(Failure { step, messages, .. }) =
        Box::pin(failure::of(context, run, Stage::Apply, ended)).await
    {
        notes.step = step;
        notes.messages.splice(..0, messages);
    }
    let update = RunUpdate { failure: notes.unless_empty(), apply, ..RunUpdate::default() };
    Conclusion::of(Event::ApplyEnded(outcome), update)
}

/// Locks the workspace and preserves the working directory. Otherwise the next run could create duplicate resources.
async fn lock_for_recovery(context: &Context, run: &Run, run_dir: &RunDir) -> Result<(), StageError> {
    run_dir.retain_workdir().map_err(|error| StageError::file("write to", run_dir.root(), &error))?;
    let reason = format!(
        "the state of {} was not stored, or lacks resources that it created; see the run's error",
        run.id
    );
    let lock = Lock { by: Lock::DAEMON.to_owned(), reason, at: context.now() };
    Ok(context.store.lock_out(run.workspace, lock).await?)
}

fn keeper(report: Option<&FetchReport>) -> ApplyStorage {
    match report.map(|report| &report.state) {
        Some(DetectedStorage::ByDaemon) => ApplyStorage::Daemon,
        Some(DetectedStorage::ByBackend { kind }) => ApplyStorage::Backend(kind.clone()),
        None => ApplyStorage::Unknown,
    }
}
