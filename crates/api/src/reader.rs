//! Permission-checked lookups in the store.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use engine::Refusal;
use lifecycle::access::Action;
use lifecycle::id::{ConfigurationVersionId, Id, Kind, OrganizationId, RunId, StateVersionId, WorkspaceId};
use lifecycle::org_queue::OrgQueue;
use lifecycle::{Backing, OrganizationPermissionSet};
use mask::Mask;
use review::Maskable;
use store::{
    ConfigurationVersion, Digest, Extent, Object, ObjectData, Run, StateOutput, StateResource, StateUpload,
    StateVersion, Workspace,
};

use crate::ApiState;
use crate::document::state_version;
use crate::jsonapi::{ApiError, Result, User};
use crate::resource_counts::if_valid;

/// One user's view of the store, through which all request lookups go.
///
/// A record is visible to users who may read its workspace. Not-found errors use the identifier from the request.
#[derive(Clone)]
pub(crate) struct Reader {
    pub(crate) api: ApiState,
    pub(crate) user: User,
}

impl Reader {
    /// Where the config file defines this object, if it does.
    pub(crate) fn definition(&self, id: impl ToString) -> Option<wire::FileDefinition> {
        self.api.admin().defined_at(id).map(|defined_at| wire::FileDefinition { defined_at })
    }

    /// Loads a run and its workspace. Plan, apply and policy check IDs also resolve to their run.
    pub(crate) async fn run<K: Kind>(&self, id: Id<K>) -> Result<(Run, Workspace)> {
        self.run_for(id, Action::Read).await
    }

    /// Like [`Self::run`], but requires permission for `action`.
    pub(crate) async fn run_for<K: Kind>(&self, id: Id<K>, action: Action) -> Result<(Run, Workspace)> {
        let found = match action {
            Action::Read => self.cached_run(id.sibling()).await,
            _ => self.api.engine().run_for(self.user.principal(), id.sibling(), action).await,
        };
        found.map_err(|refusal| match refusal {
            Refusal::NotFound { .. } => ApiError::not_found(id.described()),
            other => other.into(),
        })
    }

    /// Loads a run through the cache, because clients poll runs and their logs.
    async fn cached_run(&self, id: RunId) -> Result<(Run, Workspace), Refusal> {
        /// Runs whose serialized options exceed this size are not cached.
        const MAX_CACHED_OPTIONS_BYTES: usize = 8 * 1024;
        let from = |(run, workspace): &(Run, Workspace)| {
            let is_small =
                || serde_json::to_writer(&mut [0; MAX_CACHED_OPTIONS_BYTES][..], &run.options).is_ok();
            (!run.state.is_final() && workspace.may_be_cached() && is_small())
                .then_some(Extent::Workspace(run.workspace))
        };
        let (engine, user) = (self.api.engine(), self.user.principal());
        let found =
            self.api.runs().get(self.api.store(), id, engine.run_for(user, id, Action::Read), from).await?;
        // The cached entry may have been loaded for another user.
        engine.authorize_on(user, &found.0, &found.1, Action::Read)?;
        Ok(Arc::unwrap_or_clone(found))
    }

    /// Loads a workspace by ID, requiring permission for `action`.
    pub(crate) async fn workspace_for(&self, id: WorkspaceId, action: Action) -> Result<Workspace> {
        Ok(self.api.engine().workspace_for(self.user.principal(), id, action).await?)
    }

    /// Loads a workspace by name, requiring permission for `action`.
    pub(crate) async fn workspace_by_name_for(
        &self,
        organization: OrganizationId,
        name: &str,
        action: Action,
    ) -> Result<Workspace> {
        let not_found = || ApiError::not_found(format_args!("workspace {name:.64}"));
        let workspace = self.api.store().workspace_named(organization, name).await?.ok_or_else(not_found)?;
        self.allowed(workspace, action, not_found).await
    }

    /// Loads a state version and its workspace. `described` names the resource in a not-found error.
    pub(crate) async fn state_version(
        &self,
        id: StateVersionId,
        described: impl Fn() -> String,
        action: Action,
    ) -> Result<(StateVersion, Workspace)> {
        let not_found = || ApiError::not_found(described());
        let version = or_not_found(self.api.store().state_version(id).await, not_found)?;
        let workspace = self.within(version.workspace, action, not_found).await?;
        Ok((version, workspace))
    }

    /// Loads the pending state upload with this ID, if any, requiring permission for `action`.
    pub(crate) async fn state_upload(
        &self,
        id: StateVersionId,
        action: Action,
    ) -> Result<Option<StateUpload>> {
        let upload = match self.api.store().state_upload(id).await {
            Err(store::Error::NotFound(_)) => return Ok(None),
            found => found?,
        };
        self.within(upload.workspace, action, || ApiError::not_found(id.described())).await?;
        Ok(Some(upload))
    }

    /// Loads a configuration version, requiring permission for `action`.
    pub(crate) async fn configuration_version(
        &self,
        id: ConfigurationVersionId,
        action: Action,
    ) -> Result<ConfigurationVersion> {
        let not_found = || ApiError::not_found(id.described());
        let version = or_not_found(self.api.store().configuration_version(id).await, not_found)?;
        self.within(version.workspace, action, not_found).await?;
        Ok(version)
    }

