//! Fetches git submodules.
//!
//! A plan with a missing submodule could destroy resources. Each submodule is therefore fetched recursively, from its
//! URL in `.gitmodules` at the recorded commit, and one that cannot be fetched is withheld.
//!
//! Submodule URLs are untrusted: they cannot run a program, and a remote repository cannot name a local path. Other
//! hosts receive only the credentials in the daemon's own git configuration.

use std::collections::BTreeMap;
use std::io::Write;
use std::path::Path;

use crate::listing::checked_path;
use text::escaped;

use crate::display::{display_path, display_url};
use crate::error::Error;
use crate::export::export;
use crate::git::{FetchedCommit, GitSource, Storage};
use crate::ignore::Verdict;
use crate::repository::Repository;
use crate::unpack::UnpackContext;
use crate::withheld::Withheld;

/// The maximum nesting depth of submodules.
const MAX_DEPTH: usize = 8;
/// The maximum total number of submodules.
const MAX_SUBMODULES: usize = 200;

/// Fetches submodules into a tree.
pub(crate) struct Submodules<'a> {
    /// The directory for temporary repositories.
    pub(crate) scratch: &'a Path,
    pub(crate) context: UnpackContext<'a>,
    pub(crate) log: &'a mut dyn Write,
    pub(crate) count: usize,
    /// Whether the workspace's settings turn submodules off.
    pub(crate) is_off: bool,
}

/// A submodule's entry in `.gitmodules`.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Mapping {
    pub(crate) path: String,
    url: String,
    /// Whether the entry has `update = none`.
    is_skipped: bool,
}

impl Submodules<'_> {
    /// Fetches the submodules of a commit that was exported to the directory `below`.
    pub(crate) fn fetch(
        &mut self,
        source: &GitSource<'_>,
        fetched: &FetchedCommit,
        below: &Path,
        depth: usize,
    ) -> Result<(), Error> {
        let links = Vec::from_iter(fetched.listing.iter().filter(git::TreeEntry::is_submodule));
        if links.is_empty() {
            return Ok(());
        }
        let mappings = mappings(&fetched.repository, &fetched.commit.sha);
        for link in links {
            let place = below.join(checked_path(&link)?);
            if self.context.selection.verdict(&place, true) == Verdict::Exclude {
                continue;
            }
            let mapping = mappings.iter().find(|mapping| link.path.as_os_str() == mapping.path.as_str());
            match self.fetch_commit(source, mapping, link.object, &place, depth) {
                Ok((inner, there)) => {
                    self.context.tree.directory(&place)?;
                    export(&inner, &there, &place, &mut self.context, self.scratch, self.log)?;
                    self.fetch(&inner, &there, &place, depth + 1)?;
                }
                Err(error @ (Error::Unwritable { .. } | Error::TooMany { .. })) => return Err(error),
                Err(cause) => self.context.tree.withhold(&place, Withheld::Submodule, Some(cause))?,
            }
        }
        Ok(())
    }

    fn fetch_commit<'s>(
        &mut self,
        source: &GitSource<'s>,
        mapping: Option<&Mapping>,
        commit: &'s str,
        place: &Path,
        depth: usize,
    ) -> Result<(GitSource<'s>, FetchedCommit), Error> {
        let refused = |reason: String| Error::Submodule { path: place.to_owned(), reason };
        let mapping = mapping.ok_or_else(|| refused("`.gitmodules` has no URL for it".to_owned()))?;
        if self.is_off || mapping.is_skipped {
            let setting = if self.is_off {
                "the workspace has `ingress-submodules` off"
            } else {
                "`.gitmodules` has `update = none` for it"
            };
            return Err(refused(format!(
                "{setting}; change that, or list it in `.terraformignore` if it is not needed"
            )));
        }
        self.count += 1;
        if depth > MAX_DEPTH || self.count > MAX_SUBMODULES {
            return Err(refused(format!(
                "the limit is {MAX_SUBMODULES} submodules, nested {MAX_DEPTH} deep"
            )));
        }
        let url = resolve_url(&source.remote.url, &mapping.url).map_err(refused)?;
        let inner = source.submodule(&url, commit)?;
        if inner.remote.is_local() && !source.remote.is_local() {
            return Err(refused("a remote repository can't name a path on this machine".to_owned()));
        }
        let _ = writeln!(self.log, "Submodule {}: {} at {commit}", display_path(place), display_url(&url));
        let storage = Storage { scratch: self.scratch, mirror: None, cache: None };
        let there = inner.fetch(storage, self.context.limits, self.log)?;
        if there.commit.sha != commit {
            return Err(refused(format!("{} gave {} for {commit}", escaped(&url), there.commit.sha)));
        }
        Ok((inner, there))
    }
}

