//! The documents of the API, in both directions: the daemon fills these structs, its client reads them, and the
//! OpenAPI document describes them. There is no other definition of a run, a workspace or an error on the wire.
//!
//! ```text
//! Document<D>                 an answer: data, what comes along, pages
//!   Resource<A>               type, id, attributes, relationships, links
//!     RunAttributes, …        one struct for each type of resource, with its relationships beside it
//! Body<A, R>                  what a request carries; CreateRun where that is not enough
//! Errors                      a refusal
//! ```
//!
//! Invariants:
//! * Attributes are structs of plain data, so that writing one can't fail and both directions agree.
//! * What a reader doesn't know is ignored, and a state that it doesn't know is kept as it came ([`RunState`]): an older
//!   client works with a newer daemon. The other way round, an attribute that is added later has `#[serde(default)]`.
//! * In a body that changes something, what is absent stays as it is and `null` takes it away ([`Patch`]); in a body
//!   that makes something, both mean the default.
//! * The documentation of a field is its description in the OpenAPI document.
//!
//! Failure modes: a document that is not of the type that was asked for is refused in words that name the resource
//! ([`Resource`]); a body that doesn't fit is refused with its place as a JSON pointer ([`Misfit`]).
//!
//! To add a resource: a struct of attributes, one of relationships, and `impl Attributes` with the JSON:API type.

mod agent;
mod agent_pool;
mod assessment;
mod audit;
mod body;
mod change;
mod config;
mod configuration_version;
mod discovery;
mod document;
mod effective;
mod error;
mod limits;
mod module;
mod new_run;
mod notification;
mod null_if_empty;
mod oauth_client;
mod organization;
mod page;
mod policy;
mod policy_check;
mod policy_evaluation;
mod project;
mod reserved_tag_key;
mod resource;
mod run;
mod run_event;
mod run_task;
mod run_trigger;
#[cfg(feature = "samples")]
pub mod samples;
mod search;
mod settings;
mod ssh_key;
mod stage;
mod state_version;
mod stream;
mod team;
mod token;
mod user;
mod variable;
mod vcs;
mod workspace;

/// A text that is often a constant.
pub type Text = std::borrow::Cow<'static, str>;

/// When something reached what, by key: `planning-at`.
pub type Timestamps = std::collections::BTreeMap<String, jiff::Timestamp>;

/// What the reader of a document may do, by key: `can-update`.
pub type Permissions = std::collections::BTreeMap<Text, bool>;

pub use agent::{Agent, AgentAttributes, AgentPoolStatus, AgentStatus};
pub use agent_pool::{AgentPool, AgentPoolAttributes, AgentPoolRelationships, AgentPoolSettings};
pub use assessment::{Assessment, AssessmentAttributes, AssessmentRelationships, Drift, DriftStatus};
pub use audit::{AuditEntry, AuditLine, AuditResource};
pub use body::{Body, Comment, Data, Linked, LockReason, Misfit, Patch, Related, RelatedTo, read};
pub use change::{
    ChangeCause, ChangeDecision, ChangeList, ChangeReview, ChangeRun, ChangeSummary, DecisionResult,
    Dependency, PlanCounts, SelectedRun, StateCount,
};
pub use config::{
    ConfigAction, ConfigBlockChange, ConfigDiff, ConfigDiffRequest, ConfigPreview, ConfigSettingChange,
    ConfigStatus, FileDefinition, RejectedReload, WorkspaceEffect, WorkspaceEffectKind, WorkspaceNotice,
};
pub use configuration_version::{
    ConfigurationVersion, ConfigurationVersionAttributes, ConfigurationVersionRelationships,
    IngressAttributes, IngressAttributesAttributes, NewConfigurationVersion,
};
pub use discovery::{LOGIN, LoginService, Service};
pub use document::{Document, Included, Many, One, Primary};
pub use effective::{EffectiveVariable, EffectiveVariables, FileSetting, FileSettings};
pub use error::{ErrorEntry, ErrorSource, Errors};
pub use limits::WorkspaceLimits;
pub use module::{AvailableVersions, ModuleVersion, RegistryModule};
pub use new_run::{CreateRun, NewRun, RunExtras};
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
pub use reserved_tag_key::{ReservedTagKey, ReservedTagKeyAttributes, ReservedTagKeySettings};
pub use resource::{Attributes, Identifier, Links, NoRelationships, Relationship, Relationships, Resource};
pub use run::{
    Run, RunActions, RunAttributes, RunExtension, RunPermissions, RunRelationships, RunState, ShownVariable,
};
pub use run_event::{
    CommentAttributes, CommentResource, RunEvent, RunEventAttributes, RunEventRelationships,
};
pub use run_task::{
    GlobalTask, RunTask, RunTaskAttributes, RunTaskRelationships, RunTaskSettings, TaskCallback, TaskResult,
    TaskResultAttributes, TaskResultRelationships, TaskStage, TaskStageAttributes, TaskStageRelationships,
    WorkspaceTask, WorkspaceTaskAttributes, WorkspaceTaskRelationships, WorkspaceTaskSettings,
};
pub use run_trigger::{RunTrigger, RunTriggerAttributes, RunTriggerRelationships};
pub use search::{SearchMatch, SearchResult};
pub use settings::{OrganizationSettings, OverwritePatch, WorkspaceSettings};
pub use ssh_key::{SshKey, SshKeyAttributes, SshKeyChoice, SshKeySettings};
pub use stage::{
    Apply, ApplyAttributes, ApplyRelationships, ExecutedStep, ExecutionDetails, NewPlanExport, Plan,
    PlanActions, PlanAttributes, PlanExport, PlanExportAttributes, PlanExportRelationships, PlanPermissions,
    PlanRelationships, ResourceCounts, SENTINEL_MOCKS,
};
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
pub use user::{Account, AccountAttributes, AccountSettings, TwoFactor, User, UserAttributes};
pub use variable::{
    Variable, VariableAttributes, VariableRelationships, VariableSet, VariableSetAttributes,
    VariableSetRelationships, VariableSetSettings, VariableSettings,
};
pub use vcs::{
    PullRequest, PullRequestPlan, PullRequestPlanRequest, ReviewedPlan, RunCommit, SyncedRepository,
    TriggerPath, VcsExplanation, VcsRepoSettings,
};
pub use workspace::{
    CommandSettings, SettingOverwrites, Workspace, WorkspaceActions, WorkspaceAttributes, WorkspaceCounts,
    WorkspaceExtension, WorkspaceMeasures, WorkspacePermissions, WorkspaceRelationships, WorkspaceSource,
};
