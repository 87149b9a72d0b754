//! Metrics of watched repositories (docs/operations/deployment.md, "Metrics").

/// Counts a repository fetch.
pub(crate) fn fetched(succeeded: bool) {
    metrics::counter!("signalbox_vcs_fetches_total", "result" => result(succeeded)).increment(1);
}

/// Counts a sync of pull requests, statuses and comments with a forge.
pub(crate) fn reported(succeeded: bool) {
    metrics::counter!("signalbox_vcs_reports_total", "result" => result(succeeded)).increment(1);
}

const fn result(succeeded: bool) -> &'static str {
    if succeeded { "ok" } else { "error" }
}
