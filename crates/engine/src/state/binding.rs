//! Prevents a run from using a state other than its workspace's.

use std::collections::BTreeMap;

use lifecycle::id::WorkspaceId;
use serde::Deserialize;
use source_fetch::{DetectedStorage, FetchReport};
use store::{Run, Store, Workspace};

use super::location::{Backend, Location, Relation};
use lifecycle::StageError;
use mask::Mask;
use runner::Workdir;
use runner::run_files::read_json;

/// The state that a run was initialized with.
#[derive(Clone)]
pub(crate) enum Target {
    /// The daemon's stored state, under this Terraform workspace name.
    Daemon(String),
    Backend(Location),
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
        let now = &location.exact.parts;
        let mut is_refined = false;
        if let Some(before) = bound.backend {
            match location.relation_to(&before) {
                Relation::Same => return Ok(()),
                Relation::MoreExact => is_refined = true,
                Relation::Other if run.options.allow_new_state => {}
                Relation::Other => {
                    return Err(StageError::Permanent(format!(
                        "the backend location changed from ({}) to ({now}); restore the backend settings, or migrate the \
                         state and run `signalbox run start {} --allow-new-state`",
                        before.parts, workspace.name
                    )));
                }
            }
        }
        if let Some(owner) = possible_owner(store, workspace.id, &location).await? {
            return Err(StageError::Permanent(format!(
                "the backend location ({now}) may belong to another workspace ({}), whose table, partition or region is not \
                 recorded; if its state is elsewhere, finish a run there that applies or has no changes, which records that",
                name_for(store, owner, workspace).await?
            )));
        }
        let owner = match (claim, is_refined) {
            (true, true) => store.refine_backend(workspace.id, location.exact.clone()).await?,
            (true, false) => store.claim_backend(workspace.id, location.exact.clone()).await?,
            (false, _) => store.other_owner(workspace.id, location.exact.fingerprint).await?,
        };
        let Some(owner) = owner else { return Ok(()) };
        Err(StageError::Permanent(format!(
            "the backend location ({now}) belongs to another workspace ({}); give this workspace its own state with \
             `backend_config` or `terraform_workspace`",
            name_for(store, owner, workspace).await?
        )))
    }
}

/// The other workspace that has the same names, in a namespace that may be the same.
async fn possible_owner(
    store: &Store,
    id: WorkspaceId,
    location: &Location,
) -> Result<Option<WorkspaceId>, store::Error> {
    let Some(fingerprint) = location.less_exact() else { return Ok(None) };
    let Some(owner) = store.other_owner(id, fingerprint).await? else { return Ok(None) };
    let bound = store.state_binding(owner).await?.backend;
    Ok(bound.is_some_and(|bound| location.relation_to(&bound) == Relation::MoreExact).then_some(owner))
}

/// What the users of `reader` may be told about a location's owner.
pub(super) async fn name_for(
    store: &Store,
    owner: WorkspaceId,
    reader: &Workspace,
) -> Result<String, store::Error> {
    let owner = store.workspace(owner).await?;
    Ok(if owner.organization == reader.organization {
        owner.name
    } else {
        "in another organization".to_owned()
    })
}
