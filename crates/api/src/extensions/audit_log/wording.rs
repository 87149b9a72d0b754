//! The words for each action of the audit log.
//!
//! A template is filled from its entry alone. A part in brackets is left out if one of its placeholders has no value, as in an
//! entry of an earlier release. `{a|b}` takes the first that has one.
//!
//! | Placeholder | Value |
//! |---|---|
//! | `{ws}` | The names of the records whose IDs start with `ws-` |
//! | `{first:ws}`, `{rest:ws}` | The first of them, and the others |
//! | `{new:ws}` | The name that the request gave it, if that is another |
//! | `{fact:NAME}` | A fact. `code:`, `words:` and `quote:` style it, and `who:` reads it as principals |
//! | `{path:NAME}` | A variable of the route |
//! | `{or:WORDS}` | These words |
//!
//! [`super::sentence`] knows a few more.

use wire::AuditTopic::{
    self, Access, Approvals, ConfigFile, Freezes, Overrides, Reads, Runs, Settings, State, Variables,
};

/// Actions with their own words. A route is written without its prefix and variables, and matches if it ends that way.
const ACTIONS: &[(&str, AuditTopic, &str)] = &[
    ("POST runs/actions/apply", Approvals, "{confirmed} {run}[ in {ws}]"),
    (
        "POST runs/actions/confirm",
        Approvals,
        "{confirmed} {run}[ in {ws}][, overriding {words:overridden}][, despite a freeze: {quote:override-freeze}]",
    ),
    ("run.auto-apply", Approvals, "started to auto-apply {run}[ in {ws}][, queued by {who:queued-by}]"),
    ("run.apply", Runs, "started to apply {run}[ in {ws}][, confirmed by {who:confirmed-by}]"),
    ("run.flag", Runs, "stopped the change of {run}[ in {ws}], so that later plans wait for a person"),
    ("run.review", Approvals, "approved {run}[ in {ws}] by a review of pull request {fact:pull-requests}"),
    ("POST runs/actions/withdraw", Approvals, "withdrew their confirmation of {run}[ in {ws}]"),
    (
        "POST vcs/approve",
        Approvals,
        "approved the untrusted pull request[ {fact:number|fact:pull-request}] for a plan[ in {ws}]",
    ),
    (
        "POST vcs/plan",
        Runs,
        "asked for a plan of the pull request[ {fact:number|fact:pull-request}][ in {ws}]",
    ),
    ("POST organizations/working-tree/plans", Runs, "planned the edits of a working tree[ in {ws}]"),
    ("POST vcs/sync", Runs, "had the repositories of {path:organization} polled"),
    ("POST runs", Runs, "queued {run}[ in {ws}]"),
    ("POST runs/actions/discard", Runs, "discarded {run}[ in {ws}]"),
    ("POST runs/actions/cancel", Runs, "canceled {run}[ in {ws}]"),
    ("POST runs/actions/force-cancel", Runs, "force-canceled {run}[ in {ws}]"),
    ("POST runs/actions/replan", Runs, "had {run} planned again[ in {ws}]"),
    ("POST changes/actions/undo", Runs, "asked to undo {run}[ in {ws}]"),
    ("POST actions/edit-state", State, "asked to repair the state[ of {ws}][ in {run}]"),
    ("POST runs/comments", Runs, "commented on {run}[ in {ws}]"),
    ("POST actions/assess", Runs, "started a drift check[ of {ws}]"),
    ("POST workspaces/configuration-versions", Runs, "began to upload a configuration[ to {ws}]"),
    ("PUT configuration-versions/content", Runs, "stored a configuration[ in {ws}]"),
    ("configuration.reject", Runs, "was refused as a configuration[ of {ws}]"),
    ("workspace.cancel-runs", Runs, "canceled the unfinished runs[ of {ws}] to prepare a deletion"),
    ("POST configuration-versions/actions/archive", Runs, "archived the configuration {cv}[ of {ws}]"),
    ("PATCH task-results/callback", Runs, "reported its result[ for {run}][ in {ws}]"),
    ("POST plan-exports", Reads, "exported the plan of {run}[ in {ws}]"),
    ("DELETE plan-exports", Runs, "deleted the exported plan of {run}[ in {ws}]"),
    (
        "POST runs/actions/override",
        Overrides,
        "overrode {code:codes|or:the failed policies}[ ({words:overridden})] for {run}[ in {ws}][: {quote:reason}]",
    ),
    ("POST runs/actions/force-execute", Overrides, "moved {run} ahead of the queue[ in {ws}]"),
    // Only stored entries have these two routes.
    (
        "POST runs/actions/release",
        Overrides,
        "let {run} go ahead of the workspaces that it waited for[ in {ws}]",
    ),
    ("POST runs/actions/waive", Overrides, "waived the failed plan of {run}[ in {ws}][: {quote:reason}]"),
    ("POST policy-checks/actions/override", Overrides, "overrode the failed policies of {run}[ in {ws}]"),
    ("POST task-stages/actions/override", Overrides, "overrode the failed checks of {run}[ in {ws}]"),
    (
        "POST freezes",
        Freezes,
        "started a freeze[ ({fact:name})][ of {fact:workspaces}][, covering the project {fact:projects}][ until {words:until}][: {quote:reason}]",
    ),
    (
        "POST freezes/actions/end",
        Freezes,
        "ended a freeze[ ({fact:name})][ of {fact:workspaces}][, covering the project {fact:projects}][: {quote:reason}]",
    ),
    ("POST workspaces/actions/pause", Freezes, "paused auto-apply[ in {ws}][: {quote:reason}]"),
    ("POST workspaces/actions/resume", Freezes, "resumed auto-apply[ in {ws}]"),
    ("POST actions/lock", Freezes, "locked {ws}[: {quote:reason}]"),
    ("POST actions/unlock", Freezes, "unlocked {ws}"),
    ("POST actions/force-unlock", Freezes, "force-unlocked {ws}"),
    ("POST workspaces/state-versions", State, "pushed a state[ to {ws}]"),
    ("PATCH workspaces/state-versions", State, "rolled back the state[ of {ws}][ to {first:sv}]"),
    ("PUT state-versions/state", State, "stored a state[ in {ws}]"),
    ("PUT state-versions/json-state", State, "stored the JSON form of a state[ in {ws}]"),
    (
        "POST state-versions/actions/soft_delete_backing_data",
        State,
        "marked the state {sv} for deletion[ in {ws}]",
    ),
    (
        "POST state-versions/actions/restore_backing_data",
        State,
        "restored the state {sv} from deletion[ in {ws}]",
    ),
    (
        "POST state-versions/actions/permanently_delete_backing_data",
        State,
        "deleted the state {sv} for good[ in {ws}]",
    ),
    ("POST actions/soft_delete_backing_data", Runs, "marked the configuration {cv} for deletion[ in {ws}]"),
    ("POST actions/restore_backing_data", Runs, "restored the configuration {cv} from deletion[ in {ws}]"),
    (
        "POST actions/permanently_delete_backing_data",
        Runs,
        "deleted the configuration {cv} for good[ in {ws}]",
    ),
    ("POST relationships/remote-state-consumers", State, "shared the state of {first:ws}[ with {rest:ws}]"),
    (
        "DELETE relationships/remote-state-consumers",
        State,
        "stopped sharing the state of {first:ws}[ with {rest:ws}]",
    ),
    (
        "PATCH relationships/remote-state-consumers",
        State,
        "shared the state of {first:ws} with {rest:ws|or:itself} only",
    ),
    ("GET plan-exports/download", Reads, "downloaded the exported plan of {run}[ in {ws}]"),
    ("GET download", Reads, "downloaded the state[ of {ws}]"),
    ("GET json-download", Reads, "downloaded the state[ of {ws}] as JSON"),
    ("GET json-output", Reads, "read the unredacted plan of {run}[ in {ws}]"),
    ("GET tfrun", Reads, "read the policy data of {run}[ in {ws}]"),
    ("GET state-version-outputs", Reads, "read an output[ ({code:output})][ of {ws}]"),
    ("GET workspaces/state-diff", Reads, "compared two states[ of {ws}]"),
    ("GET workspaces/resource", Reads, "read {code:address|or:a resource}[ of {ws}]"),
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
    ("POST users/authentication-tokens", Access, "{signed-in|or:signed in or created an API token}"),
    (
        "POST organizations/bot-tokens",
        Access,
        "created the bot token {fact:name}[, for the project {fact:projects}][, for {fact:workspaces}]",
    ),
    ("POST teams/authentication-tokens", Access, "created a token for the team {team}"),
    ("POST teams/authentication-token", Access, "replaced the tokens of the team {team}"),
    ("DELETE teams/authentication-token", Access, "revoked the tokens of the team {team}"),
    (
        "POST organizations/authentication-token",
        Access,
        "replaced the token of the organization {path:organization}",
    ),
    (
        "DELETE organizations/authentication-token",
        Access,
        "revoked the token of the organization {path:organization}",
    ),
    ("POST agent-pools/authentication-tokens", Access, "created a token for the agent pool {apool}"),
    ("DELETE authentication-tokens", Access, "revoked the {session|or:token} {token}[ of {holder}]"),
    (
        "POST tokens/actions/revoke",
        Access,
        "revoked the {session|or:token} {path:token}[ of {who:holder|holder}]",
    ),
    ("POST tokens/actions/resume", Access, "resumed the tokens that a restore had held[: {fact:tokens}]"),
    ("POST users/actions/suspend", Access, "suspended {who:user|path:username}"),
    ("POST users/actions/resume", Access, "resumed {who:user|path:username}"),
    ("POST users/actions/unlink", Access, "asked to unlink {fact:name|or:a user} from single sign-on"),
    ("POST identity-keys/actions/rotate", Access, "rotated the key that signs workload identity tokens"),
    ("PATCH account/update", Access, "saved their account"),
    ("POST teams/relationships/users", Access, "added {who:members|related|or:no one} to the team {team}"),
    (
        "DELETE teams/relationships/users",
        Access,
        "removed {who:members|related|or:no one} from the team {team}",
    ),
    (
        "POST teams/relationships/organization-memberships",
        Access,
        "added {who:members|related|or:no one} to the team {team}",
    ),
    (
        "DELETE teams/relationships/organization-memberships",
        Access,
        "removed {who:members|related|or:no one} from the team {team}",
    ),
    (
        "POST organizations/organization-memberships",
        Access,
        "invited {ou} to the organization {path:organization}[ and the team {team}]",
    ),
    (
        "DELETE organization-memberships",
        Access,
        "removed {who:members|ou} from the organization[ {fact:organization}]",
    ),
    ("POST team-workspaces", Access, "gave the team {team}[ {fact:access}] access to {ws}"),
    (
        "PATCH team-workspaces",
        Access,
        "changed the access of the team {team} to {ws}[, which is now {fact:access}]",
    ),
    ("DELETE team-workspaces", Access, "ended the access of the team {team} to {ws}"),
    ("POST team-projects", Access, "gave the team {team}[ {fact:access}] access to the project {prj}"),
    (
        "PATCH team-projects",
        Access,
        "changed the access of the team {team} to the project {prj}[, which is now {fact:access}]",
    ),
    ("DELETE team-projects", Access, "ended the access of the team {team} to the project {prj}"),
    ("oidc.sign-in", Access, "signed in with single sign-on"),
    (
        "oidc.teams",
        Access,
        "got their teams from single sign-on[; joined {teams-joined}][; left {teams-left}]",
    ),
    ("state.propose", Access, "asked to replace the state of {block}"),
    ("state.refuse", Access, "unlocked {block}, after a rule or a freeze had refused Terraform's state"),
    ("oidc.unlink", Access, "unlinked {user} from single sign-on"),
    ("user.remove", Access, "ended the access of {user}"),
    ("user.reuse-name", Access, "gave the name {block} to another person"),
    ("user.replace-credential", Access, "replaced a token or the address of {user}"),
    (
        "storage.restore",
        Settings,
        "was restored from a backup[ of {fact:taken-at}], so any entries since then are lost",
    ),
    ("storage.adopt", Settings, "adopted a database, which may lack its last entries"),
    ("config.load", ConfigFile, "was loaded at a start of the daemon"),
    ("config.reload", ConfigFile, "was reloaded"),
    ("config.reject", ConfigFile, "was rejected, so that the previous one stays in effect"),
    (
        "config.add",
        ConfigFile,
        "added {address}[, renamed from {fact:renamed_from}][; {who:joined} joined][; {who:left} left]",
    ),
    (
        "config.change",
        ConfigFile,
        "changed {address}[, renamed from {fact:renamed_from}][: {attributes}][; {who:joined} joined][; {who:left} left]",
    ),
    ("discovery.add", ConfigFile, "added {address}[ at commit {code:commit}]"),
    ("discovery.change", ConfigFile, "changed {address}[ at commit {code:commit}][: {attributes}]"),
    ("discovery.remove", ConfigFile, "removed {address}[ at commit {code:commit}]"),
    ("config.remove", ConfigFile, "removed {address}[; {who:joined} joined][; {who:left} left]"),
    (
        "request.fail",
        Settings,
        "got an error for {target}, so the preceding entry of that request took effect in part at most",
    ),
    ("POST actions/safe-delete", Settings, "deleted the workspace {ws}"),
    ("POST projects/relationships/workspaces", Settings, "moved {ws} to the project {prj}"),
    ("POST tag-bindings", Settings, "added to the tags[ of {ws}][ of the project {prj}][: {code:tags}]"),
    ("PATCH tag-bindings", Settings, "replaced the tags[ of {ws}][ of the project {prj}][ with {code:tags}]"),
    (
        "DELETE organizations/tags",
        Settings,
        "removed {code:tags|or:tags} from every workspace of {path:organization}",
    ),
    ("DELETE tags", Settings, "removed from the tags of {ws}[: {code:tags}]"),
    ("POST tags", Settings, "added to the tags of {ws}[: {code:tags}]"),
    ("POST tags/relationships/workspaces", Settings, "added to the tags[ of {ws}][: {code:tags}]"),
    ("PATCH relationships/ssh-key", Settings, "changed the SSH key of {ws}[ to {fact:ssh-key}]"),
    (
        "POST notification-configurations/actions/enable",
        Settings,
        "enabled the notification {nc}[ of {ws}][ of the project {prj}]",
    ),
    (
        "POST notification-configurations/actions/verify",
        Settings,
        "tested the notification {nc}[ of {ws}][ of the project {prj}]",
    ),
    (
        "notification.disable",
        Settings,
        "disabled the notification {nc}[ of {ws}], because the workspace left its project",
    ),
    (
        "notification.test-failed",
        Settings,
        "sent a test message for the notification {nc|fact:name}[ of {ws}][ of the project {prj}]; it was not accepted, and nothing changed",
    ),
    ("POST workspaces/tasks", Settings, "attached the run task {task} to {ws}"),
    ("PATCH workspaces/tasks", Settings, "changed the run task[ {task}] of {ws}[: {attributes}]"),
    ("DELETE workspaces/tasks", Settings, "detached the run task[ {task}] from {ws}"),
    ("POST run-triggers", Settings, "created a run trigger of {first:ws}[, after each apply in {rest:ws}]"),
    ("DELETE run-triggers", Settings, "deleted a run trigger of {first:ws}[, after each apply in {rest:ws}]"),
    ("DELETE oauth-tokens", Settings, "deleted the VCS connection {oc|ot}"),
    ("DELETE organizations", Settings, "deleted the organization {path:organization}[, with {ws}]"),
    (
        "POST varsets",
        Variables,
        "created the variable set {varset}[, for the project {prj}][, for {ws}][, with the variable {var}]",
    ),
    ("PUT policies/upload", Settings, "uploaded the code of the policy {pol}"),
    ("POST policy-sets/versions", Settings, "began to upload a version of the policy set {polset}"),
    ("PUT policy-set-versions/content", Settings, "stored a version of the policy set {polset}"),
    (
        "POST policy-sets/relationships/policies",
        Settings,
        "added {pol|or:nothing} to the policy set {polset}",
    ),
    (
        "DELETE policy-sets/relationships/policies",
        Settings,
        "removed {pol|or:nothing} from the policy set {polset}",
    ),
    ("POST policy-sets/relationships/workspaces", Settings, "applied the policy set {polset}[ to {ws}]"),
    ("DELETE policy-sets/relationships/workspaces", Settings, "withdrew the policy set {polset}[ from {ws}]"),
    (
        "POST policy-sets/relationships/workspace-exclusions",
        Settings,
        "added an exemption from the policy set {polset}[ for {ws}]",
    ),
    (
        "DELETE policy-sets/relationships/workspace-exclusions",
        Settings,
        "ended an exemption from the policy set {polset}[ for {ws}]",
    ),
    (
        "POST policy-sets/relationships/projects",
        Settings,
        "applied the policy set {polset}[ to the project {prj}]",
    ),
    (
        "DELETE policy-sets/relationships/projects",
        Settings,
        "withdrew the policy set {polset}[ from the project {prj}]",
    ),
    (
        "POST policy-sets/relationships/project-exclusions",
        Settings,
        "added an exemption from the policy set {polset}[ for the project {prj}]",
    ),
    (
        "DELETE policy-sets/relationships/project-exclusions",
        Settings,
        "ended an exemption from the policy set {polset}[ for the project {prj}]",
    ),
];

