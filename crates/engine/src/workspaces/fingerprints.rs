//! Fingerprints of the configuration that a workspace's settings select.

use std::path::{Component, Path, PathBuf};

use config::local_repository;
use lifecycle::baseline::{Basis, Fingerprints, Values};
use serde::Serialize;
use store::{Digest, Settings, Source};
use vcs_types::Refs;

/// The files that a workspace's settings select.
pub(crate) struct Selection<'a> {
    pub(crate) settings: &'a Settings,
    /// The repository's refs, if it is watched and has been fetched.
    pub(crate) refs: Option<&'a Refs>,
}

impl Selection<'_> {
    /// A basis with these fingerprints, which notes those of `known` that mean the same.
    pub(crate) fn basis(&self, known: &Fingerprints) -> Basis {
        let fingerprints = self.fingerprints();
        let pairs = [(&known.source, &fingerprints.source), (&known.var_files, &fingerprints.var_files)];
        let different =
            pairs.into_iter().filter(|(known, own)| known != own).filter_map(|(known, _)| known.clone());
        let respelled = different.filter(|known| self.means(known)).collect();
        Basis { fingerprints, respelled, ..Basis::default() }
    }

    /// Whether the settings select the same files as those that `known` was made of.
    pub(crate) fn matches(&self, known: &Fingerprints) -> bool {
        known.source.iter().chain(&known.var_files).all(|digest| self.means(digest))
    }

    /// Whether a fingerprint belongs to some spelling of these settings. Digests cannot be normalized afterwards, so
    /// each spelling is tried.
    pub(crate) fn means(&self, digest: &str) -> bool {
        of(&self.var_files()) == digest
            || self.spellings().iter().any(|(source, directory)| self.of_source(source, directory) == digest)
    }

    pub(crate) fn fingerprints(&self) -> Fingerprints {
        let (source, directory) = (self.source(), &self.settings.working_directory);
        let mut values = match &source {
            Some(Source::Git { url, reference }) => vec![("url", quoted(url)), ("ref", quoted(reference))],
            Some(Source::Directory { path }) => vec![("path", quoted(&path.to_string_lossy()))],
            None => vec![("the source", "an upload".to_owned())],
        };
        values.push(("working_directory", quoted(directory)));
        values.extend(self.settings.command_options.terragrunt.then(|| ("terragrunt", "true".to_owned())));
        let files = self.var_files();
        let (source, var_files) = (self.of_source(&source, directory), of(&files));
        let values = [
            (source.clone(), named(values)),
            (var_files.clone(), named([("var_files", format!("{files:?}"))])),
        ];
        Fingerprints {
            source: Some(source),
            var_files: Some(var_files),
            location: None,
            values: values.into(),
        }
    }

    fn source(&self) -> Option<Source> {
        self.settings.source.as_ref().map(normalized)
    }

    pub(crate) fn var_files(&self) -> Vec<String> {
        let plain = |file: &String| {
            let parts = Path::new(file).components().filter(|part| *part != Component::CurDir);
            parts.collect::<PathBuf>().to_string_lossy().into_owned()
        };
        self.settings.command_options.var_files.iter().map(plain).collect()
    }

    /// Each source and working directory that select the same root module.
    pub(crate) fn spellings(&self) -> Vec<(Option<Source>, String)> {
        let directory = &self.settings.working_directory;
        let mut all = vec![(self.source(), directory.clone())];
        match self.source() {
            Some(Source::Git { url, reference }) => {
                let references = references(&reference, self.refs);
                // On a file system, `infra` and `infra.git` can be two repositories.
                let is_local = url.starts_with('/') || url.starts_with("file:");
                let urls = if is_local { vec![url] } else { remote_urls(&url).into() };
                for url in urls {
                    for reference in &references {
                        let source = Source::Git { url: url.clone(), reference: reference.clone() };
                        all.push((Some(source), directory.clone()));
                    }
                }
            }
            Some(Source::Directory { path }) => {
                let root: PathBuf = path.join(directory).components().collect();
                for path in root.ancestors() {
                    let rest = root.strip_prefix(path).unwrap_or(&root).to_string_lossy().into_owned();
                    all.push((Some(Source::Directory { path: path.to_owned() }), rest));
                }
            }
            None => {}
        }
        all
    }

    pub(crate) fn of_source(&self, source: &Option<Source>, directory: &str) -> String {
        if self.settings.command_options.terragrunt {
            of(&(source, directory, "terragrunt"))
        } else {
            of(&(source, directory))
        }
    }
}

