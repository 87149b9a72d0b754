//! Retrying, stopping and undoing the runs of a change.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// What the caller can do about a change that went wrong.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, rename_all = "kebab-case")]
pub struct Remedies {
    /// Whether a run has failed or was stopped that the caller may repeat.
    pub can_retry: bool,
    /// Whether a run is unfinished that the caller may stop.
    pub can_cancel: bool,
    /// Whether code was applied in a workspace in which the caller may queue runs.
    pub can_undo: bool,
}

/// The result of retrying one run.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, rename_all = "kebab-case")]
pub struct RetryResult {
    /// The ID of the failed run.
    pub id: String,
    /// The ID of the run that repeats it.
    pub queued: Option<String>,
    /// The error message; `null` on success.
    pub error: Option<String>,
}

/// A request to undo a change.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct UndoRequest {
    /// The names of the workspaces to undo it in. Without this, it is undone in all.
    pub workspaces: Option<Vec<String>>,
}

/// What an undo would do, or has queued.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, rename_all = "kebab-case")]
pub struct Undo {
    /// The ID of the change that has the queued runs.
    pub change: Option<String>,
    /// One step for each workspace, downstream first.
    pub steps: Vec<UndoStep>,
}

/// An undo in one workspace.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, rename_all = "kebab-case")]
pub struct UndoStep {
    /// The workspace's name.
    pub workspace: String,
    /// The ID of the run that is undone.
    pub run: String,
    /// The ID of the earlier run whose code is planned again; `null` if the workspace is left out.
    pub restores: Option<String>,
    /// The commit of that code, if it comes from git.
    pub commit: Option<String>,
    /// The other changes that this takes back, each as an ID and a title.
    pub also_undoes: Vec<String>,
    /// Why the workspace is left out, phrased to follow "because".
    pub left_out: Option<String>,
    /// Whether the workspace could still apply the change, and is stopped from doing so.
    pub stops: bool,
    /// The ID of the queued run.
    pub queued: Option<String>,
    /// Who had queued that run before this request, if it was another user.
    #[serde(default)]
    pub queued_by: Option<String>,
    /// Why its run could not be queued, or the change could not be stopped there.
    pub error: Option<String>,
}

impl UndoStep {
    /// What happens in the workspace, as sentences.
    pub fn describe(&self) -> String {
        let own = match (&self.restores, &self.commit) {
            (Some(_), Some(commit)) => format!("Goes back to commit {commit:.10}."),
            (Some(run), None) => format!("Goes back to the code of {run}."),
            (None, _) => format!("Left out, because {}.", self.left_out.as_deref().unwrap_or_default()),
        };
        let others = (!self.also_undoes.is_empty())
            .then(|| format!("This also undoes {}.", text::listed(&self.also_undoes, "and")));
        let stops = self.stops.then(|| "The change is stopped here, and the workspace is paused.".to_owned());
        let error = self.error.as_ref().map(|error| format!("This failed: {error}."));
        let earlier = self.queued_by.as_ref().map(|by| format!("{by} has already queued this undo."));
        [earlier, others, stops, error]
            .into_iter()
            .flatten()
            .fold(own, |all, sentence| format!("{all} {sentence}"))
    }
}

impl Undo {
    /// The workspaces that have the same description, in the order of the steps.
    pub fn grouped(&self) -> Vec<(Vec<String>, String)> {
        let mut groups: Vec<(Vec<String>, String)> = Vec::new();
        let mut places = std::collections::HashMap::new();
        for step in &self.steps {
            let place = *places.entry(step.describe()).or_insert_with(|| {
                groups.push((Vec::new(), step.describe()));
                groups.len() - 1
            });
            groups[place].0.push(step.workspace.clone());
        }
        groups
    }
}
