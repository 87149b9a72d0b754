//! Reports unsupported features and blocks the cutover of workspaces that depend on them, without I/O.

use serde_json::Value;

use crate::declared::is_declared;
use crate::document::{Resource, elements};
use crate::pairing::Pairing;
use crate::report::{Finding, Kind};
use crate::settings::{has_repository, has_unknown_scope, scope};
use crate::snapshot::{List, Object};

const LISTED: [(List, &str); 6] = [
    (List::POOLS, "create a pool of this name, and replace tfc-agent with `signalbox agent`"),
    (List::SSH_KEYS, "private keys cannot be read; add the key to Signalbox"),
    (List::MODULES, "add a `module` block to the config file"),
    (List::PROVIDERS, "Signalbox has no provider registry; use a provider mirror"),
    (List::RESERVED_TAGS, "reserve the key in Signalbox"),
    (List::STACKS, "Stacks are not supported"),
];

fn not_copied(id: String, message: &str) -> Finding {
    Finding::new(Kind::NotCopied, id, message)
}

/// Reports the objects that are not copied. `configured_policies` are the policy sets of Signalbox's config file.
pub(crate) fn findings(pairing: &Pairing<'_>, configured_policies: &[Value]) -> Vec<Finding> {
    let organization = &pairing.source.organization;
    let mut found = Vec::new();
    for (list, advice) in LISTED {
        let existing: Vec<_> = pairing.destination.organization.items(list).iter().map(label).collect();
        let missing = organization.items(list).iter().map(label).filter(|name| !existing.contains(name));
        found.extend(missing.map(|name| not_copied(format!("{}/{name}", list.name), advice)));
    }
    for team in organization.items(List::TEAMS) {
        let copied =
            pairing.counterpart(List::TEAMS, Some(&team.id)).and_then(|team| team.number("users-count"));
        if team.number("users-count").unwrap_or(0) > copied.unwrap_or(0) {
            found.push(not_copied(format!("teams/{}/members", team.name()), "add the users in Signalbox"));
        }
    }
    if organization.flag("cost-estimation-enabled") {
        found.push(not_copied("organization/cost-estimation".into(), "is not supported; use a run task"));
    }
    let policy_sets = organization.items(List::POLICY_SETS).iter();
    found.extend(policy_sets.filter_map(|set| policy_set(pairing, set, configured_policies)));
    found.extend(organization.items(List::TASKS).iter().filter_map(|task| run_task(pairing, task)));
    for project in &pairing.source.projects {
        found.extend(common(project, "projects", List::PROJECT_NOTIFICATIONS));
    }
    for original in &pairing.selected {
        found.extend(common(original, "workspaces", List::NOTIFICATIONS));
    }
    found.extend(pairing.pending.iter().flat_map(|original| workspace(pairing, original)));
    found
}

fn label(item: &Resource) -> String {
    let parts = ["namespace", "name", "provider", "key"].map(|part| item.text(part));
    parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join("/")
}

fn policy_set(pairing: &Pairing<'_>, set: &Resource, configured: &[Value]) -> Option<Finding> {
    let namesake = pairing.counterpart(List::POLICY_SETS, Some(&set.id));
    let namesake = namesake.filter(|set| set.flag("versioned") || set.number("policy-count") > Some(0));
    let configured = configured.iter().find(|other| other["name"] == set.name());
    let is_checked = |workspace: &Object| {
        let matches =
            |pattern: &Value| pattern.as_str().is_some_and(|it| text::matches_wildcard(it, workspace.name()));
        configured.is_some_and(|set| elements(&set["workspaces"]).iter().any(matches))
            || namesake.zip(pairing.copy(&workspace.id)).is_some_and(|(set, copy)| scope(set, copy).is_some())
    };
    let holds = pairing
        .pending_where(&|one| (has_unknown_scope(set) || scope(set, one).is_some()) && !is_checked(one));
    let advice = "add a policy set of this name for the same workspaces";
    (!holds.is_empty() || (namesake.is_none() && configured.is_none()))
        .then(|| not_copied(format!("policy-sets/{}", set.name()), advice).holding(&holds))
}

