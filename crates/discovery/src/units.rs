//! Finds Terragrunt units, and distinguishes them from the files that they include.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use terragrunt::{Backend, Entry, Files as _, Input, Overrides, ReadKind, Source, Subject};
use versions::Engine;

use crate::extra_arguments;
use crate::file_kind::FileKind;
use crate::module::Modules;
use crate::notes::{Notes, remark};
use crate::paths::{parent, relative, subdirectory};
use crate::pins::engine_named;
use crate::storage::Storage;
use crate::tree::Tree;

/// A Terragrunt unit. Paths are relative to the searched directory.
pub(crate) struct Unit {
    /// The directory of the unit's local source, or else the unit's own directory.
    configuration: PathBuf,
    pub(crate) dependencies: Vec<PathBuf>,
    pub(crate) engine: Option<Engine>,
    pub(crate) required_version: Option<String>,
    /// The backend of `remote_state`.
    pub(crate) backend: Option<module_reader::Backend>,
}

#[derive(Default)]
pub(crate) struct Units {
    pub(crate) found: BTreeMap<PathBuf, Unit>,
    /// The directories that units take their code from.
    pub(crate) sources: BTreeSet<PathBuf>,
    /// The parents of the sources that are not units themselves.
    pub(crate) libraries: BTreeSet<PathBuf>,
    /// The directories of the units that stacks copy.
    pub(crate) templates: BTreeSet<PathBuf>,
    /// The files that units read.
    pub(crate) read: BTreeSet<PathBuf>,
    /// The directories below which a stack may generate more units.
    pub(crate) unlisted: BTreeSet<PathBuf>,
    /// The stacks of which nothing is known, with the reason.
    pub(crate) unreadable_stacks: Vec<(PathBuf, String)>,
}

