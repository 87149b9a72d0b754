//! Converts a `POST /runs` body to an engine request. Unsupported options are rejected with a JSON pointer rather than
//! ignored.

use axum::http::HeaderMap;
use axum::http::header::USER_AGENT;
use engine::RunRequest;
use lifecycle::id::{ChangeId, ConfigurationVersionId, WorkspaceId};
use store::{ConfigurationStatus, ConfigurationVersion, RunOptions};
use versions::Constraint;
use wire::{CreateRun, NewRun};

use crate::applies_read::{has_cloud_block, is_terraform};
use crate::document::source::COMMAND_LINE;
use crate::jsonapi::{ApiError, Fault, Result, identity};

/// A validated request whose configuration version has not been loaded yet.
#[derive(Debug)]
pub(super) struct ValidatedRun {
    pub(super) workspace: WorkspaceId,
    pub(super) configuration_version: Option<ConfigurationVersionId>,
    run: NewRun,
}

pub(super) const CONFIGURATION_VERSION: &str = "/data/relationships/configuration-version/data/id";

/// The source of runs that terraform starts with `backend "remote"`.
pub(super) const REMOTE_BACKEND: &str = "terraform";
/// The source of Terraform with a `cloud` block.
pub(super) const CLOUD_BLOCK: &str = "terraform+cloud";

/// Validates the request body.
///
/// # Errors
/// 422 listing every invalid field, or 404 for a malformed workspace ID.
pub(super) fn validate_run(body: CreateRun) -> Result<ValidatedRun> {
    let Some(data) = body.data else {
        return Err(ApiError::invalid(vec![Fault::at("/data", "the data of the run is missing")]));
    };
    let mut faults = unsupported(&data.attributes);
    let workspace = data.relationships.workspace.id();
    if workspace.is_none() {
        faults.push(Fault::at("/data/relationships/workspace/data", "the workspace is missing"));
    }
    let version = data.relationships.configuration_version.id().map(str::parse).transpose();
    let version = version.unwrap_or_else(|error| {
        faults.push(Fault::at(CONFIGURATION_VERSION, format!("{error}")));
        None
    });
    match workspace {
        Some(id) if faults.is_empty() => Ok(ValidatedRun {
            workspace: identity(id)?,
            configuration_version: version,
            run: data.attributes,
        }),
        _ => Err(ApiError::invalid(faults)),
    }
}

/// Returns an error for each unsupported option that is enabled.
fn unsupported(run: &NewRun) -> Vec<Fault> {
    let table = [
        (
            run.debugging_mode,
            "debugging-mode",
            "debugging mode is not supported: leave it out, or give false",
        ),
        (
            !run.invoke_action_addrs.is_empty(),
            "invoke-action-addrs",
            "invoking actions is not supported: leave it out",
        ),
        (
            !run.policy_paths.is_empty(),
            "policy-paths",
            "local policy paths are not supported: attach a policy set to the workspace",
        ),
    ];
    let asked = table.into_iter().filter(|(asked, ..)| *asked);
    asked.map(|(_, name, why)| Fault::at(format!("/data/attributes/{name}"), why)).collect()
}

impl ValidatedRun {
    /// Derives the change ID. It includes the user's name, so that users cannot add runs to each other's changes.
    pub(super) fn change(&self, user: &str) -> Option<ChangeId> {
        self.run.change_key.as_ref().map(|key| store::change_id(&["command", user, key]))
    }

    /// Builds the engine request, given the requested configuration `version`.
    ///
    /// # Errors
    /// 422 if the version has no usable content, or is speculative and the run is not plan-only.
    pub(super) fn request(self, version: Option<&ConfigurationVersion>, source: &str) -> Result<RunRequest> {
        let run = self.run;
        let invalid = |pointer: &str, detail: &str| Err(ApiError::invalid(vec![Fault::at(pointer, detail)]));
        // The engine decides what the retry of a failed fetch plans.
        if let Some(version) = version.filter(|_| run.retry_of.is_none()) {
            match &version.status {
                ConfigurationStatus::Uploaded { .. } if version.is_archived() => {
                    return invalid(
                        CONFIGURATION_VERSION,
                        "its content was deleted; create a new configuration version",
                    );
                }
                ConfigurationStatus::Uploaded { .. } => {}
                ConfigurationStatus::Pending => {
                    return invalid(
                        CONFIGURATION_VERSION,
                        "Configuration version is missing: it was not uploaded yet",
                    );
                }
                ConfigurationStatus::Errored { message } => {
                    return invalid(CONFIGURATION_VERSION, &format!("its content was rejected: {message}"));
                }
            }
            if version.purpose.speculative && run.plan_only == Some(false) {
                let detail = "the configuration version is speculative: its runs are plan-only";
                return invalid("/data/attributes/plan-only", detail);
            }
        }
        let terraform_version = match run.terraform_version.trim() {
            "" => None,
            text => match text.parse::<Constraint>() {
                Ok(wanted) => Some(wanted),
                Err(bad) => {
                    return invalid(
                        "/data/attributes/terraform-version",
                        &format!("{}: {}", bad.what, bad.help),
                    );
                }
            },
        };
        let speculative = version.is_some_and(|version| version.purpose.speculative);
        let message = run.message.filter(|message| !message.trim().is_empty());
        Ok(RunRequest {
            options: RunOptions {
                follows: None,
                message: message.unwrap_or_else(|| default_message(source).to_owned()),
                plan: run.options,
                variable_names: Vec::new(),
                variables: run.variables,
                command_line_variables: run.command_line_variables,
                allow_new_state: run.allow_new_state,
                generate_configuration: run.allow_config_generation,
                triggered_by: None,
                repeats: None,
                deleted_in: None,
                commit: None,
                agent_pool: None,
                change: None,
                exclude_addrs: run.exclude_addrs,
                force_unlock: run.force_unlock,
                state_edit: None,
                undoes: None,
            },
            source: source.to_owned(),
            relies_on_auto_apply: source == REMOTE_BACKEND && run.auto_apply.is_none(),
            plan_only: run.plan_only.unwrap_or(speculative),
            save_plan: run.save_plan,
            destroy: run.is_destroy,
            auto_apply: run.auto_apply,
            allow_empty_apply: run.allow_empty_apply,
            configuration_version: self.configuration_version,
            terraform_version,
            retries: run.retry_of.as_deref().map(identity).transpose()?,
        })
    }
}