/// Reads a commit's `.gitmodules`. Returns no entries if it is missing or invalid.
fn mappings(repository: &Repository, commit: &str) -> Vec<Mapping> {
    let blob = format!("{commit}:.gitmodules");
    let listed = repository.output(&["config", "--blob", &blob, "-z", "--list"]).unwrap_or_default();
    read_mappings(&String::from_utf8_lossy(&listed))
}

/// Reads a `.gitmodules` file. Returns no entries if git is not installed.
pub(crate) fn mappings_in(gitmodules: &Path) -> Vec<Mapping> {
    let mut git = git::with_user_configuration(Path::new("."));
    let listing = git.args(["config", "-z", "--list", "--file"]).arg(gitmodules).output();
    listing.map(|listed| read_mappings(&String::from_utf8_lossy(&listed.stdout))).unwrap_or_default()
}

/// Parses the output of `git config -z --list`.
fn read_mappings(listed: &str) -> Vec<Mapping> {
    let mut mappings: BTreeMap<&str, Mapping> = BTreeMap::new();
    for (key, value) in listed.split('\0').filter_map(|entry| entry.split_once('\n')) {
        let Some((name, key)) = key.strip_prefix("submodule.").and_then(|rest| rest.rsplit_once('.')) else {
            continue;
        };
        let mapping = mappings.entry(name).or_default();
        match key {
            "path" => mapping.path = value.trim_end_matches('/').to_owned(),
            "url" => mapping.url = value.to_owned(),
            "update" => mapping.is_skipped = value == "none",
            _ => {}
        }
    }
    mappings.into_values().collect()
}

/// Resolves a submodule URL. `./` and `../` are relative to the parent repository's URL.
fn resolve_url(parent: &str, url: &str) -> Result<String, String> {
    if !url.starts_with("./") && !url.starts_with("../") {
        return match () {
            () if url.is_empty() => Err("`.gitmodules` has an empty URL for it".to_owned()),
            () if url.contains("::") => Err(format!("`{}` would run a program", escaped(url))),
            () => Ok(url.to_owned()),
        };
    }
    let mut base = parent.trim_end_matches('/').to_owned();
    let mut rest = url;
    loop {
        if let Some(after) = rest.strip_prefix("./") {
            rest = after;
        } else if let Some(after) = rest.strip_prefix("../") {
            rest = after;
            let up = base.rfind(['/', ':']).filter(|at| *at > 0 && !base[..*at].ends_with(['/', ':']));
            let Some(up) = up else {
                return Err(format!("`{}` leads out of {}", escaped(url), escaped(parent)));
            };
            let of_host = base.as_bytes()[up] == b':';
            base.truncate(if of_host { up + 1 } else { up });
            if of_host && rest.starts_with("../") {
                return Err(format!("`{}` leads out of {}", escaped(url), escaped(parent)));
            }
        } else {
            let between = if base.ends_with(':') { "" } else { "/" };
            return Ok(format!("{base}{between}{rest}"));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn relative_url_resolves_against_parent() {
        for (parent, url, expected) in [
            ("https://host/a/b.git", "../c.git", "https://host/a/c.git"),
            ("https://host/a/b.git/", "../../c.git", "https://host/c.git"),
            ("https://host/a", "./c", "https://host/a/c"),
            ("git@host:a/b.git", "../c.git", "git@host:a/c.git"),
            ("git@host:b.git", "../c.git", "git@host:c.git"),
            ("/srv/git/a", "../b", "/srv/git/b"),
            ("https://host/a", "https://other/b", "https://other/b"),
            ("https://host/a", "git@other:b", "git@other:b"),
        ] {
            assert_eq!(resolve_url(parent, url).as_deref(), Ok(expected), "{parent} {url}");
        }
        for (parent, url) in [
            ("https://host/a", "../../b"),
            ("git@host:a", "../../b"),
            ("/a", "../../b"),
            ("https://host/a", "ext::sh -c id"),
            ("https://host/a", ""),
        ] {
            assert!(resolve_url(parent, url).is_err(), "{parent} {url}: {:?}", resolve_url(parent, url));
        }
    }

    #[test]
    fn parses_gitmodules_listing() {
        let listed = "submodule.a.b.path\nmodules/a/\0submodule.a.b.url\n../a\0submodule.c.path\nc\0\
                      submodule.c.url\nhttps://h/c\0submodule.c.update\nnone\0core.x\n1\0";
        let mapping = |path: &str, url: &str, unwanted| Mapping {
            path: path.into(),
            url: url.into(),
            is_skipped: unwanted,
        };
        assert_eq!(
            read_mappings(listed),
            [mapping("modules/a", "../a", false), mapping("c", "https://h/c", true)]
        );
    }
}
