//! Persistent storage for workspaces, runs, journals, configuration versions, states and their files.
//!
//! ```text
//! <data_dir>/            0700, one daemon at a time
//!   lock                 held while the store is open; contains the holder's PID
//!   signalbox.db         the SQLite database
//!   storage.json         the bound PostgreSQL database and bucket, if any
//!   keys                 the IDs of the encryption keys in use
//!   blobs/ab/abcdef…     0600, named by the content's SHA-256, plus `.sealed` if encrypted
//!   runs/, locks/, …     managed by the engine
//! ```
//!
//! [`Store`] is the read-write handle, and [`Records`] the read-only one. Reads use a connection pool. Writes go
//! through one task (`writer.rs`), which batches them into transactions. Queries are in `sql/`, and `db/` runs them on
//! SQLite or PostgreSQL. Pure functions (`transition.rs`, `succession.rs`) and the [`lifecycle`] crate compute the
//! changes. Callers supply times and IDs.
//!
//! # Invariants
//!
//! * Writes are acknowledged only once they are durable.
//! * A run's state changes only through an event ([`Store::record`]), which `lifecycle::step` validates inside the
//!   transaction that also writes the journal. Setting a state directly does not compile (`does_not_compile.rs`).
//!   Database triggers make final runs and the journal immutable, except that a removed user gets a label in them.
//! * One run holds a workspace at a time. A start is checked against the queue in its transaction, and a unique
//!   index rejects a second holder.
//! * A state's serial never decreases, and its lineage changes only on a forced push.
//! * An acknowledged blob is complete and immutable.
//! * With a key, no blob is written in plaintext. The store does not open unless it has every key in use.
//!
//! # Failures
//!
//! Any method that accesses storage can return an [`Error`], for example for a full disk, a busy database or a damaged
//! record. Writes are atomic, and the writer reconnects after a failed transaction. A queued write completes even if
//! its caller stops waiting.

mod audit_scope;
mod backup;
mod blobs;
mod bucket;
mod change;
mod consent_inputs;
mod data_dir;
mod db;
mod digest;
mod disk_probe;
#[cfg(doctest)]
mod does_not_compile;
mod error;
mod evidence;
mod examine;
mod format;
mod outage;
mod read_cache;
mod record;
mod restore;
mod revision;
mod secret_blobs;
mod sql;
mod state_check;
mod state_file;
mod storage;
mod store;
mod succession;
mod sweep_lock;
mod sync;
mod transition;
mod upgrade;
mod wal;
mod writer;

pub use audit_scope::{audit_fact, audited, audited_as, unaudited, with_current_audit};
pub use backup::{BackupReport, Manifest, back_up};
pub use blobs::{Blob, BlobSink, BlobStore, Blobs, PutBlob, ReencryptStats, Scratch, SweepStats};
pub use bucket::BucketSettings;
pub use change::Change;
pub use consent_inputs::{ConsentInputs, ConsentRevision};
pub use db::DatabaseUrl;
pub use digest::{Digest, InvalidDigest};
pub use disk_probe::DiskProbe;
pub use error::{
    AddStateError, BackingError, Conflict, DatabaseFailure, Error, LockError, NotOwner, PushStateError,
    RecordError, StateConflict, SyncError, unless_lost,
};
pub use examine::{IntegrityReport, Problem, examine, held_or_orphaned, stalled_runs};
pub use format::{EarlierData, data_format, earlier_data};
pub use outage::Outage;
pub use read_cache::ReadCache;
pub use record::{
    ACCOUNTS, AccessChange, CreatedUser, Credential, Distrust, HeldConfiguredToken, HeldToken, Person,
    PersonStatus, PinnedAccount, Revoked, TokenSelection, TokenUse, Withdrawal,
};
pub use record::{
    Access, ActivityMark, Actor, Agent, AgentDescription, AgentPool, AppliedSet, BY_UPLOAD, BackendLocation,
    Cancel, Cause, ChangeOutline, ChangeSource, ChosenPool, Comment, Commit, ConfigurationPurpose,
    ConfigurationResult, ConfigurationStatus, ConfigurationVersion, DRIFT_CHECK, Declared, DeletedPlanExport,
    Delivery, Destination, ExecutionMode, FileInventory, ForgeLinks, HookResults, Intent, Inventory,
    InventorySources, JobRecord, JobUpdate, JournalEntry, Labels, Launch, Link, Links, Lock, Membership,
    NamePattern, NewConfigurationVersion, NewRun, NewStateVersion, NewWorkspace, NoteKind, NotedDecision,
    Notification, OAuthClient, Object, ObjectData, ObjectFilter, Operation, Organization, Origin, Page,
    PageRequest, PinnedCommit, PlanSummary, PlannedMerge, Policy, PolicyCheckRecord, PolicyCounts,
    PolicyKind, PolicySet, PolicySetVersion, Predecessor, Project, PullRequestLink, RecordedOutputs, Relink,
    Repeated, RepoHost, ReservedTagKey, ResourceChange, ResourceEvent, ReviewComparison, Run, RunEvent,
    RunFilter, RunOptions, RunTask, RunTrigger, RunUpdate, RunWrite, SALT, SCHEDULE, STATE_REPAIR, Settings,
    SignIn, SigningKey, Slice, Source, SshKey, StampKey, StateBinding, StateStorage, StateUpload,
    StateVersion, StoredRelations, TagKind, TaskResult, TaskStageRecord, TaskStatus, TaskTerms, Team,
    TeamAccess, TeamProjectAccess, Token, Tracked, TrackedWrite, TriggeredBy, UnindexedChanges,
    UpgradeResult, Variable, VariableCategory, VariableEdit, VariableSet, VariableSetScope, VariableValue,
    VcsRepo, Verdict, Visibility, Waived, Waiver, Workspace, WorkspaceFilter, WorkspaceOrder, WorkspaceTask,
    change_id,
};
pub use record::{AppliesFilter, AppliesPage, PushConsent};
pub use record::{
    AuditCursor, AuditEntry, AuditEvent, AuditResource, ConfigNames, InvalidAuditCursor, Module,
    ModuleVersion, Resources, WorkspaceName,
};
pub use record::{LocationPart, LocationParts, Notice};
pub use restore::{StagedRestore, restore};
pub use revision::{Extent, Revision};
pub use sql::baselines::Standing;
pub use sql::run_files::RunFile;
pub use state_check::check_state;
pub use state_file::{
    InvalidState, ReadStateError, StateMeta, StateOutput, StateResource, copy_with_serial, state_outputs,
    state_resources,
};
pub use storage::{
    Adoption, Candidate, ConfigStamp, Leadership, Lease, LostApply, Member, Moved, Storage, move_storage,
    reencrypt,
};
pub use store::{Expired, FREEZES, Records, Spread, Store, SyncMode};
pub use sweep_lock::SweepLock;
pub use sync::{FileWorkspaces, SyncReport, WorkspaceBlock};
pub use upgrade::UpgradeStep;
