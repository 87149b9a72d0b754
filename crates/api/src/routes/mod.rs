//! The Terraform Enterprise API operations, with one module per resource type.

mod agent_pools;
mod assessments;
mod command_settings;
mod comments;
mod configuration_versions;
mod execution_settings;
mod logs;
mod meta;
mod modules;
mod notifications;
mod oauth_clients;
mod organizations;
mod patches;
mod plan_exports;
pub(crate) mod plan_json;
mod plans;
mod policies;
pub(crate) mod policy_checks;
mod policy_set_outcomes;
mod policy_set_settings;
mod policy_sets;
mod projects;
mod relationships;
mod reserved_tag_keys;
pub(crate) mod run_create;
mod run_list;
mod run_tasks;
mod run_triggers;
pub(crate) mod runs;
mod ssh_keys;
mod state_consumers;
mod state_uploads;
pub(crate) mod states;
mod tags;
mod task_stages;
mod team_access;
mod teams;
mod tokens;
mod variable_sets;
mod variables;
mod vcs_repo;
mod webhooks;
mod workspace_list;
mod workspace_settings;
mod workspaces;

use crate::operation::Operation;

pub(crate) fn operations() -> Vec<Operation> {
    let groups = [
        ("Meta", meta::operations()),
        ("Organizations", organizations::operations()),
        ("Projects", projects::operations()),
        ("Workspaces", workspaces::operations()),
        ("Tags", tags::operations()),
        ("Tags", reserved_tag_keys::operations()),
        ("Teams and members", teams::operations()),
        ("Team access", team_access::operations()),
        ("Tokens", tokens::operations()),
        ("Variables", variables::operations()),
        ("Variable sets", variable_sets::operations()),
        ("Runs", runs::operations()),
        ("Comments", comments::operations()),
        ("Run triggers", run_triggers::operations()),
        ("Run tasks", run_tasks::operations()),
        ("Run tasks", task_stages::operations()),
        ("Notifications", notifications::operations()),
        ("SSH keys", ssh_keys::operations()),
        ("VCS connections", oauth_clients::operations()),
        ("VCS connections", webhooks::operations()),
        ("Assessment results", assessments::operations()),
        ("Agent pools", agent_pools::operations()),
        ("Plans and applies", plans::operations()),
        ("Plans and applies", plan_exports::operations()),
        ("Policy checks", policy_checks::operations()),
        ("Policy checks", policy_set_outcomes::operations()),
        ("Policies", policies::operations()),
        ("Policy sets", policy_sets::operations()),
        ("Configuration versions", configuration_versions::operations()),
        ("State versions", states::operations()),
        ("State versions", state_uploads::operations()),
        ("State versions", state_consumers::operations()),
        ("Module registry", modules::operations()),
        ("Logs", logs::operations()),
    ];
    let of_group = |(group, all): (_, Vec<Operation>)| all.into_iter().map(move |one| one.with_group(group));
    groups.into_iter().flat_map(of_group).collect()
}
