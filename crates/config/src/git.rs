//! Validates settings that become `git` arguments. None of them may be parsed as an option.

use std::path::Path;

use url::Url;

use crate::text::{FromText, ValueError, resolve};

/// A repository URL or path that `git clone` accepts.
#[derive(Debug)]
pub(crate) struct RepositoryUrl(pub(crate) String);

impl FromText for RepositoryUrl {
    fn from_text(text: &str, base: &Path) -> Result<Self, ValueError> {
        const FORMS: &str = "write \"https://host/path.git\", \"ssh://git@host/path.git\", \"git@host:path.git\", \
                             or a path that begins with `/`, `./` or `../`";
        let fault = |what: &str| Err(ValueError::new(what, FORMS));
        if text.starts_with('-') {
            return fault("it must not begin with `-`: git would take it for an option");
        }
        if text.chars().any(char::is_control) {
            return fault("it must not contain control characters");
        }
        if text.starts_with("./") || text.starts_with("../") {
            return Ok(Self(resolve(text, base)?.to_string_lossy().into_owned()));
        }
        if let Some((scheme, rest)) = text.split_once("://") {
            if !matches!(scheme, "https" | "http" | "ssh" | "git" | "file" | "git+ssh" | "ssh+git") {
                return fault("git does not know this scheme");
            }
            let (login, host) = rest.rsplit_once('@').unwrap_or(("", rest));
            if scheme.contains("ssh") && login.contains(':') {
                return fault("it contains a password, which ssh does not accept; use an SSH key");
            }
            if host.starts_with('-') || host.is_empty() {
                return fault("no host");
            }
            if scheme.starts_with("http") && has_unescaped_password(text, rest) {
                return Err(ValueError::new(
                    "its user or password contains `/`, `?`, `#` or `@`, which git reads as a delimiter",
                    "percent-encode them: `/` as %2F, `?` as %3F, `#` as %23, `@` as %40",
                ));
            }
            return Ok(Self(text.to_owned()));
        }
        if text.starts_with('/') {
            return Ok(Self(text.to_owned()));
        }
        // Reject remote helpers such as `ext::command`, which run programs.
        match text.split_once(':') {
            Some((host, path))
                if !host.is_empty()
                    && !host.contains('/')
                    && !host.rsplit('@').any(|part| part.is_empty() || part.starts_with('-'))
                    && !path.is_empty()
                    && !path.starts_with(':') =>
            {
                Ok(Self(text.to_owned()))
            }
            _ => fault("not a repository URL"),
        }
    }
}

/// Whether part of the password could be parsed as the host, port or path, and so escape redaction.
fn has_unescaped_password(url: &str, after_scheme: &str) -> bool {
    let (authority, rest) =
        after_scheme.find(['/', '?', '#']).map_or((after_scheme, ""), |end| after_scheme.split_at(end));
    let cut = !authority.contains('@') && authority.contains(':') && rest.contains('@');
    cut || authority.matches('@').count() > 1 || Url::parse(url).is_err()
}

impl RepositoryUrl {
    /// Whether the URL contains a password.
    pub(crate) fn has_password(&self) -> bool {
        Url::parse(&self.0).is_ok_and(|url| url.password().is_some())
    }
}

/// Checks a repository URL that is stored and shown as it is.
///
/// # Errors
/// The reason, which does not repeat the URL.
pub fn check_public_url(text: &str) -> Result<(), String> {
    let has_login = text.starts_with("http") && text::url::without_login(text) != text;
    if has_login {
        return Err("a URL must not contain a user or token, because every reader sees it; use a connection"
            .to_owned());
    }
    if text.starts_with('.') {
        return Err("a path must be absolute".to_owned());
    }
    let url = RepositoryUrl::from_text(text, Path::new("/")).map_err(|error| error.problem)?;
    if url.has_password() { Err("a URL must not contain a password".to_owned()) } else { Ok(()) }
}

/// The path of a local repository in one spelling: without `file://`, `.` and extra slashes. `None` for other URLs.
pub fn local_repository(url: &str) -> Option<String> {
    // Git decodes `%` only in a URL.
    let path = url.strip_prefix("file://").filter(|path| !path.contains('%')).unwrap_or(url);
    let parts = path.strip_prefix('/')?.split('/').filter(|part| !matches!(*part, "" | "."));
    Some(format!("/{}", parts.collect::<Vec<_>>().join("/")))
}

/// A branch, tag, full ref or commit that passes `git check-ref-format` and is not a refspec.
#[derive(Debug)]
pub(crate) struct Reference(pub(crate) String);

