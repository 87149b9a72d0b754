//! Scopes for configuration versions and state versions.

use std::marker::PhantomData;

use jiff::Timestamp;
use lifecycle::id::{ConfigurationVersionId, RunId, StateVersionId};
use store::{ConfigurationVersion, StateUpload, StateVersion, Workspace};

use super::super::permission::{Action, SecretInPath};
use super::{PathValues, Scope, Variable, id_variable, path_variable};
use crate::ApiState;
use crate::document::state_version::OutputId;
use crate::jsonapi::{ApiError, Result, SignatureStatus, Subject};
use crate::reader::Reader;

/// A configuration version.
pub(crate) struct OnConfigurationVersion {
    pub(crate) reader: Reader,
    pub(crate) version: ConfigurationVersion,
    /// The run of the calling run task, if that run uses this version.
    reviewed_in: Option<RunId>,
}

impl Scope for OnConfigurationVersion {
    type Permission = Action;
    const NAME: &'static str = "configuration version";

    fn run(&self) -> Option<RunId> {
        self.reviewed_in
    }

    fn variables() -> Vec<Variable> {
        vec![id_variable::<ConfigurationVersionId>()]
    }

    async fn resolve(reader: Reader, mut names: PathValues, permission: Action) -> Result<Self> {
        let version = reader.configuration_version(names.id()?, permission).await?;
        let reviewed_in = match reader.user.principal() {
            authz::Principal::Task(_, acting) => {
                let run = reader.api.store().run(acting.run).await?;
                (run.configuration_version == Some(version.id)).then_some(run.id)
            }
            _ => None,
        };
        Ok(Self { reader, version, reviewed_in })
    }
}

/// A state version.
pub(crate) struct OnStateVersion {
    pub(crate) reader: Reader,
    pub(crate) version: StateVersion,
    _checked: (),
}

impl Scope for OnStateVersion {
    type Permission = Action;
    const NAME: &'static str = "state version";

    fn variables() -> Vec<Variable> {
        vec![id_variable::<StateVersionId>()]
    }

    async fn resolve(reader: Reader, mut names: PathValues, permission: Action) -> Result<Self> {
        let id: StateVersionId = names.id()?;
        let (version, _) = reader.state_version(id, || id.described(), permission).await?;
        Ok(Self { reader, version, _checked: () })
    }
}

/// A state version, which may still be awaiting upload.
pub(crate) struct OnAnyStateVersion {
    pub(crate) reader: Reader,
    pub(crate) version: AnyStateVersion,
    _checked: (),
}

/// See [`OnAnyStateVersion`].
pub(crate) enum AnyStateVersion {
    Stored(Box<(StateVersion, Workspace)>),
    Pending(StateUpload),
}

impl Scope for OnAnyStateVersion {
    type Permission = Action;
    const NAME: &'static str = "state version";

    fn variables() -> Vec<Variable> {
        vec![id_variable::<StateVersionId>()]
    }

    async fn resolve(reader: Reader, mut names: PathValues, permission: Action) -> Result<Self> {
        let id: StateVersionId = names.id()?;
        let version = match reader.state_upload(id, permission).await? {
            Some(upload) => AnyStateVersion::Pending(upload),
            None => AnyStateVersion::Stored(Box::new(
                reader.state_version(id, || id.described(), permission).await?,
            )),
        };
        Ok(Self { reader, version, _checked: () })
    }
}

/// A pending state upload, authorized by its signed URL.
pub(crate) struct OnStateUpload<K> {
    pub(crate) api: ApiState,
    /// The ID reserved for the state version.
    pub(crate) id: StateVersionId,
    what: PhantomData<K>,
    _checked: (),
}

/// The format of a state upload.
pub(crate) trait StatePart: Send + 'static {
    fn subject(id: StateVersionId) -> Subject;
}

/// The raw state file.
pub(crate) enum RawState {}
/// The output of `terraform show -json`.
pub(crate) enum JsonState {}

impl StatePart for RawState {
    fn subject(id: StateVersionId) -> Subject {
        Subject::StateUpload(id)
    }
}

impl StatePart for JsonState {
    fn subject(id: StateVersionId) -> Subject {
        Subject::StateJsonUpload(id)
    }
}

impl<K: StatePart> Scope for OnStateUpload<K> {
    type Permission = SecretInPath;
    const NAME: &'static str = "state upload";

    fn variables() -> Vec<Variable> {
        let secret =
            path_variable("secret", "The signature in the URL that is returned with the state version.");
        vec![id_variable::<StateVersionId>(), secret]
    }

    async fn resolve(api: ApiState, mut names: PathValues, _: SecretInPath) -> Result<Self> {
        let not_found = || ApiError::not_found("state upload");
        let id: StateVersionId = names.name()?.parse().map_err(|_| not_found())?;
        match api.signing_key().check(K::subject(id), &names.name()?, Timestamp::now()) {
            SignatureStatus::Valid => Ok(Self { api, id, what: PhantomData, _checked: () }),
            SignatureStatus::Expired => Err(ApiError::upload_expired("state")),
            SignatureStatus::Invalid => Err(not_found()),
        }
    }
}

/// A pending configuration upload, authorized by its signed URL.
pub(crate) struct OnConfigurationUpload {
    pub(crate) api: ApiState,
    pub(crate) version: ConfigurationVersion,
    _checked: (),
}

impl Scope for OnConfigurationUpload {
    type Permission = SecretInPath;
    const NAME: &'static str = "configuration upload";

    fn variables() -> Vec<Variable> {
        let secret = path_variable(
            "secret",
            "The signature in the URL that is returned with the configuration version.",
        );
        vec![id_variable::<ConfigurationVersionId>(), secret]
    }

    async fn resolve(api: ApiState, mut names: PathValues, _: SecretInPath) -> Result<Self> {
        let not_found = || ApiError::not_found("configuration upload");
        let id: ConfigurationVersionId = names.name()?.parse().map_err(|_| not_found())?;
        match api.signing_key().check(Subject::ConfigurationUpload(id), &names.name()?, Timestamp::now()) {
            SignatureStatus::Valid => {
                let version = api.store().configuration_version(id).await?;
                Ok(Self { api, version, _checked: () })
            }
            SignatureStatus::Expired => Err(ApiError::upload_expired("configuration")),
            SignatureStatus::Invalid => Err(not_found()),
        }
    }
}

/// An output of a state version.
pub(crate) struct OnOutput {
    pub(crate) reader: Reader,
    pub(crate) id: OutputId,
    pub(crate) workspace: Workspace,
    /// `None` for an external backend, whose output IDs derive from the workspace's ID.
    pub(crate) version: Option<StateVersion>,
    _checked: (),
}

impl Scope for OnOutput {
    type Permission = Action;
    const NAME: &'static str = "state version output";

    fn subjects(&self) -> Vec<String> {
        vec![self.workspace.id.to_string()]
    }

    fn variables() -> Vec<Variable> {
        vec![id_variable::<OutputId>()]
    }

    async fn resolve(reader: Reader, mut names: PathValues, permission: Action) -> Result<Self> {
        let id: OutputId = names.id()?;
        let (version, workspace) = match reader.api.store().workspace(id.state_version.sibling()).await {
            Ok(found) => {
                (None, reader.within(found.id, permission, || ApiError::not_found(id.described())).await?)
            }
            Err(store::Error::NotFound(_)) => {
                let (version, workspace) =
                    reader.state_version(id.state_version, || id.described(), permission).await?;
                (Some(version), workspace)
            }
            Err(error) => return Err(error.into()),
        };
        Ok(Self { reader, id, workspace, version, _checked: () })
    }
}
