//! The permission model, which follows Terraform Enterprise.
//!
//! Each scope (workspace, project, organization) has its own permission set type. Access levels are predefined sets,
//! and owners have every permission.

use bitflags::bitflags;
use serde::{Deserialize, Serialize};

use crate::{Event, Stage, State};

/// The reserved actor name for the daemon's own actions.
pub const DAEMON: &str = "signalbox";

/// The description of the token behind a browser session.
pub const SESSION_DESCRIPTION: &str = "a browser";

/// A team's access level on a workspace. Each level includes the previous ones.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum AccessLevel {
    /// See runs, logs, plans, policy checks and state.
    Read,
    /// Queue runs.
    Plan,
    /// Confirm, discard and cancel runs, lock the workspace, and upload state.
    Write,
    /// Force-cancel, force-unlock, and read the raw plan.
    Admin,
}

impl AccessLevel {
    /// Every level, lowest first.
    pub const ALL: [Self; 4] = [Self::Read, Self::Plan, Self::Write, Self::Admin];

    /// Returns the permissions that this level grants.
    pub const fn permissions(self) -> WorkspacePermissionSet {
        match self {
            Self::Read => WorkspacePermissionSet::READ,
            Self::Plan => WorkspacePermissionSet::PLAN,
            Self::Write => WorkspacePermissionSet::WRITE,
            Self::Admin => WorkspacePermissionSet::ADMIN,
        }
    }

    /// Returns the permissions of this level in the config file, where `read` shows no secret.
    pub const fn permissions_in_file(self) -> WorkspacePermissionSet {
        match self {
            Self::Read => WorkspacePermissionSet::VIEW,
            Self::Plan | Self::Write | Self::Admin => self.permissions(),
        }
    }

    /// Returns the permissions on a project itself that this level has in the project's block.
    ///
    /// No level creates workspaces or grants access. A workspace from the API would lack the file's defaults and could take any
    /// name, and a grant from the API would outlast the one in the file.
    pub const fn permissions_on_project(self) -> ProjectPermissionSet {
        match self {
            Self::Read | Self::Plan | Self::Write => ProjectPermissionSet::SEE,
            Self::Admin => ProjectPermissionSet::SEE
                .union(ProjectPermissionSet::UPDATE)
                .union(ProjectPermissionSet::MANAGE_VARIABLE_SETS)
                .union(ProjectPermissionSet::READ_ACCESS),
        }
    }

    /// The name used in the config file.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Read => "read",
            Self::Plan => "plan",
            Self::Write => "write",
            Self::Admin => "admin",
        }
    }
}

bitflags! {
    /// Permissions on a workspace. Organization-level and workspace-level grants are combined.
    #[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default)]
    pub struct WorkspacePermissionSet: u32 {
        /// View the workspace and its runs, plans and logs.
        const READ_RUNS = 1;
        /// Queue runs.
        const PLAN_RUNS = 1 << 1;
        /// Confirm runs, and queue runs that auto-apply.
        const APPLY_RUNS = 1 << 2;
        /// Force-cancel runs.
        const FORCE_CANCEL = 1 << 3;
        /// Lock the workspace, and release one's own lock.
        const LOCK = 1 << 4;
        /// Release another user's lock.
        const FORCE_UNLOCK = 1 << 5;
        /// Read JSON plans, including their sensitive values.
        const READ_PLAN_JSON = 1 << 6;
        /// Upload state.
        const WRITE_STATE = 1 << 7;
        /// Override failed soft-mandatory policies. Not part of any predefined access level.
        const OVERRIDE_POLICIES = 1 << 8;
        /// Discard and cancel runs.
        const STOP_RUNS = 1 << 9;
        /// Read variables, except sensitive values.
        const READ_VARIABLES = 1 << 10;
        /// Create, update and delete variables.
        const WRITE_VARIABLES = 1 << 11;
        /// Read the current state's outputs.
        const READ_OUTPUTS = 1 << 12;
        /// Read state versions.
        const READ_STATE = 1 << 13;
        /// Attach run tasks.
        const MANAGE_RUN_TASKS = 1 << 14;
        /// Manage settings and team access.
        const MANAGE = 1 << 15;
        /// Delete the workspace.
        const DELETE = 1 << 16;
        /// Move the workspace to another project.
        const MOVE = 1 << 17;
        /// View resources, state versions and outputs, with their secrets masked. Reading them includes this.
        const VIEW_STATE = 1 << 18;
    }
}

