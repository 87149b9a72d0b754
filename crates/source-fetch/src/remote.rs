//! Git remotes and their credentials.
//!
//! Command lines are visible to all users, and git passes URLs to its subprocesses. The credentials in
//! `https://user:password@host/…` are therefore removed from the URL. A credential helper reads them from the
//! environment, which only the same user can see.

use std::ffi::OsString;
use std::os::unix::ffi::OsStringExt as _;

/// A credential helper that serves `get` from the environment, and stores nothing.
const HELPER: &str = r#"!f() { if test "$1" = get; then printf 'username=%s\npassword=%s\n' "$SIGNALBOX_GIT_USERNAME" "$SIGNALBOX_GIT_PASSWORD"; fi; }; f"#;

/// A repository URL and its credentials.
#[derive(Debug)]
pub(crate) struct Remote {
    /// The URL, without any HTTP credentials.
    pub(crate) url: String,
    login: Option<Login>,
}

#[derive(Clone)]
struct Login {
    /// The only origin (`https://host:port`) that receives the credentials, even after a redirect.
    scope: String,
    user: OsString,
    password: Option<OsString>,
}

impl std::fmt::Debug for Login {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Login").field("scope", &self.scope).finish_non_exhaustive()
    }
}

impl Remote {
    /// Extracts the credentials from an HTTP(S) URL. Other URLs are unchanged, because they need the user and ignore a
    /// password.
    ///
    /// # Errors
    /// Fails if the credentials contain a line break or NUL.
    pub(crate) fn new(url: &str) -> Result<Self, &'static str> {
        let Some((scheme, login, rest)) = split_userinfo(url) else {
            return Ok(Self { url: url.to_owned(), login: None });
        };
        let host = rest.split('/').next().unwrap_or_default();
        let (user, password) = match login.split_once(':') {
            Some((user, password)) => (user, Some(decoded(password)?)),
            None => (login, None),
        };
        let login = Login { scope: format!("{scheme}://{host}"), user: decoded(user)?, password };
        Ok(Self { url: format!("{scheme}://{rest}"), login: Some(login) })
    }

    /// Inherits the credentials of `other`, if this remote has the same origin and none of its own.
    pub(crate) fn inherit_credentials(self, other: &Self) -> Self {
        let of_same_host =
            |login: &&Login| self.url.strip_prefix(&login.scope).is_some_and(|rest| rest.starts_with('/'));
        let login = self.login.clone().or_else(|| other.login.as_ref().filter(of_same_host).cloned());
        Self { login, ..self }
    }

    /// Whether the repository is on this machine.
    pub(crate) fn is_local(&self) -> bool {
        // Git treats anything without a colon before its first slash as a path.
        let has_host = self.url.split('/').next().is_some_and(|first| first.contains(':'));
        !has_host || self.url.starts_with("file://")
    }

    /// Returns the environment variables that supply the credentials. `count` is the existing `GIT_CONFIG_COUNT`.
    pub(crate) fn environment(&self, count: Option<&str>) -> Variables {
        let Some(Login { scope, user, password }) = &self.login else { return Variables(Vec::new()) };
        let mut settings: Vec<(&str, OsString)> = Vec::new();
        let mut variables: Vec<(String, OsString)> = Vec::new();
        match password {
            // Reset the helper list, so that no other helper supplies or stores the password.
            Some(password) => {
                settings.extend([("helper", OsString::new()), ("helper", HELPER.into())]);
                variables.push(("SIGNALBOX_GIT_USERNAME".to_owned(), user.clone()));
                variables.push(("SIGNALBOX_GIT_PASSWORD".to_owned(), password.clone()));
            }
            None => settings.push(("username", user.clone())),
        }
        let given = count.and_then(|count| count.parse().ok()).unwrap_or(0_usize);
        variables.push(("GIT_CONFIG_COUNT".to_owned(), (given + settings.len()).to_string().into()));
        for (index, (name, value)) in (given..).zip(settings) {
            variables.push((format!("GIT_CONFIG_KEY_{index}"), format!("credential.{scope}.{name}").into()));
            variables.push((format!("GIT_CONFIG_VALUE_{index}"), value));
        }
        Variables(variables)
    }
}

