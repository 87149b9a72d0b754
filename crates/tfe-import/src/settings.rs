//! Translates the source's objects into attributes for Signalbox, without I/O.

use lifecycle::access::ORGANIZATION_ACCESS;
use serde_json::{Value, json};

use crate::document::Resource;
use crate::{marker, trigger_paths};

/// Returns the workspace settings that are safe before cutover, because they cannot start or apply a run.
pub(crate) fn passive(workspace: &Resource, pool: Option<&Resource>) -> Value {
    let mut attributes = workspace.pick(&[
        "name",
        "description",
        "terraform-version",
        "working-directory",
        "allow-destroy-plan",
        "global-remote-state",
        "project-remote-state",
        "file-triggers-enabled",
        "trigger-prefixes",
        "trigger-patterns",
        "speculative-enabled",
        "structured-run-output-enabled",
        "var-files",
    ]);
    attributes["terraform-workspace"] = json!(terraform_workspace(workspace));
    if has_repository(workspace) && workspace.attributes["file-triggers-enabled"] != false {
        let patterns = trigger_paths::patterns(workspace);
        attributes["file-triggers-enabled"] = json!(patterns.is_some());
        attributes["trigger-prefixes"] = json!([]);
        attributes["trigger-patterns"] = json!(patterns.unwrap_or_default());
    }
    // A variable or a state that did not arrive would otherwise be applied unattended.
    attributes["confirm-first-plan"] = json!(true);
    let is_local = workspace.text("execution-mode") == "local" || workspace.attributes["operations"] == false;
    attributes["execution-mode"] = json!(if is_local { "local" } else { "remote" });
    if let Some(pool) = pool {
        attributes["execution-mode"] = json!("agent");
        attributes["agent-pool-id"] = json!(pool.id);
    }
    attributes
}

/// The value of `terraform.workspace` in the source's runs. It is the workspace's name from Terraform 1.1, with or without a `cloud`
/// block.
pub(crate) fn terraform_workspace(workspace: &Resource) -> &str {
    let version = workspace.text("terraform-version").trim_start_matches(['~', '>', '=', ' ']);
    let is_pinned = !workspace.text("terraform-version").starts_with('>');
    match workspace.text("terraform-workspace") {
        "" if is_pinned && (version.starts_with("0.") || version.starts_with("1.0.")) => "default",
        "" => workspace.name(),
        configured => configured,
    }
}

/// Splits a team's enabled organization permissions into those that Signalbox has, and the names of the others.
pub(crate) fn organization_access(team: &Resource) -> (Value, Vec<&str>) {
    let all = team.attributes["organization-access"].as_object().into_iter().flatten();
    let (known, unknown): (Vec<_>, Vec<_>) =
        all.partition(|(name, _)| ORGANIZATION_ACCESS.iter().any(|(known, _)| known == name));
    let unknown = unknown.into_iter().filter(|(_, value)| **value == true).map(|(name, _)| name.as_str());
    (known.into_iter().map(|(name, value)| (name.clone(), value.clone())).collect(), unknown.collect())
}

/// Returns the settings to apply once the state is copied. `queue-all-runs` stays off: it would start a run of the
/// newest commit, which a user may have discarded in the source.
pub(crate) fn active(workspace: &Resource, organization: &Resource, oauth_token: Option<&str>) -> Value {
    let mut attributes = workspace.pick(&["auto-apply", "auto-apply-run-trigger", "assessments-enabled"]);
    attributes["source-name"] = json!(marker::FINISHED);
    if organization.flag("assessments-enforced") && workspace.text("execution-mode") != "local" {
        attributes["assessments-enabled"] = json!(true);
    }
    if let Some(token) = oauth_token {
        for name in ["identifier", "branch", "ingress-submodules", "tags-regex"] {
            attributes["vcs-repo"][name] = workspace.attributes["vcs-repo"][name].clone();
        }
        attributes["vcs-repo"]["oauth-token-id"] = json!(token);
    }
    attributes
}

pub(crate) fn has_repository(workspace: &Resource) -> bool {
    workspace.attributes["vcs-repo"].is_object()
}

