//! The paths whose changes affect a workspace.
//!
//! They are derived from the newer commit alone. If a module call or a link was removed, the file that held it has changed, and
//! the first such file on the way from the working directory is still a trigger.

use std::collections::{BTreeSet, HashSet};

use module_reader::{ModuleSource, is_configuration_file};
use terragrunt::{Overrides, ReadKind, Source, Subject, Unit};
use vcs_types::{PathPatterns, is_exclusion};

use crate::computed_reads;
use crate::listing::{is_code, is_unit_file};
use crate::relative_path::{RelativePath, Wildcard};
use crate::tree::{Read, Tree, contents_prefix, is_settings_file, parent};

/// The index of the first trigger.
const WORKING_DIRECTORY: usize = 0;

/// The settings of a workspace that decide which files it reads.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Root {
    /// The working directory.
    pub directory: String,
    /// Variable and backend files, relative to the working directory.
    pub files: Vec<String>,
    /// Further paths, and exclusions.
    pub patterns: PathPatterns,
    /// The values that its settings give variables, with null for an unknown one. `None` if any variable may have any value.
    pub variables: Option<module_reader::Values>,
}

/// The files that differ between two commits.
#[derive(Debug, Default)]
pub struct Changes {
    paths: BTreeSet<String>,
    /// Variable and backend files. They affect the workspaces that name them, not all that share their directory.
    dedicated: HashSet<String>,
    /// The files directly in the directory of a Terragrunt unit.
    in_units: HashSet<String>,
    /// Each stands for files with unknown names.
    submodules: HashSet<String>,
    /// The `.gitattributes` files, which can convert every file in their directory.
    attributes: Vec<String>,
}

impl Changes {
    /// Classifies the changed paths. `roots` must cover all workspaces in the repository.
    pub fn new<'r>(paths: BTreeSet<String>, tree: &Tree, roots: impl IntoIterator<Item = &'r Root>) -> Self {
        let is_dedicated = |path: &String| {
            let name = path.rsplit('/').next().unwrap_or(path).trim_end_matches(".json");
            let is_loaded_automatically = name == "terraform.tfvars" || name.ends_with(".auto.tfvars");
            paths.contains(path) && !is_loaded_automatically && is_settings_file(name)
        };
        let named = roots
            .into_iter()
            .flat_map(|root| root.files.iter().filter_map(|file| tree.resolve(&root.directory, file).path));
        let in_units =
            paths.iter().filter(|path| is_unit_file(path) || tree.has_unit(parent(path))).cloned().collect();
        let submodules = paths.iter().filter(|path| tree.is_submodule(path)).cloned().collect();
        let attributes =
            paths.iter().filter(|path| path.rsplit('/').next() == Some(".gitattributes")).cloned().collect();
        Self { dedicated: named.filter(is_dedicated).collect(), in_units, submodules, attributes, paths }
    }

    /// How many files changed.
    pub fn count(&self) -> usize {
        self.paths.len()
    }

    /// The changed paths that a trigger covers, and the submodules or links that contain it.
    fn touching<'a>(&'a self, Trigger { path, scope, .. }: &'a Trigger) -> impl Iterator<Item = &'a str> {
        let prefix = contents_prefix(path);
        let start = prefix.len();
        let ancestors =
            std::iter::successors(Some(path.as_str()), |path| (!path.is_empty()).then(|| parent(path)));
        let inside =
            self.paths.range(prefix.clone()..).take_while(move |changed| changed.starts_with(&prefix));
        let covered = inside.map(String::as_str).filter(move |changed| match scope {
            // A unit that is nested in a module is not part of it.
            Scope::Module if is_unit_file(changed) => parent(changed) == path,
            Scope::Module | Scope::Contents => !self.dedicated.contains(*changed),
            Scope::File => false,
            Scope::Matches(wildcard) => {
                wildcard.matches(&changed[start..])
                    || (self.submodules.contains(*changed) && wildcard.may_match_below(&changed[start..]))
            }
        });
        let converts = move |file: &&str| path.starts_with(&contents_prefix(parent(file)));
        let attributes = self.attributes.iter().map(String::as_str).filter(converts);
        ancestors.filter(|ancestor| self.paths.contains(*ancestor)).chain(covered).chain(attributes)
    }
}

