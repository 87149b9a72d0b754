//! Changes across workspaces.

use std::fmt;
use std::str::FromStr;

use md5::{Digest as _, Md5};
use review::Filter;
use review::edits::Edits;
use wire::{ChangeDecision, ChangeList, ChangeReview, ChangeRun, DecisionResult, Dependency, SelectedRun};

use crate::{Client, ClientError};

const CONFIRMED_PER_REQUEST: usize = 100;

/// The action to take on the selected runs of a change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Decision {
    /// Apply the plans.
    Confirm,
    /// Discard the runs.
    Discard,
    /// Discard the runs, and cancel those in progress.
    Cancel,
    /// Override the failed policies.
    Override,
}

impl Decision {
    /// Its name in the API.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Confirm => "confirm",
            Self::Discard => "discard",
            Self::Cancel => "cancel",
            Self::Override => "override",
        }
    }
}

/// A short fingerprint of the plans that were awaiting confirmation when a change was displayed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PlanFingerprint {
    /// When the latest plan became ready, in Unix microseconds.
    until: i64,
    checksum: u64,
}

impl PlanFingerprint {
    /// Fingerprints the plans that can be confirmed now.
    pub fn of<'r>(runs: impl IntoIterator<Item = &'r ChangeRun>) -> Self {
        let (mut until, mut digest) = (0, Md5::new());
        for run in runs.into_iter().filter(|run| run.can_confirm) {
            until = until.max(run.since.as_microsecond());
            digest.update(format!("{} {}\n", run.standing.token, run.needs_explicit_selection()));
        }
        Self {
            until,
            checksum: digest.finalize().iter().take(6).fold(0, |sum, byte| sum << 8 | u64::from(*byte)),
        }
    }

    /// Finds the fingerprinted plans in `runs`. Returns `None` if any has changed or is no longer waiting.
    pub fn find(self, runs: &[ChangeRun]) -> Option<Vec<&ChangeRun>> {
        let found: Vec<_> =
            runs.iter().filter(|run| run.can_confirm && run.since.as_microsecond() <= self.until).collect();
        (Self::of(found.iter().copied()) == self).then_some(found)
    }
}

impl fmt::Display for PlanFingerprint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:x}-{:x}", self.until, self.checksum)
    }
}

impl FromStr for PlanFingerprint {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let parsed = text.split_once('-').and_then(|(until, checksum)| {
            Some(Self {
                until: i64::from_str_radix(until, 16).ok()?,
                checksum: u64::from_str_radix(checksum, 16).ok()?,
            })
        });
        parsed.ok_or("use the value that `signalbox change show` printed")
    }
}

impl Client {
    /// A page of changes, newest first.
    pub async fn list_changes(&self, page: u32, size: u32) -> Result<ChangeList, ClientError> {
        let query = [("page[number]", page.to_string()), ("page[size]", size.to_string())];
        self.get_json(self.extension_url(["organizations", self.organization().await?, "changes"]), &query)
            .await
    }

    /// Fetches the runs of a change, and their grouped plans if `with_groups` is set.
    ///
    /// # Errors
    /// [`ClientError::NotFound`] if the change does not exist.
    pub async fn change(&self, id: &str, with_groups: bool) -> Result<ChangeReview, ClientError> {
        let url = self.change_url(id, &[]).await?;
        self.get_json(url, &[("groups", with_groups.to_string())]).await
    }

    /// Fetches the runs of a change with the edits that `filter` selects, and their grouped plans if `with_groups` is set.
    ///
    /// # Errors
    /// [`ClientError::NotFound`] if the change does not exist.
    pub async fn change_with_edits(
        &self,
        id: &str,
        filter: &Filter,
        with_groups: bool,
    ) -> Result<ChangeReview, ClientError> {
        let url = self.change_url(id, &[]).await?;
        let parts = [("groups", with_groups.to_string()), ("edits", true.to_string())];
        self.get_json(url, &[parts, filter.query()].concat()).await
    }

    /// The URL of a change, or of the path below it.
    pub(crate) async fn change_url(&self, id: &str, below: &[&str]) -> Result<reqwest::Url, ClientError> {
        let change = ["organizations", self.organization().await?, "changes", id];
        Ok(self.extension_url(change.into_iter().chain(below.iter().copied())))
    }

    /// Fetches the warnings of a run's plan, and the edits that `filter` selects. Returns `None` if there is no plan.
    pub async fn edits(&self, run_id: &str, filter: &Filter) -> Result<Option<Edits>, ClientError> {
        let url = self.extension_url(["runs", run_id, "review", "edits"]);
        match self.get_optional_json(url, &filter.query()).await {
            Err(ClientError::NotFound(_)) => Ok(None),
            edits => edits,
        }
    }

    /// Decides on runs of a change, and returns a result for each. After a failed request, it sends no further one.
    /// Calls `progress` with the number of results so far, before each request.
    ///
    /// # Errors
    /// [`ClientError`] if the organization is unknown.
    pub async fn decide_change(
        &self,
        id: &str,
        decision: Decision,
        runs: &[SelectedRun],
        comment: Option<&str>,
        progress: impl Fn(usize),
    ) -> Result<Vec<DecisionResult>, ClientError> {
        let url = self.change_url(id, &["actions", decision.as_str()]).await?;
        // The daemon starts none of a request's runs while it discards them.
        let size =
            if decision == Decision::Confirm { CONFIRMED_PER_REQUEST } else { ChangeDecision::MAX_RUNS };
        let (results, error) = self.post_in_batches(&url, runs, size, comment, progress).await;
        Ok(with_unanswered(results, runs, error, |id, error| DecisionResult { id, error: Some(error) }))
    }

    /// Returns the results of the requests before the first one that fails, and that one's error.
    pub(crate) async fn post_in_batches<R: serde::de::DeserializeOwned>(
        &self,
        url: &reqwest::Url,
        runs: &[SelectedRun],
        size: usize,
        comment: Option<&str>,
        progress: impl Fn(usize),
    ) -> (Vec<R>, Option<ClientError>) {
        let mut results = Vec::new();
        for batch in runs.chunks(size) {
            progress(results.len());
            let body = ChangeDecision { runs: batch.to_vec(), comment: comment.map(str::to_owned) };
            match self.post_with_long_timeout::<Vec<R>>(url.clone(), &body).await {
                Ok(decided) => results.extend(decided),
                Err(error) => return (results, Some(error)),
            }
        }
        (results, None)
    }

    /// The visible workspaces in the order of a teardown, each with the dependents that are destroyed before it.
    pub async fn teardown_order(&self) -> Result<Vec<Dependency>, ClientError> {
        let url = self.extension_url(["organizations", self.organization().await?, "dependencies"]);
        self.get_json(url, &[("teardown", true.to_string())]).await
    }

    /// The visible workspaces in dependency order.
    pub async fn dependencies(&self) -> Result<Vec<Dependency>, ClientError> {
        self.get_json(self.extension_url(["organizations", self.organization().await?, "dependencies"]), &[])
            .await
    }
}

/// Adds a result for each run that a failed request has left without one.
pub(crate) fn with_unanswered<R>(
    mut results: Vec<R>,
    runs: &[SelectedRun],
    error: Option<ClientError>,
    failed: fn(String, String) -> R,
) -> Vec<R> {
    if let Some(error) = error {
        let why = format!("the request failed, so check the run's state: {error}");
        results.extend(runs.iter().skip(results.len()).map(|run| failed(run.id.clone(), why.clone())));
    }
    results
}
