//! Finds the root modules, Terragrunt units and Atlantis projects of a tree.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use config::Known;
use lifecycle::CommandOptions;

use crate::atlantis::{Atlantis, InvalidAtlantis};
use crate::module::Modules;
use crate::notes::{Notes, remark};
use crate::paths::normal;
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
    pub(crate) inputs: BTreeSet<PathBuf>,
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

    let mut inputs = BTreeSet::new();
    for workspace in &mut workspaces {
        let directory = workspace.directory.clone();
        let code = units.configuration_of(&directory);
        let mut required =
            modules.get(code).map(|module| module.required_versions.clone()).unwrap_or_default();
        if let Some(unit) = units.found.get(&directory) {
            workspace.engine = workspace.engine.or(unit.engine);
            workspace.backend.clone_from(&unit.backend);
            required.extend(unit.required_version.clone());
        }
        pins::apply(workspace, tree, code, &Vec::from_iter(required), notes);
        let reachable = modules.reachable(code);
        cloud::report_private_modules(workspace, &reachable, notes);
        // Terragrunt can generate or copy more files.
        let missing = reachable
            .iter()
            .filter(|_| !workspace.options.terragrunt)
            .flat_map(|module| &module.missing_calls);
        for path in missing {
            notes.check(
                &directory,
                remark!("its module {path:.200} is not in the repository, so its runs fail"),
            );
        }
        if workspace.order.is_none() && atlantis.ignores(&directory) {
            workspace.is_manual = true;
            notes.check(
                &directory,
                "not an Atlantis project, so pushes start no runs; remove it if it is unused",
            );
        }
        let files = [tree.automatic_files(&directory), workspace.options.files()].concat();
        inputs.extend(files.iter().filter_map(|file| normal(&directory.join(file))));
    }
    Ok(Found { workspaces, modules, units, atlantis, inputs })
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
            let takes_arguments = module.backend.as_ref().is_some_and(|backend| backend.kind != "cloud");
            let mut own = files.of(path, module, notes);
            if module.backend.as_ref().is_some_and(|backend| backend.workspaces("name").is_string()) {
                own.variables.drop_alternatives();
            }
            environments::split(path, survey, own, takes_arguments, notes)
        };
        for mut workspace in found {
            location::resolve(&mut workspace, tree, modules, survey, notes);
            cloud::apply(&mut workspace, modules, notes);
            files.report_unset(&workspace, module, notes);
            workspaces.push(workspace);
        }
    }
    for path in units.found.keys() {
        let options = CommandOptions { terragrunt: true, ..CommandOptions::default() };
        let inferred = || vec![Workspace { directory: path.clone(), options, ..Workspace::default() }];
        workspaces.extend(atlantis.projects.remove(path).unwrap_or_else(inferred));
    }
    files.report_unused(&workspaces, notes);
    workspaces.sort_by(|a, b| a.directory.cmp(&b.directory));
    workspaces
}