impl FromText for Reference {
    fn from_text(text: &str, _: &Path) -> Result<Self, ValueError> {
        let fault = |what: String| {
            Err(ValueError::new(
                what,
                "write a branch, a tag, a full ref such as \"refs/heads/main\", or a commit",
            ))
        };
        if text.starts_with('-') {
            return fault("it must not begin with `-`: git would take it for an option".into());
        }
        if text.chars().any(|char| char.is_control() || char.is_whitespace()) {
            return fault("it must not contain white space or control characters".into());
        }
        if let Some(char) = text.chars().find(|char| "~^:?*[\\+".contains(*char)) {
            return fault(format!("it must not contain `{char}`"));
        }
        let parts_are_legal = text
            .split('/')
            .all(|part| !part.is_empty() && !part.starts_with('.') && !part.ends_with(".lock"));
        if !parts_are_legal
            || text.contains("..")
            || text.contains("@{")
            || text.ends_with('.')
            || text == "@"
        {
            return fault("not the name of a ref".into());
        }
        Ok(Self(text.to_owned()))
    }
}

/// A `/`-separated relative directory that cannot escape its root. Empty for the root itself.
#[derive(Debug)]
pub(crate) struct Subdirectory(pub(crate) String);

impl FromText for Subdirectory {
    fn from_text(text: &str, _: &Path) -> Result<Self, ValueError> {
        let fault =
            |what: &str| Err(ValueError::new(what, "write a relative directory, such as \"network/prod\""));
        if text.starts_with('/') {
            return fault("it must not be absolute");
        }
        if text.chars().any(char::is_control) {
            return fault("it must not contain control characters");
        }
        let parts: Vec<&str> = text.split('/').filter(|part| !matches!(*part, "" | ".")).collect();
        if parts.contains(&"..") {
            return fault("it must not lead outside");
        }
        if parts.first() == Some(&".git") {
            return fault("`.git` is not part of the checkout");
        }
        let path = parts.join("/");
        if path.starts_with('-') {
            return fault("it must not begin with `-`: git would take it for an option");
        }
        Ok(Self(path))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn url(text: &str) -> Option<String> {
        RepositoryUrl::from_text(text, Path::new("/etc/signalbox")).ok().map(|url| url.0)
    }

    #[test]
    fn valid_git_urls_are_accepted() {
        for text in [
            "https://git.example/infra.git",
            "https://user:pw@git.example/infra.git",
            "https://user:p%23w@git.example:8443/infra.git",
            "https://git.example:8443/infra.git",
            "https://git.example/~me@work/infra.git",
            "ssh://git@git.example:2222/infra.git",
            "git@git.example:infra/network.git",
            "git.example:infra.git",
            "file:///srv/git/infra.git",
            "/srv/git/infra.git",
        ] {
            assert_eq!(url(text).as_deref(), Some(text));
        }
        assert_eq!(url("./infra.git").as_deref(), Some("/etc/signalbox/infra.git"));
        assert_eq!(url("../infra.git").as_deref(), Some("/etc/signalbox/../infra.git"));
    }

    #[test]
    fn unsafe_or_malformed_urls_are_rejected() {
        for text in [
            "",
            "-u",
            "--upload-pack=touch /tmp/x",
            "ext::sh -c touch% /tmp/x",
            "ssh://-oProxyCommand=x/y",
            "ssh://git@-oProxyCommand=x/y",
            "ssh://git:pw@host/x",
            "-oProxyCommand=x:y",
            "git@-oProxyCommand=x:y",
            "ftp2://host/x",
            "https://",
            // An unescaped delimiter would let part of the password escape redaction.
            "https://user:pa#ss@host/x.git",
            "https://user:12#3@host/x.git",
            "https://user:12/3@host/x.git",
            "https://user:12?3@host/x.git",
            "https://user:p@ss@host/x.git",
            "https://user:pw@host:port/x.git",
            "infra",
            "infra/network",
            "https://host/a\nb",
            "a\0b:c",
        ] {
            assert_eq!(url(text), None, "{text:?}");
        }
    }

    #[test]
    fn refs_follow_git_ref_format() {
        let legal = |text| Reference::from_text(text, Path::new("")).is_ok();
        for text in ["HEAD", "main", "v1.2.3", "feature/x-1", "refs/heads/main", "0a1b2c3d", "user@host"] {
            assert!(legal(text), "{text}");
        }
        for text in [
            "", "-x", "--all", "a b", "a\0", "main~1", "main^", "a:b", "+main", "a..b", "a//b", "/a", "a/",
            ".a", "a/.b", "a.lock", "a@{1}", "a.", "@", "*", "a?", "[a", "a\\b",
        ] {
            assert!(!legal(text), "{text:?}");
        }
    }

    #[test]
    fn subdirectory_cannot_escape_source() {
        let path = |text| Subdirectory::from_text(text, Path::new("")).ok().map(|path| path.0);
        assert_eq!(path(""), Some(String::new()));
        assert_eq!(path("."), Some(String::new()));
        assert_eq!(path("./network//prod/"), Some("network/prod".into()));
        assert_eq!(path("..."), Some("...".into()));
        for text in ["/etc", "..", "a/../../b", ".git", "./.git/hooks", "a\nb", "./-x"] {
            assert_eq!(path(text), None, "{text:?}");
        }
    }
}
