//! Queues runs of the code that workspaces had applied before. See [`lifecycle::undo`].

use std::collections::HashMap;

use authz::Principal;
use lifecycle::access::Action;
use lifecycle::id::{ChangeId, ConfigurationVersionId, RunId, WorkspaceId};
use lifecycle::undo::{self, Effect, LeftOut, PastRun, Undone};
use lifecycle::{RunCause, RunVariable, Stage, State};
use review::Review;
use store::{Digest, Operation, PageRequest, Run, RunFilter, RunOptions, STATE_REPAIR, Workspace};

use super::create::Prepared;
use super::undo_losses;
use crate::context::Context;
use crate::run_data::run_variables;
use crate::run_data::stored_plan;
use crate::{Engine, Refusal, RunRequest};

const PAGE_SIZE: u32 = 25;
/// How many pages of a workspace's runs are searched.
const MAX_PAGES: u32 = 80;

/// What the undo of a run would do in its workspace.
#[derive(Debug)]
pub struct Restoration {
    /// The commit whose code it restores, if that comes from git.
    pub commit: Option<String>,
    /// The run whose code it restores.
    pub run: RunId,
    /// The other changes that it takes back.
    pub others: Vec<String>,
    undone: Undone,
    configuration: ConfigurationVersionId,
}

/// The runs of a workspace that had an effect, the last to end first.
struct History {
    runs: HashMap<RunId, Run>,
    past: Vec<PastRun>,
}

impl History {
    /// Names the other changes that an undo takes back.
    fn others(&self, undone: &Undone) -> Vec<String> {
        let name = |past: &PastRun| {
            let id = past.change.map_or_else(|| past.id.to_string(), |change| change.to_string());
            Some(format!("{id} ({})", self.runs.get(&past.id)?.title()))
        };
        undone.others(&self.past).into_iter().filter_map(name).collect()
    }
}

fn past(run: &Run, code: Option<String>) -> PastRun {
    let effect = match run.state {
        _ if run.facts.plan_only || run.options.plan.refresh_only => Effect::None,
        _ if run.facts.destroy && !run.is_partial() && run.has_launched_apply() => Effect::Destroyed,
        State::Applied if !run.is_partial() => Effect::Applied,
        _ if run.has_launched_apply() => Effect::PartlyApplied,
        // A user who may only plan could have uploaded anything.
        State::NoChanges
            if !run.facts.destroy && run.facts.queued_with_apply_right && run.stands_for_source() =>
        {
            Effect::Matched
        }
        _ => Effect::None,
    };
    PastRun {
        id: run.id,
        seq: run.seq,
        change: run.options.change,
        code,
        is_cumulative: run.is_push(),
        effect,
    }
}

