//! Repeats a finished run with the same code and options. A retry is never auto-applied: the run may be that of a user who may
//! not apply.

use std::collections::HashSet;

use authz::Principal;
use lifecycle::RunCause;
use lifecycle::access::Action;
use lifecycle::id::{ChangeId, RunId};
use runner::RunDir;
use store::{AuditEvent, PageRequest, Predecessor, Run, RunFilter, RunOptions, STATE_REPAIR, Workspace};

use super::create::Prepared;
use crate::run_data::run_variables;
use crate::run_data::snapshot;
use crate::{Engine, Refusal, RunRequest};

/// How many of a workspace's newest runs are searched for one that makes a retry pointless.
const MAX_SEARCHED: u32 = 50;

/// The cause of a user's run that takes the place of this one, and keeps its place in the order of its change.
pub(super) const fn cause_of_repeat(run: &Run) -> RunCause {
    match run.facts.cause {
        RunCause::Undo => RunCause::Undo,
        cause if cause.is_ordered() && run.options.change.is_some() => RunCause::Command,
        _ => RunCause::User,
    }
}

/// The change that a retry would carry to a workspace that it had not reached. It must not be undone.
fn carried_change(run: &Run) -> Option<ChangeId> {
    run.options.change.filter(|_| !run.facts.plan_only)
}

fn refusal_of_undone() -> Refusal {
    Refusal::Conflict(
        "its change has been undone; push a revert or a fix, or use `signalbox run start`".to_owned(),
    )
}

impl Engine {
    /// Repeats runs that failed or were stopped, within their changes and in this order. All that can be repeated are stored in one
    /// transaction, each with the entry `audit` in the audit log.
    ///
    /// The result for a run is a [`Refusal`] unless the caller may queue a run, this one was unsuccessful, no later run has taken
    /// its place, and its change is not undone.
    pub async fn retry_together(
        &self,
        caller: Principal<'_>,
        runs: &[RunId],
        audit: &AuditEvent,
    ) -> Result<Vec<Result<RunId, Refusal>>, Refusal> {
        let mut attempts = Vec::new();
        for run in runs {
            attempts.push(match self.unsuccessful_run(caller, *run).await {
                Ok((run, workspace)) => {
                    (carried_change(&run), Box::pin(self.prepare_retry(caller, &run, &workspace)).await)
                }
                Err(refusal) => (None, Err(refusal)),
            });
        }
        // This comes last, so that it also finds an undo that was queued meanwhile.
        let mut undone = HashSet::new();
        for change in HashSet::<_>::from_iter(attempts.iter().filter_map(|(change, _)| *change)) {
            undone.extend(self.context.store.undo_of_change(change).await?.map(|_| change));
        }
        let mut results = Vec::new();
        let mut workspaces = HashSet::new();
        for (change, prepared) in attempts {
            results.push(match prepared {
                Err(failure @ Refusal::Failed(_)) => return Err(failure),
                _ if change.is_some_and(|change| undone.contains(&change)) => Err(refusal_of_undone()),
                Ok(one) if !workspaces.insert(one.workspace.id) => {
                    Err(Refusal::Conflict("another selected run of its workspace is retried".to_owned()))
                }
                other => other,
            });
        }
        let prepared = Vec::from_iter(results.iter().flatten());
        let writes = prepared.iter().map(|one| one.write(audit.clone())).collect();
        self.context.create_together(&prepared, writes).await.map_err(Refusal::of_record)?;
        Ok(results.into_iter().map(|result| result.map(|one| one.new.id)).collect())
    }

    async fn unsuccessful_run(&self, caller: Principal<'_>, run: RunId) -> Result<(Run, Workspace), Refusal> {
        let (run, workspace) = self.run_for(caller, run, Action::QueueRun).await?;
        if !run.was_unsuccessful() {
            return Err(Refusal::Conflict(format!("the run has not failed ({})", run.state.name())));
        }
        Ok((run, workspace))
    }

    async fn prepare_retry(
        &self,
        caller: Principal<'_>,
        run: &Run,
        workspace: &Workspace,
    ) -> Result<Prepared, Refusal> {
        if let Some(later) = self.later_than(run).await? {
            return Err(Refusal::Conflict(format!(
                "the later run {} has taken its place ({})",
                later.id,
                later.state.name()
            )));
        }
        let request = self.request_to_retry(run, workspace).await?;
        let registry = self.context.repositories.registry().await?;
        let cause = cause_of_repeat(run);
        Ok(self.prepare_for_user(caller, &registry, workspace, RunId::generate(), cause, &request).await?.0)
    }

    /// Queues a retry that a client has put together. The request cannot express an undo or a state edit, so those are copied.
    pub(super) async fn retry_with(
        &self,
        caller: Principal<'_>,
        workspace: &Workspace,
        original: RunId,
        request: &RunRequest,
    ) -> Result<Run, Refusal> {
        let (original, _) = self.run_for(caller, original, Action::Read).await?;
        let is_other_code =
            request.configuration_version.is_some_and(|id| original.configuration_version != Some(id));
        if original.workspace != workspace.id || is_other_code {
            let detail = "a retry has the workspace and the configuration version of its run".to_owned();
            return Err(Refusal::Invalid { pointer: "/data/attributes/retry-of", detail });
        }
        let id = RunId::generate();
        if original.options.undoes.is_none() && original.options.state_edit.is_none() {
            let mut request = request.clone();
            request.options.follows = Some(Box::new(Predecessor::Retried { run: original.id }));
            if let Some(change) = carried_change(&original).filter(|_| !request.plan_only)
                && self.context.store.undo_of_change(change).await?.is_some()
            {
                return Err(refusal_of_undone());
            }
            self.context.omit_replaced(&original, &mut request.options.plan.replace_addrs).await?;
            self.use_code_of(&original, workspace, &mut request).await?;
            return self.queue_for_user(caller, workspace, id, RunCause::User, &request).await;
        }
        if !request.options.variables.is_empty() {
            let detail = "an undo or a repair of the state takes no variables".to_owned();
            return Err(Refusal::Invalid { pointer: "/data/attributes/variables", detail });
        }
        let request = self.request_to_retry(&original, workspace).await?;
        self.queue_for_user(caller, workspace, id, cause_of_repeat(&original), &request).await
    }

