//! Starts a change: one run in each of several workspaces.

use std::collections::{HashMap, HashSet};

use lifecycle::id::ChangeId;
use serde::Serialize;
use wire::{Dependency, NewRun};

use crate::{Client, ClientError};

/// The result of queueing one run.
#[derive(Debug, Serialize)]
pub struct QueuedRun {
    /// The workspace's name.
    pub workspace: String,
    /// The run's ID, if it was queued.
    pub id: Option<String>,
    /// Why it was not.
    pub error: Option<String>,
}

impl Client {
    /// Queues the runs in dependency order, or destroy runs in reverse, and returns the change's ID if any was queued.
    /// `selected` has the ID of each workspace under its name.
    pub async fn queue_change(
        &self,
        selected: &HashMap<String, String>,
        new: &NewRun,
    ) -> Result<(Option<String>, Vec<QueuedRun>), ClientError> {
        let (dependencies, preceding) = match new.is_destroy {
            true => (self.teardown_order().await?, "a downstream"),
            false => (self.dependencies().await?, "an upstream"),
        };
        let new = NewRun { change_key: Some(ChangeId::generate().to_string()), ..new.clone() };
        let (mut change, mut results, mut skipped, mut outage) = (None, Vec::new(), HashSet::new(), None);
        for Dependency { workspace, depends_on } in dependencies {
            let is_blocked =
                new.plan_only != Some(true) && depends_on.iter().any(|name| skipped.contains(name));
            let Some(id) = selected.get(&workspace) else {
                skipped.extend(is_blocked.then_some(workspace));
                continue;
            };
            let queued = match outage.clone() {
                Some(error) => Err(error),
                None if is_blocked => Err(format!("the run of {preceding} workspace was not queued")),
                None => self.create_run(id, &new).await.map_err(|error| {
                    outage = matches!(error, ClientError::Unreachable { .. }).then(|| error.to_string());
                    error.to_string()
                }),
            };
            results.push(match queued {
                Ok(run) => {
                    change.clone_from(&run.signalbox.change);
                    QueuedRun { workspace, id: Some(run.resource.id), error: None }
                }
                Err(error) => {
                    skipped.insert(workspace.clone());
                    QueuedRun { workspace, id: None, error: Some(error) }
                }
            });
        }
        results.sort_by(|one, other| one.workspace.cmp(&other.workspace));
        Ok((change, results))
    }
}