/// What the other routes create, change and delete, by their last segment. The record's own name is the first required placeholder.
const RECORDS: &[(&str, AuditTopic, &str)] = &[
    ("vars", Variables, "the[ {sensitive}] variable {var}[ of {ws}][ of the variable set {varset}]"),
    ("varsets", Variables, "the variable set {varset}"),
    ("teams", Access, "the team {team}"),
    ("organizations", Settings, "the organization {path:organization|org}"),
    ("projects", Settings, "the project {prj}"),
    ("workspaces", Settings, "the workspace {ws}[ in the project {prj}]"),
    ("reserved-tag-keys", Settings, "the reserved tag key {rtk}"),
    ("tasks", Settings, "the run task {task}"),
    ("notification-configurations", Settings, "the notification {nc}[ of {ws}][ of the project {prj}]"),
    ("ssh-keys", Settings, "the SSH key {sshkey}"),
    ("oauth-clients", Settings, "the VCS connection {oc}"),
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
        "PATCH" => {
            let own =
                record.split(['[', ']']).step_by(2).find_map(|part| part.split(['{', '|', '}']).nth(1))?;
            let attributes = if segments.last() == Some(&"vars") { "" } else { "[: {attributes}]" };
            format!("changed {record}[, renaming it to {{new:{own}}}]{attributes}")
        }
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

    #[test]
    fn stored_entries_of_removed_routes_have_words() {
        for (action, words) in
            [("release", "go ahead of the workspaces"), ("waive", "waived the failed plan")]
        {
            let (topic, template) =
                of(&format!("POST /api/signalbox/v1/runs/{{run}}/actions/{action}")).unwrap();
            assert!(topic == Overrides && template.contains(words), "{template}");
        }
    }

    /// For each variable of a path, what a template must have.
    const NAMED_BY: &[(&str, &[&str])] = &[
        ("ws}", &["workspace", "name", "team_access", "run_trigger"]),
        ("ws}", &["state_version", "state_version_output", "configuration_version"]),
        (
            "{run}",
            &["run", "plan", "plan_export", "policy_check", "task_stage", "task_result", "assessment_result"],
        ),
        ("{var}", &["variable", "workspace_variable", "set_variable", "parameter"]),
        ("{varset}", &["variable_set"]),
        ("{prj}", &["project", "team_project_access"]),
        ("{team}", &["team", "team_access", "team_project_access"]),
        ("{who:", &["username", "organization_membership"]),
        ("holder}", &["token", "authentication_token"]),
        ("{signed-in", &["user"]),
        ("{code:tags}", &["tag"]),
        ("{rtk}", &["reserved_tag_key"]),
        ("{task}", &["run_task", "workspace_task"]),
        ("{nc}", &["notification_configuration"]),
        ("{sshkey}", &["ssh_key"]),
        ("{oc", &["oauth_client", "oauth_token"]),
        ("{apool}", &["agent_pool"]),
        ("{pol}", &["policy"]),
        ("{polset}", &["policy_set", "policy_set_version"]),
        ("{", &["organization", "secret"]),
    ];

    /// There is only one account of the caller, and one signing key.
    const WITHOUT_OBJECT: [&str; 2] = ["/account/update", "/identity-keys/actions/rotate"];

    #[test]
    fn every_template_names_the_records_of_its_route() {
        for operation in operations().into_iter().filter(|operation| operation.audit == Audit::Recorded) {
            let action = format!("{} {}", operation.method, operation.path);
            let (_, template) = of(&action).unwrap();
            let is_exempt = WITHOUT_OBJECT.iter().any(|end| action.ends_with(end));
            assert!(template.contains('{') || is_exempt, "{action} names no object");
            for variable in operation.path.split(['{', '}']).skip(1).step_by(2) {
                let needed = Vec::from_iter(NAMED_BY.iter().filter(|(_, all)| all.contains(&variable)));
                assert!(!needed.is_empty(), "add `{variable}` to NAMED_BY");
                for (placeholder, _) in needed {
                    assert!(
                        template.contains(placeholder),
                        "{action} does not name its {variable}: {template}"
                    );
                }
            }
        }
    }
}
