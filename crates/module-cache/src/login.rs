//! Which module calls may be downloaded with a forge's read-only token (docs/guides/forges.md, "Git credentials").

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::address::Address;

/// The variable that brings the token to the installation step. It holds git's variables for the token, as a JSON object.
pub const LOGIN_VARIABLE: &str = "SIGNALBOX_MODULE_LOGIN";

/// The repositories that a run may read with the token. They all have the same owner as the run's source, as those of an
/// installation do.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LoginScope {
    /// The forge's URL, with a trailing slash.
    forge: String,
    /// The `owner/name` of the run's source, in lower case.
    source: String,
    /// If set, the run's own code is not merged, and may call only these repositories.
    only: Option<BTreeSet<String>>,
}

/// Who wrote a module call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Caller {
    /// Merged code, or a module that the scope allows. It may call any of the owner's repositories.
    Trusted,
    /// A pull request, or a third party's module.
    Other,
}

impl LoginScope {
    /// The scope for merged code of the repository `source`.
    pub fn new(forge: &str, source: &str) -> Self {
        Self { forge: format!("{}/", forge.trim_end_matches('/')), source: source.to_lowercase(), only: None }
    }

    /// The owner's repositories that these module sources name.
    pub fn repositories<'s>(&self, sources: impl IntoIterator<Item = &'s str>) -> BTreeSet<String> {
        let repository = |source| match Address::parse(source)? {
            Address::Git(address) => self.repository(&address.url),
            Address::Local(_) => None,
        };
        sources.into_iter().filter_map(repository).collect()
    }

    /// The scope for a pull request, whose own calls may name only these [`repositories`](Self::repositories).
    #[must_use]
    pub fn limited_to(self, repositories: BTreeSet<String>) -> Self {
        Self { only: Some(repositories), ..self }
    }

    pub(crate) const fn root_caller(&self) -> Caller {
        if self.only.is_some() { Caller::Other } else { Caller::Trusted }
    }

    pub(crate) fn allows(&self, caller: Caller, url: &str) -> bool {
        let is_listed =
            |repository: &String| self.only.as_ref().is_some_and(|only| only.contains(repository));
        self.repository(url).is_some_and(|repository| caller == Caller::Trusted || is_listed(&repository))
    }

    /// Who wrote the calls inside the package at `url`. A pull request's author can push any ref of the source's repository.
    pub(crate) fn caller_inside(&self, caller: Caller, url: &str) -> Caller {
        let is_proposed = self.only.is_some() && self.repository(url).as_ref() == Some(&self.source);
        if self.allows(caller, url) && !is_proposed { Caller::Trusted } else { Caller::Other }
    }

    fn repository(&self, url: &str) -> Option<String> {
        let path = url.strip_prefix(&self.forge)?.trim_end_matches('/').to_lowercase();
        let repository = path.strip_suffix(".git").unwrap_or(&path);
        let ((owner, name), (own, _)) = repository.split_once('/').zip(self.source.split_once('/'))?;
        (owner == own && !name.contains('/')).then(|| repository.to_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn scope() -> LoginScope {
        LoginScope::new("https://github.com/", "Acme/infra")
    }

    fn url(repository: &str) -> String {
        format!("https://github.com/{repository}.git")
    }

    #[test]
    fn only_repositories_of_the_owner_on_the_forge_count() {
        let sources = [
            "github.com/acme/short?ref=v1",
            "git::https://github.com/ACME/Long.git//directory",
            "git::https://github.com/other/a.git",
            "git::https://github.com/acme/a/b.git",
            "git::https://github.com.example.com/acme/a.git",
            "git::https://github.com:8443/acme/a.git",
            "git::http://github.com/acme/a.git",
            "git@github.com:acme/a.git",
            "./acme/a",
        ];
        assert_eq!(Vec::from_iter(scope().repositories(sources)), ["acme/long", "acme/short"]);
    }

    #[test]
    fn module_of_a_third_party_gets_nothing() {
        let (scope, root) = (scope(), scope().root_caller());
        assert!(scope.allows(scope.caller_inside(root, &url("acme/vpc")), &url("acme/secret")));
        assert!(!scope.allows(scope.caller_inside(root, &url("other/vpc")), &url("acme/secret")));
    }

    #[test]
    fn pull_request_cannot_choose_repositories() {
        let scope = scope().limited_to(["acme/infra", "acme/vpc"].map(str::to_owned).into());
        let root = scope.root_caller();
        assert!(scope.allows(root, &url("acme/vpc")) && !scope.allows(root, &url("acme/secret")));
        for (parent, is_allowed) in
            [("acme/vpc", true), ("acme/infra", false), ("acme/public", false), ("other/vpc", false)]
        {
            let caller = scope.caller_inside(root, &url(parent));
            assert_eq!(scope.allows(caller, &url("acme/secret")), is_allowed, "{parent}");
        }
    }
}