impl WorkspacePermissionSet {
    /// No access: the workspace is invisible.
    pub const NONE: Self = Self::empty();
    /// The config file's level `read`.
    pub const VIEW: Self = Self::READ_RUNS.union(Self::READ_VARIABLES).union(Self::VIEW_STATE);
    /// The API's level `read`.
    pub const READ: Self =
        Self::READ_RUNS.union(Self::READ_VARIABLES).union(Self::READ_OUTPUTS).union(Self::READ_STATE);
    /// The level `plan`.
    pub const PLAN: Self = Self::READ.union(Self::PLAN_RUNS);
    /// The level `write`.
    pub const WRITE: Self = Self::PLAN
        .union(Self::APPLY_RUNS)
        .union(Self::STOP_RUNS)
        .union(Self::LOCK)
        .union(Self::WRITE_STATE)
        .union(Self::WRITE_VARIABLES);
    /// The level `admin`.
    pub const ADMIN: Self = Self::WRITE
        .union(Self::FORCE_CANCEL)
        .union(Self::FORCE_UNLOCK)
        .union(Self::READ_PLAN_JSON)
        .union(Self::MANAGE_RUN_TASKS)
        .union(Self::MANAGE)
        .union(Self::DELETE)
        .union(Self::MOVE);
    /// The permissions of organization owners.
    pub const OWNER: Self = Self::all().difference(Self::VIEW_STATE);

    /// Returns the permissions on one run. Its creator may discard or cancel it until the apply stage.
    #[must_use]
    pub fn on_run(self, is_own: bool, state: State) -> Self {
        if is_own && self.contains(Self::PLAN_RUNS) && state.stage() != Stage::Apply {
            self.union(Self::STOP_RUNS)
        } else {
            self
        }
    }

    /// Whether these permissions allow `action`.
    pub const fn allows(self, action: Action) -> bool {
        self.intersects(action.needs())
    }

    /// Describes the lowest access level that grants one of these permissions, however it is granted.
    pub fn describe_required_access(self) -> &'static str {
        match AccessLevel::ALL.into_iter().find(|level| level.permissions_in_file().intersects(self)) {
            Some(AccessLevel::Read) => "read access",
            Some(AccessLevel::Plan) => "plan access",
            Some(AccessLevel::Write) => "write access",
            Some(AccessLevel::Admin) => "admin access",
            None => "a member of the owners team",
        }
    }
}

bitflags! {
    /// Permissions on an organization: a team's `organization-access` keys, and owner-only permissions.
    #[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default)]
    pub struct OrganizationPermissionSet: u32 {
        /// `read` in every workspace.
        const READ_WORKSPACES = 1;
        /// `admin` on every workspace, and permission to create workspaces.
        const MANAGE_WORKSPACES = 1 << 1;
        /// Override failed soft-mandatory policies, in every workspace.
        const MANAGE_POLICY_OVERRIDES = 1 << 2;
        /// View the organization, its default project and its non-secret teams. Granted to every member.
        const SEE = 1 << 3;
        /// Manage policies and policy sets.
        const MANAGE_POLICIES = 1 << 4;
        /// `read` in every project and its workspaces.
        const READ_PROJECTS = 1 << 5;
        /// `admin` on every project and its workspaces, and permission to create projects.
        const MANAGE_PROJECTS = 1 << 6;
        /// Manage SSH keys and VCS connections.
        const MANAGE_VCS_SETTINGS = 1 << 7;
        /// Manage run tasks.
        const MANAGE_RUN_TASKS = 1 << 8;
        /// Manage agent pools.
        const MANAGE_AGENT_POOLS = 1 << 9;
        /// Invite and remove members.
        const MANAGE_MEMBERSHIP = 1 << 10;
        /// Manage teams, their members and their tokens.
        const MANAGE_TEAMS = 1 << 11;
        /// Set teams' organization-level permissions.
        const MANAGE_ORGANIZATION_ACCESS = 1 << 12;
        /// View secret teams.
        const ACCESS_SECRET_TEAMS = 1 << 13;
        /// Manage the organization's settings and token, and delete it. Owners only.
        const OWN = 1 << 14;
        /// Read variable sets, except sensitive values.
        const READ_VARIABLE_SETS = 1 << 15;
        /// Manage variable sets.
        const MANAGE_VARIABLE_SETS = 1 << 16;
        /// Manage registry modules. Stored for client compatibility; has no effect.
        const MANAGE_MODULES = 1 << 17;
        /// Manage registry providers. Stored for client compatibility; has no effect.
        const MANAGE_PROVIDERS = 1 << 18;
        /// Delegate policy overrides. Stored for client compatibility; has no effect.
        const DELEGATE_POLICY_OVERRIDES = 1 << 19;
        /// Read the audit log, and the runs of every workspace. Only the config file grants it.
        const AUDIT = 1 << 20;
    }
}