/// The trigger paths of one workspace at one commit.
#[derive(Debug)]
pub struct Triggers<'r> {
    paths: Vec<Trigger>,
    seen: HashSet<(String, Scope)>,
    /// Why any change triggers a run, if analysis failed.
    unknown: Option<String>,
    /// Why any change outside other Terragrunt units triggers a run, with this unit's file.
    command: Option<(String, String)>,
    /// Why any change of a file that is not code triggers a run.
    unknown_read: Option<String>,
    /// Whether a path depends on the values of variables.
    needs_values: bool,
    patterns: &'r PathPatterns,
}

#[derive(Debug)]
struct Trigger {
    path: String,
    scope: Scope,
    /// The explanation, phrased to follow "the path is".
    reason: String,
    /// The index of the trigger that led to this one.
    from: Option<usize>,
}

/// The paths that a trigger covers below its own.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
enum Scope {
    /// The whole directory, and the paths that its configuration files reference.
    Module,
    Contents,
    File,
    Matches(Wildcard),
}

impl Scope {
    /// Whether the target of a link is covered too. `link` starts at the trigger's path.
    fn follows(&self, link: &str) -> bool {
        match self {
            Self::Module | Self::Contents => true,
            Self::File => false,
            Self::Matches(wildcard) => {
                wildcard.matches(link) || (!is_configuration_file(link) && wildcard.may_match_below(link))
            }
        }
    }
}

impl Trigger {
    fn display_path(&self) -> String {
        match &self.scope {
            Scope::Matches(wildcard) => contents_prefix(&self.path) + wildcard.as_str(),
            _ if self.path.is_empty() => ".".to_owned(),
            _ => self.path.clone(),
        }
    }
}

impl<'r> Triggers<'r> {
    /// Follows a Terragrunt unit, module calls, file reads and symbolic links from the working directory.
    pub fn of(root: &'r Root, tree: &Tree) -> Self {
        let mut this = Self {
            paths: Vec::new(),
            seen: HashSet::new(),
            unknown: None,
            command: None,
            unknown_read: None,
            needs_values: false,
            patterns: &root.patterns,
        };
        this.add(tree, ("", &root.directory), Scope::Module, "the working directory", None);
        let source =
            tree.unit(&root.directory, Overrides::Possible).and_then(|unit| this.add_unit(tree, unit));
        let runs_in = source.as_ref().unwrap_or(&root.directory);
        for file in &root.files {
            for base in [&root.directory, runs_in] {
                this.add(tree, (base, file), Scope::Contents, "a variable or backend file", None);
            }
        }
        this.add(tree, ("", ".terraformignore"), Scope::Contents, "the list of ignored files", None);
        let mut next = 0;
        while let Some(Trigger { path, scope, .. }) = this.paths.get(next) {
            let (directory, scope) = (path.clone(), scope.clone());
            for link in tree
                .links_below(&directory)
                .filter(|link| scope.follows(link[directory.len()..].trim_start_matches('/')))
            {
                this.add(
                    tree,
                    ("", link),
                    Scope::Contents,
                    &format!("the target of the link {link}"),
                    Some(next),
                );
            }
            if scope == Scope::Module {
                // Terragrunt copies a unit's own files into its source.
                let base = source.as_ref().filter(|_| next == WORKING_DIRECTORY).unwrap_or(&directory);
                this.add_calls(tree, &directory, base, next);
                this.add_reads(tree, &directory, (base, runs_in), next);
            }
            next += 1;
        }
        this
    }

    /// Whether the triggers are complete only [with the values of variables](Self::with_values).
    pub const fn needs_values(&self) -> bool {
        self.needs_values
    }

    /// Adds the paths that variables lead to. The tree must list every file, and have the texts of variable files.
    #[must_use]
    pub fn with_values(mut self, root: &Root, tree: &Tree) -> Self {
        let source = tree.unit(&root.directory, Overrides::Possible).and_then(|unit| match unit.source {
            Source::Local { module, .. } => Some(module),
            _ => None,
        });
        let directory = source.as_ref().unwrap_or(&root.directory);
        let arguments =
            computed_reads::arguments(tree, &root.directory, &root.files, root.variables.as_ref());
        let found = computed_reads::of(tree, directory, arguments);
        for read in &found.paths {
            self.add_read(tree, directory, read, WORKING_DIRECTORY);
        }
        self.unknown_read = found.unknown.map(|file| format!("{file} reads a path that only a plan knows"));
        self
    }

