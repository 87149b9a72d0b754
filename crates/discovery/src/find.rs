//! Finds the root modules, Terragrunt units and Atlantis projects of a tree.

use std::collections::BTreeSet;
use std::path::Path;

use config::Known;
use lifecycle::CommandOptions;

use crate::atlantis::{Atlantis, InvalidAtlantis};
use crate::module::{Module, Modules};
use crate::notes::{Notes, remark};
use crate::settings_files::SettingsFiles;
use crate::tree::Tree;
use crate::units::Units;
use crate::workspace::Workspace;
use crate::{cloud, environments, location, pins, roots};

/// The unnamed workspaces of a tree, and what they were derived from.
pub(crate) struct Found {
    pub(crate) workspaces: Vec<Workspace>,
    pub(crate) modules: Modules,
    pub(crate) units: Units,
    pub(crate) atlantis: Atlantis,
}

/// The directories that have workspaces. No heuristic leaves them out.
#[derive(Default)]
pub(crate) struct Live<'a> {
    roots: BTreeSet<&'a Path>,
    units: BTreeSet<&'a Path>,
}

impl<'a> Live<'a> {
    pub(crate) fn of(known: &'a Known) -> Self {
        let mut live = Self::default();
        for root in known.live.values() {
            if root.terragrunt { &mut live.units } else { &mut live.roots }
                .insert(Path::new(&root.id.directory));
        }
        live
    }
}

pub(crate) fn find(
    tree: &Tree,
    ignore_atlantis: bool,
    live: &Live<'_>,
    notes: &mut Notes,
) -> Result<Found, InvalidAtlantis> {
    let modules = Modules::read(tree);
    let units = Units::read(tree, &modules, &live.units, notes);
    let mut atlantis =
        if ignore_atlantis { Atlantis::default() } else { Atlantis::read(tree, &modules, &units, notes)? };
    let mut workspaces = collect(tree, &modules, &units, &mut atlantis, live, notes);

    for workspace in &mut workspaces {
        let directory = workspace.directory.clone();
        let code = units.configuration_of(&directory);
        let reachable = modules.reachable(code);
        let mut required = modules.get(code).map(|module| module.requirements.clone()).unwrap_or_default();
        required.has_language = reachable.iter().any(|module| module.requirements.has_language);
        if let Some(unit) = units.found.get(&directory) {
            workspace.engine = workspace.engine.or(unit.engine);
            workspace.backend.clone_from(&unit.backend);
            required.unit.clone_from(&unit.required_version);
        }
        pins::apply(workspace, tree, code, &required, notes);
        cloud::report_private_modules(workspace, &reachable, notes);
        // Terragrunt can generate or copy more files.
        report_missing_modules(
            &directory,
            if workspace.options.terragrunt { &[] } else { &reachable },
            notes,
        );
        if workspace.order.is_none() && atlantis.ignores(&directory) {
            workspace.is_manual = true;
            notes.check(
                &directory,
                "not an Atlantis project, so pushes start no runs; remove it if it is unused",
            );
        }
        workspace.automatic_files = tree.automatic_files(&directory);
    }
    Ok(Found { workspaces, modules, units, atlantis })
}

fn report_missing_modules(directory: &Path, reachable: &[&Module], notes: &mut Notes) {
    let missing = BTreeSet::from_iter(reachable.iter().flat_map(|module| &module.missing_calls).cloned());
    if !missing.is_empty() {
        let (noun, verb) = if missing.len() == 1 { ("module", "is") } else { ("modules", "are") };
        let paths = text::some_listed(&Vec::from_iter(missing), 3, "and");
        let text = remark!(
            "its {noun} {paths:.300} {verb} not in the repository, so its runs fail; commit the code, or fetch it in a `before_init` hook"
        );
        notes.check(directory, text);
    }
    if reachable.iter().any(|module| module.calls_submodule) {
        let text = "its modules are in a git submodule that is not checked out here; runs fetch it, so the daemon needs access to it";
        notes.check(directory, text);
    }
}

/// The workspaces of all root modules and units. Atlantis projects replace the inferred ones.
fn collect(
    tree: &Tree,
    modules: &Modules,
    units: &Units,
    atlantis: &mut Atlantis,
    live: &Live<'_>,
    notes: &mut Notes,
) -> Vec<Workspace> {
    let roots =
        roots::find(tree, modules, units, &atlantis.projects.keys().cloned().collect(), &live.roots, notes);
    let files = SettingsFiles::new(tree, modules, units, &roots);
    let mut workspaces = Vec::new();
    for (path, module) in &modules.0 {
        let Some(survey) = roots.get(path) else { continue };
        let found = if let Some(mut projects) = atlantis.projects.remove(path) {
            environments::assign_states(&mut projects, survey, notes);
            projects
        } else {
            let mut own = files.of(path, module, notes);
            if module.backend.as_ref().is_some_and(|backend| backend.workspaces("name").is_string()) {
                own.variables.drop_alternatives();
            }
            let backend_files = location::backend_files(path, module, &own.backends, tree);
            environments::split(path, survey, own, backend_files, notes)
        };
        for mut workspace in found {
            location::resolve(&mut workspace, tree, modules, survey, notes);
            cloud::apply(&mut workspace, modules, notes);
            workspaces.push(workspace);
        }
    }
    for path in units.found.keys() {
        let options = CommandOptions { terragrunt: true, ..CommandOptions::default() };
        let inferred = || vec![Workspace { directory: path.clone(), options, ..Workspace::default() }];
        workspaces.extend(atlantis.projects.remove(path).unwrap_or_else(inferred));
    }
    workspaces.sort_by(|a, b| a.directory.cmp(&b.directory));
    workspaces
}