/// A clone URL without its user, password and query.
pub(crate) fn public_url(url: &str) -> String {
    text::url::without_login(text::url::without_query(url))
}

/// The source without credentials, because a rotated token is no change, and with one spelling of a local path.
pub(crate) fn normalized(source: &Source) -> Source {
    match source {
        Source::Git { url, reference } => {
            let url = public_url(url);
            Source::Git { url: local_repository(&url).unwrap_or(url), reference: reference.clone() }
        }
        Source::Directory { path } => Source::Directory { path: path.components().collect() },
    }
}

/// The URLs of the same repository on a server.
pub(crate) fn remote_urls(url: &str) -> [String; 4] {
    let base = url.trim_end_matches('/');
    let base = base.strip_suffix(".git").unwrap_or(base);
    ["", "/", ".git", ".git/"].map(|end| format!("{base}{end}"))
}

/// The names of the same branch or tag.
pub(crate) fn references(reference: &str, refs: Option<&Refs>) -> Vec<String> {
    let qualified = |name: &str| ["", "refs/heads/", "refs/tags/"].map(|prefix| format!("{prefix}{name}"));
    if let Some((refs, tip)) = refs.and_then(|refs| Some((refs, refs.resolve(reference)?))) {
        let names = qualified(tip.name.as_str()).into_iter().chain(["HEAD".to_owned()]);
        return names.filter(|name| refs.resolve(name).is_some_and(|other| other.name == tip.name)).collect();
    }
    match reference.strip_prefix("refs/heads/").or(reference.strip_prefix("refs/tags/")) {
        Some(name) => vec![reference.to_owned(), name.to_owned()],
        None => qualified(reference).into(),
    }
}

/// The fingerprint and values of a state that the daemon stores.
pub(crate) fn of_terraform_workspace(name: &str) -> (String, Values) {
    (of(&name), named([("the Terraform workspace", quoted(name))]))
}

