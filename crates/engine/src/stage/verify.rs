//! Collects the facts for the checks in [`crate::state`], after a plan and around an apply.

use std::collections::BTreeMap;
use std::io::Read as _;

use lifecycle::baseline::StateIdentity;
use lifecycle::{PlanOutcome, Stage};
use runner::run_files::blocking;
use runner::{StageSettings, TERRAFORM_WORKSPACE, Workdir};
use source_fetch::FetchReport;
use store::{ReadStateError, Run, Settings, StateMeta, StateResource, Workspace};

use crate::context::Context;
use crate::logs::run_secrets;
use crate::run_data::snapshot;
use crate::state::binding::Target;
use crate::state::check::{self, After, End, Planned};
use crate::state::collect::{self, ApplyStorage, Collected};
use crate::state::{apply_log, outputs, terraform_workspace};
use crate::workspaces::settings;
use lifecycle::StageError;
use runner::RunDir;
use runner::run_files::{open_optional, open_required, read_json};

/// How the engine was set up for the run's plan.
pub(super) struct PlanContext {
    pub(super) environment: BTreeMap<String, String>,
    /// Whether the working directory is known to have been mounted at the workspace's usual path.
    relocated: bool,
}

impl PlanContext {
    pub(super) fn of(context: &Context, run: &Run) -> Result<Self, StageError> {
        if !run.facts.on_agent {
            return Self::on_daemon(context, run);
        }
        let gone = || StageError::Permanent("the run's settings are missing; start a new run".to_owned());
        let settings = snapshot::read(context.store.blobs(), &RunDir::new(&context.data_dir, run.id))?;
        Self::with_settings(context, run, &settings.ok_or_else(gone)?)
    }

    /// Like [`Self::of`], for a caller that has read the run's settings.
    pub(super) fn with_settings(
        context: &Context,
        run: &Run,
        settings: &Settings,
    ) -> Result<Self, StageError> {
        if !run.facts.on_agent {
            return Self::on_daemon(context, run);
        }
        Ok(Self { environment: settings::access(settings).environment, relocated: false })
    }

    fn on_daemon(context: &Context, run: &Run) -> Result<Self, StageError> {
        let stages = StageSettings::read(&context.cipher(), &RunDir::new(&context.data_dir, run.id))?;
        Ok(Self { environment: stages.environment, relocated: stages.relocated })
    }
}

/// Checks that a successful plan used the workspace's own state and path, records what it establishes, and returns that state.
pub(super) async fn plan(
    context: &Context,
    run: &Run,
    workspace: &Workspace,
    outcome: PlanOutcome,
) -> Result<Option<Target>, StageError> {
    let run_dir = RunDir::new(&context.data_dir, run.id);
    let Some(report) = read_json::<FetchReport>(&run_dir.fetch_report())? else { return Ok(None) };
    let stages = PlanContext::of(context, run)?;
    if run.facts.save_plan && !stages.relocated {
        refuse_temporary_path(run, &run_dir).await?;
    }
    let target = target(context, run, &report, &stages.environment).await?;
    // No apply follows a plan without changes.
    let is_settled = outcome == PlanOutcome::NoChanges && !run.entry().bypasses_queue;
    // Later uploads use the Terraform workspace that the source implies.
    let is_implied = matches!(target, Target::Daemon(_))
        && terraform_workspace::is_from_source(run)
        && run.facts.cause.may_name_workspace()
        && !stages.environment.contains_key(TERRAFORM_WORKSPACE)
        && !matches!(workspace.state_storage, Some(store::StateStorage::Backend(_)));
    target.clone().bind(&context.store, run, workspace, is_settled || is_implied).await?;
    if is_settled || workspace.state_storage.is_none() && !run.entry().bypasses_queue {
        collect::record_storage(context, workspace, &report.state).await?;
    }
    if is_settled {
        outputs::record(&context.store, workspace.id, &report.state, &run_dir.plan_json()).await?;
    }
    Ok(Some(target))
}

/// The state that the run was initialized with.
pub(super) async fn target(
    context: &Context,
    run: &Run,
    report: &FetchReport,
    environment: &BTreeMap<String, String>,
) -> Result<Target, StageError> {
    let mask = run_secrets::mask(context, run).await?;
    Target::read(run.workspace, report, environment, mask.as_ref())
}

/// Without mounts, a saved plan runs at another path than the workspace's other runs, and must not depend on it.
async fn refuse_temporary_path(run: &Run, run_dir: &RunDir) -> Result<(), StageError> {
    let temporary = Workdir::temporary_prefix(run.workspace);
    let path = run_dir.plan_json();
    blocking(move || {
        let mut json = String::new();
        open_required(&path)?.read_to_string(&mut json).map_err(|error| StageError::file("read", &path, &error))?;
        if !json.contains(&temporary) {
            return Ok(());
        }
        Err(StageError::Permanent(
            "this saved plan depends on the absolute path of its temporary directory; use an ordinary run, or enable \
             isolation with user namespaces so that saved plans see the workspace's usual path".to_owned(),
        ))
    })
    .await
}

