//! Signalbox's extensions to the Terraform Enterprise API, under `/api/signalbox/v1`.

mod addresses;
mod agent;
mod agent_pools;
mod applies;
mod audit_log;
mod changes;
mod config_file;
mod connections;
mod controls;
mod drift;
mod effective_variables;
mod events;
mod execution;
mod file_settings;
mod governance;
mod identity_keys;
pub(crate) mod interruptions;
mod limits;
mod log;
mod modules;
mod origin;
mod overrides;
mod overview;
pub(crate) mod pauses;
mod policy_sets;
mod progress;
mod remedies;
mod resource;
mod review;
mod run;
mod run_view;
mod search;
mod sse;
mod state_diff;
mod state_edit;
mod tfrun;
mod tokens;
mod upgrade;
mod users;
mod vcs;
mod working_tree;
mod workspace_access;
mod workspace_counts;
pub(crate) mod workspace_status;

use lifecycle::OrganizationPermissionSet;

use crate::compound::RUN_INCLUDES;
use crate::jsonapi::Parameter;
use crate::operation::{Action, NO_STATE_VALUES, Operation, Own, Token, Visible, get, post};

const AFTER: [Parameter; 1] = [Parameter::new(
    "after",
    "The journal position after which the stream begins, unless Last-Event-ID is set.",
)];

const OFFSET: [Parameter; 1] =
    [Parameter::new("offset", "The offset in the log, unless Last-Event-ID is set.")];