impl Units {
    /// The units in `live` are found as long as they exist.
    pub(crate) fn read(tree: &Tree, modules: &Modules, live: &BTreeSet<&Path>, notes: &mut Notes) -> Self {
        let top = tree.repository_root();
        let local = |path: &str| PathBuf::from(relative(&tree.base, &top.join(path)));
        let in_repository = |directory: &Path| relative(top, &tree.base.join(directory));
        let (files, mut units) = (Checkout(&tree.storage, top), Self::default());
        let takes_values = |file: &Path| {
            tree.read(file).is_ok_and(|text| terragrunt::needs_values(&text))
                && !tree.has(&file.with_file_name("terragrunt.values.hcl"))
        };
        let stacks = tree.all(FileKind::TerragruntStack).map(|file| {
            (file, terragrunt::read_stack(&files, &in_repository(parent(file)), Overrides::None))
        });
        let stacks: Vec<_> = stacks.collect();
        let templates: BTreeSet<_> =
            stacks.iter().flat_map(|(_, stack)| &stack.templates).map(|path| local(path)).collect();
        let has_stacks = !stacks.is_empty();
        let is_template = |file: &Path| templates.contains(parent(file)) || has_stacks && takes_values(file);
        let mut all = BTreeMap::new();
        for (file, stack) in stacks {
            units.unlisted.extend(stack.unlisted.iter().map(|path| local(path)));
            let generated = Vec::from_iter(stack.units.into_iter().map(|(path, unit)| (local(&path), unit)));
            if is_template(file) && generated.iter().all(|(path, _)| !live.contains(path.as_path())) {
                notes.leave_out(file, "a template for a Terragrunt stack");
                continue;
            }
            for problem in &stack.unresolved {
                notes.untranslated(
                    file,
                    remark!("{problem}; add a workspace for each generated unit that is missing"),
                );
            }
            if generated.is_empty() && units.unlisted.contains(parent(file)) {
                let problem =
                    stack.unresolved.first().map(|problem| (parent(file).into(), problem.to_string()));
                units.unreadable_stacks.extend(problem);
            }
            all.extend(generated);
        }
        for directory in BTreeSet::from_iter(tree.all(FileKind::Terragrunt).map(parent)) {
            let unit = terragrunt::read_committed_unit(&files, &in_repository(directory), Overrides::None);
            all.extend(unit.map(|unit| (directory.to_owned(), unit)));
        }
        let included: BTreeSet<_> = all.values().flat_map(|unit| &unit.includes).collect();
        // Each evaluation of a generated unit expands its stack, so one stands for all with its template.
        let mut examined = BTreeSet::new();
        for (directory, unit) in &all {
            let directory = directory.as_path();
            let configuration = match &unit.source {
                Source::Local { module, .. } => tree.resolve(&local(module)).unwrap_or_else(|| local(module)),
                _ => directory.into(),
            };
            units.sources.insert(configuration.clone());
            if let Source::Remote(address) = &unit.source {
                units.sources.extend(subdirectory(address).map(local));
            }
            if unit.source == Source::Unknown {
                units.sources.extend(mentioned_directories(tree, &local(&unit.file)));
            }
            for read in &unit.reads {
                let set = if read.kind == ReadKind::Module { &mut units.sources } else { &mut units.read };
                set.insert(local(&read.path));
            }

            let file = local(&unit.file);
            let module = modules.get(&configuration);
            let has_code =
                unit.source != Source::InPlace || module.is_some_and(|module| !module.is_fragment());
            let has_children =
                tree.below(directory, FileKind::Terragrunt).any(|other| parent(other) != directory);
            // Its last child may have been deleted.
            let expects_children = || {
                unit.includes.is_empty()
                    && tree.read(&file).is_ok_and(|text| terragrunt::calls(&text, "path_relative_to_include"))
            };
            let is_doubtful = unit.stack.is_none() && !live.contains(directory);
            if is_doubtful
                && (included.contains(&unit.file) || !has_code && (has_children || expects_children()))
            {
                notes.leave_out(&file, "a parent configuration of Terragrunt units");
            } else if is_doubtful && is_template(&file) {
                notes.leave_out(&file, "a template for a Terragrunt stack");
            } else {
                let own_backend = module.and_then(|module| module.backend.as_ref());
                report(directory, unit, own_backend.map(|backend| backend.kind.as_str()), notes);
                // This takes several more evaluations, and the daemon shows no such notes.
                if let Storage::Disk = tree.storage {
                    let is_first = unit.stack.is_none() || examined.insert(&unit.file);
                    let inputs =
                        is_first.then(|| terragrunt::state_inputs(&files, &in_repository(directory)));
                    report_state(directory, &inputs.unwrap_or_default(), notes);
                    let texts = unit.includes.iter().chain([&unit.file]).filter_map(|file| files.read(file));
                    if Vec::from_iter(texts).iter().any(|text| source_fetch::uses_repository_name(text)) {
                        let text = "its runs fail, because `basename(get_repo_root())` differs in them; write the name instead";
                        notes.untranslated(directory, text);
                    }
                }
                let is_missing = module.is_none() && !tree.has_directory(&configuration);
                if matches!(unit.source, Source::Local { .. }) && is_missing {
                    notes.check(directory, "its source does not exist, so its runs fail");
                }
                let needed = unit.reads.iter().filter(|read| read.kind == ReadKind::Include);
                for read in
                    needed.filter(|read| !read.path.contains('*') && files.entry(&read.path).is_none())
                {
                    let path = &read.path;
                    notes.check(
                        directory,
                        remark!("it includes {path:.200}, which does not exist, so its runs fail"),
                    );
                }
                let backend = match (&unit.backend, &unit.state_config) {
                    (Backend::RemoteState(Some(kind)), serde_json::Value::Object(arguments)) => {
                        Some(module_reader::Backend {
                            kind: kind.clone(),
                            arguments: arguments.clone(),
                            is_external: None,
                        })
                    }
                    _ => None,
                };
                let unit = Unit {
                    backend,
                    configuration,
                    dependencies: unit.dependencies.iter().map(|path| local(path)).collect(),
                    engine: unit.terraform_binary.as_deref().and_then(engine_named),
                    required_version: unit.terraform_version_constraint.clone(),
                };
                units.found.insert(directory.into(), unit);
            }
        }
        for link in &tree.directory_links {
            if tree
                .resolve(link)
                .is_some_and(|target| tree.below(&target, FileKind::Terragrunt).next().is_some())
            {
                notes.untranslated(
                    link,
                    "a link to Terragrunt units, which is not searched; give each a block of its own",
                );
            }
        }
        units.templates = templates;
        let libraries = units.sources.iter().filter(|source| !units.found.contains_key(*source));
        units.libraries = libraries.filter_map(|source| source.parent()).map(Into::into).collect();
        units
    }

    /// The directory with the Terraform code of a unit or a plain root module.
    pub(crate) fn configuration_of<'a>(&'a self, directory: &'a Path) -> &'a Path {
        self.found.get(directory).map_or(directory, |unit| &unit.configuration)
    }
}

