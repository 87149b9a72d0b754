//! What Signalbox remembers: workspaces, runs and their journal, configurations, states, and the files
//! that belong to them.
//!
//! ```text
//! <data_dir>/            0700, one daemon at a time
//!   lock                 held as long as the store is open; says by which process
//!   signalbox.db         SQLite: the records
//!   storage.json         the PostgreSQL database and the bucket that it belongs to, if any
//!   keys                 the ids of the keys that files are sealed with
//!   blobs/ab/abcdef…     0600, named by the SHA-256 of the content; `.sealed` behind it where it is encrypted
//!   runs/, locks/, …     the engine's
//! ```
//!
//! [`Store`] is the one door, and [`Records`] the same door for those who only read. Reads go to a few read-only
//! connections; writes go through one writer (`writer.rs`), where those that wait together share a transaction. The SQL
//! is in `sql/`, and `db/` runs it on SQLite or PostgreSQL; what a change makes of a record is decided by pure functions (`transition.rs`, `state_file.rs`) and by
//! the [`lifecycle`] crate. Time and ids come from the caller.
//!
//! Invariants, each proven by the suite in `tests/`:
//!
//! * What was acknowledged survives the death of the process and a power cut: nobody gets an answer
//!   before the disk has it.
//! * A run's state changes by [`Store::record`] alone, which is given an event and asks `lifecycle::step` inside of the
//!   write: what is illegal can't be recorded, and a state without its event does not compile (`does_not_compile.rs`). The run's row in the journal is part of the same write. A final run never
//!   changes, and the journal never does: the database itself refuses.
//! * One run at a time holds a workspace: a start (T1) is held against the queue in its own transaction,
//!   and an index refuses a second holder.
//! * A workspace's state only goes forward: rising serials, and one lineage unless a person forces another.
//! * A blob that was acknowledged is there as a whole, and never changes.
//! * With a key nothing that is kept in a file is written in clear, and a data directory whose keys are not all given is not
//!   opened.
//!
//! When something fails, nothing is half done: a full disk, a busy database or a broken record is an
//! [`Error`] in words, and the next write begins on a fresh connection. A write goes to its end even if
//! who asked for it stops waiting.

mod audit_scope;
mod backup;
mod blobs;
mod bucket;
mod change;
mod data_dir;
mod db;
mod digest;
mod disk_probe;
#[cfg(doctest)]
mod does_not_compile;
mod error;
mod examine;
mod outage;
mod record;
mod restore;
mod revision;
mod sql;
mod state_check;
mod state_file;
mod storage;
mod store;
mod sweep_lock;
mod sync;
mod transition;
mod wal;
mod writer;

pub use audit_scope::{audited, with_current_audit};
pub use backup::{BackedUp, Manifest, back_up};
pub use blobs::{Blob, BlobSink, BlobStore, Blobs, PutBlob, Resealed, Scratch, Swept};
pub use bucket::BucketSettings;
pub use change::Change;
pub use db::DatabaseUrl;
pub use digest::{Digest, InvalidDigest};
pub use disk_probe::DiskProbe;
pub use error::{
    AddStateError, BackingError, Conflict, DatabaseFailure, Error, LockError, NotOwner, PushStateError,
    RecordError, StateConflict, SyncError,
};
pub use examine::{Examined, Problem, examine, held_or_orphaned, stalled_runs};
pub use outage::Outage;
pub use record::{
    Access, Actor, Agent, AgentDescription, AgentPool, AppliedSet, AskedStage, BackendLocation, Cancel,
    Cause, ChangeOutline, ChosenPool, Comment, Commit, ConfigurationPurpose, ConfigurationResult,
    ConfigurationStatus, ConfigurationVersion, DRIFT_CHECK, Declared, Delivery, Destination, ExecutionMode,
    FileInventory, ForgeLinks, Inventory, InventorySources, JobRecord, JobUpdate, JournalEntry, Labels, Link,
    Lock, Membership, NamePattern, NewConfigurationVersion, NewRun, NewStateVersion, NewWorkspace,
    Notification, OAuthClient, Object, ObjectData, ObjectFilter, Operation, Organization, Origin, Page,
    PageRequest, PinnedCommit, PlanSummary, PlannedMerge, Policy, PolicyCheckRecord, PolicyCounts,
    PolicyKind, PolicySet, PolicySetVersion, Project, PullRequestLink, Reach, RecordedOutputs, Relink,
    ReservedTagKey, ReviewComparison, Run, RunEvent, RunFilter, RunOptions, RunTask, RunTrigger, RunUpdate,
    SALT, Settings, SignIn, SigningKey, Slice, Source, SshKey, StateBinding, StateKeeper, StateUpload,
    StateVersion, TagKind, TaskResult, TaskStatus, TaskTerms, Team, TeamAccess, TeamProjectAccess, Token,
    Tracked, TrackedWrite, TriggeredBy, Variable, VariableCategory, VariableSet, VariableValue, VcsRepo,
    Verdict, Visibility, Waiting, Waiver, Workspace, WorkspaceFilter, WorkspaceOrder, WorkspaceTask,
    change_id,
};
pub use record::{
    AuditCursor, AuditEntry, AuditEvent, AuditResource, InvalidAuditCursor, Module, ModuleVersion, Resources,
};
pub use restore::{Restoring, restore};
pub use revision::{Extent, Revision};
pub use sql::run_files::RunFile;
pub use state_check::check_state;
pub use state_file::{
    InvalidState, ReadStateError, StateMeta, StateOutput, StateResource, copy_with_serial, state_outputs,
    state_resources,
};
pub use storage::{
    Adoption, Candidate, ConfigStamp, Leadership, Lease, LostApply, Member, Moved, Storage, move_storage,
    reseal,
};
pub use store::{Expired, Records, Store, SyncMode};
pub use sweep_lock::SweepLock;
pub use sync::{FileWorkspaces, Synced, WorkspaceBlock};

/// File work, away from the threads that drive everything else.
async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, Error> + Send + 'static,
) -> Result<T, Error> {
    match tasks::spawn_blocking(work).await {
        Ok(done) => done,
        Err(broken) => match broken.try_into_panic() {
            Ok(panic) => std::panic::resume_unwind(panic),
            // the runtime is shutting down
            Err(_) => Err(Error::Closed),
        },
    }
}
