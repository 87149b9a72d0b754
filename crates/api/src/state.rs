//! State shared by all request handlers.

use std::sync::Arc;

use admin::Admin;
use config::Config;
use engine::Engine;
use futures::future::BoxFuture;
use jiff::Timestamp;
use lifecycle::Stage;
use lifecycle::id::{ConfigurationVersionId, PolicySetVersionId, RunId, StateVersionId, WorkspaceId};
use lifecycle::org_queue::OrgQueue;
use store::{ReadCache, Records, Run, Workspace};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use wire::RejectedReload;

use crate::applies_read::AppliesRead;
use crate::budget::Budget;
use crate::diff_cache::DiffCache;
use crate::document::run_event::History;
use crate::followers::Followers;
use crate::jsonapi::{Subject, UrlSigningKey, UrlSigningKeyError};
use crate::resource_counts::ResourceCounts;
use crate::reviews::Reviews;
use crate::trackers::Trackers;

/// A workspace, and its unfinished runs.
pub(crate) struct Unfinished {
    pub(crate) workspace: Workspace,
    pub(crate) runs: Vec<Run>,
}

/// Who has written a configuration.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ConfigOrigin {
    /// The daemon's files have it.
    Installed,
    /// A client has sent it, so it must not make the daemon read a file.
    Candidate,
}

/// Checks the settings that depend on the machine, as a reload from the second configuration to the first does. Returns what it
/// could not check, or the reason for a rejection.
pub type MachineCheck =
    for<'a> fn(&'a mut Config, &'a Config, ConfigOrigin) -> BoxFuture<'a, Result<Vec<String>, String>>;

/// State shared by all handlers. Cheap to clone.
#[derive(Clone)]
pub struct ApiState(Arc<Inner>);

struct Inner {
    engine: Engine,
    admin: Admin,
    signing_key: UrlSigningKey,
    shutdown: CancellationToken,
    budget: Budget,
    applies_read: AppliesRead,
    reviews: Reviews,
    trackers: Trackers,
    diffs: DiffCache,
    followers: Followers,
    watcher: watcher::Watcher,
    queue: ReadCache<(), OrgQueue>,
    runs: ReadCache<RunId, (Run, Workspace)>,
    histories: ReadCache<RunId, History>,
    unfinished: ReadCache<WorkspaceId, Unfinished>,
    resource_counts: ResourceCounts,
    rejected_reload: watch::Sender<Option<RejectedReload>>,
    check_machine: MachineCheck,
}

impl ApiState {
    /// Creates the state for `engine`. Streams end when `shutdown` is cancelled.
    ///
    /// # Errors
    /// [`UrlSigningKeyError`] if the URL signing key cannot be read or created in the data directory.
    pub fn new(
        engine: Engine,
        shutdown: CancellationToken,
        check_machine: MachineCheck,
    ) -> Result<Self, UrlSigningKeyError> {
        let signing_key = match engine.shared_url_key() {
            Some(key) => UrlSigningKey::new(key),
            None => UrlSigningKey::load_or_create(&engine.config().server.data_dir)?,
        };
        Ok(Self(Arc::new(Inner {
            admin: Admin::new(engine.clone()),
            watcher: watcher::Watcher::new(&engine),
            engine,
            signing_key,
            shutdown,
            budget: Budget::default(),
            applies_read: AppliesRead::default(),
            reviews: Reviews::default(),
            trackers: Trackers::default(),
            diffs: DiffCache::default(),
            followers: Followers::default(),
            queue: ReadCache::default(),
            runs: ReadCache::default(),
            histories: ReadCache::default(),
            unfinished: ReadCache::default(),
            resource_counts: ResourceCounts::default(),
            rejected_reload: watch::Sender::default(),
            check_machine,
        })))
    }

    /// Why the config file was not reloaded. The daemon sets it, and owners read it.
    pub fn rejected_reload(&self) -> &watch::Sender<Option<RejectedReload>> {
        &self.0.rejected_reload
    }

    pub(crate) fn machine_check(&self) -> MachineCheck {
        self.0.check_machine
    }

    pub(crate) fn diffs(&self) -> &DiffCache {
        &self.0.diffs
    }

    pub(crate) fn engine(&self) -> &Engine {
        &self.0.engine
    }

    pub(crate) fn admin(&self) -> &Admin {
        &self.0.admin
    }

    pub(crate) fn watcher(&self) -> watcher::Watcher {
        self.0.watcher.clone()
    }

    pub(crate) fn store(&self) -> &Records {
        self.0.engine.store()
    }

    pub(crate) fn signing_key(&self) -> &UrlSigningKey {
        &self.0.signing_key
    }

    /// The memory budget shared by all requests.
    pub(crate) fn budget(&self) -> &Budget {
        &self.0.budget
    }

    pub(crate) fn applies_read(&self) -> &AppliesRead {
        &self.0.applies_read
    }

    pub(crate) fn reviews(&self) -> &Reviews {
        &self.0.reviews
    }

    pub(crate) fn trackers(&self) -> &Trackers {
        &self.0.trackers
    }

    pub(crate) fn followers(&self) -> &Followers {
        &self.0.followers
    }

    pub(crate) fn queue(&self) -> &ReadCache<(), OrgQueue> {
        &self.0.queue
    }

    pub(crate) fn runs(&self) -> &ReadCache<RunId, (Run, Workspace)> {
        &self.0.runs
    }

    /// Workspaces with their unfinished runs.
    pub(crate) fn unfinished(&self) -> &ReadCache<WorkspaceId, Unfinished> {
        &self.0.unfinished
    }

    pub(crate) fn histories(&self) -> &ReadCache<RunId, History> {
        &self.0.histories
    }

    pub(crate) fn resource_counts(&self) -> &ResourceCounts {
        &self.0.resource_counts
    }

    pub(crate) fn shutdown(&self) -> &CancellationToken {
        &self.0.shutdown
    }

    /// Returns the public URL for `path`.
    pub(crate) fn url(&self, path: &str) -> String {
        format!("{}{path}", self.0.engine.address())
    }

    /// Returns a signed URL for reading a log, valid for about a day.
    pub(crate) fn log_read_url(&self, run: RunId, stage: Stage) -> String {
        self.signed_url(&format!("/logs/{run}/{stage}"), Subject::Log(run, stage))
    }

    /// Returns a signed URL for uploading raw state, valid for about a day.
    pub(crate) fn state_upload_url(&self, id: StateVersionId) -> String {
        self.signed_url(&format!("/uploads/state-versions/{id}/state"), Subject::StateUpload(id))
    }

    /// Returns a signed URL for uploading JSON state, valid for about a day.
    pub(crate) fn state_json_upload_url(&self, id: StateVersionId) -> String {
        self.signed_url(&format!("/uploads/state-versions/{id}/json-state"), Subject::StateJsonUpload(id))
    }

    /// Returns a signed URL for uploading a configuration, valid for about a day.
    pub(crate) fn configuration_upload_url(&self, id: ConfigurationVersionId) -> String {
        let path = format!("/uploads/configuration-versions/{id}/content");
        self.signed_url(&path, Subject::ConfigurationUpload(id))
    }

    /// Returns a signed URL for uploading a policy set version, valid for about a day.
    pub(crate) fn policy_set_upload_url(&self, id: PolicySetVersionId) -> String {
        self.signed_url(&format!("/uploads/policy-set-versions/{id}/content"), Subject::PolicySetUpload(id))
    }

    fn signed_url(&self, path: &str, subject: Subject) -> String {
        self.url(&format!("{path}/{}", self.0.signing_key.sign(subject, Timestamp::now())))
    }
}
