//! The API's request and response types. The daemon, the client and the OpenAPI document all use these definitions.
//!
//! ```text
//! Document<D>                 a response: data, included resources, pagination
//!   Resource<A>               type, id, attributes, relationships, links
//!     RunAttributes, …        one attributes struct and one relationships struct per resource type
//! Body<A>                     a request; runs use CreateRun instead
//! Errors                      an error response
//! ```
//!
//! Invariants:
//! * Attributes are plain data, so serialization cannot fail and values round-trip.
//! * Unknown fields are ignored and unknown states are preserved ([`RunState`]). A client that can't read a document of
//!   another release names both versions ([`VERSION_HEADER`]).
//! * In an update request, an absent field is unchanged and `null` clears it ([`Patch`]). In a create request, both
//!   select the default.
//! * A field's doc comment is its description in the OpenAPI document.
//!
//! Failure modes: a resource of the wrong type fails to deserialize, with an error that names it ([`Resource`]). An
//! invalid request body is rejected with a JSON pointer to the error ([`Misfit`]).
//!
//! To add a resource, define its attributes and relationships structs, and implement `Attributes` with the JSON:API
//! type.

mod access;
mod agent;
mod agent_pool;
mod applies;
mod assessment;
mod audit;
mod body;
mod change;
mod change_step;
mod config;
mod configuration_version;
mod controls;
mod date_time;
mod discovery;
mod document;
mod effective;
mod error;
mod governance;
mod identity;
mod limits;
mod module;
mod new_run;
mod notification;
mod null_if_empty;
mod oauth_client;
mod organization;
mod origin;
mod overrides;
mod overview;
mod page;
mod policy;
mod policy_check;
mod policy_evaluation;
mod project;
mod recovery;
mod reserved_tag_key;
mod resource;
mod run;
mod run_event;
mod run_standing;
mod run_task;
mod run_trigger;
mod run_view;
#[doc(hidden)]
pub mod samples;
mod search;
mod settings;
mod ssh_key;
mod stage;
mod state_diff;
mod state_resource;
mod state_version;
mod stream;
mod team;
mod token;
mod user;
mod variable;
mod vcs;
mod working_tree;
mod workspace;
mod workspace_drift;
mod workspace_status;

/// The response header with the daemon's version.
pub const VERSION_HEADER: &str = "x-signalbox-version";

/// The response header that marks the 404 of a route which the daemon lacks. Other 404s concern a record or a permission.
pub const UNKNOWN_ROUTE_HEADER: &str = "x-signalbox-unknown-route";

/// A string that is often a constant.
pub type Text = std::borrow::Cow<'static, str>;

/// The time of each status change, under keys such as `planning-at`.
pub type Timestamps = std::collections::BTreeMap<String, jiff::Timestamp>;

/// The caller's permissions, under keys such as `can-update`.
pub type Permissions = std::collections::BTreeMap<Text, bool>;

