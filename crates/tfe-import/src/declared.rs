//! Workspaces of Signalbox's config file, such as those from `signalbox init`, as copies of their namesakes. No I/O.
//!
//! The API cannot change their settings or variables. They get the state, and a variable set with the original's variables. They
//! cannot store a marker either, so their progress is derived from the two locks.

use std::collections::HashMap;

use serde_json::json;

use crate::document::{Resource, elements, to_many};
use crate::marker;
use crate::options::Options;
use crate::report::{Finding, Kind};
use crate::settings::{self, Scope, same_key, scope};
use crate::snapshot::{List, Object, Snapshot};

pub(crate) fn is_declared(workspace: &Resource) -> bool {
    workspace.attributes["signalbox"]["defined-at"].is_string()
}

fn has_state(workspace: &Resource) -> bool {
    let kept_by = workspace.attributes["signalbox"]["state-kept-by"].as_str();
    workspace.related("current-state-version").is_some() || kept_by.is_some_and(|by| by != "signalbox")
}

/// Gives the config file's workspaces that are copies, or may become copies, the markers of imported ones.
pub(crate) fn mark(source: &Snapshot, destination: &mut Snapshot, options: &Options) {
    let originals: HashMap<_, _> =
        source.workspaces.iter().map(|one| (one.name().to_lowercase(), one)).collect();
    for copy in destination.workspaces.iter_mut().filter(|one| is_declared(one)) {
        let Some(original) = originals.get(&copy.name().to_lowercase()) else { continue };
        let stage = if marker::has_lock(copy, marker::DESTINATION_LOCK) {
            marker::UNFINISHED
        } else if marker::has_lock(original, &marker::source_lock(copy))
            && (has_state(copy) || !has_state(original))
        {
            marker::FINISHED
        } else if !has_state(copy) && options.selects(original.name()) {
            marker::UNFINISHED
        } else {
            continue;
        };
        copy.attributes["source-name"] = json!(stage);
        copy.attributes["source-url"] = json!(marker::path(original));
    }
}

/// Moves the variables of the originals of marked workspaces into sets, which are then copied like the source's own.
pub(crate) fn move_variables(source: &mut Snapshot, destination: &Snapshot) {
    for id in destination
        .workspaces
        .iter()
        .filter(|one| is_declared(one))
        .filter_map(|one| marker::original_id(one))
    {
        let Some(original) = source.workspaces.iter_mut().find(|one| one.id == id) else { continue };
        let variables = original.items_mut(List::VARIABLES).map(std::mem::take).unwrap_or_default();
        if variables.is_empty() {
            continue;
        }
        let mut set = Object::from(Resource {
            id: id.to_owned(),
            attributes: json!({ "name": format!("{}-variables", original.name()) }),
            relationships: json!({ "workspaces": to_many("workspaces", &[id]) }),
        });
        variables.into_iter().for_each(|variable| set.push(List::SET_VARIABLES, variable));
        source.sets.push(set);
    }
}

/// The differences between the original and the block. Those that could change or apply a plan hold the workspace.
pub(crate) fn findings(sets: &[Object], original: &Object, copy: &Resource) -> Vec<Finding> {
    let place = copy.attributes["signalbox"]["defined-at"].as_str().unwrap_or_default();
    let mut found = Vec::new();
    let mut add = |setting: &str, message: &str, holds: bool| {
        let id = format!("workspaces/{}/{setting}", original.name());
        let holds = if holds { &[original.name()][..] } else { &[] };
        found.push(
            Finding::new(Kind::Different, id, format!("{message} in the block at {place}")).holding(holds),
        );
    };
    let files = |workspace: &Resource| elements(&workspace.attributes["var-files"]).to_vec();
    if files(original) != files(copy) {
        add("var-files", &format!("set `var_files = {}`", json!(files(original))), true);
    }
    for name in ["auto-apply", "auto-apply-run-trigger"] {
        if original.flag(name) != copy.flag(name) {
            add(
                name,
                &format!("set `{} = {}`", name.replace('-', "_"), original.flag(name)),
                copy.flag(name),
            );
        }
    }
    if !copy.flag("confirm-first-plan") && (copy.flag("auto-apply") || copy.flag("auto-apply-run-trigger")) {
        add("confirm-first-plan", "set `confirm_first_plan = true`", true);
    }
    let (name, own) = (settings::terraform_workspace(original), copy.text("terraform-workspace"));
    if own != name && (!own.is_empty() || name != copy.name()) {
        add("terraform-workspace", &format!("set `terraform_workspace = {name:?}`"), true);
    }
    let version = original.text("terraform-version");
    if !["", "latest", copy.text("terraform-version")].contains(&version) {
        add("terraform-version", &format!("set `terraform_version = {version:?}`"), false);
    }
    if original.text("execution-mode") == "agent" && copy.text("execution-mode") != "agent" {
        add("agent-pool", "set `agent_pool`", true);
    }
    if original.related("ssh-key").is_some() {
        add("ssh-key", "check that runs can fetch private modules with the settings", false);
    }
    for (list, setting) in [(List::TRIGGERS, "run_triggers"), (List::CONSUMERS, "remote_state_consumers")] {
        let name =
            |one: &Resource| one.attributes.get("sourceable-name").unwrap_or(&one.attributes["name"]).clone();
        let names: Vec<_> = original.items(list).iter().map(name).collect();
        if !names.is_empty() {
            add(list.name, &format!("check that `{setting}` has {}", json!(names)), false);
        }
    }
    // In the source, a workspace's variables beat these sets. As a set, they may not.
    let is_narrow = |set: &&Object| {
        let is_owned = set.relationships["parent"]["data"]["type"] == "projects";
        set.id != original.id
            && !set.flag("priority")
            && scope(set, original).is_some_and(|it| is_owned || it == Scope::Workspace)
    };
    let own = sets.iter().filter(|set| set.id == original.id).flat_map(|set| set.items(List::SET_VARIABLES));
    for variable in own {
        if sets
            .iter()
            .filter(is_narrow)
            .flat_map(|set| set.items(List::SET_VARIABLES))
            .any(|one| same_key(one, variable))
        {
            add(
                settings::variable_id("", variable).trim_start_matches('/'),
                "overrides a variable set; define it",
                true,
            );
        }
    }
    found
}
