//! Error messages for unsupported Terraform Enterprise features, with alternatives (docs/reference/api-coverage.md).

use axum::http::Uri;
use axum::response::{IntoResponse as _, Response};

use crate::jsonapi::ApiError;

/// The path segments of each unsupported feature, and its message.
const FEATURES: &[(&[&str], &str)] = &[
    (&["agents"], "single agents cannot be read or deleted; list them at /api/v2/agent-pools/ID/agents"),
    (&["cost-estimates"], "cost estimates are not supported; use a run task"),
    (
        &["assessments", "assessment-results"],
        "a drift check is a plan-only run: the result's `source` names the run, which has the log and the plan",
    ),
    (
        &["oauth-clients", "oauth-tokens", "vcs"],
        "a VCS connection belongs to a whole organization and has one token: set it with oauth-token-string",
    ),
    (&["vcs-events"], "there are no VCS events: `signalbox vcs explain` shows why runs did or did not start"),
    (
        &["github-app", "github-app-installations", "github-app-oauth-tokens"],
        "a GitHub App is configured in a `vcs` block of the config file",
    ),
    (
        &["registry", "registry-modules", "registry-providers", "module-producers"],
        "the registry serves only modules, which are declared in `module` blocks of the config file",
    ),
    (&["data-retention-policy"], "retention is set in the config file: keep_runs_for, keep_states_for"),
    (
        &[
            "hyok-configurations",
            "hyok-customer-key-versions",
            "hyok-encrypted-data-keys",
            "oidc-configurations",
        ],
        "the encryption key is set in the config file: encryption_key",
    ),
    (&["tf-policy-evaluations", "tf-policy-set-outcomes"], "only Sentinel and Rego policies are supported"),
    (&["admin"], "the daemon is administered in its config file"),
    (&["password"], "users have no passwords; they use tokens or single sign-on"),
    (&["metrics-tokens"], "metrics are served without a token at metrics_listen"),
    (&["audit-trail"], "the audit trails API is not supported; use /api/signalbox/v1/audit-log"),
    (
        &["errored-state"],
        "an apply's state is stored as a state version; if that fails, the run's error gives its location",
    ),
    (&["stacks"], "stacks are not supported; use run triggers to chain workspaces"),
];

/// Handles unmatched routes with a 404, which is how clients detect a missing feature.
pub(crate) async fn refuse(uri: Uri) -> Response {
    let feature =
        uri.path().rsplit('/').find_map(|part| FEATURES.iter().find(|(words, _)| words.contains(&part)));
    unknown_route(feature.map_or_else(ApiError::no_such_endpoint, |(_, instead)| ApiError::absent(instead)))
}

/// Handles a known path with another method.
pub(crate) async fn refuse_method() -> Response {
    unknown_route(ApiError::absent("this endpoint does not support this method"))
}

fn unknown_route(error: ApiError) -> Response {
    ([(wire::UNKNOWN_ROUTE_HEADER, "true")], error).into_response()
}