impl Context {
    /// Identifies the code of each run that has any: by its revision or commit, or else by the digest of its files.
    pub(super) async fn codes_of<'r>(
        &self,
        runs: impl Iterator<Item = &'r Run> + Clone,
    ) -> Result<HashMap<RunId, String>, store::Error> {
        let unpinned = runs.clone().filter(|run| run.options.commit.is_none());
        let ids = Vec::from_iter(unpinned.filter_map(|run| run.configuration_version));
        let versions = self.store.configuration_versions_with(&ids).await?;
        let code = |run: &Run| match run.pinned_key() {
            Some(key) => Some(key.to_owned()),
            None => {
                let version = versions.get(&run.configuration_version?)?;
                version
                    .commit
                    .as_ref()
                    .map(|commit| commit.sha.clone())
                    .or(version.digest().map(|digest| digest.to_string()))
            }
        };
        Ok(runs.filter_map(|run| Some((run.id, code(run)?))).collect())
    }

    async fn codes_with_variables(&self, runs: &[Run]) -> Result<HashMap<RunId, String>, store::Error> {
        let mut codes = self.codes_of(runs.iter()).await?;
        for run in runs.iter().filter(|run| !run.options.variable_names.is_empty()) {
            let plain = run_variables::plain(&self.store, run).await?;
            // Secret values are not stored, so they equal no others.
            let variables = match serde_json::to_vec(&plain) {
                Ok(json) if plain.len() == run.options.variable_names.len() => Digest::of(&json).to_string(),
                _ => run.id.to_string(),
            };
            codes.entry(run.id).and_modify(|code| *code = format!("{code} {variables}"));
        }
        Ok(codes)
    }

    /// The variables that a run was given, and the names of those from a command line. The inner error is phrased to follow
    /// "because".
    pub(super) async fn variables_to_restore(
        &self,
        run: RunId,
    ) -> Result<Result<(Vec<RunVariable>, Vec<String>), String>, store::Error> {
        let Some(run) = self.store.runs_with(&[run]).await?.remove(&run) else {
            return Ok(Err(LeftOut::Gone.to_string()));
        };
        let plain = run_variables::plain(&self.store, &run).await?;
        if plain.len() < run.options.variable_names.len() {
            return Ok(Err(format!(
                "its earlier run had secret variables; pass them to `signalbox run retry {}`",
                run.id
            )));
        }
        Ok(Ok((plain, run.options.command_line_variables)))
    }

    /// Reads back to a conclusive run with a lower sequence number than `before`.
    async fn history(&self, workspace: WorkspaceId, before: i64) -> Result<History, store::Error> {
        let has_effect = |state: &State| {
            matches!(
                state,
                State::Applied | State::NoChanges | State::ApplyErrored | State::Canceled(Stage::Apply)
            ) || lifecycle::queue::is_applying(*state)
        };
        let filter = RunFilter {
            workspace: Some(workspace),
            states: Some(State::all().into_iter().filter(has_effect).collect()),
            operations: Some(Operation::CHANGING.to_vec()),
            ..RunFilter::default()
        };
        let mut runs = Vec::new();
        let mut all = Vec::new();
        for number in 1..=MAX_PAGES {
            let page = self.store.newest_runs(&filter, PageRequest { number, size: PAGE_SIZE }).await?;
            let mut codes = self.codes_with_variables(&page.items).await?;
            all.extend(page.items.iter().map(|run| (run.state_changed_at, past(run, codes.remove(&run.id)))));
            runs.extend(page.items);
            if !page.more || all.iter().any(|(_, run)| run.seq < before && run.is_conclusive()) {
                break;
            }
        }
        // A saved plan can be applied after runs that were queued later.
        all.sort_by_key(|(ended_at, run)| std::cmp::Reverse((*ended_at, run.seq)));
        let past = all.into_iter().map(|(_, run)| run).filter(|run| run.effect != Effect::None).collect();
        Ok(History { runs: runs.into_iter().map(|run| (run.id, run)).collect(), past })
    }

    /// Names the other changes that the run's plan takes back, if it is an undo.
    pub(crate) async fn also_undone_by(&self, run: &Run) -> Result<Vec<String>, store::Error> {
        let Some(undone) = &run.options.undoes else { return Ok(Vec::new()) };
        Ok(self.history(run.workspace, undone.restored_seq + 1).await?.others(undone))
    }

    /// The workspace's newest repairs of its state that were applied.
    async fn repairs_of(&self, workspace: WorkspaceId) -> Result<Vec<Run>, store::Error> {
        let filter = RunFilter {
            workspace: Some(workspace),
            states: Some(vec![State::Applied]),
            sources: Some(vec![STATE_REPAIR.to_owned()]),
            ..RunFilter::default()
        };
        Ok(self.store.newest_runs(&filter, PageRequest::first(PAGE_SIZE * MAX_PAGES)).await?.items)
    }

    /// Refuses the plan of an undo that would destroy a resource only because the earlier code has no block for its address.
    pub(crate) async fn check_undo_plan(
        &self,
        run: &Run,
        name: &str,
        json: Digest,
    ) -> Result<Option<String>, store::Error> {
        let Some(undone) = &run.options.undoes else { return Ok(None) };
        let history = self.history(run.workspace, undone.restored_seq + 1).await?;
        let since = history.past.iter().filter(|past| past.seq > undone.restored_seq);
        let repairs = self.repairs_of(run.workspace).await?;
        let repairs = repairs.iter().filter(|repair| repair.seq > undone.restored_seq);
        let mut since = Vec::from_iter(since.filter_map(|past| history.runs.get(&past.id)).chain(repairs));
        since.sort_by_key(|other| other.state_changed_at);
        let readdresses = |run: &&Run| {
            run.has_launched_apply()
                && run
                    .plan
                    .as_ref()
                    .is_some_and(|plan| plan.facts.counts.moves + plan.facts.counts.imports > 0)
        };
        let mut applied = Vec::new();
        for other in since.into_iter().filter(readdresses) {
            applied.extend(stored_plan::masked_review(&self.store, other).await?);
        }
        if applied.is_empty() {
            return Ok(None);
        }
        Ok(undo_losses::refusal(
            name,
            &applied,
            &stored_plan::read(&self.store, json, |json| Review::read(json)).await?,
        ))
    }
}