const READ_WORKSPACES: OrganizationPermissionSet =
    OrganizationPermissionSet::READ_WORKSPACES.union(OrganizationPermissionSet::READ_VARIABLE_SETS);
const READ_PROJECTS: OrganizationPermissionSet =
    OrganizationPermissionSet::READ_PROJECTS.union(OrganizationPermissionSet::READ_VARIABLE_SETS);
const MANAGE_SETS: OrganizationPermissionSet =
    OrganizationPermissionSet::MANAGE_VARIABLE_SETS.union(OrganizationPermissionSet::READ_VARIABLE_SETS);

/// The keys of a team's `organization-access`, with the permissions that each grants.
pub const ORGANIZATION_ACCESS: [(&str, OrganizationPermissionSet); 16] = [
    ("manage-policies", OrganizationPermissionSet::MANAGE_POLICIES),
    ("manage-policy-overrides", OrganizationPermissionSet::MANAGE_POLICY_OVERRIDES),
    ("manage-workspaces", OrganizationPermissionSet::MANAGE_WORKSPACES.union(MANAGE_SETS)),
    ("read-workspaces", READ_WORKSPACES),
    ("manage-projects", OrganizationPermissionSet::MANAGE_PROJECTS.union(MANAGE_SETS)),
    ("read-projects", READ_PROJECTS),
    ("manage-vcs-settings", OrganizationPermissionSet::MANAGE_VCS_SETTINGS),
    ("manage-run-tasks", OrganizationPermissionSet::MANAGE_RUN_TASKS),
    ("manage-agent-pools", OrganizationPermissionSet::MANAGE_AGENT_POOLS),
    ("manage-membership", OrganizationPermissionSet::MANAGE_MEMBERSHIP),
    ("manage-teams", OrganizationPermissionSet::MANAGE_TEAMS),
    ("manage-organization-access", OrganizationPermissionSet::MANAGE_ORGANIZATION_ACCESS),
    ("access-secret-teams", OrganizationPermissionSet::ACCESS_SECRET_TEAMS),
    ("manage-modules", OrganizationPermissionSet::MANAGE_MODULES),
    ("manage-providers", OrganizationPermissionSet::MANAGE_PROVIDERS),
    ("delegate-policy-overrides", OrganizationPermissionSet::DELEGATE_POLICY_OVERRIDES),
];

impl OrganizationPermissionSet {
    /// No access: the organization is invisible.
    pub const NONE: Self = Self::empty();
    /// The permissions of a member who is in no team.
    pub const MEMBER: Self = Self::SEE;
    /// The permissions of organization owners.
    pub const OWNER: Self = Self::all();

