//! GitHub and GitHub Enterprise.

use super::profile::{Hosted, Profile, Scheme, Webhooks};

pub(super) const PROFILE: Profile = Profile {
    display_name: "GitHub",
    labels: &["github"],
    service_providers: &["github", "github_enterprise"],
    hosted: Some(Hosted { url: "https://github.com", token_variable: "GITHUB_TOKEN" }),
    has_apps: true,
    has_pipelines: false,
    limits_writes: true,
    git_user: "x-access-token",
    api_url,
    page_prefix: "/",
    pull_request_page: "pull",
    file_page: "blob",
    comment_anchor: "issuecomment-",
    pull_request_refs: "refs/pull",
    webhooks: Webhooks {
        signatures: &[Scheme::BodyHmac("x-hub-signature-256")],
        event_headers: &["x-github-event"],
        events: &["push", "create", "delete", "pull_request", "merge_group"],
        comment_event: "issue_comment",
    },
};

fn api_url(host: &str, url: &str) -> String {
    let is_cloud = host == "github.com" || host.ends_with(".ghe.com");
    if is_cloud { format!("https://api.{host}") } else { format!("{url}/api/v3") }
}
