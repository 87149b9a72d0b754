//! Workspaces.

use std::collections::BTreeMap;

use engine::PublicSettings;
use lifecycle::access::{Action, WorkspacePermissionSet};
use lifecycle::id::RunId;
use lifecycle::option_kinds::{self, Kind as _};
use store::{ExecutionMode, Origin, Run, Source, StateStorage, Workspace};
use wire::{
    ConfigurationVersionAttributes, Identifier, OrganizationAttributes, ProjectAttributes, Relationship,
    RunAttributes, SettingOverwrites, SshKeyAttributes, StateVersionAttributes, WorkspaceActions,
    WorkspaceAttributes, WorkspaceExtension, WorkspacePermissions, WorkspaceRelationships, WorkspaceSource,
};

use super::notes::stored_attribute;
use super::{assessment, user};

/// The context needed to render a workspace.
#[derive(Debug, Clone)]
pub(crate) struct View<'a> {
    /// The workspace's location in the config file, if defined there.
    pub(crate) defined_at: Option<String>,
    pub(crate) organization: &'a str,
    pub(crate) access: WorkspacePermissionSet,
    /// Whether the caller may delete the workspace while it still manages resources.
    pub(crate) may_force_delete: bool,
    /// See [`admin::Admin::may_set_variables`].
    pub(crate) may_set_variables: bool,
    /// Whether settings are shown as they were written, instead of as they take effect.
    pub(crate) as_written: bool,
    /// The workspace's tag names, with empty values.
    pub(crate) tags: Option<&'a BTreeMap<String, String>>,
    /// `None` if the workspace was removed from the config file.
    pub(crate) settings: Option<&'a PublicSettings>,
    pub(crate) current_run: Option<&'a Run>,
    /// The result of the last drift check.
    pub(crate) assessment: Option<&'a watcher::Assessment>,
    /// The current configuration version.
    pub(crate) configuration: Option<lifecycle::id::ConfigurationVersionId>,
}

/// Returns the current run if it holds the workspace, which then appears locked by that run.
pub(crate) fn holder(current_run: Option<&Run>) -> Option<RunId> {
    current_run.filter(|run| lifecycle::queue::holder(&[run.entry()]).is_some()).map(|run| run.id)
}

/// Computes the `permissions` attribute. Config file workspaces cannot be updated through the API.
fn permissions(workspace: &Workspace, view: &View) -> WorkspacePermissions {
    let origin = workspace.origin;
    let may = |action| view.access.allows(action);
    let manages = may(Action::Manage) && origin == Origin::Api;
    let deletes = may(Action::Delete) && workspace.is_deletable();
    WorkspacePermissions {
        can_queue_run: may(Action::QueueRun),
        can_queue_apply: may(Action::Apply),
        can_queue_destroy: may(Action::Apply)
            && (workspace.removed_at.is_none() || deletes && workspace.orphaned.is_some()),
        can_read_run: may(Action::Read),
        can_read_state_versions: may(Action::ReadState),
        can_read_state_outputs: may(Action::ViewOutputs),
        can_create_state_versions: may(Action::WriteState),
        can_lock: may(Action::Lock),
        can_unlock: may(Action::Lock),
        can_force_unlock: may(Action::ForceUnlock),
        can_read_settings: may(Action::Read),
        can_update: manages,
        can_destroy: deletes,
        can_force_delete: deletes && view.may_force_delete,
        can_manage_tags: may(Action::Manage),
        can_read_variable: may(Action::ReadVariables),
        can_update_variable: may(Action::WriteVariables) && view.may_set_variables,
        can_manage_run_tasks: may(Action::ManageRunTasks),
        can_manage_assessments: manages,
        can_read_assessment_results: may(Action::Read),
        ..WorkspacePermissions::default()
    }
}

