//! What is known about a forge without calling its API.

/// A forge's names, URLs, webhooks and features. No field has a default, so a new forge must decide each.
#[derive(Debug)]
pub struct Profile {
    /// The name in messages and in the API.
    pub display_name: &'static str,
    /// The values of `kind` in a `vcs` block.
    pub labels: &'static [&'static str],
    /// The API's values of `service-provider`.
    pub service_providers: &'static [&'static str],
    /// The forge's own hosted service.
    pub hosted: Option<Hosted>,
    /// Whether a connection can be a GitHub App.
    pub has_apps: bool,
    /// Whether the statuses of a pull request belong in its head pipeline.
    pub has_pipelines: bool,
    /// Whether the forge allows so few writes that they must be paced.
    pub limits_writes: bool,
    /// The user name for git over HTTP, with a token as the password.
    pub git_user: &'static str,
    /// Derives the API's URL from the host and the web URL, which has no trailing slash.
    pub(crate) api_url: fn(host: &str, url: &str) -> String,
    /// What separates a repository's URL from its pages.
    pub(crate) page_prefix: &'static str,
    /// The page that lists pull requests by number.
    pub(crate) pull_request_page: &'static str,
    /// The page that shows a file, before its commit and path.
    pub(crate) file_page: &'static str,
    /// What precedes a comment's ID in its anchor.
    pub(crate) comment_anchor: &'static str,
    /// The ref below which the heads of pull requests are published.
    pub(crate) pull_request_refs: &'static str,
    pub(crate) webhooks: Webhooks,
}

/// A public service, for which a connection needs only a token.
#[derive(Debug, Clone, Copy)]
pub struct Hosted {
    /// Its web URL.
    pub url: &'static str,
    /// The environment variable that conventionally holds its token.
    pub token_variable: &'static str,
}

/// The format of a forge's webhooks. Header names are in lower case.
#[derive(Debug)]
pub(crate) struct Webhooks {
    pub(crate) signatures: &'static [Scheme],
    pub(crate) event_headers: &'static [&'static str],
    /// The events that can change a ref, a pull request or a pipeline.
    pub(crate) events: &'static [&'static str],
    /// The event of a comment on a pull request.
    pub(crate) comment_event: &'static str,
}

/// How a webhook proves its origin.
#[derive(Debug)]
pub(crate) enum Scheme {
    /// This header has the body's HMAC, in hexadecimal digits.
    BodyHmac(&'static str),
    /// This header has the secret itself.
    Token(&'static str),
    /// The headers of the Standard Webhooks specification.
    Standard,
}
