//! Applies request attributes to workspace settings, without I/O. Invalid attributes are rejected with a JSON pointer.

use serde_json::Value;
use store::{ExecutionMode, Settings};
use versions::{BadConstraint, Constraint};
use wire::{Patch, WorkspaceSettings};

use super::execution_settings;
use super::organizations::invalid_attribute;
use super::patches::{overwrite, spelling, store_verbatim};
use crate::jsonapi::Result;

fn set(place: &mut bool, patch: Patch<bool>, default: bool) {
    match patch {
        Patch::Keep => {}
        Patch::Clear => *place = default,
        Patch::Set(value) => *place = value,
    }
}

/// Applies `body` to `settings`. `inherited` is the execution mode of the project or organization.
pub(super) fn apply(
    body: WorkspaceSettings,
    inherited: ExecutionMode,
    settings: &mut Settings,
) -> Result<()> {
    settings.execution_mode = execution_settings::changed(&body, settings.execution_mode)?;
    // The pattern is exhaustive, so that no attribute can be accepted and ignored.
    macro_rules! pattern {
        ({ $($field:tt)* } $(#[$doc:meta] $name:ident: $kind:ident $reference:tt)*) => {
            WorkspaceSettings { $($field)* $($name: _,)* }
        };
    }
    let lifecycle::workspace_options!(pattern {
        name: _,
        description,
        execution_mode: _,
        operations: _,
        auto_apply,
        auto_apply_run_trigger,
        allow_destroy_plan,
        global_remote_state,
        project_remote_state,
        terraform_version,
        working_directory,
        assessments_enabled,
        auto_destroy_at,
        auto_destroy_activity_duration,
        // Handled in `vcs_repo`.
        vcs_repo: _,
        agent_pool_id: _,
        file_triggers_enabled,
        queue_all_runs,
        speculative_enabled,
        structured_run_output_enabled,
        trigger_prefixes,
        trigger_patterns,
        source_name,
        source_url,
        setting_overwrites,
        // Handled in `command_settings`.
        engine: _,
        backend_config: _,
        sensitive_backend_config: _,
    }) = body;

    let refusals = [
        (matches!(auto_destroy_at, Patch::Set(_)), "auto-destroy-at", "auto-destroy is not supported"),
        (
            matches!(auto_destroy_activity_duration, Patch::Set(_)),
            "auto-destroy-activity-duration",
            "auto-destroy is not supported",
        ),
    ];
    if let Some((_, place, why)) = refusals.into_iter().find(|(is_given, ..)| *is_given) {
        return Err(invalid_attribute(place, why));
    }

    settings.description = description.apply(settings.description.take());
    let overwrites = setting_overwrites.apply(None).and_then(|overwrites| overwrites.execution_mode);
    overwrite(&mut settings.execution_mode, overwrites, inherited);
    set(&mut settings.auto_apply, auto_apply, false);
    set(&mut settings.assessments_enabled, assessments_enabled, false);
    set(&mut settings.auto_apply_run_trigger, auto_apply_run_trigger, false);
    set(&mut settings.global_remote_state, global_remote_state, false);
    set(&mut settings.project_remote_state, project_remote_state, false);
    if settings.global_remote_state && settings.project_remote_state {
        let why = "Project remote state cannot be enabled when global remote state sharing is enabled";
        return Err(invalid_attribute("project-remote-state", why));
    }
    let mut may_destroy = !settings.forbid_destroy;
    set(&mut may_destroy, allow_destroy_plan, true);
    settings.forbid_destroy = !may_destroy;

    match &working_directory {
        Patch::Keep => {}
        Patch::Clear => settings.working_directory.clear(),
        Patch::Set(folder) => settings.working_directory = working_directory_of(folder)?,
    }
    match &terraform_version {
        Patch::Keep => {}
        Patch::Clear => settings.engine.terraform_version = None,
        Patch::Set(version) => settings.engine.terraform_version = version_of(version)?,
    }

    let notes = [
        ("working-directory", spelling(working_directory, &settings.working_directory)),
        ("terraform-version", spelling(terraform_version, "")),
        ("structured-run-output-enabled", structured_run_output_enabled.map(Value::from)),
        ("file-triggers-enabled", file_triggers_enabled.map(Value::from)),
        ("queue-all-runs", queue_all_runs.map(Value::from)),
        ("speculative-enabled", speculative_enabled.map(Value::from)),
        ("trigger-prefixes", trigger_prefixes.map(Value::from)),
        ("trigger-patterns", trigger_patterns.map(Value::from)),
        ("source-name", source_name.map(Value::from)),
        ("source-url", source_url.map(Value::from)),
    ];
    store_verbatim(&mut settings.notes, notes);
    Ok(())
}

/// Normalizes a working directory, which must be inside the configuration.
fn working_directory_of(text: &str) -> Result<String> {
    let parts: Vec<&str> = text.trim().split('/').filter(|part| !part.is_empty() && *part != ".").collect();
    if text.contains('\0') || parts.contains(&"..") {
        return Err(invalid_attribute("working-directory", "this directory is not within the configuration"));
    }
    Ok(parts.join("/"))
}

/// Parses a version constraint. `None` allows any version.
fn version_of(asked: &str) -> Result<Option<Constraint>> {
    match asked.trim() {
        "" | "latest" => Ok(None),
        asked => asked
            .parse()
            .map(Some)
            .map_err(|bad: BadConstraint| invalid_attribute("terraform-version", &bad.to_string())),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use versions::EngineSettings;

    use super::*;

    fn applied(attributes: Value, before: Settings) -> Result<Settings, Vec<String>> {
        let mut settings = before;
        let body = serde_json::from_value(attributes).unwrap();
        match apply(body, ExecutionMode::Remote, &mut settings) {
            Ok(()) => Ok(settings),
            Err(error) => Err(error.pointers().into_iter().map(str::to_owned).collect()),
        }
    }

    #[test]
    fn applies_or_rejects_each_setting() {
        let plain = Settings::default;
        let notes = |name: &str, value: Value| [(name.to_owned(), value)].into();
        let honoured = [
            (json!({ "auto-apply": true }), Settings { auto_apply: true, ..plain() }),
            (json!({ "description": "x" }), Settings { description: Some("x".into()), ..plain() }),
            (
                json!({ "execution-mode": "local" }),
                Settings { execution_mode: Some(ExecutionMode::Local), ..plain() },
            ),
            (
                json!({ "operations": false }),
                Settings { execution_mode: Some(ExecutionMode::Local), ..plain() },
            ),
            (json!({ "allow-destroy-plan": false }), Settings { forbid_destroy: true, ..plain() }),
            (
                json!({ "terraform-version": "1.11.4" }),
                Settings {
                    engine: EngineSettings {
                        terraform_version: Some("1.11.4".parse().unwrap()),
                        ..EngineSettings::default()
                    },
                    notes: notes("terraform-version", json!("1.11.4")),
                    ..plain()
                },
            ),
            (
                json!({ "terraform-version": "latest" }),
                Settings { notes: notes("terraform-version", json!("latest")), ..plain() },
            ),
            (json!({ "terraform-version": "", "working-directory": "", "agent-pool-id": "" }), plain()),
            (
                json!({ "working-directory": "/a//b/" }),
                Settings {
                    working_directory: "a/b".into(),
                    notes: notes("working-directory", json!("/a//b/")),
                    ..plain()
                },
            ),
            (
                json!({ "source-name": "ci" }),
                Settings { notes: notes("source-name", json!("ci")), ..plain() },
            ),
            (json!({ "vcs-repo": null, "agent-pool-id": null, "assessments-enabled": false }), plain()),
            (json!({ "assessments-enabled": true }), Settings { assessments_enabled: true, ..plain() }),
            (json!({ "unknown": 1 }), plain()),
        ];
        for (attributes, expected) in honoured {
            assert_eq!(applied(attributes.clone(), plain()), Ok(expected), "{attributes}");
        }
        let refused = [
            ("execution-mode", json!("agent")),
            ("execution-mode", json!("nonsense")),
            ("auto-destroy-at", json!("2030-01-01T00:00:00Z")),
            ("agent-pool-id", json!("apool-1")),
            ("working-directory", json!("../x")),
            ("terraform-version", json!("new")),
        ];
        for (name, value) in refused {
            let at = format!("/data/attributes/{name}");
            assert_eq!(applied(json!({ name: value }), plain()), Err(vec![at]), "{name}");
        }
    }

    #[test]
    fn omitted_attributes_persist_and_null_resets() {
        let before = Settings {
            auto_apply: true,
            forbid_destroy: true,
            description: Some("x".into()),
            execution_mode: Some(ExecutionMode::Local),
            ..Settings::default()
        };
        assert_eq!(applied(json!({}), before.clone()), Ok(before.clone()));
        let cleared = json!({
            "auto-apply": null, "allow-destroy-plan": null, "description": null, "execution-mode": null
        });
        assert_eq!(applied(cleared, before), Ok(Settings::default()));
    }
}
