//! The steps of `CHANGELOG.md` that unconverted data, the config file or the machine show to be due.

use config::{Config, WorkspaceConfig};
use lifecycle::identity::{self, Phase};
use store::EarlierData;

use super::findings::Findings;
use crate::storage_settings;

const SECURITY: &str = "security";
const UPGRADE: &str = "upgrade";

/// How many workspaces a step names.
const MAX_NAMED: usize = 10;

/// A step that concerns this installation.
struct Step {
    /// The part of the changelog that has it.
    section: &'static str,
    found: String,
    advice: &'static str,
}

/// Returns whether the daemon has yet to convert the data.
pub(super) async fn check_format(config: &Config, findings: &mut Findings) -> bool {
    let data = match store::earlier_data(&storage_settings::of(&config.server)).await {
        Ok(Some(data)) => data,
        Ok(None) => return false,
        Err(error) => {
            findings.warn("format", format!("unknown: {error}"), "see docs/operations/upgrading.md");
            return false;
        }
    };
    findings.warn(
        "format",
        format!(
            "the data has format {}, which the daemon will convert to format {}",
            data.format,
            store::data_format()
        ),
        format!(
            "first create a backup, and take all steps that CHANGELOG.md lists for format {} and later",
            data.format
        ),
    );
    let is_in_kubernetes = std::env::var_os("KUBERNETES_SERVICE_HOST").is_some();
    for step in detect(&data, config, is_in_kubernetes) {
        findings.warn(step.section, step.found, step.advice);
    }
    true
}

/// Returns the secrets to rotate, and then the steps that would stop an apply.
fn detect(data: &EarlierData, config: &Config, is_in_kubernetes: bool) -> Vec<Step> {
    let mut steps = secrets(data, is_in_kubernetes && config.server.database_url.is_some());
    let mut add = |last_format: usize, workspaces: &[String], found: &str, advice: &'static str| {
        if data.format <= last_format && !workspaces.is_empty() {
            steps.push(Step { section: UPGRADE, found: format!("{found} in {}", named(workspaces)), advice });
        }
    };
    add(
        1,
        &data.unfinished_runs,
        "runs are unfinished",
        "finish or discard them, or they end without applying",
    );
    add(
        7,
        &data.applies_on_agents,
        "agents are applying",
        "let these applies end first, then upgrade every agent with the daemon",
    );
    if data.format > 1 {
        add(
            7,
            &data.waiting_plans,
            "plans are waiting",
            "after the upgrade, repeat those that wrote to /tmp, and confirm those that destroy a resource",
        );
    }
    add(
        8,
        &workspaces_where(config, WorkspaceConfig::lacks_auto_apply_deletes),
        "pushes, triggers or schedules are auto-applied",
        "list the resources that they may delete or replace in auto_apply_deletes, or such plans wait for confirmation",
    );
    add(
        7,
        &workspaces_where(config, shares_temporary_directory),
        "TMPDIR is /tmp",
        "if their runs execute in a container, remove it, because they can no longer write there",
    );
    add(
        6,
        &workspaces_where(config, has_unusable_identity),
        "the variables of workload identity are unsupported or incomplete",
        "correct them, or their runs fail (docs/reference/workload-identity.md)",
    );
    steps
}

fn secrets(data: &EarlierData, has_database_in_kubernetes: bool) -> Vec<Step> {
    let mut steps = Vec::new();
    if data.format <= 3 && has_database_in_kubernetes {
        steps.push(Step {
            section: SECURITY,
            found: "the daemon uses PostgreSQL from a Kubernetes pod".to_owned(),
            advice: "rotate the database's client key or password if it came from a Secret",
        });
    }
    if data.format <= 3 && !data.failed_applies.is_empty() {
        steps.push(Step {
            section: SECURITY,
            found: format!("applies have failed in {}", named(&data.failed_applies)),
            advice: "if the disk was full, rotate the secrets in their states, because their logs may show them",
        });
    }
    if !data.run_variables.is_empty() {
        let names = Vec::from_iter(data.run_variables.iter().cloned());
        steps.push(Step {
            section: SECURITY,
            found: format!("runs were given {} with --var", text::listed(&names, "and")),
            advice: "rotate those that are secrets, because your backups contain their values",
        });
    }
    steps
}

fn named(workspaces: &[String]) -> String {
    text::some_listed(workspaces, MAX_NAMED, "and")
}

fn workspaces_where(config: &Config, is_affected: fn(&WorkspaceConfig) -> bool) -> Vec<String> {
    let mut names = Vec::new();
    for workspace in config.workspaces_and_templates() {
        if is_affected(workspace) {
            names.push(workspace.name.clone());
        }
    }
    names
}

fn shares_temporary_directory(workspace: &WorkspaceConfig) -> bool {
    workspace.environment.get("TMPDIR").is_some_and(|path| path == "/tmp")
}

/// A workspace with variable sets is skipped, because they may supply what its own variables lack.
fn has_unusable_identity(workspace: &WorkspaceConfig) -> bool {
    let mut environment = std::collections::BTreeMap::from_iter(workspace.environment.clone());
    for (name, value) in &workspace.sensitive_environment {
        environment.insert(name.clone(), value.expose().clone());
    }
    let is_refused = |phase| identity::wanted(&environment, phase).is_err();
    workspace.variable_sets.is_empty() && (is_refused(Phase::Plan) || is_refused(Phase::Apply))
}
