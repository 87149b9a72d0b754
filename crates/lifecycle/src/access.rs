//! Who may do what, as in Terraform Enterprise: rights are sets, one kind for each scope. The levels that a team is
//! given in a workspace are constants of it, and the owners have everything.

use bitflags::bitflags;
use serde::{Deserialize, Serialize};

use crate::{Event, Stage, State};

/// The name under which the daemon itself does what people do. No user has it.
pub const DAEMON: &str = "signalbox";

/// A team's level on a workspace. Each includes those before it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum AccessLevel {
    /// See runs, logs, plans, policy checks and state.
    Read,
    /// Queue runs.
    Plan,
    /// Confirm, discard and cancel runs, lock the workspace, and bring states.
    Write,
    /// Force-cancel, force-unlock, and read the raw plan.
    Admin,
}

impl AccessLevel {
    /// All of them, lowest first.
    pub const ALL: [Self; 4] = [Self::Read, Self::Plan, Self::Write, Self::Admin];

    /// What one may do who has it.
    pub const fn rights(self) -> WorkspaceRights {
        match self {
            Self::Read => WorkspaceRights::READ,
            Self::Plan => WorkspaceRights::PLAN,
            Self::Write => WorkspaceRights::WRITE,
            Self::Admin => WorkspaceRights::ADMIN,
        }
    }

    /// The word in the config file.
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
    /// What one may do in a workspace. What a team has through the organization, and what it has in the workspace itself,
    /// add up.
    #[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default)]
    pub struct WorkspaceRights: u32 {
        /// See the workspace, its runs, their plans and logs, and its states.
        const READ_RUNS = 1;
        /// Queue runs.
        const PLAN_RUNS = 1 << 1;
        /// Confirm runs; have one's own applied by themselves.
        const APPLY_RUNS = 1 << 2;
        /// Kill runs.
        const FORCE_CANCEL = 1 << 3;
        /// Lock the workspace, and release one's own lock.
        const LOCK = 1 << 4;
        /// Release the lock of another.
        const FORCE_UNLOCK = 1 << 5;
        /// Read plans as JSON, with what they hold in the clear.
        const READ_PLAN_JSON = 1 << 6;
        /// Bring a state.
        const WRITE_STATE = 1 << 7;
        /// Override failed soft-mandatory policies. No level of a workspace has it: it comes from the organization.
        const OVERRIDE_POLICIES = 1 << 8;
        /// Discard and cancel runs.
        const STOP_RUNS = 1 << 9;
        /// Read its variables, but for those that are sensitive.
        const READ_VARIABLES = 1 << 10;
        /// Make, change and remove its variables.
        const WRITE_VARIABLES = 1 << 11;
        /// Read the outputs of its current state.
        const READ_OUTPUTS = 1 << 12;
        /// Read its states.
        const READ_STATE = 1 << 13;
        /// Attach run tasks to it.
        const MANAGE_RUN_TASKS = 1 << 14;
        /// Change its settings, and who may do what in it.
        const MANAGE = 1 << 15;
        /// Delete it.
        const DELETE = 1 << 16;
        /// Put it into another project.
        const MOVE = 1 << 17;
    }
}

impl WorkspaceRights {
    /// The workspace does not exist for whoever has none.
    pub const NONE: Self = Self::empty();
    /// The level `read`.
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
    /// What the owners have.
    pub const OWNER: Self = Self::all();

    /// What they are for one run: who queued it may take it back until it is applied.
    #[must_use]
    pub fn on_run(self, is_own: bool, state: State) -> Self {
        if is_own && self.contains(Self::PLAN_RUNS) && state.stage() != Stage::Apply {
            self.union(Self::STOP_RUNS)
        } else {
            self
        }
    }

    /// Whether they are enough for the action.
    pub const fn allows(self, action: Action) -> bool {
        self.contains(action.needs())
    }

    /// The least that one has to be or have for all of these, in words.
    pub fn words(self) -> &'static str {
        match AccessLevel::ALL.into_iter().find(|level| level.rights().contains(self)) {
            Some(AccessLevel::Read) => "read access",
            Some(AccessLevel::Plan) => "plan access",
            Some(AccessLevel::Write) => "write access",
            Some(AccessLevel::Admin) => "admin access",
            None => "a member of the owners team",
        }
    }
}