    /// Loads an object, returning 404 unless it belongs to `parent`.
    pub(crate) async fn object_in<D: ObjectData>(&self, parent: &str, id: Id<D::Kind>) -> Result<Object<D>> {
        let not_found = || ApiError::not_found(id.described());
        let object: Object<D> = or_not_found(self.api.store().object(id).await, not_found)?;
        if object.parent == parent { Ok(object) } else { Err(not_found()) }
    }

    /// Loads a record's workspace, requiring permission for `action`.
    pub(crate) async fn within(
        &self,
        workspace: WorkspaceId,
        action: Action,
        not_found: impl Fn() -> ApiError,
    ) -> Result<Workspace> {
        let workspace = or_not_found(self.api.store().workspace(workspace).await, &not_found)?;
        self.allowed(workspace, action, not_found).await
    }

    /// Checks `action`. The error names the missing permission only if the user may read the workspace.
    async fn allowed(
        &self,
        workspace: Workspace,
        action: Action,
        not_found: impl Fn() -> ApiError,
    ) -> Result<Workspace> {
        let access = self.user.access(&workspace);
        if access.allows(action) {
            Ok(workspace)
        } else if access.allows(Action::Read) {
            self.workspace_for(workspace.id, action).await
        } else {
            Err(not_found())
        }
    }

    /// Loads the given workspaces, omitting those that the user may not read.
    pub(crate) async fn visible_of(
        &self,
        ids: impl IntoIterator<Item = WorkspaceId>,
    ) -> Result<HashMap<WorkspaceId, Workspace>> {
        let ids: BTreeSet<_> = ids.into_iter().collect();
        let mut found = self.api.store().workspaces_with(&Vec::from_iter(ids)).await?;
        found.retain(|_, workspace| self.user.access(workspace).allows(Action::Read));
        Ok(found)
    }

    /// Returns a test for the config file's name patterns that the user may learn: those that match a readable workspace, or all of
    /// them with the permission to `manage` what they belong to.
    pub(crate) async fn visible_patterns(
        &self,
        manage: OrganizationPermissionSet,
    ) -> Result<impl Fn(&String) -> bool + use<>> {
        let organization = OrganizationId::CONFIG_FILE;
        let readable = match self.user.permissions(organization).contains(manage) {
            true => None,
            false => Some(self.api.store().workspace_names(&self.user.visible(organization)).await?),
        };
        Ok(move |pattern: &String| {
            readable
                .as_ref()
                .is_none_or(|names| names.iter().any(|name| text::matches_wildcard(pattern, name)))
        })
    }

    /// Those of these projects of the config file's organization that the user may learn of.
    pub(crate) async fn visible_projects(&self, names: Vec<String>) -> Result<Vec<String>> {
        let organization = OrganizationId::CONFIG_FILE;
        // A freeze can outlast its project, and an owner must see it to end it.
        if names.is_empty() || self.user.permissions(organization).contains(OrganizationPermissionSet::OWN) {
            return Ok(names);
        }
        let filter = store::ObjectFilter { names: Some(names), ..store::ObjectFilter::within(organization) };
        let named = self.api.store().all_matching(&filter).await?;
        let readable = self.api.admin().readable_projects(self.user.principal(), organization, named).await?;
        Ok(readable.iter().map(|project| project.name().to_owned()).collect())
    }

    /// Returns the unfiltered organization queue. A position does not reveal which runs are ahead.
    pub(crate) async fn queue(&self) -> Result<Arc<OrgQueue>> {
        let store = self.api.store();
        let read = async { store.waiting().await.map(|(runs, locked)| OrgQueue::of(&runs, &locked)) };
        Ok(self.api.queue().get(store, (), read, |_| Some(Extent::All)).await?)
    }

    /// Returns the digest of the state file, or 404 if it was deleted.
    pub(crate) fn content(&self, version: &StateVersion) -> Result<Digest> {
        match version.backing {
            Backing::Available => Ok(version.digest),
            Backing::SoftDeleted | Backing::Deleted => Err(ApiError::not_found(format_args!(
                "the content of {}, which was deleted",
                version.id.described()
            ))),
        }
    }

    /// Reads a state's outputs. An output that contains a current or former secret is marked sensitive, even if the
    /// configuration does not mark it.
    pub(crate) async fn outputs(&self, version: &StateVersion) -> Result<Vec<StateOutput>> {
        let workspace = self.api.store().workspace(version.workspace).await?;
        if version.meta.is_encrypted() {
            return Ok(self.recorded_outputs(&workspace, Some(version.id)).await?.unwrap_or_default());
        }
        let secrets = Box::pin(self.api.engine().state_secrets(&workspace, &[version])).await?;
        self.outputs_in(secrets, self.content(version)?, version.size).await
    }

