//! The paths whose changes affect a workspace.
//!
//! They are derived from the newer commit alone. If a module call or a link was removed, the file that held it has changed, and
//! the first such file on the way from the working directory is still a trigger.

use std::collections::{BTreeSet, HashSet};

use crate::module_calls::ModuleCalls;
use crate::patterns::PathPatterns;
use crate::tree::{Tree, contents_prefix, parent};

/// The settings of a workspace that decide which files it reads.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Root {
    /// The working directory.
    pub directory: String,
    /// Variable and backend files, relative to it.
    pub files: Vec<String>,
    /// Further paths.
    pub patterns: PathPatterns,
}

/// The files that differ between two commits.
#[derive(Debug, Default)]
pub struct Changes {
    paths: BTreeSet<String>,
    /// Variable and backend files. They affect the workspaces that name them, not all that share their directory.
    dedicated: HashSet<String>,
}

impl Changes {
    /// `roots` are those of all workspaces in the repository.
    pub fn new<'r>(paths: BTreeSet<String>, tree: &Tree, roots: impl IntoIterator<Item = &'r Root>) -> Self {
        let is_dedicated = |path: &String| {
            let name = path.rsplit('/').next().unwrap_or(path).trim_end_matches(".json");
            let is_loaded_automatically = name == "terraform.tfvars" || name.ends_with(".auto.tfvars");
            paths.contains(path)
                && !is_loaded_automatically
                && (name.ends_with(".tfvars") || name.ends_with(".tfbackend"))
        };
        let named = roots
            .into_iter()
            .flat_map(|root| root.files.iter().filter_map(|file| tree.resolve(&root.directory, file).path));
        Self { dedicated: named.filter(is_dedicated).collect(), paths }
    }

    /// How many files changed.
    pub fn count(&self) -> usize {
        self.paths.len()
    }

    /// The changed path that is this one, is inside it, or is a submodule or link that contains it.
    fn touching<'a>(&'a self, path: &'a str) -> Option<&'a str> {
        let prefix = contents_prefix(path);
        let mut ancestors =
            std::iter::successors(Some(path), |path| (!path.is_empty()).then(|| parent(path)));
        let inside = self.paths.range(prefix.clone()..).take_while(|changed| changed.starts_with(&prefix));
        ancestors
            .find(|ancestor| self.paths.contains(*ancestor))
            .or_else(|| inside.map(String::as_str).find(|changed| !self.dedicated.contains(*changed)))
    }
}

/// The trigger paths of one workspace at one commit.
#[derive(Debug)]
pub struct Triggers<'r> {
    paths: Vec<Trigger>,
    seen: HashSet<(String, bool)>,
    /// A file whose module calls are unknown, so that every change counts.
    unknown: Option<String>,
    patterns: &'r PathPatterns,
}

#[derive(Debug)]
struct Trigger {
    path: String,
    is_module: bool,
    /// Completes "the path is …".
    reason: String,
    /// The index of the trigger that led to this one.
    from: Option<usize>,
}

impl<'r> Triggers<'r> {
    /// Follows module calls and symbolic links from the working directory.
    pub fn of(root: &'r Root, tree: &Tree) -> Self {
        let mut this =
            Self { paths: Vec::new(), seen: HashSet::new(), unknown: None, patterns: &root.patterns };
        this.add(tree, ("", &root.directory), true, "the working directory", None);
        for file in &root.files {
            this.add(tree, (&root.directory, file), false, "a variable or backend file", None);
        }
        this.add(tree, ("", ".terraformignore"), false, "the list of ignored files", None);
        let mut next = 0;
        while let Some(Trigger { path, is_module, .. }) = this.paths.get(next) {
            let (directory, is_module) = (path.clone(), *is_module);
            for link in tree.links_below(&directory) {
                this.add(tree, ("", link), false, &format!("the target of the link {link}"), Some(next));
            }
            for (file, calls) in tree.module(&directory).filter(|_| is_module) {
                let ModuleCalls::Local(sources) = calls else {
                    this.unknown.get_or_insert_with(|| file.to_owned());
                    continue;
                };
                for source in sources.iter() {
                    this.add(
                        tree,
                        (&directory, source),
                        true,
                        &format!("a module that {file} calls"),
                        Some(next),
                    );
                }
            }
            next += 1;
        }
        this
    }

    fn add(
        &mut self,
        tree: &Tree,
        (base, relative): (&str, &str),
        is_module: bool,
        reason: &str,
        from: Option<usize>,
    ) {
        let resolved = tree.resolve(base, relative);
        let links = resolved.links.into_iter().map(|link| (link, false, "a symbolic link"));
        for (path, is_module, reason) in
            resolved.path.map(|path| (path, is_module, reason)).into_iter().chain(links)
        {
            if self.seen.insert((path.clone(), is_module)) {
                self.paths.push(Trigger { path, is_module, reason: reason.to_owned(), from });
            }
        }
    }