    async fn request_to_retry(&self, run: &Run, workspace: &Workspace) -> Result<RunRequest, Refusal> {
        let mut request = RunRequest {
            retries: Some(run.id),
            ..self.same_request(run, Predecessor::Retried { run: run.id }).await?
        };
        self.context.omit_replaced(run, &mut request.options.plan.replace_addrs).await?;
        self.use_code_of(run, workspace, &mut request).await?;
        Ok(request)
    }

    /// A run that failed before it had its code, as with an expired token for git, fetches its commit again, or if it
    /// had none, the workspace's current code.
    async fn use_code_of(
        &self,
        run: &Run,
        workspace: &Workspace,
        request: &mut RunRequest,
    ) -> Result<(), Refusal> {
        let versions =
            self.context.store.configuration_versions_with(run.configuration_version.as_slice()).await?;
        let version = versions.into_values().next();
        request.plan_only |= version.as_ref().is_some_and(|version| version.purpose.speculative);
        if version.as_ref().is_some_and(store::ConfigurationVersion::is_archived) {
            return Err(Refusal::Conflict("its configuration was deleted; start a new run".to_owned()));
        }
        request.configuration_version =
            version.filter(|version| version.digest().is_some()).map(|version| version.id);
        let unmerged = run.options.commit.as_ref().filter(|commit| commit.is_unmerged());
        let Some(commit) = unmerged.filter(|_| request.configuration_version.is_none()) else {
            return Ok(());
        };
        let command = match commit.pull_request() {
            Some(link) => format!("vcs plan {} {}", workspace.name, link.number),
            None => format!("plan {}", workspace.name),
        };
        Err(Refusal::Conflict(format!("the run never fetched its commit; use `signalbox {command}`")))
    }

    /// Its retry in the same change, or a later run that is unfinished or had other code. A retry would only repeat that run, wait for
    /// it, or roll it back.
    async fn later_than(&self, run: &Run) -> Result<Option<Run>, store::Error> {
        let filter = RunFilter { workspace: Some(run.workspace), ..RunFilter::default() };
        let mut later =
            self.context.store.newest_runs(&filter, PageRequest::first(MAX_SEARCHED)).await?.items;
        let retried = Predecessor::Retried { run: run.id };
        if let Some(retry) = later.iter().find(|other| {
            other.options.follows.as_deref() == Some(&retried) && other.options.change == run.options.change
        }) {
            return Ok(Some(retry.clone()));
        }
        later.retain(|other| other.seq > run.seq && !other.was_dropped());
        if run.facts.plan_only {
            return Ok(later
                .into_iter()
                .find(|other| other.options.change.is_some() && other.options.change == run.options.change));
        }
        later.retain(|other| !other.facts.plan_only && !other.is_partial());
        let codes = self.context.codes_of(later.iter().chain([run])).await?;
        let has_other_code = |other: &Run| {
            other.facts.destroy != run.facts.destroy
                || codes.get(&other.id).zip(codes.get(&run.id)).is_some_and(|(other, own)| other != own)
        };
        Ok(later.into_iter().find(|other| !other.state.is_final() || has_other_code(other)))
    }

    /// A request with the run's message, options and change, without its code.
    pub(super) async fn same_request(&self, run: &Run, follows: Predecessor) -> Result<RunRequest, Refusal> {
        let snapshot =
            snapshot::read(self.context.store.blobs(), &RunDir::new(&self.context.data_dir, run.id));
        let variables = match snapshot.ok().flatten() {
            Some(settings) => settings.run_variables,
            None => run_variables::plain(&self.context.store, run).await?,
        };
        // An undo gets those of the run that it restores.
        if variables.len() < run.options.variable_names.len() && run.options.undoes.is_none() {
            return Err(Refusal::Conflict(format!(
                "the variables of {} are no longer stored; pass them to `signalbox run start`",
                run.id
            )));
        }
        let old = run.options.clone();
        Ok(RunRequest {
            options: RunOptions {
                message: old.message,
                follows: Some(Box::new(follows)),
                plan: old.plan,
                exclude_addrs: old.exclude_addrs,
                command_line_variables: old.command_line_variables,
                generate_configuration: old.generate_configuration,
                state_edit: old.state_edit,
                undoes: old.undoes,
                change: old.change,
                variables,
                ..RunOptions::default()
            },
            source: if run.options.state_edit.is_some() { STATE_REPAIR } else { "tfe-api" }.to_owned(),
            plan_only: run.facts.plan_only,
            save_plan: run.facts.save_plan,
            destroy: run.facts.destroy,
            auto_apply: Some(false),
            allow_empty_apply: run.facts.allow_empty_apply,
            ..RunRequest::default()
        })
    }
}
