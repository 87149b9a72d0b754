//! The steps of `CHANGELOG.md` that unconverted data, the config file or the machine show to be due.

use config::{Config, WorkspaceConfig};
use lifecycle::identity::{self, Phase};
use store::EarlierData;

const SECURITY: &str = "security";
const UPGRADE: &str = "upgrade";

/// How many workspaces a step names.
const MAX_NAMED: usize = 10;

/// A step that concerns this installation.
pub(super) struct Step {
    /// The part of the changelog that has it.
    pub(super) section: &'static str,
    pub(super) found: String,
    pub(super) advice: &'static str,
}

/// Returns the secrets to rotate, and then the steps that would stop an apply.
pub(super) fn detect(data: &EarlierData, config: &Config, is_in_kubernetes: bool) -> Vec<Step> {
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
