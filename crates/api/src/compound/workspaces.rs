//! Workspaces and their includes.

use std::collections::HashMap;

use jiff::SignedDuration;
use lifecycle::access::Action;
use lifecycle::id::WorkspaceId;
use store::{PageRequest, Run, RunFilter, Workspace};
use wire::{
    EffectiveTagBindingAttributes, Identifier, Included, One, Relationship, RunAttributes,
    VariableAttributes, WorkspaceAttributes, WorkspaceOutputAttributes,
};

use super::runs::{PrefixedInclude, include_configuration_version};
use super::workspace_resource::WorkspaceContext;
use crate::conditions::{self, Conditions};
use crate::document::{assessment, measures, state_version, user, variable, workspace};
use crate::effective_tags::effective;
use crate::jsonapi::{Include, Result};
use crate::reader::Reader;

/// What the includes add to each workspace's own resource.
#[derive(Default)]
struct Additions {
    outputs: HashMap<WorkspaceId, Vec<Identifier>>,
    tags: HashMap<WorkspaceId, Vec<Identifier>>,
    conditions: Conditions,
}

impl Additions {
    fn link_from(&mut self, workspace: WorkspaceId, document: &mut wire::Workspace) {
        if let Some((status, conditions)) = self.conditions.remove(&workspace) {
            document.attributes.signalbox.status = Some(Box::new(status));
            document.attributes.signalbox.conditions = Some(Box::new(conditions));
        }
        let relationships = &mut document.relationships;
        if let Some(outputs) = self.outputs.remove(&workspace) {
            let path = format!("/api/v2/workspaces/{workspace}/current-state-version-outputs");
            relationships.outputs = Relationship::many(outputs).and_related(path);
        }
        if let Some(tags) = self.tags.remove(&workspace) {
            relationships.effective_tag_bindings = Relationship::many(tags);
        }
    }
}

impl Reader {
    /// The document of one workspace.
    pub(crate) async fn workspace_document(
        &self,
        workspace: &Workspace,
        include: &Include,
    ) -> Result<One<WorkspaceAttributes>> {
        let context = self.load_workspace_context(&[workspace]).await?;
        let (included, mut along) = self.include_workspaces(&[workspace], include, &context).await?;
        let mut document = self.workspace_with(workspace, &context);
        along.link_from(workspace.id, &mut document);
        let runs = self.newest_runs_of(workspace).await?;
        document.relationships.latest_run =
            Relationship::optional(runs.first().map(|run| Identifier::of::<RunAttributes>(run.id)));
        // A workspace whose state file is lost must stay readable, so that the state can be replaced.
        let resource_count = self.resource_count(workspace).await.unwrap_or(None);
        document.attributes.measures = measures::of(&runs, resource_count);
        if self.user.access(workspace).allows(Action::ReadVariables) {
            let variables = self.api.admin().variables_of(workspace).await?;
            let variables = variables.iter().map(|one| variable::of_workspace(workspace, one).id);
            let variables: Vec<_> = variables.map(Identifier::of::<VariableAttributes>).collect();
            if !variables.is_empty() {
                document.relationships.vars = Relationship::many(variables);
            }
            if let Some(store::StateStorage::Backend(_)) = workspace.state_storage {
                let backend = self.api.store().state_binding(workspace.id).await?.backend;
                document.attributes.signalbox.state_location =
                    backend.map(|location| location.parts.to_string());
            }
        }
        Ok(One::from(document).including(included))
    }

    /// Returns up to 100 runs from the last 30 days.
    async fn newest_runs_of(&self, workspace: &Workspace) -> Result<Vec<Run>> {
        let since = self.api.engine().now().checked_sub(SignedDuration::from_hours(30 * 24)).ok();
        let filter = RunFilter { workspace: Some(workspace.id), created_from: since, ..RunFilter::default() };
        Ok(self.api.store().newest_runs(&filter, PageRequest::first(100)).await?.items)
    }

    /// Counts the resources in the current state. Returns `None` if it is invalid, encrypted or too large.
    async fn resource_count(&self, workspace: &Workspace) -> Result<Option<u64>> {
        const MAX_STATE_BYTES: u64 = 32 << 20;
        let store = self.api.store();
        match store.current_state(workspace.id).await? {
            None => Ok(Some(0)),
            Some(state) if state.size > MAX_STATE_BYTES || state.meta.is_encrypted() => Ok(None),
            Some(state) => self.api.resource_counts().of(store, state.digest).await,
        }
    }