    /// Returns the unit's local source.
    fn add_unit(&mut self, tree: &Tree, unit: Unit) -> Option<String> {
        let from = Some(WORKING_DIRECTORY);
        let source = if let Source::Local { module, .. } = unit.source { Some(module) } else { None };
        if let Some(module) = &source {
            self.add(tree, ("", module), Scope::Module, &format!("the source of {}", unit.file), from);
        }
        for terragrunt::Read { kind, path, by } in unit.reads {
            let reason = match kind {
                ReadKind::Include => format!("a file that {by} includes"),
                ReadKind::Configuration | ReadKind::File => format!("a path that {by} reads"),
                ReadKind::VarFile => format!("a variable or backend file of {by}"),
                ReadKind::Module => format!("a module of the generated code of {by}"),
                ReadKind::Named => format!("a path that {by} names"),
                ReadKind::Absent => format!("a path that {by} would use if it existed"),
            };
            let contents = if kind == ReadKind::Named && path.contains('*') { "**" } else { "" };
            let Some(path) = RelativePath::parse(&format!("./{path}{contents}")) else { continue };
            let exact = if kind == ReadKind::Module { Scope::Module } else { Scope::Contents };
            self.add(tree, ("", &path.literal), path.wildcard.map_or(exact, Scope::Matches), &reason, from);
        }
        for missing in unit.dependencies.iter().filter(|other| !tree.has_unit(other)) {
            let reason = format!("a deleted dependency of {}", unit.file);
            self.add(tree, (missing, "terragrunt.hcl"), Scope::File, &reason, from);
        }
        for problem in unit.unresolved {
            match problem.subject {
                // A dependency affects the unit through its outputs, not through its files.
                Subject::Dependency => {}
                Subject::Command => self.command = Some((problem.to_string(), unit.file.clone())),
                Subject::Configuration | Subject::Source | Subject::Read | Subject::Unreadable => {
                    self.unknown.get_or_insert_with(|| problem.to_string());
                }
            }
        }
        source
    }

    /// `base` is where the module's files are when Terraform runs.
    fn add_calls(&mut self, tree: &Tree, module: &str, base: &str, from: usize) {
        for (file, calls) in tree.module(module) {
            let Some(parsed) = calls.complete() else {
                self.unknown
                    .get_or_insert_with(|| format!("{file} cannot be parsed or computes a module source"));
                continue;
            };
            for call in &parsed.calls {
                let Some(ModuleSource::Local(source)) = &call.source else { continue };
                self.add(
                    tree,
                    (base, source),
                    Scope::Module,
                    &format!("a module that {file} calls"),
                    Some(from),
                );
            }
        }
    }

    fn add_reads(&mut self, tree: &Tree, module: &str, (base, runs_in): (&str, &str), from: usize) {
        let Some(reads) = tree.reads(module) else { return };
        self.needs_values |= reads.needs_values;
        if let Some(file) = &reads.unknown {
            self.unknown.get_or_insert_with(|| format!("{file} has a path that is too complex to follow"));
        }
        for read in &reads.paths {
            self.add_read(tree, if read.path.from_module { base } else { runs_in }, read, from);
        }
    }

    fn add_read(&mut self, tree: &Tree, base: &str, Read { path, may_be_directory, by }: &Read, from: usize) {
        let (scope, verb) = match &path.wildcard {
            Some(wildcard) => (Scope::Matches(wildcard.clone()), "may read"),
            None if *may_be_directory => (Scope::Contents, "names"),
            None => (Scope::File, "reads"),
        };
        self.add(tree, (base, &path.literal), scope, &format!("a path that {by} {verb}"), Some(from));
    }

    fn add(
        &mut self,
        tree: &Tree,
        (base, relative): (&str, &str),
        scope: Scope,
        reason: &str,
        from: Option<usize>,
    ) {
        let resolved = tree.resolve(base, relative);
        let links = resolved.links.into_iter().map(|link| (link, Scope::File, "a symbolic link"));
        for (path, scope, reason) in resolved.path.map(|path| (path, scope, reason)).into_iter().chain(links)
        {
            if self.seen.insert((path.clone(), scope.clone())) {
                self.paths.push(Trigger { path, scope, reason: reason.to_owned(), from });
            }
        }
    }