    /// Why the changes affect the workspace, as the chain from a changed file to it. `None` if they do not.
    pub fn affected_by(&self, changes: &Changes) -> Option<String> {
        let by_path = || {
            let (changed, first) =
                self.paths.iter().find_map(|trigger| Some((changes.touching(&trigger.path)?, trigger)))?;
            let chain = std::iter::successors(Some(first), |trigger| self.paths.get(trigger.from?));
            let steps: Vec<String> =
                chain.map(|step| format!("{} is {}", shown(&step.path), step.reason)).collect();
            Some(format!("{changed} changed; {}", steps.join("; ")))
        };
        let by_pattern = || {
            let mut paths = changes.paths.iter().take_while(|_| !self.patterns.as_slice().is_empty());
            paths.find_map(|path| {
                Some(format!("{path} changed, and matches {}", self.patterns.matching(path)?))
            })
        };
        let by_doubt = || {
            let (changed, file) = changes.paths.first().zip(self.unknown.as_ref())?;
            Some(format!(
                "{changed} changed; every change counts, because {file} cannot be parsed or computes a module source"
            ))
        };
        by_path().or_else(by_pattern).or_else(by_doubt)
    }

    /// Each trigger path with its reason.
    pub fn describe(&self) -> impl Iterator<Item = (String, String)> {
        let unknown = self
            .unknown
            .iter()
            .map(|file| ("**".to_owned(), format!("{file} cannot be parsed or computes a module source")));
        let paths =
            self.paths.iter().map(|trigger| (shown(&trigger.path).to_owned(), trigger.reason.clone()));
        let patterns = self
            .patterns
            .as_slice()
            .iter()
            .map(|pattern| (pattern.clone(), "a configured pattern".to_owned()));
        unknown.chain(paths).chain(patterns)
    }
}

fn shown(path: &str) -> &str {
    if path.is_empty() { "." } else { path }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn tree(entries: &[(&str, &str)]) -> Tree {
        let mut tree = Tree::default();
        for (path, content) in entries {
            match content.strip_prefix("-> ") {
                Some(target) => tree.add_link((*path).to_owned(), target.to_owned()),
                None => tree.add_file((*path).to_owned(), ModuleCalls::read(path, content.as_bytes())),
            }
        }
        tree
    }

    fn root(directory: &str, files: &[&str], patterns: &[&str]) -> Root {
        let owned = |texts: &[&str]| texts.iter().map(|text| (*text).to_owned()).collect::<Vec<_>>();
        Root {
            directory: directory.to_owned(),
            files: owned(files),
            patterns: PathPatterns::new(owned(patterns)).unwrap(),
        }
    }

    fn why(tree: &Tree, roots: &[Root], path: &str) -> Option<String> {
        Triggers::of(&roots[0], tree).affected_by(&Changes::new([path.to_owned()].into(), tree, roots))
    }

    #[test]
    fn modules_links_submodules_files_and_patterns_are_triggers() {
        let tree = tree(&[
            (
                "prod/main.tf",
                "module \"a\" { source = \"../modules/net\" }\nmodule \"b\" { source = \"acme/x/aws\" }",
            ),
            ("prod/shared.tf", "-> ../common/shared.tf"),
            ("prod/loop", "-> loop"),
            (
                "common/shared.tf",
                "module \"c\" { source = \"../current/db\" }\nmodule \"d\" { source = \"../../out\" }",
            ),
            ("current", "-> v2"),
            ("modules/net/main.tf.json", r#"{"module": [{"a": {"source": "../subnet"}}]}"#),
            (
                "modules/subnet/main.tofu",
                "module \"a\" { source = \"../net\" }\nmodule \"b\" { source = \"../../vendor/x\" }",
            ),
        ]);
        let roots = [root("prod", &["../env/prod.tfvars"], &["/policies/*.json", "scripts"])];
        for path in [
            "prod/templates/a.tpl",
            "modules/net/gone.tf",
            "common/shared.tf",
            "current",
            "v2/db/main.tf",
            "vendor",
            "env/prod.tfvars",
            "policies/a.json",
            "scripts/deep/a.sh",
            ".terraformignore",
        ] {
            assert!(why(&tree, &roots, path).is_some(), "{path}");
        }
        for path in [
            "README.md",
            "production/main.tf",
            "modules/network/main.tf",
            "common/other.tf",
            "v1/db/main.tf",
            "policies/x/a.json",
        ] {
            assert_eq!(why(&tree, &roots, path), None, "{path}");
        }
        assert_eq!(
            why(&tree, &roots, "modules/subnet/a.tf").unwrap(),
            "modules/subnet/a.tf changed; modules/subnet is a module that modules/net/main.tf.json calls; \
             modules/net is a module that prod/main.tf calls; prod is the working directory"
        );
    }

    #[test]
    fn the_variable_file_of_another_environment_is_no_trigger() {
        let roots =
            [root("app", &["prod.tfvars"], &[]), root("app", &["test.tfvars", "all.auto.tfvars"], &[])];
        let affects = |path| why(&Tree::default(), &roots, path).is_some();
        assert!(
            affects("app/prod.tfvars") && affects("app/all.auto.tfvars") && affects("app/unnamed.tfvars")
        );
        assert!(!affects("app/test.tfvars"));
    }

    #[test]
    fn every_change_counts_when_module_calls_are_unknown() {
        for file in [
            ("app/main.tf", "module \"a\" { source = var.source }"),
            ("app/main.tf", "module \"a\" {"),
            ("app/main.tf", "-> ../shared.hcl"),
            ("app/main.tf.json", r#"{"module": {"a": {"source": "${local.x}"}}}"#),
        ] {
            assert!(
                why(&tree(&[file]), &[root("app", &[], &[])], "README.md")
                    .unwrap()
                    .contains("every change counts")
            );
        }
    }
}
