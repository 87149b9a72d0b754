//! Combines the discovered modules, units and Atlantis projects into a proposal.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use config::{Config, Selector};
use versions::{Constraint, Engine, Version};

use crate::atlantis::InvalidAtlantis;
use crate::file_kind::FileKind;
use crate::find::{Found, Live, find};
use crate::git::{self, Forge, Repository};
use crate::names::{self, Existing, name_of};
use crate::notes::{Note, Notes, remark};
use crate::paths::file_name;
use crate::tree::Tree;
use crate::workspace::Workspace;
use crate::{blocks, cloud, dependencies, inventory, location};

/// The inputs of [`discover`] that are not in the repository.
#[derive(Debug, Clone, Copy, Default)]
pub struct Options<'a> {
    /// Do not read `atlantis.yaml`.
    pub ignore_atlantis: bool,
    /// Whether OpenTofu is installed, which makes it Terragrunt's default engine.
    pub has_tofu: bool,
    /// The directory's current config file, whose workspaces keep their names.
    pub existing: Option<&'a Config>,
}

/// The configuration source of the proposed workspaces.
#[derive(Debug, Clone)]
pub enum Source {
    /// The searched directory.
    Directory,
    /// The remote repository.
    Git(Repository),
    /// The remote repository, with runs on push. With a forge, pull requests are planned too.
    Workflow(Repository, Option<Forge>),
}

impl Source {
    pub(crate) const fn repository(&self) -> Option<&Repository> {
        match self {
            Self::Directory => None,
            Self::Git(repository) | Self::Workflow(repository, _) => Some(repository),
        }
    }
}

/// The workspaces proposed for a directory.
#[derive(Debug)]
pub struct Proposal {
    /// The organization name from `cloud` blocks, or else the directory's name.
    pub organization: String,
    /// The workspaces, sorted by directory.
    pub workspaces: Vec<Workspace>,
    /// Notes for the user. Incomplete until [`Proposal::set_source`] is called.
    pub notes: Notes,
    /// The Atlantis configuration that was read.
    pub atlantis_file: Option<PathBuf>,
    pub(crate) base: PathBuf,
    pub(crate) repository_root: PathBuf,
    pub(crate) source: Source,
    /// The blocks with `discover` that replace some of the workspaces.
    pub(crate) selectors: Vec<Selector>,
    has_existing_names: bool,
    /// The notes about roots with the same state location.
    pub(crate) shared_states: BTreeSet<Note>,
    /// The configuration files of each module that runs need.
    code: BTreeMap<PathBuf, Vec<PathBuf>>,
}

/// Proposes workspaces for the directory `base`, a canonical path.
///
/// # Errors
/// If its `atlantis.yaml` is invalid.
pub fn discover(base: &Path, options: Options<'_>) -> Result<Proposal, InvalidAtlantis> {
    let mut notes = Notes::default();
    let tree = Tree::scan(base, &mut notes);
    let found = find(&tree, options.ignore_atlantis, &Live::default(), &mut notes)?;
    inventory::report(&tree, &found, &mut notes);
    let Found { mut workspaces, modules, units, atlantis } = found;
    for workspace in &mut workspaces {
        let mut below = workspace.directory.ancestors().filter(|path| *path != Path::new(""));
        workspace.is_in_submodule = below.any(|path| base.join(path).join(".git").exists());
    }
    let called =
        workspaces.iter().flat_map(|one| modules.directories_reached(units.configuration_of(&one.directory)));
    let code = called.collect::<BTreeSet<_>>().into_iter().map(|directory| {
        (directory.to_owned(), tree.directly_in(directory, FileKind::Configuration).map(Into::into).collect())
    });
    let code = code.collect();
    assume_unit_engines(&mut workspaces, options.has_tofu, &mut notes);

    let own_name = name_of(file_name(base), "main");
    let existing = options.existing.map(|config| Existing::read(config, &tree)).unwrap_or_default();
    names::assign(&mut workspaces, &existing, &own_name, &mut notes);
    let shared_states = location::shared(&workspaces);
    notes.to_check.extend(shared_states.iter().cloned());
    dependencies::derive(&mut workspaces, &tree, &modules, &units, &mut notes);
    Ok(Proposal {
        organization: name_of(&cloud::organization(&workspaces, &mut notes).unwrap_or_default(), &own_name),
        workspaces,
        notes,
        atlantis_file: atlantis.file,
        base: base.into(),
        repository_root: tree.repository_root().into(),
        source: Source::Directory,
        selectors: Vec::new(),
        has_existing_names: options.existing.is_some_and(|config| !config.workspaces.is_empty()),
        shared_states,
        code,
    })
}

/// Gives each unit with an unknown engine the one that most other units use, or else Terragrunt's default on this
/// machine.
fn assume_unit_engines(workspaces: &mut [Workspace], has_tofu: bool, notes: &mut Notes) {
    let count =
        |engine| workspaces.iter().filter(|one| one.options.terragrunt && one.engine == Some(engine)).count();
    let is_tofu = count(Engine::Tofu) + usize::from(has_tofu) > count(Engine::Terraform);
    for unit in workspaces.iter_mut().filter(|one| one.options.terragrunt && one.engine.is_none()) {
        // OpenTofu's first release is 1.6.
        let allows_tofu =
            unit.version.as_ref().and_then(|text| text.parse::<Constraint>().ok()).is_none_or(|wanted| {
                (6..30).any(|minor| (0..30).any(|patch| wanted.allows(&Version::new(1, minor, patch))))
            });
        let engine = if is_tofu && allows_tofu { Engine::Tofu } else { Engine::Terraform };
        (unit.engine, unit.is_engine_assumed) = (Some(engine), true);
        let text =
            format!("no lock file or pin names its engine, so {} is assumed; check `engine`", engine.title());
        notes.check(&unit.directory, text);
    }
}

