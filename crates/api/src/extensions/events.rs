//! The stream of all changes visible to the user.
//!
//! A run's new states come from the journal, so a reconnecting client misses none. Other changes, such as an approval or a lock, are
//! hints and are not replayed.

use std::collections::{HashMap, HashSet};

use lifecycle::access::Action;
use lifecycle::id::{RunId, WorkspaceId};
use lifecycle::wire as status;
use store::{Change, JournalEntry, Records, Workspace};
use tokio::sync::broadcast::error::RecvError;
use tokio::time::timeout;
use wire::ChangeEvent;

use super::sse::{self, EventSender, POLL_INTERVAL, StreamAborted};
use crate::ApiState;
use crate::jsonapi::{Result, User};
use crate::operation::{AuthorizedRequest, EventStream, OnVisibleWorkspaces, Raw};
use crate::reader::Reader;

/// The number of journal entries read per query.
const BATCH: u32 = 500;

/// The capacity of the run-to-workspace cache.
const MAX_CACHED_RUNS: usize = 10_000;

/// Streams `change` events. `data` has the run, its workspace and its new status; `id` is the journal position, from
/// which a client can resume.
pub(super) async fn stream(
    on: OnVisibleWorkspaces,
    request: AuthorizedRequest,
) -> Result<Raw<EventStream<ChangeEvent>>> {
    let Reader { api, user } = on.reader;
    let changes = api.store().changes();
    let seen = match sse::resume(&request.headers, &request.query, "after")? {
        Some(seen) => seen,
        None => newest(api.store()).await?,
    };
    let watcher =
        Watcher { api: api.clone(), user, seen, reported: HashSet::new(), workspaces: HashMap::new() };
    Ok(sse::response(&api, |outlet| watcher.watch(changes, outlet)))
}

struct Watcher {
    api: ApiState,
    user: User,
    seen: i64,
    /// The runs that the journal has reported, and whose notification has not arrived yet.
    reported: HashSet<RunId>,
    workspaces: HashMap<RunId, WorkspaceId>,
}

impl Watcher {
    async fn watch(
        mut self,
        mut changes: tokio::sync::broadcast::Receiver<Change>,
        outlet: EventSender,
    ) -> Result<(), StreamAborted> {
        self.send_new_entries(&outlet).await?;
        loop {
            let change = timeout(POLL_INTERVAL, changes.recv()).await;
            self.send_new_entries(&outlet).await?;
            let workspace = match change {
                Ok(Ok(Change::Workspace { id })) => id,
                Ok(Ok(Change::Run { workspace, run })) if !self.reported.remove(&run) => workspace,
                Ok(Err(RecvError::Closed)) => return Err(StreamAborted),
                _ => continue,
            };
            if self.can_read(workspace).await? {
                let data = ChangeEvent { run: None, workspace: workspace.to_string(), status: None };
                outlet.send("change", None, &data).await?;
            }
        }
    }

    /// Sends the journal entries after `self.seen`.
    async fn send_new_entries(&mut self, outlet: &EventSender) -> Result<(), StreamAborted> {
        loop {
            let entries = self.api.store().journal_after(self.seen, BATCH).await?;
            for entry in &entries {
                let workspace = self.workspace_of(entry).await?;
                if self.can_read(workspace).await? {
                    let data = ChangeEvent {
                        run: Some(entry.run.to_string()),
                        workspace: workspace.to_string(),
                        status: Some(status::run_status(entry.to).into()),
                    };
                    outlet.send("change", Some(entry.seq.to_string()), &data).await?;
                }
                self.reported.insert(entry.run);
                self.seen = entry.seq;
            }
            if entries.is_empty() {
                return Ok(());
            }
        }
    }

    async fn workspace_of(&mut self, entry: &JournalEntry) -> Result<WorkspaceId, StreamAborted> {
        if let Some(workspace) = self.workspaces.get(&entry.run) {
            return Ok(*workspace);
        }
        if self.workspaces.len() >= MAX_CACHED_RUNS {
            self.workspaces.clear();
            self.reported.clear();
        }
        let workspace = self.api.store().run(entry.run).await?.workspace;
        self.workspaces.insert(entry.run, workspace);
        Ok(workspace)
    }

    /// Checks read access against the current configuration, which may have changed since the stream began.
    async fn can_read(&self, workspace: WorkspaceId) -> Result<bool, StreamAborted> {
        let user = self.user.reauthenticate(self.api.engine()).ok_or(StreamAborted)?;
        let workspace: Workspace = self.api.store().workspace(workspace).await?;
        Ok(user.access(&workspace).allows(Action::Read))
    }
}

/// Finds the latest journal position by binary search. Positions increase monotonically.
async fn newest(store: &Records) -> Result<i64> {
    let is_past = async |seq: i64| Ok::<_, store::Error>(store.journal_after(seq, 1).await?.is_empty());
    let (mut before, mut past) = (0, 1);
    if is_past(before).await? {
        return Ok(0);
    }
    while !is_past(past).await? {
        (before, past) = (past, past.saturating_mul(2));
    }
    while past - before > 1 {
        let middle = before + (past - before) / 2;
        if is_past(middle).await? { past = middle } else { before = middle }
    }
    Ok(past)
}