bitflags! {
    /// What one may do in an organization: the keys of a team's `organization-access`, and what only owners may.
    #[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default)]
    pub struct OrganizationRights: u32 {
        /// `read` in every workspace.
        const READ_WORKSPACES = 1;
        /// `admin` in every workspace, and make new ones.
        const MANAGE_WORKSPACES = 1 << 1;
        /// Override failed soft-mandatory policies, in every workspace.
        const MANAGE_POLICY_OVERRIDES = 1 << 2;
        /// Know that it is there, and its projects and teams that are not secret: what every member may.
        const SEE = 1 << 3;
        /// Make, change and remove policies and policy sets.
        const MANAGE_POLICIES = 1 << 4;
        /// `read` in every project and its workspaces.
        const READ_PROJECTS = 1 << 5;
        /// `admin` in every project and its workspaces, and make new ones.
        const MANAGE_PROJECTS = 1 << 6;
        /// SSH keys.
        const MANAGE_VCS_SETTINGS = 1 << 7;
        /// Make, change and remove run tasks.
        const MANAGE_RUN_TASKS = 1 << 8;
        /// Make, change and remove agent pools.
        const MANAGE_AGENT_POOLS = 1 << 9;
        /// Invite people, and take them out.
        const MANAGE_MEMBERSHIP = 1 << 10;
        /// Make, change and remove teams, their members and their tokens.
        const MANAGE_TEAMS = 1 << 11;
        /// Say what teams may do in the organization.
        const MANAGE_ORGANIZATION_ACCESS = 1 << 12;
        /// See teams that are secret.
        const ACCESS_SECRET_TEAMS = 1 << 13;
        /// Change its settings and its token, and delete it: the owners alone.
        const OWN = 1 << 14;
        /// Read variable sets, but for what is sensitive.
        const READ_VARIABLE_SETS = 1 << 15;
        /// Make, change and remove variable sets.
        const MANAGE_VARIABLE_SETS = 1 << 16;
        /// Modules of a registry. There is none here: clients give it to teams, and it is kept.
        const MANAGE_MODULES = 1 << 17;
        /// Providers of a registry, in the same way.
        const MANAGE_PROVIDERS = 1 << 18;
        /// Let others override policies, in the same way.
        const DELEGATE_POLICY_OVERRIDES = 1 << 19;
    }
}

const READ_WORKSPACES: OrganizationRights =
    OrganizationRights::READ_WORKSPACES.union(OrganizationRights::READ_VARIABLE_SETS);
const READ_PROJECTS: OrganizationRights =
    OrganizationRights::READ_PROJECTS.union(OrganizationRights::READ_VARIABLE_SETS);
const MANAGE_SETS: OrganizationRights =
    OrganizationRights::MANAGE_VARIABLE_SETS.union(OrganizationRights::READ_VARIABLE_SETS);

/// The keys of a team's `organization-access`, each with the rights that it gives.
pub const ORGANIZATION_ACCESS: [(&str, OrganizationRights); 16] = [
    ("manage-policies", OrganizationRights::MANAGE_POLICIES),
    ("manage-policy-overrides", OrganizationRights::MANAGE_POLICY_OVERRIDES),
    ("manage-workspaces", OrganizationRights::MANAGE_WORKSPACES.union(MANAGE_SETS)),
    ("read-workspaces", READ_WORKSPACES),
    ("manage-projects", OrganizationRights::MANAGE_PROJECTS.union(MANAGE_SETS)),
    ("read-projects", READ_PROJECTS),
    ("manage-vcs-settings", OrganizationRights::MANAGE_VCS_SETTINGS),
    ("manage-run-tasks", OrganizationRights::MANAGE_RUN_TASKS),
    ("manage-agent-pools", OrganizationRights::MANAGE_AGENT_POOLS),
    ("manage-membership", OrganizationRights::MANAGE_MEMBERSHIP),
    ("manage-teams", OrganizationRights::MANAGE_TEAMS),
    ("manage-organization-access", OrganizationRights::MANAGE_ORGANIZATION_ACCESS),
    ("access-secret-teams", OrganizationRights::ACCESS_SECRET_TEAMS),
    ("manage-modules", OrganizationRights::MANAGE_MODULES),
    ("manage-providers", OrganizationRights::MANAGE_PROVIDERS),
    ("delegate-policy-overrides", OrganizationRights::DELEGATE_POLICY_OVERRIDES),
];

impl OrganizationRights {
    /// For whom it is not there.
    pub const NONE: Self = Self::empty();
    /// What a member of no team has: the organization is there for them.
    pub const MEMBER: Self = Self::SEE;
    /// What the owners have.
    pub const OWNER: Self = Self::all();

