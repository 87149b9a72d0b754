//! What the dialect lacks, under `/api/signalbox/v1`: streams over SSE, a plan for who decides about it, and the run
//! as policies see it.

mod addresses;
mod agent;
mod agent_pools;
mod audit_log;
mod changes;
mod config_file;
mod effective_variables;
mod events;
mod execution;
mod file_settings;
mod limits;
mod log;
mod modules;
mod policy_sets;
mod review;
mod run;
mod search;
mod sse;
mod tfrun;
mod vcs;
mod workspace_counts;
mod workspace_notices;

use lifecycle::OrganizationRights;

use crate::compound::RUN_INCLUDES;
use crate::jsonapi::Parameter;
use crate::operation::{Action, NO_STATE_VALUES, Operation, Token, Visible, get, post};

const AFTER: [Parameter; 1] = [Parameter::new(
    "after",
    "The journal position after which the stream begins, unless Last-Event-ID is set.",
)];

const OFFSET: [Parameter; 1] =
    [Parameter::new("offset", "The offset in the log, unless Last-Event-ID is set.")];

pub(crate) fn operations() -> Vec<Operation> {
    let all = vec![
        get("/api/signalbox/v1/runs/{run}/logs/{stage}/stream", Action::Read)
            .says("Follows a log: log events, then end.")
            .parameters(&OFFSET)
            .to(log::stream),
        get("/api/signalbox/v1/runs/{run}/logs/{stage}", Action::Read)
            .says("Reads a part of a log as it is now.")
            .parameters(&log::OF_PART)
            .to(log::part),
        get("/api/signalbox/v1/runs/{run}/executions/{stage}", Action::Read)
            .says("Reads the duration and result of each step of a stage.")
            .to(execution::show),
        get("/api/signalbox/v1/runs/{run}/events", Action::Read)
            .says("Follows a run: run events, the last is final.")
            .includes(&RUN_INCLUDES)
            .to(run::stream),
        get("/api/signalbox/v1/events", Visible)
            .says("Follows all changes: change events.")
            .parameters(&AFTER)
            .to(events::stream),
        get("/api/signalbox/v1/runs/{run}/review", Action::Read)
            .says("Reads a run's planned changes, most destructive first, without values.")
            .to(review::show),
        get("/api/signalbox/v1/runs/{run}/review/values", Action::Read)
            .says("Reads the values of planned changes, except sensitive ones.")
            .parameters(&review::OF_VALUES)
            .to(review::values),
        get("/api/signalbox/v1/organizations/{organization}/policy-sets", OrganizationRights::SEE)
            .says("Lists the policy sets of the config file.")
            .to(policy_sets::configured),
        get("/api/signalbox/v1/organizations/{organization}/modules", OrganizationRights::SEE)
            .says("Lists the modules of the private registry, with their versions.")
            .to(modules::list),
        get("/api/signalbox/v1/hostname-aliases", Token)
            .says("Lists the configured hostname aliases.")
            .to(modules::hostname_aliases),
        get("/api/signalbox/v1/organizations/{organization}/agent-pools", OrganizationRights::SEE)
            .says("Lists the agent pools of the config file and of the API, with their agents.")
            .to(agent_pools::list),
        get("/api/signalbox/v1/organizations/{organization}/workspace-counts", Visible)
            .says("Counts the workspaces by the status of their runs.")
            .to(workspace_counts::show),
        get("/api/signalbox/v1/organizations/{organization}/workspace-notices", Visible)
            .says("Lists the workspaces that are held, or were removed and still have resources.")
            .to(workspace_notices::list),
        get("/api/signalbox/v1/organizations/{organization}/search", Visible)
            .says("Finds the workspaces that hold a resource, or use a provider, a module or an engine version.")
            .parameters(&search::PARAMETERS)
            .to(search::search),
        get("/api/signalbox/v1/workspaces/{workspace}/addresses", Action::ReadState)
            .says("Lists the addresses of all resources in the current state.")
            .conflicts()
            .unaudited(NO_STATE_VALUES)
            .to(addresses::list),
        get("/api/signalbox/v1/workspaces/{workspace}/effective-variables", Action::ReadVariables)
            .says("Lists the variables of the next run, each with its source and what it overrides.")
            .to(effective_variables::list),
        get("/api/signalbox/v1/workspaces/{workspace}/file-settings", Action::Read)
            .says("Reads the teams, hooks, VCS settings and schedules that the config file gives a workspace.")
            .to(file_settings::show),
        get("/api/signalbox/v1/workspaces/{workspace}/limits", Action::Read)
            .says("Reads the size limit for states.")
            .to(limits::show),
        get("/api/signalbox/v1/runs/{run}/tfrun", Action::ReadPlanJson)
            .says("Reads a run as policies see it.")
            .to(tfrun::show),
        post("/api/signalbox/v1/organizations/{organization}/vcs/sync", Visible)
            .says("Polls the repositories of the workspaces in which the caller may queue runs.")
            .to(vcs::sync),
        get("/api/signalbox/v1/workspaces/{workspace}/vcs", Action::Read)
            .says("Explains why pushes and pull requests did or did not start runs.")
            .conflicts()
            .to(vcs::explain),
        post("/api/signalbox/v1/workspaces/{workspace}/vcs/plan", Action::QueueRun)
            .says("Plans a trusted pull request, or plans it again.")
            .conflicts()
            .to(vcs::plan::<false>),
        post("/api/signalbox/v1/workspaces/{workspace}/vcs/approve", Action::Apply)
            .says("Approves one commit of an untrusted pull request, and plans it.")
            .conflicts()
            .to(vcs::plan::<true>),
        get("/api/signalbox/v1/config", OrganizationRights::OWN)
            .says("Reads whether the last reload of the config file was rejected.")
            .to(config_file::status),
        post("/api/signalbox/v1/config/diff", OrganizationRights::OWN)
            .says(
                "Compares the config files, or a candidate, with the running configuration. Changes nothing.",
            )
            .unaudited("changes nothing")
            .to(config_file::diff),
        get("/api/signalbox/v1/audit-log", OrganizationRights::OWN)
            .says("Exports a page of the audit log as JSON lines, oldest first. An empty page marks the end.")
            .parameters(&audit_log::PARAMETERS)
            .conflicts()
            .to(audit_log::export),
    ];
    all.into_iter()
        .chain(changes::operations())
        .chain(agent::operations())
        .map(|operation| operation.of_group("Extensions"))
        .collect()
}
