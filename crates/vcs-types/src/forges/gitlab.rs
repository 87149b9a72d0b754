//! GitLab.

use super::profile::{Hosted, Profile, Scheme, Webhooks};

pub(super) const PROFILE: Profile = Profile {
    display_name: "GitLab",
    labels: &["gitlab"],
    service_providers: &["gitlab_hosted", "gitlab_community_edition", "gitlab_enterprise_edition"],
    hosted: Some(Hosted { url: "https://gitlab.com", token_variable: "GITLAB_TOKEN" }),
    has_apps: false,
    has_pipelines: true,
    limits_writes: false,
    git_user: "oauth2",
    api_url: |_, url| format!("{url}/api/v4"),
    page_prefix: "/-/",
    pull_request_page: "merge_requests",
    file_page: "blob",
    comment_anchor: "note_",
    pull_request_refs: "refs/merge-requests",
    webhooks: Webhooks {
        signatures: &[Scheme::Token("x-gitlab-token"), Scheme::Standard],
        event_headers: &["x-gitlab-event"],
        events: &["Push Hook", "Tag Push Hook", "Merge Request Hook", "Pipeline Hook", "System Hook"],
        comment_event: "Note Hook",
    },
};