impl Engine {
    /// Finds what an undo of a run that the caller may read would restore. The inner error says why it cannot be undone, phrased
    /// to follow "because".
    pub async fn restoration(
        &self,
        caller: Principal<'_>,
        run: &Run,
        workspace: &Workspace,
    ) -> Result<Result<Restoration, String>, store::Error> {
        if workspace.removed_at.is_some() {
            return Ok(Err(LeftOut::Removed.to_string()));
        }
        if run.options.plan.refresh_only {
            let why =
                "this changed only its state, and an undo restores only code; see `signalbox state rollback`";
            return Ok(Err(if run.has_launched_apply() {
                why.to_owned()
            } else {
                LeftOut::NotApplied.to_string()
            }));
        }
        let context = &self.context;
        let history = context.history(run.workspace, run.seq).await?;
        let own = past(run, context.codes_with_variables(std::slice::from_ref(run)).await?.remove(&run.id));
        let first_apply =
            history.runs.values().filter(|other| other.seq >= run.seq).min_by_key(|other| other.seq);
        let began_empty = first_apply.and_then(Run::basis).is_some_and(|basis| !basis.state.has_resources);
        let has_imported = |other: &Run| {
            other.seq >= run.seq && other.plan.as_ref().is_some_and(|plan| plan.facts.counts.imports > 0)
        };
        let undone = match undo::of(&own, &history.past, began_empty) {
            Ok(undone) => undone,
            Err(LeftOut::Created) if history.runs.values().any(has_imported) => {
                return Ok(Err(LeftOut::Imported.to_string()));
            }
            Err(why) => return Ok(Err(why.to_string())),
        };
        if let Err(refusal) = self.authorize_on(caller, run, workspace, Action::QueueRun) {
            return Ok(Err(refusal.to_string()));
        }
        let earlier = history.runs.get(&undone.restores);
        let settings = context.settings.of(workspace).await?.unwrap_or_default();
        if earlier.is_some_and(|earlier| !context.settings.has_source_of(earlier, &settings)) {
            return Ok(Err(LeftOut::Moved.to_string()));
        }
        if let Err(why) = context.variables_to_restore(undone.restores).await? {
            return Ok(Err(why));
        }
        let id = earlier.and_then(|earlier| earlier.configuration_version);
        let version = context.store.configuration_versions_with(id.as_slice()).await?.into_values().next();
        let Some(version) = version.filter(|version| version.digest().is_some()) else {
            return Ok(Err(LeftOut::Gone.to_string()));
        };
        Ok(Ok(Restoration {
            commit: version.commit.map(|commit| commit.sha),
            run: undone.restores,
            others: history.others(&undone),
            configuration: version.id,
            undone,
        }))
    }

    /// The unfinished undo of this run, so that asking twice queues it once.
    pub async fn unfinished_undo(&self, run: &Run) -> Result<Option<Run>, store::Error> {
        let store = &self.context.store;
        let ids = Vec::from_iter(store.queue(run.workspace).await?.iter().map(|entry| entry.run));
        let undoes_it =
            |other: &Run| other.options.undoes.as_ref().is_some_and(|undone| undone.run == run.id);
        Ok(store.runs_with(&ids).await?.into_values().find(undoes_it))
    }

    /// Prepares the undo of a run as a part of `change`. It is never auto-applied.
    pub(super) async fn prepare_undo(
        &self,
        caller: Principal<'_>,
        run: RunId,
        change: ChangeId,
    ) -> Result<Prepared, Refusal> {
        let (run, workspace) = self.run_for(caller, run, Action::QueueRun).await?;
        let restoration = self.restoration(caller, &run, &workspace).await?;
        let Restoration { undone, configuration, .. } = restoration.map_err(|why| {
            Refusal::Conflict(format!("{} cannot be undone, because {why}", workspace.name))
        })?;
        let request = RunRequest::undoing(format!("Undo: {}", run.title()), undone, configuration, change);
        let registry = self.context.repositories.registry().await?;
        Ok(self
            .prepare_for_user(caller, &registry, &workspace, RunId::generate(), RunCause::Undo, &request)
            .await?
            .0)
    }
}

impl RunRequest {
    fn undoing(
        message: String,
        undone: Undone,
        configuration: ConfigurationVersionId,
        change: ChangeId,
    ) -> Self {
        Self {
            options: RunOptions {
                message,
                undoes: Some(Box::new(undone)),
                change: Some(change),
                ..RunOptions::default()
            },
            source: "tfe-api".to_owned(),
            auto_apply: Some(false),
            configuration_version: Some(configuration),
            ..Self::default()
        }
    }

    /// Has a triggered run plan the code that `undo` restored, instead of the code that it took back.
    #[must_use]
    pub fn with_code_of_undo(mut self, undo: &Run) -> Self {
        self.options.undoes.clone_from(&undo.options.undoes);
        Self { auto_apply: Some(false), configuration_version: undo.configuration_version, ..self }
    }
}