    /// Returns the implied permissions on every workspace.
    pub fn in_workspaces(self) -> WorkspacePermissionSet {
        let of = |right, permissions| {
            if self.intersects(right) { permissions } else { WorkspacePermissionSet::NONE }
        };
        of(Self::READ_WORKSPACES | Self::READ_PROJECTS, WorkspacePermissionSet::READ)
            | of(Self::MANAGE_WORKSPACES | Self::MANAGE_PROJECTS, WorkspacePermissionSet::ADMIN)
            | of(Self::MANAGE_POLICY_OVERRIDES, WorkspacePermissionSet::OVERRIDE_POLICIES)
            | of(Self::AUDIT, WorkspacePermissionSet::READ_RUNS)
    }

    /// Returns the implied permissions on every project.
    pub fn in_projects(self) -> ProjectPermissionSet {
        let of = |right, permissions| {
            if self.intersects(right) { permissions } else { ProjectPermissionSet::NONE }
        };
        of(Self::all().difference(Self::MEMBER), ProjectPermissionSet::READ)
            | of(Self::MANAGE_WORKSPACES, ProjectPermissionSet::CREATE_WORKSPACES)
            | of(Self::READ_VARIABLE_SETS, ProjectPermissionSet::READ_VARIABLE_SETS)
            | of(Self::MANAGE_VARIABLE_SETS, ProjectPermissionSet::MANAGE_VARIABLE_SETS)
            | of(Self::MANAGE_PROJECTS, ProjectPermissionSet::ADMIN)
    }

    /// Describes the membership that grants these permissions.
    pub fn describe_required_access(self) -> String {
        let names = ORGANIZATION_ACCESS.iter().filter(|(_, right)| self.intersects(*right));
        let names: Vec<_> = names.map(|(name, _)| *name).collect();
        match names.as_slice() {
            _ if self.contains(Self::OWN) => "a member of the owners team".to_owned(),
            _ if self.contains(Self::AUDIT) => "an owner or an auditor".to_owned(),
            [] => "a member of the organization".to_owned(),
            names => format!("a team with {} in the organization", names.join(" or ")),
        }
    }
}

bitflags! {
    /// Permissions on a project itself, as opposed to its workspaces.
    #[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default)]
    pub struct ProjectPermissionSet: u32 {
        /// View the project.
        const READ = 1;
        /// Update the project's settings.
        const UPDATE = 1 << 1;
        /// Delete the project.
        const DELETE = 1 << 2;
        /// Manage team access.
        const MANAGE_ACCESS = 1 << 3;
        /// Create workspaces in the project, or move them into it.
        const CREATE_WORKSPACES = 1 << 4;
        /// Read the project's variable sets, except sensitive values.
        const READ_VARIABLE_SETS = 1 << 5;
        /// Manage the project's variable sets.
        const MANAGE_VARIABLE_SETS = 1 << 6;
        /// View team access.
        const READ_ACCESS = 1 << 7;
    }
}

impl ProjectPermissionSet {
    /// No access: the project is invisible.
    pub const NONE: Self = Self::empty();
    /// The levels `read` and `write`.
    pub const SEE: Self = Self::READ.union(Self::READ_VARIABLE_SETS);
    /// The level `maintain`.
    pub const MAINTAIN: Self = Self::SEE.union(Self::CREATE_WORKSPACES).union(Self::MANAGE_VARIABLE_SETS);
    /// The level `admin`.
    pub const ADMIN: Self = Self::all();

    /// Describes the membership that grants these permissions.
    pub fn describe_required_access(self) -> &'static str {
        if Self::SEE.contains(self) {
            "a team with access to the project"
        } else if self == Self::CREATE_WORKSPACES {
            "a team that may create workspaces in the project, or in the organization (manage-workspaces, manage-projects); \
             the `access` of a `project` block does not allow it, so define the workspace in the config file, or let it be discovered"
        } else if self == Self::MANAGE_ACCESS {
            "a team that manages the project through the API, or all of them (manage-projects); the `access` of a `project` block \
             does not allow it, so add the team there"
        } else if Self::MAINTAIN.contains(self) {
            "a team that may create workspaces in the project, or in the organization (manage-workspaces, manage-projects)"
        } else {
            "a team that manages the project, or all of them (manage-projects)"
        }
    }
}

