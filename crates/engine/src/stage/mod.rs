//! The stages of a run as executions: what each is asked to do, and what its end means.
//!
//! `job` describes a stage to the runner, and each `conclude` turns the end of its execution into the event for
//! [`lifecycle::step`](fn@lifecycle::step). Both may be repeated: a daemon can die anywhere in between.

mod apply;
mod basis;
mod conclusion;
mod configuration;
mod diagnostic;
pub(crate) mod job;
mod plan;
mod plan_files;
mod policy_check;
mod policy_sets;
mod provider_schemas;
mod recover;
mod verify;

pub(crate) use apply::conclude_late;
pub(crate) use conclusion::{Conclusion, closing_message, failed};
pub(crate) use policy_check::run_document;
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

/// What is executed for a run: a stage, or a part of its plan that comes before.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Job {
    /// Fetching the configuration, which has slots of its own. Its log is the beginning of the plan's.
    Fetch,
    /// The stage, or the rest of it.
    Stage(Stage),
}

impl Job {
    /// What comes next in this stage of the run.
    pub(crate) fn of(run: &Run, stage: Stage) -> Self {
        match (stage, run.entry().fetch) {
            (Stage::Plan, Fetch::Due) => Self::Fetch,
            _ => Self::Stage(stage),
        }
    }

    /// In one word.
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Fetch => "fetch",
            Self::Stage(stage) => stage.as_str(),
        }
    }

    /// Its execution directory.
    pub(crate) fn directory(self, run_dir: &RunDir) -> PathBuf {
        match self {
            Self::Fetch => run_dir.fetch(),
            Self::Stage(stage) => run_dir.execution(stage),
        }
    }

    /// The slot without which it is not launched. Others have theirs before their state says that they execute.
    pub(crate) fn needs(self, run: &Run) -> Option<Pool> {
        match (self, run.entry().fetch) {
            (Self::Stage(Stage::PolicyCheck), _) => Some(Pool::PolicyCheck),
            (Self::Stage(Stage::Plan), Fetch::Done) => Some(Pool::Terraform),
            _ => None,
        }
    }
}

/// Writes what the stage needs, and says what is to be executed.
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
            return Err(StageError::Impossible("a pending run executes nothing".to_owned()));
        }
    };
    context.runner.prepare(&spec, &context.local()).await
}

/// Takes what the stage left behind, and says what its end means.
///
/// # Errors
/// When that can't be done now: it has to be tried again.
pub(crate) async fn conclude(
    context: &Context,
    run: &Run,
    job: Job,
    ended: &Ended,
) -> Result<Conclusion, StageError> {
    let concluded = match job {
        Job::Fetch => plan::conclude_fetch(context, run, ended).await,
        Job::Stage(Stage::Plan) => plan::conclude(context, run, ended).await,
        Job::Stage(Stage::PolicyCheck) => policy_check::conclude(context, run, ended).await,
        // it is over only when what it left was looked for
        Job::Stage(Stage::Apply) => match apply::conclude(context, run, ended).await {
            Err(StageError::Impossible(why)) => return apply::give_up(context, run, ended, &why).await,
            other => other,
        },
        Job::Stage(Stage::Pending | Stage::Tasks) => {
            Err(StageError::Impossible("a pending run executes nothing".to_owned()))
        }
    };
    match concluded {
        Err(StageError::Impossible(why)) => Ok(failed(run.state.stage(), why)),
        other => other,
    }
}
