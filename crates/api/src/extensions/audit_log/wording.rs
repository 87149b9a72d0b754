//! The words for each action of the audit log.
//!
//! In a template, `{ws}` stands for the names of the entry's records whose IDs start with `ws-`. [`super::sentence`] knows the other
//! placeholders. A part in brackets is left out if one of its placeholders has no value.

use wire::AuditTopic::{
    self, Access, Approvals, ConfigFile, Freezes, Overrides, Reads, Runs, Settings, State, Variables,
};

/// Actions with their own words. A route is written without its prefix and variables, and matches if it ends that way.
const ACTIONS: &[(&str, AuditTopic, &str)] = &[
    ("POST runs/actions/apply", Approvals, "{confirmed} {run}[ in {ws}]"),
    (
        "POST runs/actions/confirm",
        Approvals,
        "{confirmed} {run}[ in {ws}][, overriding a freeze: {override-freeze}]",
    ),
    ("run.review", Approvals, "approved {run}[ in {ws}] by a review of its pull request"),
    ("POST runs/actions/withdraw", Approvals, "withdrew their confirmation of {run}[ in {ws}]"),
    ("POST vcs/approve", Approvals, "approved an untrusted pull request for a plan[ in {ws}]"),
    ("POST vcs/plan", Runs, "asked for a plan of a pull request[ in {ws}]"),
    ("POST organizations/working-tree/plans", Runs, "planned the edits of a working tree"),
    ("POST vcs/sync", Runs, "had the repositories polled"),
    ("POST runs", Runs, "queued {run}[ in {ws}]"),
    ("POST runs/actions/discard", Runs, "discarded {run}[ in {ws}]"),
    ("POST runs/actions/cancel", Runs, "canceled {run}[ in {ws}]"),
    ("POST runs/actions/force-cancel", Runs, "force-canceled {run}[ in {ws}]"),
    ("POST runs/actions/replan", Runs, "had {run} planned again[ in {ws}]"),
    ("POST changes/actions/undo", Runs, "asked to undo {run}[ in {ws}]"),
    ("POST actions/edit-state", State, "asked to repair the state[ of {ws}][ in {run}][: {command}]"),
    ("POST runs/comments", Runs, "commented on {run}[ in {ws}]"),
    ("POST actions/assess", Runs, "started a drift check[ of {ws}]"),
    ("POST workspaces/configuration-versions", Runs, "began to upload a configuration[ to {ws}]"),
    ("PUT configuration-versions/content", Runs, "stored a configuration[ in {ws}]"),
    ("POST configuration-versions/actions/archive", Runs, "archived a configuration[ of {ws}]"),
    ("PATCH task-results/callback", Runs, "reported its result[ for {run}][ in {ws}]"),
    ("POST plan-exports", Reads, "exported the plan of {run}[ in {ws}]"),
    ("DELETE plan-exports", Runs, "deleted the export of a plan[ in {ws}]"),
    ("POST runs/actions/override", Overrides, "overrode {codes} for {run}[ in {ws}][: {reason}]"),
    ("POST runs/actions/force-execute", Overrides, "moved {run} ahead of the queue[ in {ws}]"),
    (
        "POST runs/actions/release",
        Overrides,
        "let {run} go ahead of the workspaces that it waited for[ in {ws}]",
    ),
    ("POST runs/actions/waive", Overrides, "waived the failed plan of {run}[ in {ws}][: {reason}]"),
    ("POST policy-checks/actions/override", Overrides, "overrode the failed policies of {run}[ in {ws}]"),
    ("POST task-stages/actions/override", Overrides, "overrode the failed checks of {run}[ in {ws}]"),
    ("POST freezes", Freezes, "started a freeze[: {reason}]"),
    ("POST freezes/actions/end", Freezes, "ended a freeze"),
    ("POST actions/lock", Freezes, "locked {ws}[: {reason}]"),
    ("POST actions/unlock", Freezes, "unlocked {ws}"),
    ("POST actions/force-unlock", Freezes, "force-unlocked {ws}"),
    ("POST workspaces/state-versions", State, "pushed a state[ to {ws}]"),
    ("PATCH workspaces/state-versions", State, "rolled back the state[ of {ws}]"),
    ("PUT state-versions/state", State, "stored a state[ in {ws}]"),
    ("PUT state-versions/json-state", State, "stored the JSON form of a state[ in {ws}]"),
    (
        "POST state-versions/actions/soft_delete_backing_data",
        State,
        "marked an earlier state for deletion[ in {ws}]",
    ),
    (
        "POST state-versions/actions/restore_backing_data",
        State,
        "restored an earlier state from deletion[ in {ws}]",
    ),
    (
        "POST state-versions/actions/permanently_delete_backing_data",
        State,
        "deleted an earlier state for good[ in {ws}]",
    ),
    ("POST actions/soft_delete_backing_data", Runs, "marked a configuration for deletion[ in {ws}]"),
    ("POST actions/restore_backing_data", Runs, "restored a configuration from deletion[ in {ws}]"),
    ("POST actions/permanently_delete_backing_data", Runs, "deleted a configuration for good[ in {ws}]"),
    ("* relationships/remote-state-consumers", State, "changed who may read the state[, for {ws}]"),
    ("GET download", Reads, "downloaded {download}[ of {ws}]"),
    ("GET json-download", Reads, "downloaded the state[ of {ws}] as JSON"),
    ("GET json-output", Reads, "read an unredacted plan[ of {ws}]"),
    ("GET tfrun", Reads, "read the policy data of {run}[ in {ws}]"),
    ("GET state-version-outputs", Reads, "read an output[ of {ws}]"),
    ("GET workspaces/state-diff", Reads, "compared two states[ of {ws}]"),
    ("GET workspaces/resource", Reads, "read a resource[ of {ws}]"),
    ("POST varsets/relationships/workspaces", Variables, "added the variable set {varset}[ to {ws}]"),
    ("DELETE varsets/relationships/workspaces", Variables, "removed the variable set {varset}[ from {ws}]"),
    (
        "POST varsets/relationships/projects",
        Variables,
        "added the variable set {varset}[ to the project {prj}]",
    ),
    (
        "DELETE varsets/relationships/projects",
        Variables,
        "removed the variable set {varset}[ from the project {prj}]",
    ),
    ("POST users/authentication-tokens", Access, "{signed-in}"),
    ("POST teams/authentication-tokens", Access, "created a token for the team {team}"),
    ("POST teams/authentication-token", Access, "replaced the tokens of the team {team}"),
    ("DELETE teams/authentication-token", Access, "revoked the tokens of the team {team}"),
    (
        "POST organizations/authentication-token",
        Access,
        "replaced the token of the organization {organization}",
    ),
    (
        "DELETE organizations/authentication-token",
        Access,
        "revoked the token of the organization {organization}",
    ),
    ("POST agent-pools/authentication-tokens", Access, "created a token for the agent pool {apool}"),
    ("DELETE authentication-tokens", Access, "revoked a token[ of {holder}]"),
    ("POST tokens/actions/revoke", Access, "revoked the token {token}"),
    ("POST tokens/actions/resume", Access, "resumed the tokens that a restore had held"),
    ("POST users/actions/suspend", Access, "suspended {username}"),
    ("POST users/actions/resume", Access, "resumed {username}"),
    ("POST users/actions/unlink", Access, "asked to unlink a user from single sign-on"),
    ("POST identity-keys/actions/rotate", Access, "rotated the key that signs workload identity tokens"),
    ("PATCH account/update", Access, "saved their account"),
    ("POST teams/relationships/users", Access, "added {members} to the team {team}"),
    ("DELETE teams/relationships/users", Access, "removed {members} from the team {team}"),
    ("POST teams/relationships/organization-memberships", Access, "added members to the team {team}"),
    ("DELETE teams/relationships/organization-memberships", Access, "removed members from the team {team}"),
    (
        "POST organizations/organization-memberships",
        Access,
        "invited {ou} to the organization {organization}",
    ),
    ("DELETE organization-memberships", Access, "removed a member from an organization"),
    ("POST team-workspaces", Access, "gave the team {team}[ {access}] access to {ws}"),
    (
        "PATCH team-workspaces",
        Access,
        "changed the access of the team {team} to {ws}[, which is now {access}]",
    ),
    ("DELETE team-workspaces", Access, "ended the access of the team {team} to {ws}"),
    ("POST team-projects", Access, "gave the team {team}[ {access}] access to the project {prj}"),
    ("PATCH team-projects", Access, "changed the access of the team {team} to the project {prj}"),
    ("DELETE team-projects", Access, "ended the access of the team {team} to the project {prj}"),
    ("oidc.sign-in", Access, "signed in with single sign-on"),
    ("oidc.teams", Access, "got their teams from single sign-on[: {team}]"),
    ("state.propose", Access, "asked to replace the state of {block}"),
    ("state.refuse", Access, "unlocked {block}, after a rule or a freeze had refused Terraform's state"),
    ("oidc.unlink", Access, "unlinked {block} from single sign-on"),
    ("user.remove", Access, "ended the access of {block}"),
    ("user.reuse-name", Access, "gave the name {block} to another person"),
    ("user.replace-credential", Access, "replaced a token or the address of {block}"),
    ("config.load", ConfigFile, "was loaded at a start of the daemon"),
    ("config.reload", ConfigFile, "was reloaded"),
    ("config.reject", ConfigFile, "was rejected, so that the previous one stays in effect"),
    ("config.add", ConfigFile, "added {address}"),
    ("config.change", ConfigFile, "changed {address}[: {attributes}]"),
    ("config.remove", ConfigFile, "removed {address}"),
    ("POST actions/safe-delete", Settings, "deleted the workspace {ws}"),
    ("POST projects/relationships/workspaces", Settings, "moved {ws} to the project {prj}"),
    ("* tag-bindings", Settings, "changed the tags[ of {ws}][ of the project {prj}]"),
    ("* tags", Settings, "changed the tags[ of {ws}]"),
    ("POST tags/relationships/workspaces", Settings, "changed the tags[ of {ws}]"),
    ("PATCH relationships/ssh-key", Settings, "changed the SSH key of {ws}"),
    ("POST notification-configurations/actions/enable", Settings, "enabled the notification {nc}[ of {ws}]"),
    ("POST notification-configurations/actions/verify", Settings, "tested the notification {nc}[ of {ws}]"),
    ("POST workspaces/tasks", Settings, "attached the run task {task} to {ws}"),
    ("PATCH workspaces/tasks", Settings, "changed a run task of {ws}"),
    ("DELETE workspaces/tasks", Settings, "detached a run task from {ws}"),
    ("PUT policies/upload", Settings, "uploaded the code of the policy {pol}"),
    ("POST policy-sets/versions", Settings, "began to upload a version of the policy set {polset}"),
    ("PUT policy-set-versions/content", Settings, "stored a version of a policy set"),
    ("* policy-sets/relationships/policies", Settings, "changed the policies of the policy set {polset}"),
    (
        "* policy-sets/relationships/workspaces",
        Settings,
        "changed where the policy set {polset} applies[: {ws}]",
    ),
    (
        "* policy-sets/relationships/workspace-exclusions",
        Settings,
        "changed where the policy set {polset} applies[: {ws}]",
    ),
    (
        "* policy-sets/relationships/projects",
        Settings,
        "changed where the policy set {polset} applies[: {prj}]",
    ),
    (
        "* policy-sets/relationships/project-exclusions",
        Settings,
        "changed where the policy set {polset} applies[: {prj}]",
    ),
];