    /// Masks the keys in these resources' addresses, unless the user can download the state. Repairs need the real ones.
    pub(crate) async fn masked_resources(
        &self,
        version: &StateVersion,
        mut resources: Vec<StateResource>,
    ) -> Result<Vec<StateResource>> {
        let workspace = self.api.store().workspace(version.workspace).await?;
        if self.user.access(&workspace).allows(Action::ReadState) {
            return Ok(resources);
        }
        let secrets = Box::pin(self.api.engine().state_secrets(&workspace, &[version])).await?;
        let hide = move || {
            let Some(mask) = Mask::of(&secrets.texts) else { return resources };
            for resource in &mut resources {
                resource.address = mask.masked_address(std::mem::take(&mut resource.address));
                resource.module = mask.masked_address(std::mem::take(&mut resource.module));
                let is_hidden = resource.address.contains('*');
                resource.index =
                    resource.index.take().map(|key| if is_hidden { mask.masked(key) } else { key });
            }
            resources
        };
        Ok(async_util::blocking(hide).await)
    }

    /// Call it before serving a state or a sensitive output. A run that gets one must hide what its workspace hides.
    pub(crate) async fn share_secrets_of(
        &self,
        workspace: WorkspaceId,
        version: Option<&StateVersion>,
    ) -> Result<()> {
        if let authz::Principal::Run(acting) = self.user.principal() {
            Box::pin(self.api.engine().mask_outputs_in_run(acting.run, workspace, version)).await?;
        }
        Ok(())
    }

    /// The outputs to include in another document, which must stay readable if the state is invalid.
    pub(crate) async fn included_outputs(&self, version: &StateVersion) -> Result<Vec<StateOutput>> {
        match self.outputs(version).await {
            Err(error) if error == ApiError::invalid_state() => Ok(Vec::new()),
            outputs => outputs,
        }
    }

    /// The outputs that a run recorded for an encrypted state version or, without one, for an external backend.
    pub(crate) async fn recorded_outputs(
        &self,
        workspace: &Workspace,
        state: Option<StateVersionId>,
    ) -> Result<Option<Vec<StateOutput>>> {
        let recorded = self.api.store().state_binding(workspace.id).await?.outputs;
        let Some(recorded) = recorded.filter(|recorded| recorded.state == state) else { return Ok(None) };
        let size = self.api.store().blobs().open(recorded.blob).await?.len();
        let secrets = Box::pin(self.api.engine().state_secrets(workspace, &[])).await?;
        self.outputs_in(secrets, recorded.blob, size).await.map(Some)
    }

    async fn outputs_in(
        &self,
        secrets: engine::StateSecrets,
        blob: store::Digest,
        size: u64,
    ) -> Result<Vec<StateOutput>> {
        // One copy for parsing and one for the response.
        let share = self.api.budget().take(2 * size).await?;
        let mut outputs = self.api.store().blobs().state_outputs(blob).await?;
        let size: usize = outputs.iter().map(|output| output.name.len() + output.value.get().len()).sum();
        if outputs.iter().all(|output| output.sensitive) {
            share.hold(2 * size as u64);
            return Ok(outputs);
        }
        let state = self.api.store().blobs().read(blob).await?;
        let mark = move || {
            let mask = Mask::of(secrets.texts.iter().chain(&Maskable::of(&[], &state).all));
            let has_secret = |value: &str| !secrets.are_all || mask.iter().any(|mask| mask.is_in(value));
            outputs.iter_mut().for_each(|output| output.sensitive |= has_secret(output.value.get()));
            outputs
        };
        let outputs = async_util::spawn_blocking(mark).await.map_err(std::io::Error::other)?;
        share.hold(2 * size as u64);
        Ok(outputs)
    }

    /// The names of the outputs in the state's file.
    pub(crate) async fn output_names(&self, version: &StateVersion) -> Result<Vec<String>> {
        match version.backing {
            Backing::Available => {
                Ok(if_valid(self.api.store().blobs().state_output_names(version.digest).await)?
                    .unwrap_or_default())
            }
            Backing::SoftDeleted | Backing::Deleted => Ok(vec![]),
        }
    }

    pub(crate) fn state_version_resource(
        &self,
        version: &StateVersion,
        outputs: Option<&[String]>,
    ) -> wire::StateVersion {
        // These URLs are unsigned, because clients send their token.
        let download_url = self.api.url(&format!("/api/v2/state-versions/{}/download", version.id));
        let json_download_url = version
            .json
            .map(|_| self.api.url(&format!("/api/v2/state-versions/{}/json-download", version.id)));
        state_version::resource(version, outputs, &download_url, json_download_url)
    }

    pub(crate) fn state_upload_resource(&self, upload: &StateUpload) -> wire::StateVersion {
        // The signed URLs allow uploading as the creator, so only the creator gets them.
        let is_theirs = upload.created_by == self.user.name;
        let urls = || (self.api.state_upload_url(upload.id), self.api.state_json_upload_url(upload.id));
        state_version::pending(upload, is_theirs.then(urls).unzip())
    }
}

/// Replaces the store's not-found error with one that uses the request's identifier.
pub(crate) fn or_not_found<T>(
    record: std::result::Result<T, store::Error>,
    not_found: impl Fn() -> ApiError,
) -> Result<T> {
    record.map_err(|error| match error {
        store::Error::NotFound(_) => not_found(),
        other => other.into(),
    })
}