/// Returns the attributes for recreating a team's access. The API lists individual permissions for a fixed level, but
/// rejects them on write.
pub(crate) fn access(grant: &Resource) -> Value {
    if grant.text("access") != "custom" {
        return grant.pick(&["access"]);
    }
    grant.pick(&[
        "access",
        "runs",
        "variables",
        "state-versions",
        "sentinel-mocks",
        "workspace-locking",
        "run-tasks",
        "policy-overrides",
        "project-access",
        "workspace-access",
    ])
}

/// Whether every field that both values have is equal.
pub(crate) fn agree(one: &Value, other: &Value) -> bool {
    match one {
        Value::Object(fields) => fields.iter().all(|(name, value)| agree(value, &other[name])),
        _ => one.is_null() || other.is_null() || one == other,
    }
}

/// `None` for a secret, whether the server sends null, an empty string or nothing.
pub(crate) fn readable_value(variable: &Resource) -> Option<&str> {
    match variable.attributes.get("value")? {
        _ if variable.flag("sensitive") => None,
        Value::Null if variable.attributes["sensitive"] == false => Some(""),
        value => value.as_str(),
    }
}

pub(crate) fn is_hcl(variable: &Resource) -> bool {
    variable.flag("hcl") && variable.text("category") != "env"
}

pub(crate) fn same_key(one: &Resource, other: &Resource) -> bool {
    ["key", "category"].iter().all(|name| one.text(name) == other.text(name))
}

pub(crate) fn variable_id(owner: &str, variable: &Resource) -> String {
    let category = if variable.text("category") == "env" { "env" } else { "variables" };
    format!("{owner}/{category}/{}", variable.text("key"))
}

/// How a variable set or policy set is attached to a workspace.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Scope {
    Workspace,
    Project,
    Global,
}

pub(crate) fn scope(set: &Resource, workspace: &Resource) -> Option<Scope> {
    let names_it = |list| set.all_related(list).any(|id| id == workspace.id);
    let names_project = |list| set.all_related(list).any(|id| Some(id) == workspace.related("project"));
    if names_it("workspace-exclusions") || names_project("project-exclusions") {
        None
    } else if set.flag("global") {
        Some(Scope::Global)
    } else if names_it("workspaces") {
        Some(Scope::Workspace)
    } else {
        names_project("projects").then_some(Scope::Project)
    }
}

/// Returns whether a set may apply to workspaces that its document does not list.
pub(crate) fn has_unknown_scope(set: &Resource) -> bool {
    let is_short = |list, count| set.number(count) > u64::try_from(set.all_related(list).count()).ok();
    let has_selectors = set.attributes["tag-selectors"].get(0).is_some();
    !set.flag("global")
        && (has_selectors
            || is_short("workspaces", "workspace-count")
            || is_short("projects", "project-count"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::document::{to_many, to_one};

    fn resource(attributes: Value, relationships: Value) -> Resource {
        Resource { id: "ws-1".into(), attributes, relationships }
    }

    #[test]
    fn secrets_never_read_as_empty() {
        for (attributes, expected) in [
            (json!({ "sensitive": true, "value": "" }), None),
            (json!({ "sensitive": true, "value": null }), None),
            (json!({ "value": null }), None),
            (json!({ "sensitive": false }), None),
            (json!({ "sensitive": false, "value": null }), Some("")),
            (json!({ "value": "x" }), Some("x")),
        ] {
            assert_eq!(readable_value(&resource(attributes, Value::Null)), expected);
        }
    }

    #[test]
    fn resolves_set_scope() {
        let workspace = resource(Value::Null, json!({ "project": to_one("projects", "prj-1") }));
        let projects = to_many("projects", &["prj-1"]);
        let attached = resource(json!({ "project-count": 1 }), json!({ "projects": projects }));
        assert_eq!(scope(&attached, &workspace), Some(Scope::Project));
        assert!(!has_unknown_scope(&attached));
        let excluded = resource(json!({ "global": true }), json!({ "project-exclusions": projects }));
        assert_eq!(scope(&excluded, &workspace), None);
        assert!(has_unknown_scope(&resource(json!({ "workspace-count": 1 }), Value::Null)));
    }
}