pub use access::{
    BotToken, NewBotToken, RevokedTokens, SESSION_DESCRIPTION, ShortRule, TokenRevocation, TokenStatus,
    UserAccess, UserLock, UserRun, UserStatus,
};
pub use agent::{Agent, AgentAttributes, AgentPoolStatus, AgentStatus};
pub use agent_pool::{AgentPool, AgentPoolAttributes, AgentPoolRelationships, AgentPoolSettings};
pub use applies::AppliesPage;
pub use assessment::{Assessment, AssessmentAttributes, AssessmentRelationships, Drift, DriftStatus};
pub use audit::{
    AuditEntry, AuditLine, AuditPhrase, AuditPhraseKind, AuditResource, AuditSentence, AuditSentences,
    AuditTopic,
};
pub use body::{Body, Comment, Data, Linked, LockReason, Misfit, Patch, Related, RelatedTo, read};
pub use change::{
    ChangeCause, ChangeDecision, ChangeList, ChangeReview, ChangeRun, ChangeSummary, DecisionResult,
    Dependency, PlanCounts, RunErrors, SelectedRun, StateCount, UndoneBy,
};
pub use config::{
    ConfigAction, ConfigBlockChange, ConfigDiff, ConfigDiffRequest, ConfigPreview, ConfigSettingChange,
    ConfigStatus, DiscoveryStatus, FileDefinition, RejectedReload, WorkspaceEffect, WorkspaceEffectKind,
    WorkspaceNotice,
};
pub use configuration_version::{
    ConfigurationVersion, ConfigurationVersionAttributes, ConfigurationVersionRelationships,
    IngressAttributes, IngressAttributesAttributes, NewConfigurationVersion,
};
pub use controls::{
    EndedFreeze, Freeze, NewConfirmation, NewFreeze, RuleStatus, RunApprovals, ShownPlan, selection,
};
pub use discovery::{LOGIN, LoginService, Service};
pub use document::{Document, Included, Many, One, Primary};
pub use effective::{EffectiveVariable, EffectiveVariables, FileSetting, FileSettings};
pub use error::{ErrorEntry, ErrorSource, Errors};
pub use governance::{AccessGrant, ApprovalRule, Governance, PermittedUsers};
pub use identity::{IdentityKey, KeyRotation};
pub use lifecycle::next_step::{NextStep, Offer, Tone, Turn};
pub use lifecycle::state_edit::StateEdit;
pub use limits::WorkspaceLimits;
pub use module::{AvailableVersions, ModuleVersion, RegistryModule};
pub use new_run::{CreateRun, NewRun};
pub use notification::{
    DeliveryResponse, Notification, NotificationAttributes, NotificationRelationships, NotificationSettings,
};
pub use null_if_empty::NullIfEmpty;
pub use oauth_client::{
    OAuthClient, OAuthClientAttributes, OAuthClientRelationships, OAuthClientSettings, OAuthToken,
    OAuthTokenAttributes, OAuthTokenRelationships,
};
pub use organization::{
    Capacity, CapacityAttributes, EntitlementSet, EntitlementSetAttributes, Organization,
    OrganizationAttributes, OrganizationRelationships,
};
pub use origin::{Reviewer, RunOrigin};
pub use overrides::{EarlierRun, NewOverride, RunOverride};
pub use overview::{Overview, OverviewItem, OverviewList};
pub use page::{Meta, PageLinks, Pagination};
pub use policy::{
    ConfiguredPolicySet, Enforcement, Policy, PolicyAttributes, PolicyRelationships, PolicySet,
    PolicySetAttributes, PolicySetRelationships, PolicySetSettings, PolicySetVersion,
    PolicySetVersionAttributes, PolicySetVersionRelationships, PolicySettings,
};
pub use policy_check::{
    CheckedPolicy, CheckedSet, PolicyCheck, PolicyCheckActions, PolicyCheckAttributes,
    PolicyCheckPermissions, PolicyCheckRelationships, PolicyResult,
};
pub use policy_evaluation::{
    EvaluatedPolicy, PolicyEvaluation, PolicyEvaluationAttributes, PolicyEvaluationRelationships,
    PolicyOutput, PolicySetOutcome, PolicySetOutcomeAttributes, PolicySetOutcomeRelationships, ResultCount,
};
pub use project::{
    EffectiveTagBinding, EffectiveTagBindingAttributes, EffectiveTagBindingRelationships, Project,
    ProjectAttributes, ProjectOverwritePatch, ProjectRelationships, ProjectSettingOverwrites,
    ProjectSettings, Tag, TagAttributes, TagBinding, TagBindingAttributes, TagRelationships,
};
pub use recovery::{Remedies, RetryResult, Undo, UndoRequest, UndoStep};
pub use reserved_tag_key::{ReservedTagKey, ReservedTagKeyAttributes, ReservedTagKeySettings};
pub use resource::{Attributes, Identifier, Links, NoRelationships, Relationship, Relationships, Resource};
pub use run::{
    Run, RunActions, RunAttributes, RunExtension, RunPermissions, RunRelationships, RunState, ShownVariable,
    WaitReason,
};
pub use run_event::{
    CommentAttributes, CommentResource, RunEvent, RunEventAttributes, RunEventRelationships,
};
pub use run_standing::RunStanding;
pub use run_task::{
    GlobalTask, RunTask, RunTaskAttributes, RunTaskRelationships, RunTaskSettings, TaskCallback, TaskResult,
    TaskResultAttributes, TaskResultRelationships, TaskStage, TaskStageAttributes, TaskStageRelationships,
    WorkspaceTask, WorkspaceTaskAttributes, WorkspaceTaskRelationships, WorkspaceTaskSettings,
};
pub use run_trigger::{RunTrigger, RunTriggerAttributes, RunTriggerRelationships};
pub use run_view::{Moment, RunDetails, RunView, Succession, Successor};
pub use search::{SearchMatch, SearchResult};
pub use settings::{OrganizationSettings, OverwritePatch, WorkspaceSettings};
pub use ssh_key::{SshKey, SshKeyAttributes, SshKeyChoice, SshKeySettings};
pub use stage::{
    Apply, ApplyAttributes, ApplyRelationships, ExecutedStep, ExecutionDetails, NewPlanExport, Plan,
    PlanActions, PlanAttributes, PlanExport, PlanExportAttributes, PlanExportRelationships, PlanPermissions,
    PlanRelationships, ResourceCounts, SENTINEL_MOCKS,
};
pub use state_diff::{StateChange, StateComparison};
pub use state_resource::{ResourceDetails, ResourceEvent};
pub use state_version::{
    Counts, NewStateVersion, ResourceBlock, StateContents, StateOutput, StateOutputAttributes, StateResource,
    StateResourceAttributes, StateVersion, StateVersionAttributes, StateVersionRelationships,
    WorkspaceOutput, WorkspaceOutputAttributes,
};
pub use stream::{ChangeEvent, LogEndEvent, LogEvent, LogPart};
pub use team::{
    Invitation, Membership, MembershipAttributes, MembershipRelationships, ProjectAccess,
    ProjectWorkspaceAccess, Team, TeamAccess, TeamAccessAttributes, TeamAccessRelationships,
    TeamAccessSettings, TeamAttributes, TeamProjectAccess, TeamProjectAccessAttributes,
    TeamProjectAccessRelationships, TeamProjectAccessSettings, TeamRelationships, TeamSettings,
};
pub use token::{NewToken, Token, TokenAttributes, TokenRelationships};
pub use user::{Account, AccountAttributes, AccountSettings, TwoFactor, UnlinkedUser, User, UserAttributes};
pub use variable::{
    Variable, VariableAttributes, VariableExtension, VariableRelationships, VariableSet,
    VariableSetAttributes, VariableSetRelationships, VariableSetSettings, VariableSettings,
};
pub use vcs::{
    CommitSubject, Interruption, PullRequest, PullRequestChanges, PullRequestPlan, PullRequestPlanRequest,
    PullRequestState, RepositoryChoices, ReviewedPlan, RunCommit, SyncedRepository, TriggerPath,
    UnappliedCommits, VcsConnection, VcsExplanation, VcsRepoSettings,
};
pub use working_tree::{
    CommitQuery, EditedFile, FileContent, FileMode, KnownCommits, QueuedPlan, QueuedPlans, SkippedWorkspace,
    WorkingTreePlan,
};
pub use workspace::{
    CommandSettings, SettingOverwrites, Workspace, WorkspaceActions, WorkspaceAttributes, WorkspaceCounts,
    WorkspaceExtension, WorkspaceMeasures, WorkspacePermissions, WorkspaceRelationships, WorkspaceSource,
};
pub use workspace_drift::WorkspaceDrift;
pub use workspace_status::{
    AutoApplyPause, BranchStatus, PauseReason, PauseRequest, Resumed, StatusSummary, WorkspaceConditions,
    WorkspaceStatus,
};