/// The relative paths on a `source` line, such as those in the branches of a conditional.
fn mentioned_directories(tree: &Tree, file: &Path) -> Vec<PathBuf> {
    let text = tree.read(file).unwrap_or_default();
    let lines = text.lines().filter(|line| line.trim_start().starts_with("source"));
    let paths = lines.flat_map(|line| line.split('"')).filter(|text| text.starts_with("../"));
    paths.filter_map(|path| tree.resolve(&parent(file).join(path))).collect()
}

fn report(directory: &Path, unit: &terragrunt::Unit, own_backend: Option<&str>, notes: &mut Notes) {
    unit.refused.iter().for_each(|problem| notes.untranslated(directory, problem));
    for refusal in extra_arguments::refusals(&unit.extra_arguments) {
        notes.untranslated(directory, refusal);
    }
    for reason in &unit.unordered {
        notes.untranslated(directory, remark!("its runs are refused, because {reason}"));
    }
    if !unit.required_variables.is_empty() {
        let names = text::listed(&unit.required_variables, "and");
        notes.check(
            directory,
            remark!("`get_env` has no default for {names:.200}; set each in `environment`"),
        );
    }
    if ["plan", "apply"].iter().any(|command| terragrunt::excludes(&unit.excluded_actions, command)) {
        notes.check(directory, "its `exclude` block is true by default, so pushes apply nothing");
    }
    let allows_supported = |wanted: versions::Constraint| {
        (0..100).any(|patch| (0..20).any(|minor| wanted.allows(&versions::Version::new(1, minor, patch))))
    };
    if unit
        .terragrunt_version_constraint
        .as_ref()
        .and_then(|text| text.parse().ok())
        .is_some_and(|wanted| !allows_supported(wanted))
    {
        notes.untranslated(
            directory,
            "`terragrunt_version_constraint` excludes Terragrunt 1, which runs need",
        );
    }
    if unit.stack.is_some() && unit.source == Source::Remote(String::new()) {
        notes.check(directory, "its files are in another repository, so its order follows from `autoinclude` and the paths in `values`; add any other to `depends_on`");
    }
    if unit.terraform_binary.as_deref().is_some_and(|binary| engine_named(binary).is_none()) {
        notes.untranslated(directory, "`terraform_binary`: set `engine` and `terraform_version`");
    }
    for unresolved in &unit.unresolved {
        let text = match unresolved.subject {
            Subject::Configuration | Subject::Dependency | Subject::Unreadable => {
                remark!("{unresolved}; check `depends_on`")
            }
            Subject::Source => "its source is computed or missing; remove any plain workspace for it".into(),
            // These affect only trigger paths, which the daemon derives.
            Subject::Read | Subject::Command => continue,
        };
        notes.check(directory, text);
    }
    let kind = match &unit.backend {
        Backend::None => own_backend,
        Backend::RemoteState(Some(kind)) | Backend::Generated(Some(kind)) => Some(kind.as_str()),
        _ => return,
    };
    if matches!(kind, None | Some("cloud" | "remote")) {
        notes.check(directory, "a Terragrunt unit needs an external backend, such as s3, and none was found");
    }
}

fn report_state(directory: &Path, inputs: &[Input], notes: &mut Notes) {
    for input in inputs {
        notes.check(directory, match input {
            Input::Variable(_) => remark!("its state's location depends on {input}; set it in `environment` as your team does, or the first plan creates everything"),
            Input::CloneName => remark!("its state's location depends on {input}, which differs in a run; write the name instead"),
            Input::Command(_) | Input::Account => remark!("its state's location depends on {input}; check that the first plan has no changes"),
        });
    }
}

/// The files below a repository's root.
struct Checkout<'a>(&'a Storage, &'a Path);

impl terragrunt::Files for Checkout<'_> {
    fn entry(&self, path: &str) -> Option<Entry> {
        match self.0 {
            Storage::Commit(tree) => tree.entry(path),
            Storage::Disk => {
                self.0.entry(&self.0.canonical(&self.1.join(path)).filter(|path| path.starts_with(self.1))?)
            }
        }
    }

    fn read(&self, path: &str) -> Option<Cow<'_, str>> {
        if let Storage::Commit(tree) = self.0 {
            return tree.read(path);
        }
        self.entry(path).filter(|entry| *entry == Entry::File)?;
        files::text::read(&self.1.join(path), terragrunt::MAX_FILE_BYTES as u64).ok().map(Cow::Owned)
    }
}