pub(crate) fn named(values: impl IntoIterator<Item = (&'static str, String)>) -> Values {
    values.into_iter().map(|(name, value)| (name.to_owned(), value)).collect()
}

fn quoted(text: &str) -> String {
    format!("{text:?}")
}

/// Fingerprints are stored, so a change to this function or its input makes every workspace look changed.
pub(crate) fn of(value: &impl Serialize) -> String {
    Digest::of_json(value).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn git(url: &str, reference: &str) -> Settings {
        Settings {
            source: Some(Source::Git { url: url.into(), reference: reference.into() }),
            ..Settings::default()
        }
    }

    fn directory(path: &str, working_directory: &str) -> Settings {
        let source = Some(Source::Directory { path: path.into() });
        Settings { source, working_directory: working_directory.into(), ..Settings::default() }
    }

    fn with_files(files: &[&str]) -> Settings {
        let mut settings = Settings::default();
        settings.command_options.var_files = files.iter().map(ToString::to_string).collect();
        settings
    }

    #[test]
    fn only_another_meaning_is_a_change() {
        const URL: &str = "https://git.example/infra";
        let branches = ["main", "dev"].map(|name| (name.to_owned(), "1".repeat(40)));
        let refs = Refs { default_branch: Some("main".into()), branches: branches.into(), ..Refs::default() };
        for (old, new, refs, is_same) in [
            (git(URL, "main"), git(URL, "refs/heads/main"), None, true),
            (git(URL, "v1"), git(URL, "refs/tags/v1"), None, true),
            (git(URL, "main"), git(URL, "HEAD"), Some(&refs), true),
            (git(URL, "main"), git("https://a:b@git.example/infra.git/", "main"), None, true),
            (git(URL, "dev"), git(URL, "HEAD"), Some(&refs), false),
            (git(URL, "main"), git(URL, "dev"), Some(&refs), false),
            (git(URL, "refs/heads/v1"), git(URL, "refs/tags/v1"), None, false),
            (git("/srv/infra", "main"), git("/srv/infra.git", "main"), None, false),
            (directory("/srv/infra/net/", ""), directory("/srv/./infra", "net"), None, true),
            (directory("/srv/infra", "net"), directory("/srv/infra", "app"), None, false),
            (with_files(&["./a.tfvars", "b.tfvars"]), with_files(&["a.tfvars", "./b.tfvars"]), None, true),
            (with_files(&["a.tfvars", "b.tfvars"]), with_files(&["b.tfvars", "a.tfvars"]), None, false),
        ] {
            let (old, new) = (Selection { settings: &old, refs }, Selection { settings: &new, refs });
            assert_eq!(new.matches(&old.fingerprints()), is_same, "{:?}", new.fingerprints());
            assert_eq!(old.matches(&new.fingerprints()), is_same, "{:?}", old.fingerprints());
        }
    }

    #[test]
    fn stored_fingerprints_of_urls_stay_the_same() {
        for (url, stored) in [
            (
                "https://Git.EXAMPLE/Infra.git",
                "243ef074f678467bd81dfcdea16efde4cdb5ed3dfb16705ef7904c91b98a28f7",
            ),
            (
                "https://git.example:443/infra",
                "38d5a020a6b59e5065d0c24cd013ab86c1c7a9d7d6b76ddee6393d7d856b6714",
            ),
            ("https://git.example", "a4459fa4e6bc1caa475f082d054f5a1cc7366afc0d0341660e809a8d920b11c6"),
            (
                "https://git.example/infra/",
                "4641c61e659e613cc5f692e1f570f1b85ee99a68d59409bb4b4015d834c4407b",
            ),
            (
                "https://git.example/a%20b/%7e/../100%",
                "e93c82fd0695edadfd9ef65eafb0cd055758ca6e449be49d818c7daa064af4b6",
            ),
            (
                "https://git.example/my infra/é",
                "227da95898622a8631aa8303f3f64a8dbb763bb566313c652849447bfbdd1a7b",
            ),
            (
                "https://user:p%40ss@git.example/infra",
                "f27cd3d47ef6ee988dffc6ce6f4c155f70e7bd11185bc35d08367880aa4ba9c8",
            ),
            (
                "https://git.example/~me@work/infra.git",
                "d6f7c5ce089306975c7d26e00ef18e17e5a3fad07729899edfc1dcf18f4047ba",
            ),
            (
                "https://git.example/infra?token=a@b",
                "f27cd3d47ef6ee988dffc6ce6f4c155f70e7bd11185bc35d08367880aa4ba9c8",
            ),
            (
                "ssh://git@Git.example:22/infra.git",
                "d3f109d0799e7ff888d5edd19db41cb9f12cef67c58556443d6234dc0d3e2280",
            ),
            ("git@git.example:infra.git", "03dd38a7e67370477588ada1c34a2345fb9b3c8b45ca361c2b4105f502bba41e"),
        ] {
            let settings = git(url, "main");
            let fingerprints = Selection { settings: &settings, refs: None }.fingerprints();
            assert_eq!(fingerprints.source.as_deref(), Some(stored), "{url}");
        }
    }

    #[test]
    fn another_spelling_of_a_local_repository_is_no_change() {
        let usual = [
            "/srv/infra",
            "/srv/infra/",
            "/srv/./infra",
            "/srv//infra",
            "file:///srv/infra",
            "file:///srv/infra/",
        ];
        let others = ["/srv/infra.git", "file:///srv/infra.git/", "/srv/infra/net", "/srv/x/../infra"];
        for new in usual.into_iter().chain(["/./srv/.//infra//"]) {
            let new = git(new, "main");
            let new = Selection { settings: &new, refs: None };
            for (url, is_same) in
                usual.map(|url| (url, true)).into_iter().chain(others.map(|url| (url, false)))
            {
                let old = git(url, "main");
                let old = Selection { settings: &old, refs: None };
                assert_eq!(new.matches(&old.fingerprints()), is_same, "{url}");
                assert_eq!(old.matches(&new.fingerprints()), is_same, "{url}");
            }
        }
    }
}
