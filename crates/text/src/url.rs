//! Removes credentials from the URLs of repositories and modules.
//!
//! These functions cut the text as it is written. A URL parser would not do: it respells hosts, ports and paths, whose digests
//! are stored, and it reads `https://user:12/3@host` as a URL without a password.

use crate::escape::escaped;

/// A URL with a scheme, split so that no part of a credential is left in its address.
#[derive(Clone, Copy)]
pub struct Redacted<'u> {
    /// The text before `://`, such as `https` or `git::ssh`.
    pub scheme: &'u str,
    /// The text up to the last `@`, because a password may contain an unescaped `/` or `@`. It may be secret.
    pub login: &'u str,
    /// The host and the path, without a query or fragment. It is empty if that `@` may belong to a query.
    pub address: &'u str,
}

impl<'u> Redacted<'u> {
    /// `None` for a local repository, and for the form `git@host:path`. Neither has a password.
    pub fn new(url: &'u str) -> Option<Self> {
        let (scheme, rest) = url
            .split_once("://")
            .filter(|(scheme, _)| !url.starts_with("file:///") && !scheme.contains('?'))?;
        let (login, rest) = rest.rsplit_once('@').unwrap_or(("", rest));
        let address = rest.split(['?', '#']).next().filter(|_| !login.contains(['?', '#']));
        Some(Self { scheme, login, address: address.unwrap_or_default() })
    }
}

/// A URL to show, without its user, password and query, even if it is malformed.
pub fn redacted(url: &str) -> String {
    match Redacted::new(url) {
        None => without_query(url).to_owned(),
        // The hidden text may be the real host.
        Some(Redacted { scheme, login, address }) if login.contains(['/', '?', '#']) => {
            format!("{scheme}://***@{address}")
        }
        Some(Redacted { scheme, address, .. }) => format!("{scheme}://{address}"),
    }
}

/// The text before any `?`.
pub fn without_query(url: &str) -> &str {
    url.split('?').next().unwrap_or_default()
}

/// The user and password as git reads them, which is before the first `/`.
pub fn login(url: &str) -> Option<&str> {
    Some(url.split_once("://")?.1.split('/').next()?.rsplit_once('@')?.0)
}

/// Identifies a repository by its URL without the [`login`], with control characters escaped. The URL must be valid.
///
/// The result is stored, and so are its digests. A change to it would make every workspace look changed.
pub fn without_login(url: &str) -> String {
    escaped(
        &login(url).map_or_else(|| url.to_owned(), |login| url.replacen(&format!("://{login}@"), "://", 1)),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn redaction_hides_whatever_may_be_a_credential() {
        for (url, expected) in [
            ("https://user:s3cret@Host:443/a.git", "https://Host:443/a.git"),
            ("https://s3cret@host", "https://host"),
            ("https://u:s3@cret@host/a", "https://host/a"),
            ("https://u:s3/cret@host/a", "https://***@host/a"),
            ("https://u:12/3@host/a", "https://***@host/a"),
            ("https://u:s3?cret@host/a", "https://***@"),
            ("https://u:s3#cret@host/a", "https://***@"),
            ("https://host/a?token=s3@cret", "https://***@"),
            ("https://host/a?token=s3cret", "https://host/a"),
            ("https://host/a#s3cret", "https://host/a"),
            ("https://u:s3cret@[host/a", "https://[host/a"),
            ("git::https://u:s3cret@host/a//b?sshkey=s3cret", "git::https://host/a//b"),
            ("git@host:a.git?sshkey=s3cret", "git@host:a.git"),
            ("host/a?key=s3://cret", "host/a"),
            ("file:///srv/me@work/a", "file:///srv/me@work/a"),
            ("/srv/a.git", "/srv/a.git"),
        ] {
            assert_eq!(redacted(url), expected);
        }
    }

    #[test]
    fn identity_loses_only_the_login() {
        let table = [
            ("https://user:s3cret@host/a.git", "https://host/a.git"),
            ("https://token@host", "https://host"),
            ("https://host/a@b.git", "https://host/a@b.git"),
            ("https://u:p@ss@host:8443/a", "https://host:8443/a"),
            ("https://@Host:443/a/../%7e?x", "https://Host:443/a/../%7e?x"),
            ("git@host:a.git", "git@host:a.git"),
            ("ssh://git@host", "ssh://host"),
            ("/srv/a.git", "/srv/a.git"),
        ];
        for (url, expected) in table {
            assert_eq!(without_login(url), expected);
        }
    }
}