/// Infers a run's source from the Terraform or Signalbox CLI's request headers.
pub(super) fn source(headers: &HeaderMap) -> &'static str {
    if has_cloud_block(headers) {
        CLOUD_BLOCK
    } else if is_terraform(headers) {
        REMOTE_BACKEND
    } else if headers.get(USER_AGENT).is_some_and(|agent| agent.as_bytes().starts_with(b"signalbox/")) {
        COMMAND_LINE
    } else {
        "tfe-api"
    }
}

fn default_message(source: &str) -> &'static str {
    match source {
        REMOTE_BACKEND | CLOUD_BLOCK => lifecycle::wire::STOCK_MESSAGES[0],
        COMMAND_LINE => lifecycle::wire::STOCK_MESSAGES[1],
        _ => lifecycle::wire::STOCK_MESSAGES[2],
    }
}

#[cfg(test)]
mod tests {
    use axum::http::HeaderValue;
    use lifecycle::id::ConfigurationVersionId;
    use lifecycle::{Backing, PlanOptions, Refresh, RunVariable};
    use serde_json::{Value, json};
    use store::{ConfigurationPurpose, Digest};

    use super::*;
    use crate::document::fixture;

    fn body(attributes: Value) -> CreateRun {
        let workspace = json!({ "data": { "type": "workspaces", "id": fixture::workspace().id } });
        let document = json!({ "data": {
            "type": "runs", "attributes": attributes, "relationships": { "workspace": workspace },
        } });
        CreateRun::read(&document).unwrap()
    }

    fn refused(attributes: Value) -> Vec<String> {
        match validate_run(body(attributes)) {
            Ok(_) => vec![],
            Err(error) => {
                assert_eq!(error.status(), 422);
                error
                    .pointers()
                    .into_iter()
                    .map(|p| p.trim_start_matches("/data/attributes/").to_owned())
                    .collect()
            }
        }
    }

    #[test]
    fn reports_all_unsupported_options() {
        let everything = json!({
            "debugging-mode": true, "invoke-action-addrs": ["a"], "policy-paths": ["p"],
        });
        let places = ["debugging-mode", "invoke-action-addrs", "policy-paths"];
        assert_eq!(refused(everything), places);
    }

    #[test]
    fn accepts_disabled_unsupported_options() {
        let off = json!({
            "save-plan": false, "allow-config-generation": false, "debugging-mode": null, "terraform-version": "",
            "invoke-action-addrs": [], "policy-paths": null, "target-addrs": null, "variables": [], "unknown": 1,
        });
        assert_eq!(refused(off), [""; 0]);
    }

    #[test]
    fn forwards_all_attributes_to_engine() {
        let attributes = json!({
            "message": "why", "is-destroy": true, "auto-apply": false, "plan-only": true, "refresh": false,
            "refresh-only": true, "allow-empty-apply": true, "target-addrs": ["a.b"], "replace-addrs": ["c.d"],
            "variables": [{ "key": "region", "value": "\"x\"" }], "save-plan": true, "allow-config-generation": true,
            "terraform-version": "1.12.2",
        });
        let request = validate_run(body(attributes)).unwrap().request(None, "tfe-api").unwrap();
        assert_eq!((request.options.message.as_str(), request.source.as_str()), ("why", "tfe-api"));
        assert!(request.destroy && request.plan_only && request.allow_empty_apply && request.save_plan);
        assert!(request.options.generate_configuration);
        assert_eq!(request.terraform_version, Some("1.12.2".parse().unwrap()));
        let bad = validate_run(body(json!({ "terraform-version": "new" })))
            .unwrap()
            .request(None, "tfe-api")
            .unwrap_err();
        assert_eq!(bad.pointers(), ["/data/attributes/terraform-version"]);
        assert_eq!(request.auto_apply, Some(false));
        let plan = PlanOptions {
            refresh: Refresh::Skipped,
            refresh_only: true,
            target_addrs: vec!["a.b".into()],
            replace_addrs: vec!["c.d".into()],
            upgrade: None,
        };
        assert_eq!(request.options.plan, plan);
        assert_eq!(request.options.variables, [RunVariable { key: "region".into(), value: "\"x\"".into() }]);
    }