    /// What they mean in each workspace.
    pub fn in_workspaces(self) -> WorkspaceRights {
        let of = |right, rights| if self.intersects(right) { rights } else { WorkspaceRights::NONE };
        of(Self::READ_WORKSPACES | Self::READ_PROJECTS, WorkspaceRights::READ)
            | of(Self::MANAGE_WORKSPACES | Self::MANAGE_PROJECTS, WorkspaceRights::ADMIN)
            | of(Self::MANAGE_POLICY_OVERRIDES, WorkspaceRights::OVERRIDE_POLICIES)
    }

    /// What they mean in each project.
    pub fn in_projects(self) -> ProjectRights {
        let of = |right, rights| if self.intersects(right) { rights } else { ProjectRights::NONE };
        of(Self::SEE, ProjectRights::READ)
            | of(Self::MANAGE_WORKSPACES, ProjectRights::CREATE_WORKSPACES)
            | of(Self::READ_VARIABLE_SETS, ProjectRights::READ_VARIABLE_SETS)
            | of(Self::MANAGE_VARIABLE_SETS, ProjectRights::MANAGE_VARIABLE_SETS)
            | of(Self::MANAGE_PROJECTS, ProjectRights::ADMIN)
    }

    /// Who has them, in words.
    pub fn words(self) -> String {
        let names = ORGANIZATION_ACCESS.iter().filter(|(_, right)| self.intersects(*right));
        let names: Vec<_> = names.map(|(name, _)| *name).collect();
        match names.as_slice() {
            _ if self.contains(Self::OWN) => "a member of the owners team".to_owned(),
            [] => "a member of the organization".to_owned(),
            names => format!("a team with {} in the organization", names.join(" or ")),
        }
    }
}

bitflags! {
    /// What one may do in a project, beside what one may in its workspaces.
    #[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default)]
    pub struct ProjectRights: u32 {
        /// Know that it is there.
        const READ = 1;
        /// Change its settings.
        const UPDATE = 1 << 1;
        /// Delete it.
        const DELETE = 1 << 2;
        /// Say what teams may do in it.
        const MANAGE_ACCESS = 1 << 3;
        /// Make workspaces in it, and bring some from elsewhere.
        const CREATE_WORKSPACES = 1 << 4;
        /// Read its variable sets, but for what is sensitive.
        const READ_VARIABLE_SETS = 1 << 5;
        /// Make, change and remove its variable sets.
        const MANAGE_VARIABLE_SETS = 1 << 6;
        /// See what teams may do in it.
        const READ_ACCESS = 1 << 7;
    }
}

impl ProjectRights {
    /// For whom it is not there.
    pub const NONE: Self = Self::empty();
    /// The levels `read` and `write`.
    pub const SEE: Self = Self::READ.union(Self::READ_VARIABLE_SETS);
    /// The level `maintain`.
    pub const MAINTAIN: Self = Self::SEE.union(Self::CREATE_WORKSPACES).union(Self::MANAGE_VARIABLE_SETS);
    /// The level `admin`.
    pub const ADMIN: Self = Self::all();

    /// Who has them, in words.
    pub fn words(self) -> &'static str {
        if Self::READ.contains(self) {
            "a member of the organization"
        } else if Self::MAINTAIN.contains(self) {
            "a team that may create workspaces in the project, or in the organization (manage-workspaces, manage-projects)"
        } else {
            "a team that manages the project, or all of them (manage-projects)"
        }
    }
}

/// Something that needs a right.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Action {
    /// See the workspace, its runs, logs and states.
    Read,
    /// Queue a run.
    QueueRun,
    /// Confirm a plan; whether one's runs may be auto-applied.
    Apply,
    /// Decline a plan.
    Discard,
    /// Stop a run.
    Cancel,
    /// Kill a run.
    ForceCancel,
    /// Override failed soft-mandatory policies.
    OverridePolicies,
    /// Lock the workspace, or release one's own lock.
    Lock,
    /// Release the lock of another.
    ForceUnlock,
    /// Read the plan as JSON, with what it holds in the clear.
    ReadPlanJson,
    /// Bring a state as the workspace's new state version.
    WriteState,
    /// Read a state as a whole.
    ReadState,
    /// Read the outputs of the current state.
    ReadOutputs,
    /// Read variables.
    ReadVariables,
    /// Make, change and remove variables.
    WriteVariables,
    /// Attach run tasks.
    ManageRunTasks,
    /// Change the workspace's settings, and who may do what in it.
    Manage,
    /// Delete the workspace.
    Delete,
    /// Put the workspace into another project.
    Move,
}

impl Action {
    /// The right that a person needs for this event; `None` for what happens by itself.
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

