//! Prepares the stages of a run, and interprets their results.
//!
//! `job` describes a stage to the runner, and each `conclude` turns its result into an event for
//! [`lifecycle::step`](fn@lifecycle::step). Both are idempotent, because the daemon can crash at any point.

mod ancestry;
mod apply;
mod basis;
mod changed_versions;
pub(crate) mod checkouts;
mod claims;
mod conclusion;
mod configuration;
mod failure;
mod inputs;
pub(crate) mod job;
mod keyless_plan;
mod module_login;
mod plan;
mod plan_files;
mod policy_check;
mod policy_sets;
mod provenance;
mod provider_schemas;
pub(crate) mod read_states;
mod recover;
mod reviewed;
mod stale_states;
mod state_encryption;
mod upgrade_report;
mod verify;

pub(crate) use apply::conclude_late;
pub(crate) use conclusion::{Conclusion, closing_message, failed};
pub use policy_check::set_settings;
pub(crate) use recover::recover_tokens;

use std::path::PathBuf;

use executor::Spec;
use lifecycle::queue::Fetch;
use lifecycle::slots::Pool;
use lifecycle::{Stage, StageError};
use runner::{Ended, RunDir};
use store::{Run, Workspace};

use crate::context::Context;
use crate::logs::remembered;

/// A unit of execution: a stage, or the fetch that precedes a plan.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Job {
    /// Fetching the configuration, which has slots of its own. Its log is the beginning of the plan's.
    Fetch,
    /// A stage, excluding any separate fetch.
    Stage(Stage),
}

impl Job {
    /// Returns the next job in this stage of the run.
    pub(crate) fn of(run: &Run, stage: Stage) -> Self {
        match (stage, run.entry().fetch) {
            (Stage::Plan, Fetch::Due) => Self::Fetch,
            _ => Self::Stage(stage),
        }
    }

    /// Returns the job's metric label.
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Fetch => "fetch",
            Self::Stage(stage) => stage.as_str(),
        }
    }

    /// Returns the job's execution directory.
    pub(crate) fn directory(self, run_dir: &RunDir) -> PathBuf {
        match self {
            Self::Fetch => run_dir.fetch(),
            Self::Stage(stage) => run_dir.execution(stage),
        }
    }

    /// Returns the slot pool that the job must wait for, or `None` if it got its slot when the stage launched.
    pub(crate) fn needs(self, run: &Run) -> Option<Pool> {
        match (self, run.entry().fetch) {
            (Self::Stage(Stage::PolicyCheck), _) => Some(Pool::PolicyCheck),
            (Self::Stage(Stage::Plan), Fetch::Done) => Some(Pool::Terraform),
            _ => None,
        }
    }
}

/// Writes the stage's inputs, and returns its execution spec.
pub(crate) async fn prepare(
    context: &Context,
    run: &Run,
    workspace: &Workspace,
    job: Job,
) -> Result<Spec, StageError> {
    let spec = match job {
        Job::Fetch => job::fetch(context, run, workspace).await?,
        Job::Stage(Stage::Plan) => job::plan(context, run, workspace, job::Target::Daemon).await?,
        Job::Stage(Stage::Apply) => job::apply(context, run, workspace, None).await?,
        Job::Stage(Stage::PolicyCheck) => return policy_check::prepare(context, run, workspace).await,
        Job::Stage(Stage::Pending | Stage::Tasks) => {
            return Err(StageError::Permanent("a pending run executes nothing".to_owned()));
        }
    };
    context.runner.prepare(&spec, &context.local()).await
}

/// Stores the stage's outputs, and returns the event to record.
///
/// # Errors
/// The caller must retry after an error.
pub(crate) async fn conclude(
    context: &Context,
    run: &Run,
    job: Job,
    ended: &Ended,
) -> Result<Conclusion, StageError> {
    // The apply may end a pause, which must have spread by then.
    if job == Job::Stage(Stage::Apply)
        && let Err(error) = Box::pin(context.spread_pauses_around(run.workspace)).await
    {
        if error.is_transient() {
            return Err(error.into());
        }
        tracing::error!(%error, run = %run.id, "can't pause downstream workspaces");
    }
    let concluded = match job {
        Job::Fetch => plan::conclude_fetch(context, run, ended).await,
        Job::Stage(Stage::Plan) => plan::conclude(context, run, ended).await,
        Job::Stage(Stage::PolicyCheck) => policy_check::conclude(context, run, ended).await,
        // An apply cannot end until its state is accounted for.
        Job::Stage(Stage::Apply) => match apply::conclude(context, run, ended).await {
            Err(StageError::Permanent(why)) => Ok(apply::give_up(context, run, ended, &why).await?),
            other => other,
        },
        Job::Stage(Stage::Pending | Stage::Tasks) => {
            Err(StageError::Permanent("a pending run executes nothing".to_owned()))
        }
    };
    if job == Job::Stage(Stage::Apply)
        && let Err(error) = Box::pin(remembered::after_apply(context, run)).await
    {
        if error.is_transient() {
            return Err(error.into());
        }
        tracing::error!(%error, run = %run.id, "can't record the secrets of the new state");
    }
    match concluded {
        Err(StageError::Permanent(why)) => Ok(failed(run.state.stage(), why)),
        other => other,
    }
}
