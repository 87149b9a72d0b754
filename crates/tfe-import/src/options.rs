//! Import options and progress reporting.

use futures::{StreamExt as _, stream};
use serde::Serialize;

use crate::error::Result;

const CONCURRENCY: usize = 6;

/// Selects the import phases to run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Mode {
    /// Changes nothing.
    Preview,
    /// Copies settings into locked workspaces, and only reads the source.
    Settings,
    /// Also locks the source's workspaces, copies their states, and unlocks the copies.
    State,
}

/// Options for an import.
#[derive(Debug, Clone)]
pub struct Options {
    /// The organization in the source.
    pub organization: String,
    /// The phases to run.
    pub mode: Mode,
    /// Patterns of workspace names. Without any, all are selected.
    pub workspaces: Vec<String>,
    /// ID patterns of findings that should not block a workspace's cutover.
    pub ignore: Vec<String>,
}

impl Options {
    pub(crate) fn selects(&self, workspace: &str) -> bool {
        self.workspaces.is_empty() || matches_any(&self.workspaces, workspace)
    }
}

pub(crate) fn matches_any(patterns: &[String], name: &str) -> bool {
    patterns.iter().any(|pattern| text::matches_wildcard(pattern, name))
}

/// Receives the name of a phase, its number of finished items, and their total.
pub type Progress<'a> = &'a dyn Fn(&'static str, usize, usize);

/// Runs a few steps at a time, and returns their results in any order.
pub(crate) async fn run_phase<T>(
    progress: Progress<'_>,
    name: &'static str,
    steps: impl ExactSizeIterator<Item = impl Future<Output = Result<T>>>,
) -> Result<Vec<T>> {
    let total = steps.len();
    let mut steps = stream::iter(steps).buffer_unordered(CONCURRENCY);
    let mut results = Vec::with_capacity(total);
    while results.len() < total {
        progress(name, results.len(), total);
        results.extend(steps.next().await.transpose()?);
    }
    if total > 0 {
        progress(name, total, total);
    }
    Ok(results)
}
