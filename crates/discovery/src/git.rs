//! The git repository that a directory belongs to. Only local data is read.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use text::url::Redacted;
use vcs_types::{ForgeKind, Hosted, Site};

/// A repository with a remote called `origin`.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Repository {
    /// The remote's URL, without credentials.
    pub url: String,
    /// The checked-out branch, or `HEAD` for the remote's default branch if there is none.
    pub branch: String,
    pub(crate) had_credentials: bool,
    pub(crate) default_branch: Option<String>,
    remote_branches: BTreeSet<String>,
}

/// A public forge, for which a connection needs only a token.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Forge {
    /// The label of its `vcs` block.
    pub name: &'static str,
    /// The environment variable that conventionally holds its token.
    pub token_variable: &'static str,
}

impl Repository {
    /// The repository that contains the directory.
    pub fn find(base: &Path) -> Option<Self> {
        let git = |arguments: &[&str]| git(base, arguments);
        let remote = git(&["config", "--get", "remote.origin.url"])?;
        let mut url = without_secrets(&remote);
        let had_credentials = url != remote;
        if !url.contains(':') {
            url = Path::new(&git(&["rev-parse", "--show-toplevel"])?).join(url).to_str()?.to_owned();
        }
        let default = git(&["symbolic-ref", "refs/remotes/origin/HEAD"]).unwrap_or_default();
        let branches = git(&["for-each-ref", "--format=%(refname:lstrip=3)", "refs/remotes/origin"]);
        Some(Self {
            url,
            branch: git(&["symbolic-ref", "--short", "HEAD"]).unwrap_or_else(|| "HEAD".into()),
            had_credentials,
            default_branch: default.strip_prefix("refs/remotes/origin/").map(Into::into),
            remote_branches: branches.unwrap_or_default().lines().map(Into::into).collect(),
        })
    }

    /// The commit that the branch had on the remote at the last fetch or push.
    pub(crate) fn pushed_commit(&self, base: &Path) -> Option<String> {
        commit(base, &format!("refs/remotes/origin/{}", self.branch))
    }

    /// The branch that a regular expression names, else the checked-out branch if it matches, else its only match.
    pub(crate) fn branch_matching(&self, pattern: &str) -> Option<String> {
        let regex = regex::Regex::new(pattern).ok()?;
        let matches: Vec<_> = self.remote_branches.iter().filter(|name| regex.is_match(name)).collect();
        let named = self.remote_branches.get(pattern);
        let current = regex.is_match(&self.branch).then_some(&self.branch);
        named.or(current).or(matches.first().copied().filter(|_| matches.len() == 1)).cloned()
    }

    /// The forge, if it is github.com or gitlab.com. No other host is trusted with those tokens.
    pub fn forge(&self) -> Option<Forge> {
        ForgeKind::ALL.into_iter().find_map(|kind| {
            let (name, Hosted { url, token_variable }) =
                (*kind.profile().labels.first()?, kind.profile().hosted?);
            let site = Site::new(kind, Site::parse_url(url).ok()?, None);
            site.identifier(&self.url).map(|_| Forge { name, token_variable })
        })
    }
}

/// Removes the login and the query from a URL, except for an SSH user.
fn without_secrets(url: &str) -> String {
    let Some(Redacted { scheme, login, address }) = Redacted::new(url) else { return url.to_owned() };
    match login
        .split(':')
        .next()
        .filter(|user| scheme.contains("ssh") && !user.is_empty() && !address.is_empty())
    {
        Some(user) => format!("{scheme}://{user}@{address}"),
        None => format!("{scheme}://{address}"),
    }
}

/// The ID of the commit that a ref names.
pub(crate) fn commit(base: &Path, reference: &str) -> Option<String> {
    git(base, &["rev-parse", "--verify", "--quiet", &format!("{reference}^{{commit}}")])
}

/// The repository's `.git` directory.
pub(crate) fn directory(base: &Path) -> Option<PathBuf> {
    git(base, &["rev-parse", "--absolute-git-dir"]).map(Into::into)
}

/// The files below a directory that git does not track.
pub(crate) fn untracked(base: &Path) -> Vec<PathBuf> {
    let listed =
        git(base, &["ls-files", "-z", "--others", "--exclude=.terraform/", "--exclude=.terragrunt-cache/"]);
    listed.unwrap_or_default().split_terminator('\0').map(PathBuf::from).collect()
}

fn git(base: &Path, arguments: &[&str]) -> Option<String> {
    let output = git::with_user_configuration(base)
        .args(arguments)
        .output()
        .ok()
        .filter(|output| output.status.success())?;
    let text = String::from_utf8(output.stdout).ok()?.trim_end_matches('\n').to_owned();
    Some(text).filter(|text| !text.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn url_credentials_are_stripped() {
        for (url, expected) in [
            ("https://token@host/a.git", "https://host/a.git"),
            ("https://user:p/a@ss@host/a.git?token=x", "https://host/a.git"),
            ("ssh://git:secret@host:22/a.git", "ssh://git@host:22/a.git"),
            ("git@host:a.git", "git@host:a.git"),
        ] {
            assert_eq!(without_secrets(url), expected);
        }
    }

    #[test]
    fn only_public_forges_get_tokens() {
        let forge =
            |url: &str| Repository { url: url.into(), ..Repository::default() }.forge().map(|f| f.name);
        assert_eq!(forge("git@github.com:acme/infra.git"), Some("github"));
        assert_eq!(forge("https://gitlab.com/acme/ops/infra"), Some("gitlab"));
        assert_eq!(forge("https://github.com.example.com/acme/infra"), None);
    }
}
