//! A workspace without its includes.

use std::collections::{BTreeMap, HashMap};

use engine::PublicSettings;
use lifecycle::id::WorkspaceId;
use store::{Origin, Run, Workspace};

use crate::document::workspace;
use crate::jsonapi::Result;
use crate::reader::Reader;

/// Preloaded data for rendering workspaces.
#[derive(Default)]
pub(super) struct WorkspaceContext {
    pub(super) current: HashMap<WorkspaceId, Run>,
    /// The current uploaded version or, for a workspace with a source, the version that its current run fetched.
    pub(super) configurations: HashMap<WorkspaceId, lifecycle::id::ConfigurationVersionId>,
    pub(super) settings: HashMap<WorkspaceId, PublicSettings>,
    tags: HashMap<String, BTreeMap<String, String>>,
    pub(super) assessments: HashMap<WorkspaceId, watcher::Assessment>,
}

impl Reader {
    /// Builds a workspace resource without includes.
    pub(crate) async fn workspace_resource(&self, workspace: &Workspace) -> Result<wire::Workspace> {
        Ok(self.workspace_with(workspace, &self.load_workspace_context(&[workspace]).await?))
    }

    pub(super) async fn load_workspace_context(&self, workspaces: &[&Workspace]) -> Result<WorkspaceContext> {
        let ids: Vec<_> = workspaces.iter().map(|workspace| workspace.id).collect();
        let store = self.api.store();
        let (current, settings) =
            (store.current_runs(&ids).await?, self.api.engine().public_settings(workspaces).await?);
        let (of_uploads, of_sources): (Vec<_>, Vec<_>) = ids
            .iter()
            .copied()
            .partition(|id| settings.get(id).is_some_and(|settings| settings.source.is_none()));
        let mut configurations = match of_uploads.is_empty() {
            true => HashMap::new(),
            false => store.current_configuration_versions(&of_uploads).await?,
        };
        configurations.extend(
            of_sources.into_iter().filter_map(|id| Some((id, current.get(&id)?.configuration_version?))),
        );
        let assessments = match settings.values().any(|settings| settings.assessments_enabled) {
            true => self.api.watcher().assessments(Some(&ids)).await?,
            false => HashMap::new(),
        };
        let tags = store.tags_of_kind(store::TagKind::Name, &ids).await?;
        Ok(WorkspaceContext { assessments, current, configurations, settings, tags })
    }

    pub(super) fn workspace_with(
        &self,
        workspace: &Workspace,
        context: &WorkspaceContext,
    ) -> wire::Workspace {
        let config = &self.user.authorizer.config;
        let configured =
            config.workspaces.get(&workspace.name).filter(|_| workspace.origin == Origin::ConfigFile);
        let view = workspace::View {
            defined_at: configured.map(|configured| config.short_location(&configured.defined_at)),
            organization: self.user.authorizer.organization_name(workspace.organization),
            access: self.user.access(workspace),
            as_written: !self.user.is_terraform,
            may_force_delete: self.user.authorizer.may_force_delete(self.user.principal(), workspace),
            may_set_variables: self.api.admin().may_set_variables(self.user.principal(), workspace),
            tags: context.tags.get(&workspace.id.to_string()),
            settings: context.settings.get(&workspace.id),
            current_run: context.current.get(&workspace.id),
            assessment: context.assessments.get(&workspace.id),
            configuration: context.configurations.get(&workspace.id).copied(),
        };
        workspace::resource(workspace, &view)
    }
}