fn is_mandatory(organization: &Object, task: &Resource, workspace: &Object) -> bool {
    let global = &task.attributes["global-configuration"];
    let attaches = |one: &Resource| {
        one.related("task") == Some(&task.id) && one.text("enforcement-level") == "mandatory"
    };
    let targets = |config: &Resource| attaches(config) && scope(config, workspace).is_some();
    task.attributes["enabled"] != false
        && ((global["enabled"] == true && global["enforcement-level"] == "mandatory")
            || workspace.items(List::ATTACHED_TASKS).iter().any(attaches)
            || organization.items(List::TASK_CONFIGS).iter().any(targets))
}

fn run_task(pairing: &Pairing<'_>, task: &Resource) -> Option<Finding> {
    let namesake = pairing.counterpart(List::TASKS, Some(&task.id));
    let holds = pairing.pending_where(&|workspace| {
        is_mandatory(&pairing.source.organization, task, workspace)
            && !namesake
                .zip(pairing.copy(&workspace.id))
                .is_some_and(|(task, copy)| is_mandatory(&pairing.destination.organization, task, copy))
    });
    let advice = "add a run task of this name, with the same workspaces and enforcement";
    (!holds.is_empty() || namesake.is_none())
        .then(|| not_copied(format!("run-tasks/{}", task.name()), advice).holding(&holds))
}

/// Reports unsupported settings common to projects and workspaces.
fn common(original: &Object, kind: &str, notifications: List) -> Vec<Finding> {
    let finding = |part: &str, message| not_copied(format!("{kind}/{}/{part}", original.name()), message);
    let mut found = Vec::new();
    for notification in original.items(notifications) {
        found.push(finding(&format!("notifications/{}", notification.name()), "create it in Signalbox"));
    }
    if ["auto-destroy-at", "auto-destroy-activity-duration"]
        .iter()
        .any(|name| !original.text(name).is_empty())
    {
        found.push(finding("auto-destroy", "is not supported; use a `schedule` block"));
    }
    if original.related("data-retention-policy").is_some() {
        found.push(finding("data-retention", "set retention in the config file"));
    }
    if original.text("default-execution-mode") == "agent" {
        found.push(finding("default-agent-pool", "is not supported; select a pool in each new workspace"));
    }
    found
}

fn workspace(pairing: &Pairing<'_>, original: &Object) -> Vec<Finding> {
    let finding =
        |part: &str, message: &str| not_copied(format!("workspaces/{}/{part}", original.name()), message);
    let (copy, holds) = (pairing.copy(&original.id), [original.name()]);
    let mut found = Vec::new();
    // `declared` compares these with the block.
    if copy.is_some_and(|copy| is_declared(copy)) {
        return found;
    }
    let is_connected =
        pairing.oauth_token(original).is_some() || copy.is_some_and(|copy| has_repository(copy));
    if has_repository(original) && !is_connected {
        let url = original.attributes["vcs-repo"]["repository-http-url"].as_str().unwrap_or("its repository");
        let message = format!("needs exactly one VCS connection in Signalbox for {url}");
        found.push(finding("repository", &message).holding(&holds));
    }
    if original.text("execution-mode") == "agent" && pairing.pool(original).is_none() {
        found.push(finding("agent-pool", "create a pool of the same name through the API").holding(&holds));
    }
    if original.related("ssh-key").is_some() && copy.is_none_or(|copy| copy.related("ssh-key").is_none()) {
        found.push(finding("ssh-key", "assign an SSH key in Signalbox").holding(&holds));
    }
    if original.text("terraform-version") == "latest" {
        found.push(finding("terraform-version", "`latest` selects the daemon's default version"));
    }
    if !original.text("source-module-id").is_empty() {
        found.push(finding("no-code-module", "module upgrades are not supported"));
    }
    let upstreams = original.items(List::TRIGGERS).iter().map(|trigger| {
        (List::TRIGGERS, trigger.related("sourceable").unwrap_or_default(), trigger.text("sourceable-name"))
    });
    let consumers =
        original.items(List::CONSUMERS).iter().map(|one| (List::CONSUMERS, one.id.as_str(), one.name()));
    for (list, id, name) in upstreams.chain(consumers) {
        let is_coming = |other: &&Object| other.id == id && !pairing.is_name_taken(other);
        if pairing.copy(id).is_none() && !pairing.pending.iter().any(is_coming) {
            found.push(finding(&format!("{}/{name}", list.name), "is added when you import that workspace"));
        }
    }
    found
}