/// The document of a workspace.
pub(crate) fn resource(workspace: &Workspace, view: &View) -> wire::Workspace {
    let path = format!("/api/v2/workspaces/{}", workspace.id);
    let current_run = view.current_run.map(|run| Identifier::of::<RunAttributes>(run.id));
    let state = workspace.current_state_version.map(Identifier::of::<StateVersionAttributes>);
    let configuration = view.configuration.map(Identifier::of::<ConfigurationVersionAttributes>);
    let relationships = WorkspaceRelationships {
        organization: Relationship::one::<OrganizationAttributes>(view.organization),
        current_run: Relationship::optional(current_run),
        current_state_version: Relationship::optional(state)
            .and_related(format!("{path}/current-state-version")),
        current_configuration_version: Relationship::optional(configuration),
        locked_by: Relationship::optional(locked_by(workspace, view)),
        outputs: Relationship::related(format!("{path}/current-state-version-outputs")),
        project: Relationship::one::<ProjectAttributes>(workspace.project),
        agent_pool: Relationship::optional(
            view.settings
                .and_then(|settings| settings.execution_mode.agent_pool())
                .map(Identifier::of::<wire::AgentPoolAttributes>),
        ),
        ssh_key: Relationship::optional(
            view.settings.and_then(|settings| settings.ssh_key).map(Identifier::of::<SshKeyAttributes>),
        ),
        readme: Relationship::none(),
        current_assessment_result: Relationship::optional(
            view.assessment
                .map(|result| Identifier::of::<wire::AssessmentAttributes>(assessment::id(result))),
        ),
        remote_state_consumers: Relationship::related(format!("{path}/relationships/remote-state-consumers")),
        tag_bindings: Relationship::related(format!("{path}/tag-bindings")),
        ..WorkspaceRelationships::default()
    };
    let (organization, name) = (view.organization, &workspace.name);
    wire::Workspace::new(workspace.id, attributes(workspace, view))
        .related(relationships)
        .link("self", format!("/api/v2/organizations/{organization}/workspaces/{name}"))
        .link("self-html", format!("/app/{organization}/workspaces/{name}"))
}

fn locked_by(workspace: &Workspace, view: &View) -> Option<Identifier> {
    let by_user = workspace.lock.as_ref().map(|lock| user::identifier(&lock.by));
    by_user.or_else(|| holder(view.current_run).map(Identifier::of::<RunAttributes>))
}

fn attributes(workspace: &Workspace, view: &View) -> WorkspaceAttributes {
    let settings = view.settings;
    let version = settings.map_or(Err("the workspace was removed from the config file"), |settings| {
        settings.terraform_version.as_deref().map_err(String::as_str)
    });
    let lock = workspace.lock.as_ref();
    let latest_change =
        view.current_run.map_or(workspace.updated_at, |run| run.state_changed_at.max(workspace.updated_at));
    let mode = settings.map_or(ExecutionMode::Remote, |settings| settings.execution_mode);
    let own_mode = settings.is_none_or(|settings| settings.own_execution_mode);
    let notes = settings.map(|settings| &settings.notes);
    let is_noted = |name: &str, default| stored_attribute(notes, name).unwrap_or(default);
    let text = |name: &str| stored_attribute(notes, name);
    let list = |name: &str| stored_attribute(notes, name).unwrap_or_default();
    let written = |name: &str| text(name).filter(|_| view.as_written);
    let assessments_enabled = settings.is_some_and(|settings| settings.assessments_enabled);
    let repository = settings.and_then(|settings| settings.vcs_repo.as_ref());
    WorkspaceAttributes {
        name: workspace.name.clone(),
        description: settings.and_then(|settings| settings.description.clone()),
        environment: "default".into(),
        execution_mode: mode.as_str().into(),
        operations: mode != ExecutionMode::Local,
        auto_apply: settings.is_some_and(|settings| settings.auto_apply),
        auto_apply_run_trigger: settings.is_some_and(|settings| settings.auto_apply_run_trigger),
        allow_destroy_plan: !settings.is_some_and(|settings| settings.forbid_destroy),
        assessments_enabled,
        auto_destroy_at: None,
        auto_destroy_activity_duration: None,
        inherits_project_auto_destroy: false,
        last_assessment_result_at: view.assessment.map(|assessment| assessment.at),
        file_triggers_enabled: is_noted("file-triggers-enabled", repository.is_some()),
        global_remote_state: settings.is_some_and(|settings| settings.global_remote_state),
        project_remote_state: settings.is_some_and(|settings| settings.project_remote_state),
        locked: lock.is_some() || holder(view.current_run).is_some(),
        locked_reason: lock.map(|lock| lock.reason.clone()).unwrap_or_default(),
        queue_all_runs: is_noted("queue-all-runs", false),
        speculative_enabled: is_noted("speculative-enabled", true),
        structured_run_output_enabled: view.as_written && is_noted("structured-run-output-enabled", false),
        // `latest` makes clients skip their version check.
        terraform_version: written("terraform-version")
            .unwrap_or_else(|| version.unwrap_or("latest").to_owned()),
        trigger_prefixes: list("trigger-prefixes"),
        trigger_patterns: list("trigger-patterns"),
        tag_names: view.tags.map(|tags| tags.keys().cloned().collect()).unwrap_or_default(),
        vcs_repo: settings.and_then(vcs_repo),
        vcs_repo_identifier: repository.map(|repository| repository.identifier.clone()),
        working_directory: written("working-directory")
            .or_else(|| Some(settings?.working_directory.clone()))
            .unwrap_or_default(),
        source: "tfe-api".into(),
        source_name: text("source-name"),
        source_url: text("source-url"),
        setting_overwrites: SettingOverwrites { execution_mode: own_mode, agent_pool: own_mode },
        created_at: workspace.created_at,
        updated_at: workspace.updated_at,
        measures: wire::WorkspaceMeasures::default(),
        commands: settings.map(|settings| commands(settings, view.access)).unwrap_or_default(),
        latest_change_at: latest_change,
        actions: WorkspaceActions { is_destroyable: workspace.is_deletable() },
        permissions: permissions(workspace, view),
        signalbox: WorkspaceExtension {
            state_kept_by: workspace.state_storage.as_ref().map(state_backend_name),
            state_location: None,
            source: settings.and_then(|settings| settings.source.as_ref()).map(source),
            terraform_version_in_use: Some(version.unwrap_or("latest").to_owned()),
            terraform_version_unknown: version.err().map(str::to_owned),
            locked_at: lock.map(|lock| lock.at),
            removed_at: workspace.removed_at,
            defined_at: view.defined_at.clone(),
            status: None,
            conditions: None,
            drift: assessments_enabled.then(|| assessment::drift(view.assessment)),
        },
    }
}