/// A workspace action that requires a permission.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Action {
    /// View the workspace and its runs and logs.
    Read,
    /// Queue a run.
    QueueRun,
    /// Confirm a plan, or queue a run that auto-applies.
    Apply,
    /// Discard a run.
    Discard,
    /// Cancel a run.
    Cancel,
    /// Force-cancel a run.
    ForceCancel,
    /// Override failed soft-mandatory policies.
    OverridePolicies,
    /// Lock the workspace, or release one's own lock.
    Lock,
    /// Release another user's lock.
    ForceUnlock,
    /// Read the JSON plan, including its sensitive values.
    ReadPlanJson,
    /// Upload a new state version.
    WriteState,
    /// Read a full state.
    ReadState,
    /// View a state's resources and history, with secrets masked.
    ViewState,
    /// Read the values of sensitive outputs.
    ReadOutputs,
    /// List outputs, without the values of sensitive ones.
    ViewOutputs,
    /// Download a configuration, whose files may hold secrets.
    ReadConfiguration,
    /// Read variables.
    ReadVariables,
    /// Create, update and delete variables.
    WriteVariables,
    /// Attach run tasks.
    ManageRunTasks,
    /// Manage the workspace's settings and team access.
    Manage,
    /// Delete the workspace.
    Delete,
    /// Move the workspace to another project.
    Move,
}

impl Action {
    /// Returns the action to authorize for `event`, or `None` for an automatic event.
    pub const fn of(event: Event) -> Option<Self> {
        match event {
            Event::Confirm => Some(Self::Apply),
            Event::Discard => Some(Self::Discard),
            Event::Override => Some(Self::OverridePolicies),
            Event::Cancel => Some(Self::Cancel),
            Event::ForceCancel { .. } => Some(Self::ForceCancel),
            Event::Start
            | Event::Launch
            | Event::Fetched
            | Event::PlanEnded { .. }
            | Event::TasksEnded { .. }
            | Event::PolicyCheckEnded(_)
            | Event::ApplyEnded(_)
            | Event::AutoApply => None,
        }
    }

    /// Returns the permissions of which it requires one.
    pub const fn needs(self) -> WorkspacePermissionSet {
        match self {
            Self::Read => WorkspacePermissionSet::READ_RUNS,
            Self::QueueRun => WorkspacePermissionSet::PLAN_RUNS,
            Self::Apply => WorkspacePermissionSet::APPLY_RUNS,
            Self::Discard | Self::Cancel => WorkspacePermissionSet::STOP_RUNS,
            Self::Lock => WorkspacePermissionSet::LOCK,
            Self::ForceCancel => WorkspacePermissionSet::FORCE_CANCEL,
            Self::ForceUnlock => WorkspacePermissionSet::FORCE_UNLOCK,
            Self::ReadPlanJson => WorkspacePermissionSet::READ_PLAN_JSON,
            Self::WriteState => WorkspacePermissionSet::WRITE_STATE,
            Self::OverridePolicies => WorkspacePermissionSet::OVERRIDE_POLICIES,
            Self::ReadState => WorkspacePermissionSet::READ_STATE,
            Self::ReadOutputs => WorkspacePermissionSet::READ_OUTPUTS,
            Self::ViewState => WorkspacePermissionSet::VIEW_STATE.union(WorkspacePermissionSet::READ_STATE),
            Self::ViewOutputs => {
                WorkspacePermissionSet::VIEW_STATE.union(WorkspacePermissionSet::READ_OUTPUTS)
            }
            Self::ReadConfiguration => {
                WorkspacePermissionSet::READ_STATE.union(WorkspacePermissionSet::READ_PLAN_JSON)
            }
            Self::ReadVariables => WorkspacePermissionSet::READ_VARIABLES,
            Self::WriteVariables => WorkspacePermissionSet::WRITE_VARIABLES,
            Self::ManageRunTasks => WorkspacePermissionSet::MANAGE_RUN_TASKS,
            Self::Manage => WorkspacePermissionSet::MANAGE,
            Self::Delete => WorkspacePermissionSet::DELETE,
            Self::Move => WorkspacePermissionSet::MOVE,
        }
    }
}