impl Proposal {
    /// The labels of the blocks with `discover`, with their patterns.
    pub fn selectors(&self) -> &[Selector] {
        &self.selectors
    }

    /// The names of the workspaces that use each variable and backend file.
    pub fn file_users(&self) -> BTreeMap<PathBuf, Vec<&str>> {
        let mut users: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for workspace in &self.workspaces {
            inventory::files_of(workspace)
                .for_each(|file| users.entry(file).or_default().push(&*workspace.name));
        }
        users
    }

    /// Warns that stored workspaces may have other names, because those in `source` could not be read.
    pub fn warn_of_unknown_names(&mut self, source: &Path) {
        let text = "it may hold workspaces under other names, whose states the new ones would not get; compare with \
                    `signalbox workspace list`, and set `renamed_from`";
        self.notes.check(source, text);
    }

    /// Warns that the usual data directory is taken, so that the workspaces start without its states.
    pub fn warn_of_other_data(&mut self, directory: &Path) {
        let text = "it has the data of another config file, so this one gets a new data directory; if that data is this project's, \
                    set `data_dir` to it before the first run";
        self.notes.check(directory, text);
    }

    /// Warns that runs lack the cloud credentials of the user's shell until the `server` block has `setting`.
    pub fn warn_of_withheld_credentials(&mut self, setting: &str) {
        let text =
            remark!("runs do not get your shell's cloud credentials; to allow that, uncomment `{setting}`");
        self.notes.check(Path::new(""), text);
    }

    /// Chooses the source, and adds the notes that depend on it.
    pub fn set_source(&mut self, source: Source) {
        let (notes, here) = (&mut self.notes, Path::new(""));
        if let Some(repository) = source.repository() {
            let untracked = BTreeSet::from_iter(git::untracked(&self.base));
            for (directory, files) in &self.code {
                if files.iter().all(|file| untracked.contains(file)) {
                    notes.check(
                        directory,
                        "this module is not in git, so the runs that need it fail; commit it",
                    );
                }
            }
            let inputs = BTreeSet::from_iter(self.workspaces.iter().flat_map(inventory::files_of));
            for path in untracked.intersection(&inputs) {
                let text = "not in git, so runs cannot read it; commit it, or move its values to the workspace's settings";
                notes.check(path, text);
            }
            if repository.had_credentials {
                notes.check(
                    here,
                    "the credentials in the remote's URL were not copied; give the daemon its own",
                );
            }
            let branch = &repository.branch;
            if let Some(default) =
                repository.default_branch.as_ref().filter(|name| *name != branch && branch != "HEAD")
            {
                notes.check(
                    here,
                    format!("runs use the branch {branch}, not the default branch {default}; check `ref`"),
                );
            }
        }
        match (&source, &self.atlantis_file) {
            (Source::Workflow(repository, None), _) => {
                let block =
                    repository.forge().map_or("a top-level `vcs` block for your forge".into(), |forge| {
                        format!("`vcs \"{}\" {{ token = env(\"{}\") }}`", forge.name, forge.token_variable)
                    });
                notes.check(
                    here,
                    format!("to plan pull requests, add {block}, and uncomment `pull_requests`"),
                );
            }
            (Source::Directory | Source::Git(_), Some(file)) => {
                notes.untranslated(file, "`autoplan`: it needs `signalbox init --git-workflow`");
            }
            _ => {}
        }
        if let (Source::Workflow(..), Some(file)) = (&source, &self.atlantis_file) {
            notes.check(
                file,
                "`signalbox apply` in a comment works after the merge, for users whose `user` block has `vcs_accounts`",
            );
        }
        for workspace in &mut self.workspaces {
            choose_branch(workspace, source.repository(), notes);
        }
        if let Source::Workflow(..) = source {
            if self.base != self.repository_root {
                notes.check(here, blocks::uncovered("`discover` is proposed only for a whole repository"));
            } else if self.has_existing_names {
                notes.check(here, blocks::uncovered("`discover` would rename the existing workspaces"));
            } else {
                self.selectors = blocks::choose(&mut self.workspaces, &self.organization, notes);
            }
        }
        self.source = source;
    }
}

fn choose_branch(workspace: &mut Workspace, repository: Option<&Repository>, notes: &mut Notes) {
    let Some(pattern) = workspace.branch.take() else { return };
    workspace.branch = repository.and_then(|repository| repository.branch_matching(&pattern));
    match &workspace.branch {
        Some(name) if name == pattern.trim_matches(['^', '$']) => {}
        Some(name) => {
            let text =
                remark!("a workspace follows one branch, so /{pattern:.100}/ became {name}; check `ref`");
            notes.check(&workspace.directory, text);
        }
        None => {
            // Pushes to another branch must not reach this project.
            workspace.is_manual = true;
            let text =
                remark!("`branch`: /{pattern:.100}/ is not one branch of a git source; set `ref` and `vcs`");
            notes.untranslated(&workspace.directory, text);
        }
    }
}
