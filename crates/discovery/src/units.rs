//! Finds Terragrunt units, and distinguishes them from the files that they include.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use terragrunt::{Backend, Entry, Overrides, ReadKind, Source, Subject};
use versions::Engine;

use crate::file_kind::FileKind;
use crate::module::Modules;
use crate::notes::{Notes, remark};
use crate::paths::{parent, relative, subdirectory};
use crate::pins::engine_named;
use crate::tree::Tree;

/// A Terragrunt unit. Paths are relative to the searched directory.
pub(crate) struct Unit {
    /// The directory of the unit's local source, or else the unit's own directory.
    configuration: PathBuf,
    pub(crate) dependencies: Vec<PathBuf>,
    pub(crate) engine: Option<Engine>,
    pub(crate) required_version: Option<String>,
}

#[derive(Default)]
pub(crate) struct Units {
    pub(crate) found: BTreeMap<PathBuf, Unit>,
    /// The directories that units take their code from.
    pub(crate) sources: BTreeSet<PathBuf>,
    /// The parents of the sources that are not units themselves.
    pub(crate) libraries: BTreeSet<PathBuf>,
    /// The files that units read.
    pub(crate) read: BTreeSet<PathBuf>,
}

impl Units {
    pub(crate) fn read(tree: &Tree, modules: &Modules, notes: &mut Notes) -> Self {
        let top = tree.repository_root();
        let local = |path: &str| PathBuf::from(relative(&tree.base, &top.join(path)));
        let read = |directory| {
            let path = relative(top, &tree.base.join(directory));
            Some((directory, terragrunt::read_unit(&Checkout(top), &path, Overrides::None)?))
        };
        let all: BTreeMap<&Path, _> = tree.all(FileKind::Terragrunt).map(parent).filter_map(read).collect();
        let included: BTreeSet<_> = all.values().flat_map(|unit| &unit.includes).collect();
        let stacks: Vec<_> = tree.all(FileKind::TerragruntStack).collect();
        for file in &stacks {
            notes.untranslated(
                file,
                "Terragrunt stacks are not supported; commit their units as ordinary directories",
            );
        }

        let mut units = Self::default();
        for (&directory, unit) in &all {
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
            let takes_values = || tree.read(&file).is_ok_and(|text| text.contains(" values."));
            if included.contains(&unit.file) || !has_code && has_children {
                notes.leave_out(&file, "a parent configuration of Terragrunt units");
            } else if !stacks.is_empty()
                && takes_values()
                && !tree.has(&directory.join("terragrunt.values.hcl"))
            {
                notes.leave_out(&file, "a template for a Terragrunt stack");
            } else {
                let own_backend = module.and_then(|module| module.backend.as_ref());
                report(directory, unit, own_backend.map(|backend| backend.kind.as_str()), notes);
                let unit = Unit {
                    configuration,
                    dependencies: unit.dependencies.iter().map(|path| local(path)).collect(),
                    engine: unit.terraform_binary.as_deref().and_then(engine_named),
                    required_version: unit.terraform_version_constraint.clone(),
                };
                units.found.insert(directory.into(), unit);
            }
        }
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
    for name in &unit.refused {
        notes.untranslated(directory, format!("runs refuse Terragrunt's `{name}`"));
    }
    if unit.terraform_binary.as_deref().is_some_and(|binary| engine_named(binary).is_none()) {
        notes.untranslated(directory, "`terraform_binary`: set `engine` and `terraform_version`");
    }
    for unresolved in &unit.unresolved {
        let text = match unresolved.subject {
            Subject::Configuration | Subject::Dependency => remark!("{unresolved}; check `depends_on`"),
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

/// The files below a repository's root.
struct Checkout<'a>(&'a Path);

impl terragrunt::Files for Checkout<'_> {
    fn entry(&self, path: &str) -> Option<Entry> {
        let path = fs::canonicalize(self.0.join(path)).ok().filter(|path| path.starts_with(self.0))?;
        if path.is_dir() { Some(Entry::Directory) } else { path.is_file().then_some(Entry::File) }
    }

    fn read(&self, path: &str) -> Option<Cow<'_, str>> {
        self.entry(path).filter(|entry| *entry == Entry::File)?;
        files::text::read(&self.0.join(path), terragrunt::MAX_FILE_BYTES as u64).ok().map(Cow::Owned)
    }
}