/// What a user needs to release the lock of this holder. Anyone who may lock can release the daemon's.
pub fn needed_to_unlock(holder: &str, user: &str) -> Action {
    if holder == user || holder == DAEMON { Action::Lock } else { Action::ForceUnlock }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn actions_require_minimum_access_level() {
        const R: WorkspacePermissionSet = WorkspacePermissionSet::READ;
        const P: WorkspacePermissionSet = WorkspacePermissionSet::PLAN;
        const W: WorkspacePermissionSet = WorkspacePermissionSet::WRITE;
        const A: WorkspacePermissionSet = WorkspacePermissionSet::ADMIN;
        let table = [
            (Action::Read, R, WorkspacePermissionSet::NONE, "read access"),
            (Action::QueueRun, P, R, "plan access"),
            (Action::Apply, W, P, "write access"),
            (Action::Discard, W, P, "write access"),
            (Action::Cancel, W, P, "write access"),
            (Action::Lock, W, P, "write access"),
            (Action::ForceCancel, A, W, "admin access"),
            (Action::ForceUnlock, A, W, "admin access"),
            (Action::ReadPlanJson, A, W, "admin access"),
            (Action::WriteState, W, P, "write access"),
            (Action::ViewState, WorkspacePermissionSet::VIEW, WorkspacePermissionSet::NONE, "read access"),
            (Action::ReadConfiguration, R, WorkspacePermissionSet::VIEW, "plan access"),
            (Action::ReadState, R, WorkspacePermissionSet::VIEW, "plan access"),
            (Action::ReadOutputs, R, WorkspacePermissionSet::VIEW, "plan access"),
            (Action::ReadVariables, R, WorkspacePermissionSet::NONE, "read access"),
            (Action::WriteVariables, W, P, "write access"),
            (Action::ManageRunTasks, A, W, "admin access"),
            (Action::Manage, A, W, "admin access"),
            (Action::Delete, A, W, "admin access"),
            (Action::Move, A, W, "admin access"),
            // Workspace admin access is not enough to override policies.
            (Action::OverridePolicies, WorkspacePermissionSet::OWNER, A, "a member of the owners team"),
        ];
        for (action, enough, too_little, words) in table {
            assert!(enough.allows(action) && WorkspacePermissionSet::OWNER.allows(action), "{action:?}");
            assert!(!too_little.allows(action), "{action:?}");
            assert_eq!(action.needs().describe_required_access(), words, "{action:?}");
        }
    }

    #[test]
    fn creator_can_stop_run_before_apply() {
        for state in State::all() {
            for own in [true, false] {
                let permissions = WorkspacePermissionSet::PLAN.on_run(own, state);
                let may = own && state.stage() != Stage::Apply;
                assert_eq!(permissions.allows(Action::Cancel), may, "{state:?}");
                assert_eq!(permissions.allows(Action::Discard), may, "{state:?}");
                assert!(!permissions.allows(Action::Apply), "{state:?}");
            }
            assert!(!WorkspacePermissionSet::READ.on_run(true, state).allows(Action::Cancel));
        }
    }

    #[test]
    fn access_levels_are_cumulative() {
        for pair in AccessLevel::ALL.windows(2) {
            let [lower, higher] = [pair[0].permissions(), pair[1].permissions()];
            assert!(higher.contains(lower) && higher != lower, "{pair:?}");
        }
    }

    #[test]
    fn organization_permissions_apply_to_workspaces() {
        assert_eq!(OrganizationPermissionSet::MEMBER.in_workspaces(), WorkspacePermissionSet::NONE);
        assert_eq!(OrganizationPermissionSet::OWNER.in_workspaces(), WorkspacePermissionSet::OWNER);
        let overrides = OrganizationPermissionSet::MANAGE_POLICY_OVERRIDES.in_workspaces();
        assert!(overrides.allows(Action::OverridePolicies) && !overrides.allows(Action::Apply));
    }
}
