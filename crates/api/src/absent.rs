//! What Terraform Enterprise has and this daemon lacks, with what there is instead (docs/reference/api-coverage.md).

use axum::http::Uri;

use crate::jsonapi::ApiError;

/// By the words that their paths have.
const FEATURES: &[(&[&str], &str)] = &[
    (&["agents"], "single agents cannot be read or deleted; list them at /api/v2/agent-pools/ID/agents"),
    (&["cost-estimates"], "there are no cost estimates: a run task can make them"),
    (
        &["assessments", "assessment-results"],
        "a drift check is a plan-only run: the result's `source` names the run, which has the log and the plan",
    ),
    (
        &["oauth-clients", "oauth-tokens", "vcs"],
        "a VCS connection belongs to a whole organization and has one token: set it with oauth-token-string",
    ),
    (&["vcs-events"], "there are no VCS events: `signalbox vcs explain` shows what was decided"),
    (
        &["github-app", "github-app-installations", "github-app-oauth-tokens"],
        "a GitHub App is configured in a `vcs` block of the config file",
    ),
    (
        &["registry", "registry-modules", "registry-providers", "module-producers"],
        "there is no registry: modules can come from git",
    ),
    (
        &["data-retention-policy"],
        "how long things are kept is set in the config file: keep_runs_for, keep_states_for",
    ),
    (
        &[
            "hyok-configurations",
            "hyok-customer-key-versions",
            "hyok-encrypted-data-keys",
            "oidc-configurations",
        ],
        "the key for what is kept is set in the config file: encryption_key",
    ),
    (&["tf-policy-evaluations", "tf-policy-set-outcomes"], "policies are written in Sentinel or Rego here"),
    (&["admin"], "the daemon is administered in its config file"),
    (&["password"], "users have no passwords: they have tokens, or an account elsewhere"),
    (&["metrics-tokens"], "metrics are read without a token, where metrics_listen says"),
    (&["audit-trail"], "the audit trails API is not supported; use /api/signalbox/v1/audit-log"),
    (
        &["errored-state"],
        "the state that an apply leaves is kept as a state version; where that fails, the run says where it lies",
    ),
    (&["stacks"], "there are no stacks: run triggers let one workspace follow another"),
];

/// The answer to a request that no operation takes: 404, which is how clients find out that a server lacks a feature.
pub(crate) async fn refuse(uri: Uri) -> ApiError {
    let feature =
        uri.path().rsplit('/').find_map(|part| FEATURES.iter().find(|(words, _)| words.contains(&part)));
    feature.map_or_else(ApiError::no_such_endpoint, |(_, instead)| ApiError::absent(instead))
}