    /// The documents of workspaces.
    pub(crate) async fn workspace_documents(
        &self,
        workspaces: &[Workspace],
        include: &Include,
    ) -> Result<(Vec<wire::Workspace>, Included)> {
        let workspaces: Vec<_> = workspaces.iter().collect();
        let context = self.load_workspace_context(&workspaces).await?;
        let (included, mut along) = self.include_workspaces(&workspaces, include, &context).await?;
        let resources = workspaces.into_iter().map(|workspace| {
            let mut document = self.workspace_with(workspace, &context);
            along.link_from(workspace.id, &mut document);
            document
        });
        Ok((resources.collect(), included))
    }

    async fn include_workspaces(
        &self,
        workspaces: &[&Workspace],
        include: &Include,
        context: &WorkspaceContext,
    ) -> Result<(Included, Additions)> {
        let (mut included, mut along) = (Included::default(), Additions::default());
        let store = self.api.store();
        let current = |workspace: &Workspace| context.current.get(&workspace.id);
        let locker = |workspace: &Workspace| {
            let held = workspace::holder(current(workspace)).is_some() && workspace.lock.is_none();
            include.has("locked_by") && held
        };
        let told = |workspace: &Workspace| include.reaches("current_run") || locker(workspace);
        let runs: Vec<_> = workspaces
            .iter()
            .copied()
            .filter_map(|workspace| Some((current(workspace).filter(|_| told(workspace))?, workspace)))
            .collect();
        let of_runs = PrefixedInclude { include, prefix: "current_run." };
        let run_context = self.load_run_context(&runs, of_runs, true).await?;
        let configurations = if include.reaches("current_configuration_version") {
            let versions: Vec<_> = context.configurations.values().copied().collect();
            store.configuration_versions_with(&versions).await?
        } else {
            HashMap::new()
        };
        let states = if include.has("current_state_version") || include.has("outputs") {
            let states: Vec<_> =
                workspaces.iter().filter_map(|workspace| workspace.current_state_version).collect();
            store.state_versions_with(&states).await?
        } else {
            HashMap::new()
        };
        let projects = if include.has("project") {
            self.project_resources(workspaces.iter().map(|workspace| workspace.project)).await?
        } else {
            HashMap::new()
        };
        for workspace in workspaces {
            if let Some(project) = projects.get(&workspace.project) {
                included.add(project);
            }
            if let Some(result) =
                context.assessments.get(&workspace.id).filter(|_| include.has("current_assessment_result"))
            {
                included.add(&assessment::resource(workspace.id, result));
            }
            if include.has("organization") {
                included.add(&self.organization_resource(workspace.organization));
            }
            if let (true, Some(lock)) = (include.has("locked_by"), &workspace.lock) {
                included.add(&user::resource(&lock.by));
            }
            let run = current(workspace);
            if let Some(run) = run.filter(|_| told(workspace)) {
                included.add(&self.run_with(run, workspace, &run_context));
                self.include_run(run, workspace, of_runs, &run_context, &mut included);
            }
            let version = context.configurations.get(&workspace.id).and_then(|id| configurations.get(id));
            if let Some(version) = version {
                let with_commit = include.has("current_configuration_version.ingress_attributes");
                include_configuration_version(version, with_commit, &mut included);
            }
            if let Some(state) = workspace.current_state_version.and_then(|id| states.get(&id)) {
                let access = self.user.access(workspace);
                if include.has("outputs") && access.allows(Action::ViewOutputs) {
                    for output in self.included_outputs(state).await? {
                        let output = state_version::output_of_workspace(state.id, output);
                        let named = along.outputs.entry(workspace.id).or_default();
                        named.push(Identifier::of::<WorkspaceOutputAttributes>(&output.id));
                        included.add(&output);
                    }
                }
                if include.has("current_state_version") && access.allows(Action::ViewState) {
                    let names = self.output_names(state).await?;
                    included.add(&self.state_version_resource(state, Some(&names)));
                }
            }
        }
        if include.has(conditions::INCLUDE) {
            along.conditions = Box::pin(self.conditions(workspaces, &context.settings)).await?;
        }
        if include.has("effective_tag_bindings") {
            for workspace in workspaces {
                let owners = [workspace.project.to_string(), workspace.id.to_string()];
                let tags = effective(self, workspace.organization, &owners).await?;
                let named = tags.iter().map(|tag| Identifier::of::<EffectiveTagBindingAttributes>(&tag.id));
                along.tags.insert(workspace.id, named.collect());
                tags.iter().for_each(|tag| included.add(tag));
            }
        }
        Ok((included, along))
    }
}