fn vcs_repo(settings: &PublicSettings) -> Option<serde_json::Value> {
    let (Some(repository), Some(Source::Git { url, .. })) = (&settings.vcs_repo, &settings.source) else {
        return None;
    };
    let token = match &repository.host {
        store::RepoHost::Client(client) => Some(client.sibling::<lifecycle::id::OAuthToken>().to_string()),
        store::RepoHost::Connection(_) | store::RepoHost::Url(_) => None,
    };
    let connection = match &repository.host {
        store::RepoHost::Connection(name) => Some(name),
        store::RepoHost::Client(_) | store::RepoHost::Url(_) => token.as_ref(),
    };
    Some(serde_json::json!({
        "identifier": repository.identifier,
        "display-identifier": repository.identifier,
        "branch": repository.branch,
        "tags-regex": repository.tags_regex,
        "tags": repository.tags_regex.is_some(),
        "ingress-submodules": repository.ingress_submodules,
        "oauth-token-id": token,
        "connection": connection,
        "repository-http-url": url.strip_suffix(".git"),
    }))
}

fn commands(settings: &PublicSettings, access: WorkspacePermissionSet) -> wire::CommandSettings {
    let options = settings.command_options.clone();
    let shows_values = access.allows(Action::ReadVariables);
    let secrets = settings.sensitive_backend_keys.iter().map(|name| (name.clone(), serde_json::Value::Null));
    macro_rules! render {
        ($(#[$doc:meta] $name:ident: $kind:ident $reference:tt)*) => {
            wire::CommandSettings {
                engine: settings.engine.to_string(),
                backend_config: shows_values.then_some(options.backend_config),
                sensitive_backend_config: shows_values.then(|| secrets.collect()),
                $($name: option_kinds::$kind::render(options.$name),)*
            }
        };
    }
    lifecycle::workspace_options!(render)
}

/// Returns the configuration source with credentials removed.
fn source(source: &Source) -> WorkspaceSource {
    match source {
        Source::Git { url, reference } => {
            WorkspaceSource::Git { url: text::url::without_login(url), r#ref: reference.clone() }
        }
        Source::Directory { path } => WorkspaceSource::Directory { path: path.display().to_string() },
    }
}

fn state_backend_name(storage: &StateStorage) -> String {
    match storage {
        StateStorage::Daemon => "signalbox".to_owned(),
        StateStorage::Backend(kind) => kind.clone(),
    }
}

#[cfg(test)]
mod tests {
    use lifecycle::State;
    use serde_json::json;
    use store::Lock;

    use super::super::fixture;
    use super::*;

    fn settings(terraform_version: Result<String, String>) -> PublicSettings {
        PublicSettings {
            assessments_enabled: false,
            auto_apply_reviewed: false,
            vcs_repo: None,
            engine: Default::default(),
            command_options: Default::default(),
            sensitive_backend_keys: Vec::new(),
            description: None,
            source: None,
            working_directory: String::new(),
            auto_apply: false,
            terraform_version,
            execution_mode: ExecutionMode::Remote,
            own_execution_mode: true,
            auto_apply_run_trigger: false,
            forbid_destroy: false,
            global_remote_state: false,
            project_remote_state: false,
            ssh_key: None,
            notes: BTreeMap::new(),
        }
    }

    fn document(workspace: &Workspace, run: Option<&Run>) -> wire::Workspace {
        let settings = settings(Ok("1.11.4".into()));
        let access = WorkspacePermissionSet::WRITE;
        resource(
            workspace,
            &View {
                assessment: None,
                defined_at: None,
                organization: "acme",
                access,
                may_force_delete: false,
                may_set_variables: workspace.origin == Origin::Api,
                as_written: true,
                tags: None,
                settings: Some(&settings),
                current_run: run,
                configuration: run.and_then(|run| run.configuration_version),
            },
        )
    }

    #[test]
    fn held_workspace_matches_snapshot() {
        let run = fixture::planned_run();
        fixture::snapshot("workspace_held", &document(&fixture::workspace(), Some(&run)));
    }

    #[test]
    fn locked_by_reports_user_or_run() {
        let locked = |lock: bool, state: Option<State>| {
            let mut workspace = fixture::workspace();
            workspace.lock =
                lock.then(|| Lock { by: "owner".into(), reason: "moving".into(), at: fixture::at(0) });
            let run = state.map(|state| fixture::run_in(state, None));
            let document = serde_json::to_value(document(&workspace, run.as_ref())).unwrap();
            let by = document["relationships"]["locked-by"]["data"]["type"].as_str().map(str::to_owned);
            (document["attributes"]["locked"].as_bool().unwrap(), by)
        };
        assert_eq!(locked(false, None), (false, None));
        assert_eq!(locked(false, Some(State::NeedsConfirmation)), (true, Some("runs".into())));
        assert_eq!(locked(false, Some(State::Applied)), (false, None));
        assert_eq!(locked(false, Some(State::Pending)), (false, None));
        assert_eq!(locked(true, Some(State::Pending)), (true, Some("users".into())));
    }

    #[test]
    fn source_omits_credentials() {
        let url = "https://user:pw@git.example/infra.git".into();
        let git = Source::Git { url, reference: "main".into() };
        let shown = json!({ "kind": "git", "url": "https://git.example/infra.git", "ref": "main" });
        assert_eq!(serde_json::to_value(source(&git)).unwrap(), shown);
    }

    #[test]
    fn unknown_version_is_reported_as_latest() {
        let version = |terraform_version| {
            let settings = settings(terraform_version);
            let view = View {
                assessment: None,
                defined_at: None,
                organization: "acme",
                access: WorkspacePermissionSet::READ,
                may_force_delete: false,
                may_set_variables: false,
                as_written: true,
                tags: None,
                settings: Some(&settings),
                current_run: None,
                configuration: None,
            };
            let attributes = attributes(&fixture::workspace(), &view);
            (attributes.terraform_version, attributes.signalbox.terraform_version_unknown)
        };
        assert_eq!(version(Ok("1.11.4".into())), ("1.11.4".to_owned(), None));
        assert_eq!(version(Err("not found".into())), ("latest".to_owned(), Some("not found".to_owned())));
    }
}
