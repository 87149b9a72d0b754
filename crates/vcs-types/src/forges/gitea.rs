//! Gitea and Forgejo.

use super::profile::{Profile, Scheme, Webhooks};

pub(super) const PROFILE: Profile = Profile {
    display_name: "Gitea",
    labels: &["gitea", "forgejo"],
    service_providers: &["gitea", "forgejo"],
    hosted: None,
    has_apps: false,
    has_pipelines: false,
    limits_writes: false,
    git_user: "oauth2",
    api_url: |_, url| format!("{url}/api/v1"),
    page_prefix: "/",
    pull_request_page: "pulls",
    file_page: "src/commit",
    comment_anchor: "issuecomment-",
    pull_request_refs: "refs/pull",
    webhooks: Webhooks {
        signatures: &[Scheme::BodyHmac("x-forgejo-signature"), Scheme::BodyHmac("x-gitea-signature")],
        event_headers: &["x-forgejo-event", "x-gitea-event"],
        events: &["push", "create", "delete", "pull_request"],
        comment_event: "issue_comment",
    },
};
