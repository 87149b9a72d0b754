//! Pure conversions between permission sets and the API's team access attributes.

use std::ops::{BitAnd, BitOr, Not};

use lifecycle::AccessLevel;
use lifecycle::access::{ProjectPermissionSet as P, WorkspacePermissionSet as W};
use store::{Access, TeamProjectAccess};
use wire::{
    ProjectAccess, ProjectWorkspaceAccess, TeamAccessAttributes, TeamAccessSettings,
    TeamProjectAccessAttributes, TeamProjectAccessSettings, Text,
};

use crate::jsonapi::{ApiError, Fault, Result};

/// The levels of one attribute in ascending order, each with the permissions that it grants.
type Scale<R, const N: usize> = [(&'static str, R); N];

const RUNS: Scale<W, 3> = [
    ("read", W::READ_RUNS),
    ("plan", W::READ_RUNS.union(W::PLAN_RUNS)),
    ("apply", W::READ_RUNS.union(W::PLAN_RUNS).union(W::APPLY_RUNS).union(W::STOP_RUNS)),
];
const VARIABLES: Scale<W, 3> =
    [("none", W::NONE), ("read", W::READ_VARIABLES), ("write", W::READ_VARIABLES.union(W::WRITE_VARIABLES))];
/// HCP Terraform lacks `masked`.
const STATES: Scale<W, 5> = [
    ("none", W::NONE),
    ("masked", W::VIEW_STATE),
    ("read-outputs", W::READ_OUTPUTS),
    ("read", W::READ_OUTPUTS.union(W::READ_STATE)),
    ("write", W::READ_OUTPUTS.union(W::READ_STATE).union(W::WRITE_STATE)),
];
/// Sentinel mocks contain the unredacted plan.
const MOCKS: Scale<W, 2> = [("none", W::NONE), ("read", W::READ_PLAN_JSON)];

const SETTINGS: Scale<P, 3> = [
    ("read", P::READ),
    ("update", P::READ.union(P::UPDATE)),
    ("delete", P::READ.union(P::UPDATE).union(P::DELETE)),
];
const TEAMS: Scale<P, 3> =
    [("none", P::NONE), ("read", P::READ_ACCESS), ("manage", P::READ_ACCESS.union(P::MANAGE_ACCESS))];
const VARIABLE_SETS: Scale<P, 3> = [
    ("none", P::NONE),
    ("read", P::READ_VARIABLE_SETS),
    ("write", P::READ_VARIABLE_SETS.union(P::MANAGE_VARIABLE_SETS)),
];

/// A set of permission flags.
trait PermissionSet:
    Copy + PartialEq + BitAnd<Output = Self> + BitOr<Output = Self> + Not<Output = Self>
{
}
impl PermissionSet for W {}
impl PermissionSet for P {}

fn contains<R: PermissionSet>(permissions: R, some: R) -> bool {
    permissions & some == some
}

/// Returns the highest level that the permissions satisfy.
fn level_name<R: PermissionSet, const N: usize>(scale: Scale<R, N>, permissions: R) -> Text {
    let reached = scale.iter().rev().find(|(_, given)| contains(permissions, *given));
    reached.map_or("none", |(word, _)| word).into()
}

/// Replaces the permissions covered by `scale` with those of the named level.
fn set<R: PermissionSet, const N: usize>(
    permissions: &mut R,
    scale: Scale<R, N>,
    word: Option<&str>,
    place: &str,
) -> Result<()> {
    let Some(word) = word else { return Ok(()) };
    let Some((_, given)) = scale.iter().find(|(known, _)| *known == word) else {
        let words = scale.map(|(word, _)| word).join(", ");
        return Err(invalid_attribute(place, format!("{word:.40?} is not one of {words}")));
    };
    let all = scale.iter().fold(*given, |all, (_, some)| all | *some);
    *permissions = (*permissions & !all) | *given;
    Ok(())
}

fn switch<R: PermissionSet>(permissions: &mut R, permission: R, on: Option<bool>) {
    match on {
        None => {}
        Some(true) => *permissions = *permissions | permission,
        Some(false) => *permissions = *permissions & !permission,
    }
}

fn invalid_attribute(place: &str, why: impl Into<String>) -> ApiError {
    ApiError::invalid(vec![Fault::at(format!("/data/attributes/{place}"), why)])
}

/// Expands a team's workspace access into individual permissions.
pub(crate) fn attributes(access: Access) -> TeamAccessAttributes {
    let permissions = authz::access_permissions(access);
    TeamAccessAttributes {
        access: match access {
            Access::Level(level) => level.as_str().into(),
            Access::Custom(_) => "custom".into(),
        },
        runs: level_name(RUNS, permissions),
        variables: level_name(VARIABLES, permissions),
        state_versions: level_name(STATES, permissions),
        sentinel_mocks: level_name(MOCKS, permissions),
        workspace_locking: contains(permissions, W::LOCK),
        run_tasks: contains(permissions, W::MANAGE_RUN_TASKS),
        policy_overrides: contains(permissions, W::OVERRIDE_POLICIES),
    }
}

/// Checks that individual permissions sent with a fixed level match it. Clients send back whole documents.
fn check_matches_level(level: AccessLevel, settings: &TeamAccessSettings) -> Result<()> {
    let has = attributes(Access::Level(level));
    let words = [
        ("runs", settings.runs.as_deref(), &has.runs),
        ("variables", settings.variables.as_deref(), &has.variables),
        ("state-versions", settings.state_versions.as_deref(), &has.state_versions),
        ("sentinel-mocks", settings.sentinel_mocks.as_deref(), &has.sentinel_mocks),
    ];
    let switches = [
        ("workspace-locking", settings.workspace_locking, has.workspace_locking),
        ("run-tasks", settings.run_tasks, has.run_tasks),
        ("policy-overrides", settings.policy_overrides, has.policy_overrides),
    ];
    let words = words.iter().filter(|(_, given, has)| given.is_some_and(|given| given != has.as_ref()));
    let switches = switches.iter().filter(|(_, given, has)| given.is_some_and(|given| given != *has));
    match words.map(|(name, ..)| *name).chain(switches.map(|(name, ..)| *name)).next() {
        None => Ok(()),
        Some(name) => {
            let mut subject = name.replace('-', " ");
            subject[..1].make_ascii_uppercase();
            // Matches HCP Terraform's message.
            let why = format!(
                "{subject} is read-only when access level is '{}'; use the 'custom' access level to set this attribute.",
                level.as_str()
            );
            Err(invalid_attribute(name, why))
        }
    }
}

/// Applies `settings` to a team's workspace access. `before` is `None` on creation.
pub(crate) fn changed(before: Option<Access>, settings: &TeamAccessSettings) -> Result<Access> {
    let TeamAccessSettings {
        access,
        runs,
        variables,
        state_versions,
        sentinel_mocks,
        workspace_locking,
        run_tasks,
        policy_overrides,
    } = settings;
    let level = |word: &str| AccessLevel::ALL.into_iter().find(|level| level.as_str() == word);
    let mut permissions = match (access.as_deref(), before) {
        (Some("custom"), Some(Access::Custom(bits))) | (None, Some(Access::Custom(bits))) => {
            W::from_bits_truncate(bits)
        }
        (Some("custom"), _) => W::READ_RUNS,
        (Some(word), _) => {
            let why = || {
                invalid_attribute(
                    "access",
                    format!("{word:.40?} is not one of read, plan, write, admin, custom"),
                )
            };
            let level = level(word).ok_or_else(why)?;
            return check_matches_level(level, settings).map(|()| Access::Level(level));
        }
        (None, Some(Access::Level(_))) if *settings != TeamAccessSettings::default() => {
            return Err(invalid_attribute("access", "individual permissions need the access level custom"));
        }
        (None, Some(Access::Level(level))) => return Ok(Access::Level(level)),
        (None, None) => {
            return Err(invalid_attribute(
                "access",
                "an access level is required: read, plan, write, admin or custom",
            ));
        }
    };
    set(&mut permissions, RUNS, runs.as_deref(), "runs")?;
    set(&mut permissions, VARIABLES, variables.as_deref(), "variables")?;
    set(&mut permissions, STATES, state_versions.as_deref(), "state-versions")?;
    set(&mut permissions, MOCKS, sentinel_mocks.as_deref(), "sentinel-mocks")?;
    switch(&mut permissions, W::LOCK, *workspace_locking);
    switch(&mut permissions, W::MANAGE_RUN_TASKS, *run_tasks);
    switch(&mut permissions, W::OVERRIDE_POLICIES, *policy_overrides);
    Ok(Access::Custom(permissions.bits()))
}

/// The fixed project access levels, with their project permissions and workspace access level.
const PROJECT_LEVELS: [(&str, P, AccessLevel); 4] = [
    ("read", P::SEE, AccessLevel::Read),
    ("write", P::SEE, AccessLevel::Write),
    ("maintain", P::MAINTAIN, AccessLevel::Admin),
    ("admin", P::ADMIN, AccessLevel::Admin),
];

/// Expands a team's project access into individual permissions.
pub(crate) fn project_attributes(access: &TeamProjectAccess) -> TeamProjectAccessAttributes {
    let (project, workspaces) =
        (P::from_bits_truncate(access.project), authz::access_permissions(access.workspaces));
    TeamProjectAccessAttributes {
        access: access.level.clone().into(),
        project_access: ProjectAccess {
            settings: Some(level_name(SETTINGS, project)),
            teams: Some(level_name(TEAMS, project)),
            variable_sets: Some(level_name(VARIABLE_SETS, project)),
        },
        workspace_access: ProjectWorkspaceAccess {
            create: Some(contains(project, P::CREATE_WORKSPACES)),
            r#move: Some(contains(workspaces, W::MOVE)),
            delete: Some(contains(workspaces, W::DELETE)),
            locking: Some(contains(workspaces, W::LOCK)),
            runs: Some(level_name(RUNS, workspaces)),
            variables: Some(level_name(VARIABLES, workspaces)),
            state_versions: Some(level_name(STATES, workspaces)),
            sentinel_mocks: Some(level_name(MOCKS, workspaces)),
            run_tasks: Some(contains(workspaces, W::MANAGE_RUN_TASKS)),
            policy_overrides: Some(contains(workspaces, W::OVERRIDE_POLICIES)),
        },
    }
}

/// Applies `settings` to a team's project access. `before` is `None` on creation.
pub(crate) fn project_changed(
    before: Option<&TeamProjectAccess>,
    settings: &TeamProjectAccessSettings,
    team: lifecycle::id::TeamId,
) -> Result<TeamProjectAccess> {
    const CUSTOM: &str = "custom";
    let level = settings.access.as_deref().or_else(|| Some(before?.level.as_str()));
    let Some(level) = level else {
        return Err(invalid_attribute(
            "access",
            "an access level is required: read, write, maintain, admin or custom",
        ));
    };
    let has_single = settings.project_access.is_some() || settings.workspace_access.is_some();
    if level != CUSTOM {
        let Some((_, project, workspaces)) = PROJECT_LEVELS.iter().find(|(word, ..)| *word == level) else {
            return Err(invalid_attribute(
                "access",
                format!("{level:.40?} is not one of read, write, maintain, admin, custom"),
            ));
        };
        if has_single && settings.access.is_none() {
            return Err(invalid_attribute("access", "individual permissions need the access level custom"));
        }
        let workspaces = Access::Level(*workspaces);
        return Ok(TeamProjectAccess { team, level: level.to_owned(), project: project.bits(), workspaces });
    }
    let known = before.filter(|before| before.level == CUSTOM);
    let mut project = known.map_or(P::READ, |known| P::from_bits_truncate(known.project));
    let mut workspaces = known.map_or(W::READ_RUNS, |known| authz::access_permissions(known.workspaces));
    if let Some(ProjectAccess { settings, teams, variable_sets }) = &settings.project_access {
        set(&mut project, SETTINGS, settings.as_deref(), "project-access/settings")?;
        set(&mut project, TEAMS, teams.as_deref(), "project-access/teams")?;
        set(&mut project, VARIABLE_SETS, variable_sets.as_deref(), "project-access/variable-sets")?;
    }
    if let Some(given) = &settings.workspace_access {
        switch(&mut project, P::CREATE_WORKSPACES, given.create);
        switch(&mut workspaces, W::MOVE, given.r#move);
        switch(&mut workspaces, W::DELETE, given.delete);
        switch(&mut workspaces, W::LOCK, given.locking);
        set(&mut workspaces, RUNS, given.runs.as_deref(), "workspace-access/runs")?;
        set(&mut workspaces, VARIABLES, given.variables.as_deref(), "workspace-access/variables")?;
        set(&mut workspaces, STATES, given.state_versions.as_deref(), "workspace-access/state-versions")?;
        set(&mut workspaces, MOCKS, given.sentinel_mocks.as_deref(), "workspace-access/sentinel-mocks")?;
        switch(&mut workspaces, W::MANAGE_RUN_TASKS, given.run_tasks);
        switch(&mut workspaces, W::OVERRIDE_POLICIES, given.policy_overrides);
    }
    let workspaces = Access::Custom(workspaces.bits());
    Ok(TeamProjectAccess { team, level: CUSTOM.to_owned(), project: project.bits(), workspaces })
}

#[cfg(test)]
mod tests {
    use lifecycle::id::TeamId;
    use serde_json::{Value, json};

    use super::*;

    fn read<T: serde::de::DeserializeOwned>(value: Value) -> T {
        serde_json::from_value(value).unwrap()
    }

    #[test]
    fn custom_permissions_round_trip() {
        let custom = json!({
            "access": "custom", "runs": "apply", "variables": "write", "state-versions": "read-outputs",
            "sentinel-mocks": "read", "workspace-locking": true, "run-tasks": false, "policy-overrides": false,
        });
        let given = changed(None, &read(custom.clone())).unwrap();
        assert_eq!(serde_json::to_value(attributes(given)).unwrap(), custom);
        let less =
            changed(Some(given), &read(json!({ "runs": "plan", "workspace-locking": false }))).unwrap();
        let less = serde_json::to_value(attributes(less)).unwrap();
        assert_eq!((&less["runs"], &less["workspace-locking"]), (&json!("plan"), &json!(false)));
        assert_eq!(less["variables"], "write");
    }

    #[test]
    fn individual_permissions_require_custom_level() {
        let plan = changed(None, &read(json!({ "access": "plan" }))).unwrap();
        assert_eq!(plan, Access::Level(AccessLevel::Plan));
        assert_eq!((attributes(plan).runs, attributes(plan).variables), ("plan".into(), "read".into()));
        for (before, settings, place) in [
            (Some(plan), json!({ "runs": "apply" }), "access"),
            (None, json!({}), "access"),
            (None, json!({ "access": "root" }), "access"),
            (None, json!({ "access": "custom", "runs": "all" }), "runs"),
        ] {
            let refused = changed(before, &read(settings)).unwrap_err();
            assert_eq!(refused.pointers(), [format!("/data/attributes/{place}")]);
        }
    }

    #[test]
    fn project_access_round_trips() {
        let team = TeamId::generate();
        for (level, ..) in PROJECT_LEVELS {
            let created = project_changed(None, &read(json!({ "access": level })), team).unwrap();
            assert_eq!(project_attributes(&created).access, level);
        }
        let custom = json!({
            "access": "custom",
            "project-access": { "settings": "update", "teams": "read", "variable-sets": "none" },
            "workspace-access": {
                "create": true, "move": false, "delete": true, "locking": true, "runs": "plan", "variables": "none",
                "state-versions": "write", "sentinel-mocks": "none", "run-tasks": true, "policy-overrides": false,
            },
        });
        let created = project_changed(None, &read(custom.clone()), team).unwrap();
        assert_eq!(serde_json::to_value(project_attributes(&created)).unwrap(), custom);
        let changed = json!({ "project-access": { "teams": "manage" } });
        let changed = project_changed(Some(&created), &read(changed), team).unwrap();
        let shown = project_attributes(&changed);
        assert_eq!(shown.project_access.teams.as_deref(), Some("manage"));
        assert_eq!(shown.workspace_access.runs.as_deref(), Some("plan"));
    }
}