pub(crate) fn operations() -> Vec<Operation> {
    let all = vec![
        get("/api/signalbox/v1/runs/{run}/logs/{stage}/stream", Action::Read)
            .summary("Streams a log as `log` events, followed by an `end` event.")
            .parameters(&OFFSET)
            .to(log::stream),
        get("/api/signalbox/v1/runs/{run}/logs/{stage}", Action::Read)
            .summary("Reads part of a log without waiting for more output.")
            .parameters(&log::PART_PARAMETERS)
            .to(log::part),
        get("/api/signalbox/v1/runs/{run}/executions/{stage}", Action::Read)
            .summary("Reads the duration and result of each step of a stage.")
            .to(execution::show),
        get("/api/signalbox/v1/runs/{run}/apply-progress", Action::Read)
            .summary("Reads the status of each planned resource during and after an apply.")
            .parameters(&progress::PARAMETERS)
            .to(progress::show),
        get("/api/signalbox/v1/runs/{run}/events", Action::Read)
            .summary("Streams `run` events until the run reaches a final state.")
            .includes(&RUN_INCLUDES)
            .to(run::stream),
        get("/api/signalbox/v1/events", Visible)
            .summary("Streams `change` events for all visible runs and workspaces.")
            .parameters(&AFTER)
            .to(events::stream),
        get("/api/signalbox/v1/runs/{run}/upgrade", Action::Read)
            .summary("Reads the provider versions and the new lock file of a run that rehearsed an upgrade.")
            .to(upgrade::show),
        get("/api/signalbox/v1/runs/{run}/review", Action::Read)
            .summary("Reads a run's planned changes, most destructive first, without values.")
            .to(review::show),
        get("/api/signalbox/v1/runs/{run}/review/edits", Action::Read)
            .summary("Reads a plan's warnings and its distinct edits, except sensitive values.")
            .parameters(&review::EDITS_PARAMETERS)
            .to(review::edits),
        get("/api/signalbox/v1/runs/{run}/review/values", Action::Read)
            .summary("Reads the values of planned changes, except sensitive ones.")
            .parameters(&review::VALUES_PARAMETERS)
            .to(review::values),
        get("/api/signalbox/v1/organizations/{organization}/policy-sets", OrganizationPermissionSet::SEE)
            .summary("Lists the policy sets of the config file.")
            .to(policy_sets::configured),
        get("/api/signalbox/v1/organizations/{organization}/modules", OrganizationPermissionSet::SEE)
            .summary("Lists the modules of the private registry, with their versions.")
            .to(modules::list),
        get("/api/signalbox/v1/hostname-aliases", Token)
            .summary("Lists the configured hostname aliases.")
            .to(modules::hostname_aliases),
        get("/api/signalbox/v1/organizations/{organization}/agent-pools", OrganizationPermissionSet::SEE)
            .summary("Lists the agent pools of the config file and of the API, with their agents.")
            .to(agent_pools::list),
        get("/api/signalbox/v1/organizations/{organization}/overview", Visible)
            .summary("Lists what waits for the caller, what is running and queued, and what is broken, grouped by change.")
            .parameters(&overview::PARAMETERS)
            .to(overview::show)
            .internal(),
        get("/api/signalbox/v1/organizations/{organization}/workspace-counts", Visible)
            .summary("Counts the workspaces by the status of their runs.")
            .to(workspace_counts::show)
            .internal(),
        get("/api/signalbox/v1/organizations/{organization}/search", Visible)
            .summary("Searches workspaces by resource address, provider, module or engine version.")
            .parameters(&search::PARAMETERS)
            .to(search::search),
        get("/api/signalbox/v1/organizations/{organization}/applies", Visible)
            .summary("Lists the applies and state pushes of a period, newest first, even if their runs are deleted.")
            .parameters(&applies::PARAMETERS)
            .to(applies::list),
        get("/api/signalbox/v1/workspaces/{workspace}/addresses", Action::ViewState)
            .summary("Lists the addresses of all resources in the current state.")
            .conflicts()
            .unaudited(NO_STATE_VALUES)
            .to(addresses::list),
        get("/api/signalbox/v1/workspaces/{workspace}/known-addresses", Action::ViewState)
            .summary("Lists the addresses of the resources as of the last run, also with another backend.")
            .unaudited(NO_STATE_VALUES)
            .to(addresses::indexed),
        get("/api/signalbox/v1/workspaces/{workspace}/resource", Action::ViewState)
            .summary("Reads a resource's attributes, except secrets, and the runs and states that changed it.")
            .parameters(&resource::PARAMETERS)
            .to(resource::show),
        get("/api/signalbox/v1/workspaces/{workspace}/state-diff", Action::ViewState)
            .summary("Compares two state versions, without their secrets.")
            .parameters(&state_diff::PARAMETERS)
            .conflicts()
            .to(state_diff::show),
        get("/api/signalbox/v1/workspaces/{workspace}/status", Action::Read)
            .summary("Says whether a workspace is up to date, or why not.")
            .to(workspace_status::show),
        post("/api/signalbox/v1/workspaces/{workspace}/actions/pause", Action::Apply)
            .summary("Pauses auto-apply in a workspace, so that its plans wait for a person.")
            .conflicts()
            .to(pauses::pause),
        post("/api/signalbox/v1/workspaces/{workspace}/actions/resume", Action::Apply)
            .summary("Ends a workspace's pause, and lists the plans that wait. This starts no apply.")
            .to(pauses::resume),
        get("/api/signalbox/v1/workspaces/{workspace}/governance", Action::Read)
            .summary("Reads a workspace's order, approval rules, freezes and policy sets.")
            .to(governance::show),
        get("/api/signalbox/v1/workspaces/{workspace}/access", Action::Read)
            .summary("Lists the teams and tokens that have access to a workspace, and what gives it to them.")
            .to(workspace_access::list),
        get("/api/signalbox/v1/workspaces/{workspace}/permitted-users", Action::Read)
            .summary("Lists the users who may start, confirm and stop runs, or release the lock.")
            .to(governance::permitted_users),
        get("/api/signalbox/v1/runs/{run}/view", Action::Read)
            .summary("Reads a run with its checks, tasks, timeline, approvals, overrides, origin and remedies.")
            .includes(&RUN_INCLUDES)
            .to(run_view::show)
            .internal(),
        get("/api/signalbox/v1/organizations/{organization}/connections", Visible)
            .summary("Lists the VCS connections that the caller may give a workspace.")
            .to(connections::list),
        get("/api/signalbox/v1/organizations/{organization}/drift", Visible)
            .summary("Lists the last drift check of each workspace that has drift detection.")
            .parameters(&drift::PARAMETERS)
            .to(drift::list),
        get("/api/signalbox/v1/runs/{run}/origin", Action::Read)
            .summary("Reads a run's cause, commit, authors, approvers and engine.")
            .to(origin::show),
        get("/api/signalbox/v1/workspaces/{workspace}/effective-variables", Action::ReadVariables)
            .summary("Lists the variables of the next run, each with its source and what it overrides.")
            .to(effective_variables::list),
        get("/api/signalbox/v1/workspaces/{workspace}/file-settings", Action::Read)
            .summary("Reads a workspace's teams, hooks, VCS settings and schedules from the config file.")
            .to(file_settings::show),
        get("/api/signalbox/v1/workspaces/{workspace}/limits", Action::Read)
            .summary("Reads the size limit for states.")
            .to(limits::show),
        get("/api/signalbox/v1/runs/{run}/tfrun", Action::ReadPlanJson)
            .summary("Reads the run data that is passed to policies.")
            .to(tfrun::show),
        post("/api/signalbox/v1/organizations/{organization}/vcs/sync", Visible)
            .summary("Polls the repositories of the workspaces in which the caller may queue runs.")
            .to(vcs::sync),
        get("/api/signalbox/v1/organizations/{organization}/vcs/interruptions", Visible)
            .summary("Lists the workspaces that pushes do not reach, with the reason and the start.")
            .to(interruptions::list),
        get("/api/signalbox/v1/workspaces/{workspace}/vcs", Action::Read)
            .summary("Explains why pushes and pull requests did or did not start runs.")
            .conflicts()
            .to(vcs::explain),
        post("/api/signalbox/v1/workspaces/{workspace}/vcs/plan", Action::QueueRun)
            .summary("Plans a trusted pull request, or plans it again.")
            .conflicts()
            .to(vcs::plan::<false>),
        post("/api/signalbox/v1/workspaces/{workspace}/vcs/approve", Action::Apply)
            .summary("Approves one commit of an untrusted pull request, and plans it.")
            .conflicts()
            .to(vcs::plan::<true>),
        get("/api/signalbox/v1/config", OrganizationPermissionSet::OWN)
            .summary("Reads the status of the last config file reload.")
            .to(config_file::status),
        post("/api/signalbox/v1/runs/{run}/actions/confirm", Action::Apply)
            .summary(
                "Confirms a plan. The apply starts once its approval rules are met, and no freeze blocks it.",
            )
            .conflicts()
            .to(controls::confirm),
        post("/api/signalbox/v1/runs/{run}/actions/replan", Action::Discard)
            .summary("Replaces a run with one of the current code and settings. The caller must also be able to queue runs.")
            .conflicts()
            .to(controls::replan),
        post("/api/signalbox/v1/workspaces/{workspace}/actions/edit-state", Action::WriteState)
            .summary("Queues a run that shows the effect of `untaint`, `state rm` or `state mv`, and makes it once confirmed.")
            .conflicts()
            .to(state_edit::queue),
        post("/api/signalbox/v1/runs/{run}/actions/withdraw", Action::Read)
            .summary("Withdraws the caller's confirmation of a plan that still waits.")
            .conflicts()
            .to(controls::withdraw),
        post("/api/signalbox/v1/runs/{run}/actions/override", Action::Read)
            .summary("Overrides what blocks a run, by its codes. Each code needs its own permission.")
            .conflicts()
            .to(overrides::create),
        get("/api/signalbox/v1/runs/{run}/overrides", Action::Read)
            .summary("Lists a run's codes that can be overridden, with the effect of each, and whether the caller may.")
            .to(overrides::list),
        get("/api/signalbox/v1/runs/{run}/approvals", Action::Read)
            .summary("Reads who has confirmed a plan, and who still can approve it.")
            .to(controls::approvals),
        get("/api/signalbox/v1/organizations/{organization}/approvals", Visible)
            .summary("Lists the plans that wait for the caller, and for owners, those that too few people can approve.")
            .parameters(&controls::AWAITED_PARAMETERS)
            .to(controls::awaited),
        get("/api/signalbox/v1/freezes", OrganizationPermissionSet::MEMBER)
            .summary("Lists the current and future freezes of the workspaces that the caller may read.")
            .to(controls::freezes),
        post("/api/signalbox/v1/freezes", OrganizationPermissionSet::OWN)
            .summary("Stops applies from starting in some workspaces.")
            .conflicts()
            .to(controls::start_freeze),
        get("/api/signalbox/v1/freezes/applies", OrganizationPermissionSet::OWN)
            .summary("Lists the confirmed plans whose applies start when a freeze ends.")
            .parameters(&controls::APPLIES_PARAMETERS)
            .to(controls::frozen_applies),
        get("/api/signalbox/v1/freezes/started-applies", OrganizationPermissionSet::OWN)
            .summary("Lists the applies that continue in a freeze's workspaces, because they had started.")
            .parameters(&controls::STARTED_PARAMETERS)
            .to(controls::started_applies),
        post("/api/signalbox/v1/freezes/actions/end", OrganizationPermissionSet::OWN)
            .summary("Ends a freeze that a user has started.")
            .conflicts()
            .to(controls::end_freeze),
        get("/api/signalbox/v1/users", OrganizationPermissionSet::OWN)
            .summary("Lists the users, with their teams, suspensions and last activity.")
            .to(users::list),
        get("/api/signalbox/v1/users/{username}", OrganizationPermissionSet::OWN)
            .summary("Reads a user's tokens, locks and unfinished runs, and the approval rules that need them.")
            .to(users::show),
        post("/api/signalbox/v1/users/{username}/actions/suspend", OrganizationPermissionSet::OWN)
            .summary("Cuts a user off, and ends their sessions, API tokens and confirmations.")
            .conflicts()
            .to(users::suspend),
        post("/api/signalbox/v1/users/{username}/actions/resume", OrganizationPermissionSet::OWN)
            .summary("Ends a user's suspension.")
            .conflicts()
            .to(users::resume),
        get("/api/signalbox/v1/users/{username}/tokens", Own)
            .summary("Lists a user's tokens and sessions, and the shared tokens that they created. Owners may name anyone.")
            .to(tokens::of_user),
        get("/api/signalbox/v1/tokens", Token)
            .summary("Lists the tokens and sessions that the caller may revoke, with their last use.")
            .to(tokens::list),
        post("/api/signalbox/v1/organizations/{organization}/bot-tokens", Visible)
            .summary("Creates a token that reads the runs of some projects or workspaces, as far as the caller can.")
            .to(tokens::create_for_bot),
        post("/api/signalbox/v1/tokens/{token}/actions/revoke", Own)
            .summary("Revokes a token, also one of the config file, and those that were made with it.")
            .conflicts()
            .to(tokens::revoke),
        post("/api/signalbox/v1/tokens/actions/resume", OrganizationPermissionSet::OWN)
            .summary("Lets the tokens work again that a restore has held, and lists them.")
            .to(tokens::resume),
        post("/api/signalbox/v1/users/actions/unlink", OrganizationPermissionSet::OWN)
            .summary("Unlinks a user that single sign-on has created from its account, and revokes its tokens.")
            .conflicts()
            .to(users::unlink),
        post("/api/signalbox/v1/identity-keys/actions/rotate", OrganizationPermissionSet::OWN)
            .summary("Replaces the key that signs workload identity tokens, and lists the published keys.")
            .conflicts()
            .to(identity_keys::rotate),
        get("/api/signalbox/v1/config/discovery", OrganizationPermissionSet::OWN)
            .summary("Reads the last result of each workspace block with `discover`.")
            .to(config_file::discovery),
        post("/api/signalbox/v1/config/diff", OrganizationPermissionSet::OWN)
            .summary(
                "Compares the config files, or a candidate, with the running configuration. Changes nothing.",
            )
            .unaudited("changes nothing")
            .to(config_file::diff),
        get("/api/signalbox/v1/audit-log", OrganizationPermissionSet::AUDIT)
            .summary(
                "Exports a page of the audit log as JSON lines, oldest first. An empty page marks the end.",
            )
            .parameters(&audit_log::PARAMETERS)
            .conflicts()
            .to(audit_log::export),
        get("/api/signalbox/v1/audit-log/newest", OrganizationPermissionSet::AUDIT)
            .summary("Lists up to 100 entries of the audit log, newest first. An empty list marks the end.")
            .parameters(&audit_log::NEWEST_PARAMETERS)
            .to(audit_log::newest),
        get("/api/signalbox/v1/audit-log/sentences", OrganizationPermissionSet::AUDIT)
            .summary("Searches the audit log, and words up to 100 entries as sentences, newest first.")
            .parameters(&audit_log::search::PARAMETERS)
            .to(audit_log::search::list)
            .internal(),
    ];
    all.into_iter()
        .chain(changes::operations())
        .chain(working_tree::operations())
        .chain(agent::operations())
        .map(|operation| operation.with_group("Extensions"))
        .collect()
}
