//! Forge URLs, and matching repositories to their forge.

use std::time::Duration;

use url::Url;

use crate::credentials::{Credentials, Secret};
use crate::forges::ForgeKind;

/// A forge and the credentials for it.
#[derive(Debug, Clone, PartialEq)]
pub struct Connection {
    /// The connection's name, which is the last segment of its webhook URL.
    pub name: String,
    /// The forge's URLs.
    pub site: Site,
    /// The credentials for the API and for Git over HTTP.
    pub credentials: Credentials,
    /// A webhook must be signed with one of these. Without any, webhooks are refused.
    pub webhook_secrets: Vec<Secret>,
    /// Overrides the server's polling interval.
    pub poll_interval: Option<Duration>,
}

/// The URLs of a forge.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Site {
    /// The API dialect.
    pub kind: ForgeKind,
    /// The web URL.
    pub url: Url,
    /// The API's base URL.
    pub api_url: Url,
}

impl Site {
    /// Creates a site. `api_url` defaults to the forge's standard location.
    pub fn new(kind: ForgeKind, url: Url, api_url: Option<Url>) -> Self {
        let api_url = api_url.unwrap_or_else(|| {
            let usual = (kind.profile().api_url)(url.host_str().unwrap_or_default(), base(&url));
            usual.parse().unwrap_or_else(|_| url.clone())
        });
        Self { kind, url, api_url }
    }

    /// Parses a forge's URL.
    ///
    /// # Errors
    /// A message if it is not HTTP or HTTPS, or has credentials, a query or a fragment.
    pub fn parse_url(text: &str) -> Result<Url, &'static str> {
        let url = Url::parse(text).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
        let url = url.ok_or("not an http or https URL")?;
        if !url.username().is_empty()
            || url.password().is_some()
            || url.query().is_some()
            || url.fragment().is_some()
        {
            return Err("it must not contain a user, a password, a query or a fragment");
        }
        Ok(url)
    }

    /// The `owner/name` of a repository on this forge, from its HTTP or SSH clone URL.
    pub fn identifier(&self, clone_url: &str) -> Option<String> {
        let url = match clone_url.split_once(':') {
            Some((host, path)) if !path.starts_with("//") => {
                Url::parse(&format!("ssh://{host}/{}", path.trim_start_matches('/')))
            }
            _ => Url::parse(clone_url),
        };
        let url = url.ok()?;
        let path = match url.scheme() {
            "http" | "https" if self.serves(clone_url) => {
                url.path().strip_prefix(self.url.path().trim_end_matches('/'))?
            }
            "ssh" | "git+ssh" | "ssh+git" if url.host_str()?.eq_ignore_ascii_case(self.url.host_str()?) => {
                url.path()
            }
            _ => return None,
        };
        let path = path.strip_prefix('/')?.trim_end_matches('/');
        let identifier = path.strip_suffix(".git").unwrap_or(path);
        check_identifier(identifier).ok().map(|()| identifier.to_owned())
    }

    /// Whether a clone URL has this forge's scheme, host and port, so that it may be sent the token.
    pub fn serves(&self, clone_url: &str) -> bool {
        // Git does not read a backslash as a slash, as the URL standard does.
        !clone_url.contains('\\') && Url::parse(clone_url).is_ok_and(|url| url.origin() == self.url.origin())
    }

    /// The repository's web page.
    pub fn repository_url(&self, identifier: &str) -> String {
        format!("{}/{identifier}", base(&self.url))
    }

    /// The URL from which git fetches the repository with the connection's token.
    pub fn clone_url(&self, identifier: &str) -> String {
        format!("{}.git", self.repository_url(identifier))
    }

    /// A page of the repository, such as `commit/SHA`.
    pub fn page_url(&self, identifier: &str, page: &str) -> String {
        format!("{}{}{page}", self.repository_url(identifier), self.kind.profile().page_prefix)
    }

    /// The directory of the pages that show the files of a commit. A file's path follows after a slash.
    pub fn files_url(&self, identifier: &str, commit: &str) -> String {
        self.page_url(identifier, &format!("{}/{commit}", self.kind.profile().file_page))
    }

    /// A pull request's web page.
    pub fn pull_request_url(&self, identifier: &str, number: u64) -> String {
        self.page_url(identifier, &format!("{}/{number}", self.kind.profile().pull_request_page))
    }

    /// A comment on that page.
    pub fn comment_url(&self, identifier: &str, number: u64, id: u64) -> String {
        format!("{}#{}{id}", self.pull_request_url(identifier, number), self.kind.profile().comment_anchor)
    }
}

fn base(url: &Url) -> &str {
    url.as_str().trim_end_matches('/')
}

/// Validates a repository identifier, which becomes part of URLs.
///
/// # Errors
/// A message if it is not a valid `owner/name` path.
pub fn check_identifier(identifier: &str) -> Result<(), &'static str> {
    let is_name = |name: &str| {
        !matches!(name, "" | "." | "..")
            && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.+".contains(&byte))
    };
    match identifier.len() <= 255 && identifier.contains('/') && identifier.split('/').all(is_name) {
        true => Ok(()),
        false => Err("not a repository name such as \"acme/infra\""),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn site(kind: ForgeKind, url: &str) -> Site {
        Site::new(kind, url.parse().unwrap(), None)
    }

    #[test]
    fn identifier_parses_http_and_ssh_urls() {
        let forge = site(ForgeKind::GitLab, "https://git.example/lab/");
        for url in [
            "https://git.example/lab/acme/ops/infra.git",
            "https://user:secret@GIT.example:443/lab/acme/ops/infra/",
            "git@git.example:acme/ops/infra.git",
            "ssh://git@git.example:2222/acme/ops/infra",
        ] {
            assert_eq!(forge.identifier(url).as_deref(), Some("acme/ops/infra"), "{url}");
        }
        for url in [
            "http://git.example/lab/acme/infra.git",
            "https://git.example.evil/lab/acme/infra.git",
            "https://git.example\\@evil/lab/acme/infra.git",
            "https://git.example/label/acme/infra.git",
            "https://git.example/lab/acme/in%2Ffra.git",
            "/srv/acme/infra.git",
        ] {
            assert_eq!(forge.identifier(url), None, "{url}");
        }
    }

    #[test]
    fn files_url_follows_forge() {
        let urls = ForgeKind::ALL.map(|kind| site(kind, "https://git.example").files_url("a/b", "c0ffee"));
        let pages = ["blob", "-/blob", "src/commit"];
        assert_eq!(urls, pages.map(|page| format!("https://git.example/a/b/{page}/c0ffee")));
    }

    #[test]
    fn api_url_defaults_by_forge() {
        for (kind, url, api) in [
            (ForgeKind::GitHub, "https://github.com", "https://api.github.com/"),
            (ForgeKind::GitHub, "https://acme.ghe.com", "https://api.acme.ghe.com/"),
            (ForgeKind::GitHub, "https://git.example", "https://git.example/api/v3"),
            (ForgeKind::GitLab, "https://gitlab.com", "https://gitlab.com/api/v4"),
            (ForgeKind::Gitea, "https://example.com/git/", "https://example.com/git/api/v1"),
        ] {
            assert_eq!(site(kind, url).api_url.as_str(), api);
        }
    }
}
