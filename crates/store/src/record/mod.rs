//! The record types, one per module.

mod agent;
mod agent_pool;
mod applies;
mod audit;
mod change;
mod comment;
mod configuration;
mod declared;
mod hook_results;
mod inventory;
mod journal;
pub(crate) mod lock;
mod module;
mod notification;
mod object;
mod organization;
mod person;
mod plan_export;
mod policy;
mod relations;
mod reserved_tag_key;
mod resource_change;
mod resources;
mod run;
mod run_filter;
mod run_results;
mod run_task;
mod run_trigger;
mod run_writes;
mod settings;
mod sign_in;
mod signing_key;
mod ssh_key;
mod stamp_key;
mod state_binding;
mod state_version;
mod tag;
mod token;
mod tracked;
mod upgrade_result;
mod variable;
mod vcs;
mod waiver;
mod workspace;

pub use self::vcs::{
    Cause, ForgeLinks, OAuthClient, PinnedCommit, PlannedMerge, PullRequestLink, RepoHost, ReviewComparison,
    VcsRepo,
};
pub use agent::{Agent, AgentDescription, JobRecord, JobUpdate};
pub use agent_pool::AgentPool;
pub use applies::{AppliesFilter, AppliesPage, PushConsent};
pub use audit::{
    AuditCursor, AuditEntry, AuditEvent, AuditResource, ConfigNames, InvalidAuditCursor, WorkspaceName,
};
pub use change::{ChangeOutline, change_id};
pub use comment::{Comment, NoteKind, NotedDecision};
pub use configuration::{
    Commit, ConfigurationPurpose, ConfigurationResult, ConfigurationStatus, ConfigurationVersion,
    NewConfigurationVersion, Verdict,
};
pub use declared::{Declared, FileInventory, Labels};
pub use hook_results::HookResults;
pub use inventory::{ActivityMark, Inventory, InventorySources};
pub use journal::{Actor, JournalEntry};
pub use lifecycle::integration::{Destination, TaskTerms};
pub use lock::Lock;
pub use module::{Module, ModuleVersion};
pub use notification::{Delivery, Notification};
pub use object::{Link, Links, Object, ObjectData, ObjectFilter, Relink};
pub use organization::{Access, Membership, Organization, Project, Team, TeamAccess, TeamProjectAccess};
pub(crate) use person::Namesake;
pub use person::{
    ACCOUNTS, AccessChange, CreatedUser, Distrust, Person, PersonStatus, PinnedAccount, Withdrawal,
};
pub use plan_export::DeletedPlanExport;
pub use policy::{Policy, PolicyKind, PolicySet, PolicySetVersion};
pub use relations::StoredRelations;
pub use reserved_tag_key::ReservedTagKey;
pub use resource_change::{ChangeSource, ResourceChange, ResourceEvent, UnindexedChanges};
pub use resources::Resources;
pub(crate) use run::entry;
pub use run::{
    BY_UPLOAD, Cancel, ChosenPool, DRIFT_CHECK, Operation, Predecessor, Repeated, Run, RunOptions, SCHEDULE,
    STATE_REPAIR, TriggeredBy,
};
pub use run_filter::RunFilter;
pub use run_results::{PlanSummary, PolicyCheckRecord, PolicyCounts};
pub use run_task::{RunTask, TaskResult, TaskStageRecord, TaskStatus, WorkspaceTask};
pub use run_trigger::RunTrigger;
pub use run_writes::{Intent, Launch, NewRun, RunEvent, RunUpdate, RunWrite};
pub use settings::{ExecutionMode, Settings, Source};
pub use sign_in::SignIn;
pub use signing_key::SigningKey;
pub use ssh_key::SshKey;
pub use stamp_key::StampKey;
pub use state_binding::{BackendLocation, LocationPart, LocationParts, RecordedOutputs, StateBinding};
pub use state_version::{NewStateVersion, StateUpload, StateVersion};
pub use tag::TagKind;
pub use token::{Credential, HeldConfiguredToken, HeldToken, Revoked, Token, TokenSelection, TokenUse};
pub use tracked::{Tracked, TrackedWrite};
pub use upgrade_result::UpgradeResult;
pub use variable::{
    AppliedSet, SALT, Variable, VariableCategory, VariableEdit, VariableSet, VariableSetScope, VariableValue,
};
pub use waiver::{Waived, Waiver};
pub use workspace::{
    NamePattern, NewWorkspace, Notice, Origin, StateStorage, Visibility, Workspace, WorkspaceFilter,
    WorkspaceOrder,
};

/// Pagination parameters.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PageRequest {
    /// The page number, starting at 1.
    pub number: u32,
    /// The page size, at least 1.
    pub size: u32,
}

impl PageRequest {
    /// Requests the first page of `size` records.
    pub const fn first(size: u32) -> Self {
        Self { number: 1, size }
    }

    pub(crate) fn limit(self) -> i64 {
        i64::from(self.size.max(1))
    }

    pub(crate) fn offset(self) -> i64 {
        i64::from(self.number.max(1) - 1).saturating_mul(self.limit())
    }
}

/// A page of results without a total count.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Slice<T> {
    /// The records on this page; empty past the end.
    pub items: Vec<T>,
    /// Whether there is a next page.
    pub more: bool,
}

/// A page of results with a total count.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Page<T> {
    /// The records on this page; empty past the end.
    pub items: Vec<T>,
    /// The number of records on all pages, from the same snapshot.
    pub total: u64,
}