type Environment = Vec<(String, OsString)>;

/// Splits a URL into a password-free argument for git, and the variables that supply the password. `count` is the value
/// of `GIT_CONFIG_COUNT` in git's environment.
///
/// # Errors
/// Fails if the credentials contain a line break or NUL.
pub fn git_access(url: &str, count: Option<&str>) -> Result<(String, Environment), &'static str> {
    let remote = Remote::new(url)?;
    let Variables(variables) = remote.environment(count);
    Ok((remote.url, variables))
}

/// Environment variables for git. `Debug` omits their values.
pub(crate) struct Variables(pub(crate) Vec<(String, OsString)>);

impl std::fmt::Debug for Variables {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_list().entries(self.0.iter().map(|(name, _)| name)).finish()
    }
}

/// Splits an HTTP(S) URL with credentials into scheme, userinfo and remainder.
fn split_userinfo(url: &str) -> Option<(&str, &str, &str)> {
    let (scheme, rest) = url.split_once("://")?;
    if !scheme.eq_ignore_ascii_case("https") && !scheme.eq_ignore_ascii_case("http") {
        return None;
    }
    let authority = rest.split('/').next().unwrap_or_default();
    let (login, host) = authority.rsplit_once('@')?;
    Some((scheme, login, &rest[authority.len() - host.len()..]))
}

/// Percent-decodes like git: a `%` without two hex digits is literal.
fn decoded(text: &str) -> Result<OsString, &'static str> {
    let bytes: Vec<u8> = percent_encoding::percent_decode_str(text).collect();
    if bytes.iter().any(|byte| matches!(byte, b'\n' | b'\r' | 0)) {
        return Err("contains a user or password with a line break, which git does not accept");
    }
    Ok(OsString::from_vec(bytes))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parts(url: &str) -> (String, Option<(String, String, Option<String>)>) {
        let Remote { url, login } = Remote::new(url).unwrap();
        let text = |text: OsString| text.into_string().unwrap();
        (url, login.map(|login| (login.scope, text(login.user), login.password.map(text))))
    }

    #[test]
    fn relative_paths_are_local() {
        for url in ["/srv/a", "file:///srv/a", "objects/../../a", "a", "~/a", "a/b:c", ".."] {
            assert!(Remote::new(url).unwrap().is_local(), "{url}");
        }
        for url in ["https://host/a", "ssh://git@host/a", "git@host:a/b", "host:a"] {
            assert!(!Remote::new(url).unwrap().is_local(), "{url}");
        }
    }

    #[test]
    fn credentials_are_extracted_only_from_http_urls() {
        let login = |scope: &str, user: &str, password: Option<&str>| {
            Some((scope.to_owned(), user.to_owned(), password.map(str::to_owned)))
        };
        let table = [
            ("https://u:p@host/a.git", "https://host/a.git", login("https://host", "u", Some("p"))),
            ("http://u:p@host:8080/a", "http://host:8080/a", login("http://host:8080", "u", Some("p"))),
            ("https://token@host/a", "https://host/a", login("https://host", "token", None)),
            ("https://u:a%40b%25@host/a", "https://host/a", login("https://host", "u", Some("a@b%"))),
            ("https://u:p@ss@host/a@b", "https://host/a@b", login("https://host", "u", Some("p@ss"))),
            ("https://u:100%@host/a", "https://host/a", login("https://host", "u", Some("100%"))),
            ("https://:p@host", "https://host", login("https://host", "", Some("p"))),
            ("https://host/a@b.git", "https://host/a@b.git", None),
            ("ssh://git@host/a.git", "ssh://git@host/a.git", None),
            ("git@host:a.git", "git@host:a.git", None),
            ("/srv/a.git", "/srv/a.git", None),
        ];
        for (url, without, expected) in table {
            assert_eq!(parts(url), (without.to_owned(), expected), "{url}");
        }
    }

    #[test]
    fn errors_and_debug_output_omit_password() {
        let error = Remote::new("https://u:s3cret%0a@host/a").unwrap_err();
        assert!(!error.contains("s3cret"), "{error}");
        assert!(!format!("{:?}", Remote::new("https://u:s3cret@host/a").unwrap()).contains("s3cret"));
    }
}
