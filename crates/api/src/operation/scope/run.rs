//! Scopes for runs, their stages and their events.

use std::marker::PhantomData;

use jiff::Timestamp;
use lifecycle::Stage;
use lifecycle::id::{self, Id, Kind, RunEventId, RunId};
use store::{Run, Workspace};

use super::super::permission::{Action, SecretInPath};
use super::{PathValues, Scope, Variable, id_variable, path_variable};
use crate::ApiState;
use crate::document::run_event::TimelineEntry;
use crate::jsonapi::{ApiError, Result, SignatureStatus, Subject};
use crate::reader::Reader;

/// A run and its workspace. Plan, apply and policy check IDs also resolve to their run.
pub(crate) struct OnRun<K = id::Run> {
    pub(crate) reader: Reader,
    pub(crate) run: Run,
    pub(crate) workspace: Workspace,
    by: PhantomData<fn() -> K>,
}

impl<K: Kind + 'static> Scope for OnRun<K> {
    type Permission = Action;
    const NAME: &'static str = K::NAME;

    fn run(&self) -> Option<RunId> {
        Some(self.run.id)
    }

    fn variables() -> Vec<Variable> {
        vec![id_variable::<Id<K>>()]
    }

    async fn resolve(reader: Reader, mut names: PathValues, permission: Action) -> Result<Self> {
        let (run, workspace) = reader.run_for(names.id::<Id<K>>()?, permission).await?;
        Ok(Self { reader, run, workspace, by: PhantomData })
    }
}

/// A child resource of a run. Its ID identifies the run, followed by `-` and a suffix that selects the child.
pub(crate) struct OnRunPart<K> {
    pub(crate) of: OnRun<K>,
    /// The requested ID, which is not yet known to exist.
    pub(crate) id: String,
}

impl<K: Kind> OnRunPart<K> {
    pub(crate) fn not_found(&self) -> ApiError {
        ApiError::not_found(format_args!("{} {:.64}", K::NAME, self.id))
    }
}

impl<K: Kind + 'static> Scope for OnRunPart<K> {
    type Permission = Action;
    const NAME: &'static str = K::NAME;

    fn run(&self) -> Option<RunId> {
        self.of.run()
    }

    fn variables() -> Vec<Variable> {
        OnRun::<K>::variables()
    }

    async fn resolve(reader: Reader, mut names: PathValues, permission: Action) -> Result<Self> {
        let id = names.name()?;
        let run = id.rsplit_once('-').map_or(id.as_str(), |(run, _)| run);
        Ok(Self { of: OnRun::resolve(reader, PathValues::new([run.to_owned()]), permission).await?, id })
    }
}

/// A stage of a run.
pub(crate) struct OnStage {
    pub(crate) reader: Reader,
    pub(crate) run: RunId,
    pub(crate) stage: Stage,
    _checked: (),
}

fn stage_variable() -> Variable {
    path_variable("stage", "The stage: plan, policy-check or apply.")
}

/// Parses a path segment as a stage that has a log.
pub(crate) fn stage_of(name: &str) -> Option<Stage> {
    Stage::EXECUTED.into_iter().find(|stage| stage.as_str() == name)
}

impl Scope for OnStage {
    type Permission = Action;
    const NAME: &'static str = "stage of run";

    fn run(&self) -> Option<RunId> {
        Some(self.run)
    }

    fn variables() -> Vec<Variable> {
        vec![id_variable::<RunId>(), stage_variable()]
    }

    async fn resolve(reader: Reader, mut names: PathValues, permission: Action) -> Result<Self> {
        let run = names.id()?;
        let stage = names.name()?;
        let stage = stage_of(&stage).ok_or_else(|| ApiError::not_found(format_args!("stage {stage:.64}")))?;
        reader.run_for(run, permission).await?;
        Ok(Self { reader, run, stage, _checked: () })
    }
}

/// A run event or comment.
pub(crate) struct OnRunEvent {
    pub(crate) entry: TimelineEntry,
    _checked: (),
}

impl Scope for OnRunEvent {
    type Permission = Action;
    const NAME: &'static str = "run event";

    fn variables() -> Vec<Variable> {
        vec![id_variable::<RunEventId>()]
    }

    async fn resolve(reader: Reader, mut names: PathValues, permission: Action) -> Result<Self> {
        let id: RunEventId = names.id()?;
        let moment = reader.timeline_entry(id, permission, &id.described().to_string()).await?;
        Ok(Self { entry: moment, _checked: () })
    }
}

/// A stage's log, authorized by its signed URL.
pub(crate) struct OnLogUrl {
    pub(crate) api: ApiState,
    pub(crate) run: Run,
    pub(crate) stage: Stage,
    _checked: (),
}

impl Scope for OnLogUrl {
    type Permission = SecretInPath;
    const NAME: &'static str = "log";

    fn variables() -> Vec<Variable> {
        let secret =
            path_variable("secret", "The signature in the URL that is returned with the plan or the apply.");
        vec![id_variable::<RunId>(), stage_variable(), secret]
    }

    async fn resolve(api: ApiState, mut names: PathValues, _: SecretInPath) -> Result<Self> {
        let not_found = || ApiError::not_found("log");
        let run: RunId = names.name()?.parse().map_err(|_| not_found())?;
        let stage = stage_of(&names.name()?).ok_or_else(not_found)?;
        match api.signing_key().check(Subject::Log(run, stage), &names.name()?, Timestamp::now()) {
            SignatureStatus::Valid => Ok(Self { run: api.store().run(run).await?, api, stage, _checked: () }),
            SignatureStatus::Expired => Err(ApiError::expired()),
            SignatureStatus::Invalid => Err(not_found()),
        }
    }
}