    /// Why the changes affect the workspace, as the chain from a changed file to it. `None` if they do not.
    pub fn affected_by(&self, changes: &Changes) -> Option<String> {
        let counts = |path: &&str| !self.patterns.excludes(path);
        let by_path =
            || self.first_covered(changes).map(|(changed, chain)| format!("{changed} changed; {chain}"));
        let by_pattern = || {
            self.patterns.as_slice().iter().find(|pattern| !is_exclusion(pattern))?;
            changes.paths.iter().find_map(|path| {
                Some(format!("{path} changed, and matches {}", self.patterns.including(path)?))
            })
        };
        let by_doubt = || {
            let why = self.unknown.as_ref()?;
            let changed = changes.paths.iter().map(String::as_str).find(counts)?;
            Some(format!("{changed} changed; every change counts, because {why}"))
        };
        let by_command = || {
            let (why, unit) = self.command.as_ref()?;
            let is_shared = |path: &&str| {
                !changes.in_units.contains(*path) || unit.starts_with(&contents_prefix(parent(path)))
            };
            let changed = changes.paths.iter().map(String::as_str).filter(is_shared).find(counts)?;
            Some(format!("{changed} changed; every change outside other units counts, because {why}"))
        };
        let by_read = || {
            let why = self.unknown_read.as_ref()?;
            let is_data = |path: &&str| !is_code(path) && !changes.dedicated.contains(*path);
            let changed = changes.paths.iter().map(String::as_str).filter(is_data).find(counts)?;
            Some(format!("{changed} changed; every file but code counts, because {why}"))
        };
        by_path().or_else(by_pattern).or_else(by_doubt).or_else(by_command).or_else(by_read)
    }

    /// The first of these paths that a trigger covers, with the chain from that trigger to the workspace.
    pub fn first_covered<'a>(&'a self, changes: &'a Changes) -> Option<(&'a str, String)> {
        let counts = |path: &&str| !self.patterns.excludes(path);
        let (changed, first) =
            self.paths.iter().find_map(|trigger| Some((changes.touching(trigger).find(counts)?, trigger)))?;
        let chain = std::iter::successors(Some(first), |trigger| self.paths.get(trigger.from?));
        let steps = Vec::from_iter(chain.map(|step| format!("{} is {}", step.display_path(), step.reason)));
        Some((changed, steps.join("; ")))
    }

    /// All of these paths that a trigger covers. A path may occur more than once.
    pub fn covered<'a>(&'a self, changes: &'a Changes) -> impl Iterator<Item = &'a str> {
        self.paths.iter().flat_map(|trigger| changes.touching(trigger))
    }

    /// Why the analysis is incomplete, if it is.
    pub fn doubt(&self) -> Option<&str> {
        self.unknown.as_deref()
    }

    /// The directories of the root module and the local modules that it calls.
    pub fn modules(&self) -> impl Iterator<Item = &str> {
        self.paths
            .iter()
            .filter(|trigger| trigger.scope == Scope::Module)
            .map(|trigger| trigger.path.as_str())
    }

    /// The configuration files of those modules that read a path with an unknown start and would ignore a failure, as
    /// `try(file(var.path), "")` does.
    pub fn open_ended_readers<'t>(&self, tree: &'t Tree) -> impl Iterator<Item = &'t str> {
        self.modules()
            .filter_map(|module| tree.reads(module))
            .flat_map(|reads| &reads.open_ended)
            .map(String::as_str)
    }

    /// Each trigger path with its reason.
    pub fn describe(&self) -> impl Iterator<Item = (String, String)> {
        let unknown = self.unknown.iter().map(|why| ("**".to_owned(), why.clone()));
        let paths = self.paths.iter().map(|trigger| (trigger.display_path(), trigger.reason.clone()));
        let patterns = self.patterns.as_slice().iter().map(|pattern| {
            let kind = if is_exclusion(pattern) { "exclusion" } else { "pattern" };
            (pattern.clone(), format!("a configured {kind}"))
        });
        let command =
            self.command.iter().map(|(why, _)| ("**".to_owned(), format!("except other units: {why}")));
        let read = self.unknown_read.iter().map(|why| ("**".to_owned(), format!("except code: {why}")));
        unknown.chain(command).chain(read).chain(paths).chain(patterns)
    }
}

#[cfg(test)]
mod tests;
