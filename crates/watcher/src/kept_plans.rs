//! The facts that decide whether a pull request's new head keeps a plan of the previous one.

use std::hash::{BuildHasher as _, RandomState};
use std::io::{self, Read};
use std::path::PathBuf;
use std::sync::LazyLock;
use std::time::SystemTime;

use config::PolicySource;
use engine::WatcherPort;
use engine::repositories::{Repository, Watch};
use lifecycle::State;
use store::{Settings, Workspace};
use watcher_rules::discovery::Proposal;
use watcher_rules::{Entry, PreviousHead, PullRequest};

/// The length of git's shortest usual abbreviation of a hash.
const SHORT_HASH: usize = 7;
const CHUNK_BYTES: u64 = 1 << 16;
const MAX_POLICY_FILES: usize = 2000;

/// The key for stored hashes of secrets. It lasts until the daemon stops.
pub(crate) static KEY: LazyLock<RandomState> = LazyLock::new(RandomState::new);

/// `None` if the push changed no file, which is how users ask for new plans.
pub(crate) async fn previous_head<'a>(
    repository: &Repository,
    record: &'a PullRequest,
) -> Option<&'a PreviousHead> {
    let previous = record.previous.as_ref()?;
    let changed = repository.live.mirror.changed_paths(&previous.head, &record.head).await.ok()?;
    (!changed.is_empty()).then_some(previous)
}

/// Identifies the settings and policies of a plan. `None` if a policy set from git or the API applies, whose content is unknown until
/// the check.
pub(crate) async fn conditions(
    context: &WatcherPort,
    workspace: &Workspace,
    settings: &Settings,
) -> Option<u64> {
    let authorizer = context.authorizer();
    let (mut policies, mut directories) = (Vec::new(), Vec::new());
    for set in authorizer.policy_sets_of(workspace) {
        let PolicySource::Directory(directory) = &set.source else { return None };
        let secrets =
            Vec::from_iter(set.sensitive_parameters.values().map(|value| value.expose().to_string()));
        policies.push((format!("{set:?}"), secrets));
        directories.push(directory.clone());
    }
    if !authorizer.policy_sets_of_api(workspace).is_empty() {
        return None;
    }
    let files = match directories.is_empty() {
        true => Vec::new(),
        false => async_util::blocking(move || modification_times(directories)).await?,
    };
    Some(KEY.hash_one((serde_json::to_vec(settings).ok()?, policies, files)))
}

/// Everything below these directories. `None` if there is too much, or something cannot be read.
fn modification_times(mut unread: Vec<PathBuf>) -> Option<Vec<(PathBuf, SystemTime, u64)>> {
    let mut all = Vec::new();
    while let Some(path) = unread.pop() {
        let metadata = path.metadata().ok().filter(|_| all.len() < MAX_POLICY_FILES)?;
        if metadata.is_dir() {
            unread.extend(path.read_dir().ok()?.flatten().map(|entry| entry.path()));
        }
        all.push((path, metadata.modified().ok()?, metadata.len()));
    }
    all.sort();
    Some(all)
}

/// Whether a plan that is queued now would have the settings and policies of the entry's.
pub(crate) async fn has_same_conditions(
    context: &WatcherPort,
    watch: &Watch,
    proposal: Option<&Proposal>,
    entry: &Entry,
) -> Result<bool, store::Error> {
    let (Some(config), Some(then)) = (&watch.pull_requests, entry.conditions) else { return Ok(false) };
    let workspace = context.store().workspace(watch.workspace).await?;
    let Ok(mut settings) = context.settings_for(&workspace, proposal).await else { return Ok(false) };
    engine::restrict_for_pull_request(&mut settings, config);
    Ok(conditions(context, &workspace, &settings).await == Some(then))
}

/// Whether the entry's run passed without an override, and its plan does not contain the hash of the planned commit.
pub(crate) async fn holds_for_any_commit(context: &WatcherPort, entry: &Entry) -> Result<bool, store::Error> {
    let run = context.store().runs_with(entry.progress.run().as_slice()).await?.into_values().next();
    let run = run.filter(|run| matches!(run.state, State::PlannedAndFinished | State::NoChanges));
    let Some(json) = run.and_then(|run| run.plan?.plan_json) else { return Ok(false) };
    let hashes = Vec::from_iter(entry.kept_from.iter().chain(&entry.commit).cloned());
    match context.read_plan(json, move |json| contains_any(json, &hashes)).await {
        Err(error) if error.is_transient() => Err(error),
        found => Ok(matches!(found, Ok(false))),
    }
}

fn contains_any(mut json: impl Read, hashes: &[String]) -> io::Result<bool> {
    let mut chunk = Vec::new();
    while json.by_ref().take(CHUNK_BYTES).read_to_end(&mut chunk)? > 0 {
        let text = String::from_utf8_lossy(&chunk);
        if hashes.iter().any(|hash| text.contains(hash.get(..SHORT_HASH).unwrap_or(hash))) {
            return Ok(true);
        }
        chunk.drain(..chunk.len().saturating_sub(SHORT_HASH));
    }
    Ok(false)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn abbreviated_hash_is_found_across_chunks() {
        let json = " ".repeat(CHUNK_BYTES as usize - 3) + "abc1234";
        let found = ["abc1234def", "abc1235def"]
            .map(|hash| contains_any(json.as_bytes(), &[hash.to_owned()]).unwrap());
        assert_eq!(found, [true, false]);
    }
}
