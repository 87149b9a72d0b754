//! Prevents a run from using a state other than its workspace's.

use std::collections::BTreeMap;

use lifecycle::id::WorkspaceId;
use serde::Deserialize;
use source_fetch::{DetectedStorage, FetchReport};
use store::{BackendLocation, Run, Store, Workspace};

use super::location::Backend;
use lifecycle::StageError;
use runner::run_files::read_json;
use runner::{Mask, Workdir};

/// The state that a run was initialized with.
#[derive(Clone)]
pub(crate) enum Target {
    /// The daemon's stored state, under this Terraform workspace name.
    Daemon(String),
    Backend(BackendLocation),
}

impl Target {
    /// Reads the backend that `terraform init` selected, and checks it against the one detected in the configuration.
    pub(crate) fn read(
        owner: WorkspaceId,
        report: &FetchReport,
        environment: &BTreeMap<String, String>,
        mask: Option<&Mask>,
    ) -> Result<Self, StageError> {
        #[derive(Deserialize)]
        struct Initialized {
            backend: Option<Backend>,
        }
        let initialized: Option<Initialized> = read_json(&report.root.join(runner::BACKEND_RECORD))?;
        let workspace = environment.get("TF_WORKSPACE").map_or("default", String::as_str);
        let external = initialized
            .and_then(|file| file.backend)
            .filter(|backend| !backend.is_in_working_directory(workspace, &Workdir::prefix(owner)));
        match (&report.state, external) {
            (DetectedStorage::ByDaemon, None) => {
                let name = report.state_file.as_deref().and_then(source_fetch::terraform_workspace_of);
                Ok(Self::Daemon(name.unwrap_or("default").to_owned()))
            }
            (DetectedStorage::ByBackend { .. }, Some(backend)) => {
                let is_secret = |value: &str| mask.is_some_and(|mask| mask.is_in(value));
                Ok(Self::Backend(backend.location(workspace, environment, is_secret)))
            }
            (DetectedStorage::ByDaemon, Some(backend)) => Err(StageError::Permanent(format!(
                "the engine initialized the backend {:?}, which Signalbox did not find in the configuration; check the \
                 workspace's `engine` setting",
                backend.r#type
            ))),
            (DetectedStorage::ByBackend { kind }, None) => Err(StageError::Permanent(format!(
                "the state would be written to the run's temporary directory instead of the backend {kind:?}; give a local \
                 backend an absolute `path` (`workspace_dir` with `terraform_workspace`) outside the configuration, or \
                 check the `engine` setting"
            ))),
        }
    }

    /// Checks that the workspace may use this state. With `claim`, it also becomes the workspace's state.
    pub(crate) async fn bind(
        self,
        store: &Store,
        run: &Run,
        workspace: &Workspace,
        claim: bool,
    ) -> Result<(), StageError> {
        let bound = store.state_binding(workspace.id).await?;
        let location = match self {
            Self::Daemon(name) => {
                if claim && bound.terraform_workspace.as_ref() != Some(&name) {
                    store.set_terraform_workspace(workspace.id, name).await?;
                }
                return Ok(());
            }
            Self::Backend(location) => location,
        };
        let now = &location.description;
        match bound.backend {
            Some(before) if before.fingerprint == location.fingerprint => return Ok(()),
            Some(before) if !run.options.allow_new_state => {
                return Err(StageError::Permanent(format!(
                    "the backend location changed from ({}) to ({now}); restore the backend settings, or migrate the state \
                     and run `signalbox run start {} --allow-new-state`",
                    before.description, workspace.name
                )));
            }
            _ => {}
        }
        let owner = if claim {
            store.claim_backend(workspace.id, location.clone()).await?
        } else {
            store.other_owner(workspace.id, &location).await?
        };
        let Some(owner) = owner else { return Ok(()) };
        let owner = store.workspace(owner).await?;
        let name = if owner.organization == workspace.organization {
            &owner.name
        } else {
            "in another organization"
        };
        Err(StageError::Permanent(format!(
            "the backend location ({now}) belongs to another workspace ({name}); give this workspace its own state with \
             `backend_config` or `terraform_workspace`"
        )))
    }
}