/// The resources in the output of `terraform state pull`; `None` if that is incomplete or missing.
pub(super) async fn pulled(run_dir: &RunDir) -> Option<Vec<StateResource>> {
    let path = run_dir.pulled_state();
    blocking(move || Ok(store::state_resources(open_required(&path)?, &path).ok())).await.ok()?
}

/// The state after an apply, as far as it can be read.
pub(super) async fn state_after(
    context: &Context,
    run: &Run,
    storage: &ApplyStorage,
    kept: &Collected,
    pulled: Option<Vec<StateResource>>,
) -> Result<After, StageError> {
    let pulled = pulled.map_or(After::Unreadable, After::Resources);
    Ok(match (storage, kept, context.store.current_state(run.workspace).await?) {
        (ApplyStorage::Backend(_), ..) | (ApplyStorage::Unknown, Collected::Nothing, _) => pulled,
        (_, _, None) => After::NeverWritten,
        (_, Collected::Nothing, Some(_)) => After::Removed,
        (_, _, Some(state)) if state.meta.is_encrypted() => pulled,
        (_, _, Some(state)) => match context.store.blobs().state_resources(state.digest).await {
            Ok(resources) => After::Resources(resources),
            Err(ReadStateError::Store(error)) => return Err(error.into()),
            Err(ReadStateError::Invalid(why)) => return Err(StageError::Permanent(why.to_string())),
        },
    })
}

pub(super) fn identity(meta: Option<StateMeta>, has_resources: bool) -> StateIdentity {
    let (lineage, serial) = meta.map(|meta| (meta.lineage, meta.serial)).unzip();
    StateIdentity { lineage, serial, has_resources }
}

/// The identity of the state after an apply, if that could be read.
pub(super) async fn identity_after(
    context: &Context,
    run: &Run,
    storage: &ApplyStorage,
    after: &After,
) -> Result<Option<StateIdentity>, StageError> {
    let After::Resources(resources) = after else { return Ok(None) };
    let meta = if *storage == ApplyStorage::Daemon {
        context.store.current_state(run.workspace).await?.map(|state| state.meta)
    } else {
        let path = context.runner.run_dir(run.id).pulled_state();
        blocking(move || Ok(open_optional(&path)?.and_then(|file| StateMeta::read(file, &path).ok()))).await?
    };
    Ok(Some(identity(meta, resources.iter().any(|resource| resource.mode == "managed"))))
}

/// The result of comparing an apply's plan, log and state. Its messages are masked.
#[derive(Default)]
pub(super) struct Findings {
    /// Why the state cannot be trusted.
    pub(super) discrepancy: Option<String>,
    /// Lists the addresses whose change began and was not reported as finished.
    pub(super) in_progress: Option<String>,
    pub(super) created_resources: bool,
}

pub(super) async fn apply(
    context: &Context,
    run: &Run,
    end: End,
    after: After,
) -> Result<Findings, StageError> {
    let Some(plan) = run.plan.as_ref() else { return Ok(Findings::default()) };
    if matches!(after, After::NeverWritten)
        && end == End::Succeeded
        && plan.facts.has_changes
        && plan.facts.counts.additions == 0
    {
        let discrepancy = Some("terraform reported changes and left no state".to_owned());
        return Ok(Findings { discrepancy, ..Findings::default() });
    }
    let Some(json) = plan.plan_json else { return Ok(Findings::default()) };
    let json = context.store.blobs().open(json).await?;
    let log = RunDir::new(&context.data_dir, run.id).log(Stage::Apply);
    let mask = run_secrets::mask(context, run).await?;
    blocking(move || {
        let unreadable = |error| StageError::Permanent(format!("cannot read the plan: {error}"));
        let planned = Planned::read(json.reader()).map_err(unreadable)?;
        let log = open_optional(&log)
            .ok()
            .flatten()
            .map(|log| apply_log::read(log, |address| planned.contains(address)));
        let log = log.unwrap_or_default();
        // The key in an address can be a secret.
        let masked = |message: String| match &mask {
            Some(mask) => mask.masked(message),
            None => message,
        };
        Ok(Findings {
            discrepancy: check::discrepancy(&planned, &log.progress, end, &after).map(masked),
            in_progress: log.describe_unfinished().map(masked),
            created_resources: log
                .progress
                .values()
                .any(|progress| matches!(progress, apply_log::Progress::Created { .. })),
        })
    })
    .await
}
