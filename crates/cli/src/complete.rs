//! Dynamic shell completion of workspace names and run IDs.

use std::ffi::OsStr;
use std::time::Duration;

use clap_complete::engine::CompletionCandidate;
use client::{Client, RunFilter};

use super::credentials::{Credentials, DEFAULT_ADDRESS};

/// How long a completion waits for the daemon.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(2);
/// How many recent runs to suggest.
const MAX_RUNS: u32 = 20;

/// Builds a client from the environment or the last login. Options on the line being completed are not available.
fn client() -> Option<Client> {
    let set = |name| std::env::var(name).ok().filter(|value: &String| !value.is_empty());
    let kept = Credentials::read().unwrap_or_default();
    let address = set("SIGNALBOX_ADDRESS").or_else(|| kept.address());
    let address = address.unwrap_or_else(|| DEFAULT_ADDRESS.to_owned());
    let token = set("SIGNALBOX_TOKEN").or_else(|| kept.token(&address).map(str::to_owned))?;
    Client::new(&address, &token).ok()
}

/// Queries the daemon. Returns `None` on any error or timeout, because completion must be silent.
fn query<T>(question: impl AsyncFnOnce(Client) -> Option<T>) -> Option<T> {
    let client = client()?;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().ok()?;
    runtime.block_on(async { tokio::time::timeout(REQUEST_TIMEOUT, question(client)).await.ok()? })
}

fn with_prefix(
    names: impl IntoIterator<Item = (String, String)>,
    current: &OsStr,
) -> Vec<CompletionCandidate> {
    let current = current.to_string_lossy();
    let fitting = names.into_iter().filter(|(name, _)| name.starts_with(&*current));
    fitting.map(|(name, about)| CompletionCandidate::new(name).help(Some(about.into()))).collect()
}

/// Completes workspace names, with each current run's state as help.
pub(crate) fn workspaces(current: &OsStr) -> Vec<CompletionCandidate> {
    let all = query(async |client| client.all_workspaces().await.ok()).unwrap_or_default();
    let named = all.into_iter().map(|workspace| {
        let state = workspace.current_run.as_deref().map_or_else(String::new, |run| run.label().to_owned());
        (workspace.name.clone(), state)
    });
    with_prefix(named, current)
}

/// Completes recent run IDs, and workspace names, which also identify a run.
pub(crate) fn runs(current: &OsStr) -> Vec<CompletionCandidate> {
    let newest =
        query(async |client| Some(client.runs(&RunFilter::default(), 1, MAX_RUNS).await.ok()?.items));
    let named = newest.unwrap_or_default().into_iter().map(|run| {
        let workspace = run.workspace_name.clone().unwrap_or_default();
        (run.id.clone(), format!("{workspace}: {}", run.label()))
    });
    let mut found = with_prefix(named, current);
    found.extend(workspaces(current));
    found
}