    #[test]
    fn missing_attributes_use_defaults() {
        let request = validate_run(body(Value::Null)).unwrap().request(None, "terraform+cloud").unwrap();
        assert_eq!(request.options.message, "Queued manually using Terraform");
        assert_eq!(request.options.plan, PlanOptions::default());
        assert!(!request.plan_only && !request.destroy && request.auto_apply.is_none());
    }

    #[test]
    fn default_message_names_source() {
        for (source, message) in [
            ("terraform", "Queued manually using Terraform"),
            ("terraform+cloud", "Queued manually using Terraform"),
            ("signalbox-cli", "Queued manually via the CLI"),
            ("tfe-api", "Queued manually via the API"),
        ] {
            let request =
                validate_run(body(json!({ "message": " " }))).unwrap().request(None, source).unwrap();
            assert_eq!(request.options.message, message);
        }
    }

    fn version(speculative: bool, status: ConfigurationStatus) -> ConfigurationVersion {
        ConfigurationVersion {
            id: ConfigurationVersionId::from_entropy([4; 16]),
            workspace: fixture::workspace().id,
            source: "tfe-api".into(),
            status,
            commit: None,
            purpose: ConfigurationPurpose { speculative, ..ConfigurationPurpose::default() },
            created_at: fixture::at(0),
            created_by: None,
            finished_at: None,
            backing: Backing::Available,
        }
    }

    #[test]
    fn speculative_configuration_forces_plan_only() {
        let uploaded = || ConfigurationStatus::Uploaded { digest: Digest::of(b""), size: 0 };
        let request = |attributes, version: &ConfigurationVersion| {
            validate_run(body(attributes)).unwrap().request(Some(version), "tfe-api")
        };
        assert!(request(json!({}), &version(true, uploaded())).unwrap().plan_only);
        assert!(!request(json!({}), &version(false, uploaded())).unwrap().plan_only);
        assert!(request(json!({ "plan-only": true }), &version(false, uploaded())).unwrap().plan_only);
        let refused = request(json!({ "plan-only": false }), &version(true, uploaded())).unwrap_err();
        assert_eq!(refused.pointers(), ["/data/attributes/plan-only"]);
    }

    #[test]
    fn requires_uploaded_configuration() {
        let request = |version: &ConfigurationVersion| {
            validate_run(body(json!({}))).unwrap().request(Some(version), "tfe-api").map(|_| ())
        };
        let pending = version(false, ConfigurationStatus::Pending);
        let missing = request(&pending).unwrap_err();
        assert!(format!("{missing:?}").contains("Configuration version is missing"), "{missing:?}");
        let errored =
            ConfigurationVersion { status: ConfigurationStatus::Errored { message: "no".into() }, ..pending };
        assert_eq!(request(&errored).unwrap_err().pointers(), [CONFIGURATION_VERSION]);
    }

    #[test]
    fn rejects_run_without_workspace() {
        for document in
            [json!({ "data": {} }), json!({ "data": { "relationships": { "workspace": { "data": null } } } })]
        {
            let error = validate_run(CreateRun::read(&document).unwrap()).unwrap_err();
            assert_eq!(error.pointers(), ["/data/relationships/workspace/data"]);
        }
        let error = validate_run(CreateRun::read(&json!({ "data": null })).unwrap()).unwrap_err();
        assert_eq!(error.pointers(), ["/data"]);
    }

    #[test]
    fn infers_source_from_headers() {
        let with = |pairs: &[(&'static str, &'static str)]| {
            let pairs =
                pairs.iter().map(|(name, value)| (name.parse().unwrap(), HeaderValue::from_static(value)));
            source(&HeaderMap::from_iter(pairs))
        };
        assert_eq!(
            with(&[("terraform-version", "1.11.4"), ("x-terraform-integration", "cloud")]),
            "terraform+cloud"
        );
        assert_eq!(with(&[("terraform-version", "1.11.4")]), "terraform");
        assert_eq!(with(&[("user-agent", "signalbox/0.1.0")]), "signalbox-cli");
        assert_eq!(with(&[("user-agent", "go-tfe")]), "tfe-api");
        assert_eq!(with(&[]), "tfe-api");
    }
}