/// What the other routes create, change and delete, by their last segment.
const RECORDS: &[(&str, AuditTopic, &str)] = &[
    ("vars", Variables, "the[ {sensitive}] variable {var}[ of {ws}][ of the variable set {varset}]"),
    ("varsets", Variables, "the variable set {varset}"),
    ("teams", Access, "the team {team}"),
    ("organizations", Settings, "the organization[ {org}]"),
    ("projects", Settings, "the project {prj}"),
    ("workspaces", Settings, "the workspace {ws}"),
    ("reserved-tag-keys", Settings, "the reserved tag key {rtk}"),
    ("run-triggers", Settings, "a run trigger[ of {ws}]"),
    ("tasks", Settings, "the run task {task}"),
    ("notification-configurations", Settings, "the notification {nc}[ of {ws}]"),
    ("ssh-keys", Settings, "the SSH key {sshkey}"),
    ("oauth-clients", Settings, "the VCS connection {oc}"),
    ("oauth-tokens", Settings, "a VCS connection"),
    ("agent-pools", Settings, "the agent pool {apool}"),
    ("policies", Settings, "the policy {pol}"),
    ("policy-sets", Settings, "the policy set {polset}"),
    ("parameters", Settings, "the parameter {var} of the policy set {polset}"),
];

/// The topic and the template of an action. `None` for one that this release does not know.
pub(super) fn of(action: &str) -> Option<(AuditTopic, String)> {
    let (method, route) = action.split_once(' ').unwrap_or(("", action));
    let segments = Vec::from_iter(route.split('/').filter(|segment| !segment.starts_with('{')));
    let is_match = |(pattern, ..): &&(&str, AuditTopic, &str)| {
        let (own_method, end) = pattern.split_once(' ').unwrap_or(("", pattern));
        (own_method == method || own_method == "*") && segments.ends_with(&Vec::from_iter(end.split('/')))
    };
    if let Some((_, topic, template)) = ACTIONS.iter().find(is_match) {
        return Some((*topic, (*template).to_owned()));
    }
    let (_, topic, record) = RECORDS.iter().find(|(segment, ..)| segments.last() == Some(segment))?;
    let template = match method {
        "POST" => format!("created {record}"),
        "PATCH" if *topic == Variables => format!("changed {record}"),
        "PATCH" => format!("changed {record}[: {{attributes}}]"),
        "DELETE" => format!("deleted {record}"),
        _ => return None,
    };
    Some((*topic, template))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Audit, operations};

    #[test]
    fn every_audited_operation_has_words() {
        let audited = operations().into_iter().filter(|operation| operation.audit == Audit::Recorded);
        let actions = audited.map(|operation| format!("{} {}", operation.method, operation.path));
        let lines = actions.map(|action| match of(&action) {
            Some((topic, template)) => format!("{action}\n    {topic:?}: {template}\n"),
            None => panic!("{action} has no words"),
        });

        insta::assert_snapshot!(String::from_iter(lines));
    }
}