    /// The right that it takes.
    pub const fn needs(self) -> WorkspaceRights {
        match self {
            Self::Read => WorkspaceRights::READ_RUNS,
            Self::QueueRun => WorkspaceRights::PLAN_RUNS,
            Self::Apply => WorkspaceRights::APPLY_RUNS,
            Self::Discard | Self::Cancel => WorkspaceRights::STOP_RUNS,
            Self::Lock => WorkspaceRights::LOCK,
            Self::ForceCancel => WorkspaceRights::FORCE_CANCEL,
            Self::ForceUnlock => WorkspaceRights::FORCE_UNLOCK,
            Self::ReadPlanJson => WorkspaceRights::READ_PLAN_JSON,
            Self::WriteState => WorkspaceRights::WRITE_STATE,
            Self::OverridePolicies => WorkspaceRights::OVERRIDE_POLICIES,
            Self::ReadState => WorkspaceRights::READ_STATE,
            Self::ReadOutputs => WorkspaceRights::READ_OUTPUTS,
            Self::ReadVariables => WorkspaceRights::READ_VARIABLES,
            Self::WriteVariables => WorkspaceRights::WRITE_VARIABLES,
            Self::ManageRunTasks => WorkspaceRights::MANAGE_RUN_TASKS,
            Self::Manage => WorkspaceRights::MANAGE,
            Self::Delete => WorkspaceRights::DELETE,
            Self::Move => WorkspaceRights::MOVE,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_action_needs_its_level_and_no_less() {
        const R: WorkspaceRights = WorkspaceRights::READ;
        const P: WorkspaceRights = WorkspaceRights::PLAN;
        const W: WorkspaceRights = WorkspaceRights::WRITE;
        const A: WorkspaceRights = WorkspaceRights::ADMIN;
        let table = [
            (Action::Read, R, WorkspaceRights::NONE, "read access"),
            (Action::QueueRun, P, R, "plan access"),
            (Action::Apply, W, P, "write access"),
            (Action::Discard, W, P, "write access"),
            (Action::Cancel, W, P, "write access"),
            (Action::Lock, W, P, "write access"),
            (Action::ForceCancel, A, W, "admin access"),
            (Action::ForceUnlock, A, W, "admin access"),
            (Action::ReadPlanJson, A, W, "admin access"),
            (Action::WriteState, W, P, "write access"),
            (Action::ReadState, R, WorkspaceRights::NONE, "read access"),
            (Action::ReadOutputs, R, WorkspaceRights::NONE, "read access"),
            (Action::ReadVariables, R, WorkspaceRights::NONE, "read access"),
            (Action::WriteVariables, W, P, "write access"),
            (Action::ManageRunTasks, A, W, "admin access"),
            (Action::Manage, A, W, "admin access"),
            (Action::Delete, A, W, "admin access"),
            (Action::Move, A, W, "admin access"),
            // overriding is the owners' alone: admin of a workspace is not enough
            (Action::OverridePolicies, WorkspaceRights::OWNER, A, "a member of the owners team"),
        ];
        for (action, enough, too_little, words) in table {
            assert!(enough.allows(action) && WorkspaceRights::OWNER.allows(action), "{action:?}");
            assert!(!too_little.allows(action), "{action:?}");
            assert_eq!(action.needs().words(), words, "{action:?}");
        }
    }

    #[test]
    fn who_queued_a_run_may_take_it_back_until_it_is_applied() {
        for state in State::all() {
            for own in [true, false] {
                let rights = WorkspaceRights::PLAN.on_run(own, state);
                let may = own && state.stage() != Stage::Apply;
                assert_eq!(rights.allows(Action::Cancel), may, "{state:?}");
                assert_eq!(rights.allows(Action::Discard), may, "{state:?}");
                assert!(!rights.allows(Action::Apply), "{state:?}");
            }
            assert!(!WorkspaceRights::READ.on_run(true, state).allows(Action::Cancel));
        }
    }

    #[test]
    fn each_level_includes_those_before_it() {
        for pair in AccessLevel::ALL.windows(2) {
            let [lower, higher] = [pair[0].rights(), pair[1].rights()];
            assert!(higher.contains(lower) && higher != lower, "{pair:?}");
        }
    }

    #[test]
    fn what_one_may_in_the_organization_one_may_in_each_workspace() {
        assert_eq!(OrganizationRights::MEMBER.in_workspaces(), WorkspaceRights::NONE);
        assert_eq!(OrganizationRights::OWNER.in_workspaces(), WorkspaceRights::OWNER);
        let overrides = OrganizationRights::MANAGE_POLICY_OVERRIDES.in_workspaces();
        assert!(overrides.allows(Action::OverridePolicies) && !overrides.allows(Action::Apply));
    }
}
