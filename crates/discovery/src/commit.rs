//! Finds the roots of a commit for the blocks with `discover`.

use std::collections::HashMap;
use std::path::Path;
use std::sync::Arc;

use config::{Root, RootId, Scan};

use crate::atlantis::InvalidAtlantis;
use crate::blocks::id_of;
use crate::file_kind::FileKind;
use crate::find::{Found, find};
use crate::location::Location;
use crate::notes::Notes;
use crate::paths::parent;
use crate::tree::Tree;
use crate::workspace::Workspace;
use crate::{dependencies, pins};

/// Whether [`scan`] may need the text of a file, apart from configuration files and what Terragrunt reads.
pub fn reads_text_of(path: &str) -> bool {
    let extension = path.trim_end_matches(".json").rsplit_once('.').map_or("", |(_, extension)| extension);
    ["tfvars", "tfbackend", "hcl", "conf", "config", "backend", "tm"].contains(&extension)
        || ["atlantis.yaml", "atlantis.yml"].iter().chain(&pins::FILES).any(|name| path.ends_with(name))
}

/// Finds what [`discover`](crate::discover) would find in a checkout. The tree must list every file, and have the texts that
/// [`reads_text_of`] selects. Atlantis projects for other branches than `branch` are omitted.
///
/// # Errors
/// If its `atlantis.yaml` is invalid.
pub fn scan(commit: &Arc<change_impact::Tree>, branch: &str) -> Result<Scan, InvalidAtlantis> {
    let (tree, mut notes) = (Tree::of_commit(commit), Notes::default());
    let Found { mut workspaces, modules, units, atlantis, .. } = find(&tree, false, &mut notes)?;
    let is_for_branch =
        |pattern: &String| regex::Regex::new(pattern).is_ok_and(|pattern| pattern.is_match(branch));
    workspaces.retain(|workspace| workspace.branch.as_ref().is_none_or(is_for_branch));
    let unplanned: Vec<_> =
        workspaces.extract_if(.., |one| one.order.is_none() && atlantis.ignores(&one.directory)).collect();
    let ids = identities(&workspaces);
    // Names only link the dependencies here.
    for (index, workspace) in workspaces.iter_mut().enumerate().filter(|(_, one)| !one.has_fixed_name) {
        workspace.name = format!("\u{1}{index}");
    }
    dependencies::derive(&mut workspaces, &tree, &modules, &units, &mut notes);
    let by_name: HashMap<_, _> = workspaces.iter().map(|workspace| &workspace.name).zip(&ids).collect();
    let text = |path: &Path| path.to_string_lossy().into_owned();

    let mut scan = Scan::default();
    let omitted = |one: &Workspace| {
        (text(&one.directory), "it gets no workspace, because Atlantis would not plan it".to_owned())
    };
    scan.ignored.extend(unplanned.iter().map(omitted));
    for (workspace, id) in workspaces.iter().zip(&ids) {
        let ignored = Vec::from_iter(
            workspace.ignored_settings().into_iter().filter(|_| workspace.order.is_some()).map(str::to_owned),
        );
        if !ignored.is_empty() {
            let problem = format!(
                "the block's settings replace its {} in atlantis.yaml",
                ::text::listed(&ignored, "and")
            );
            scan.ignored.push((id.directory.clone(), problem));
        }
        let options = &workspace.options;
        // The destroy plan of a deleted unit names those that still need it.
        let named = units.found.get(&workspace.directory).into_iter().flat_map(|unit| &unit.dependencies);
        let missing = named.filter(|path| !units.found.contains_key(*path));
        scan.roots.push(Root {
            id: id.clone(),
            var_files: options.var_files.clone(),
            backend_config_files: options.backend_config_files.clone(),
            terraform_workspace: options.terraform_workspace.clone(),
            is_declared: workspace.order.is_some(),
            terragrunt: options.terragrunt,
            engine: workspace.engine,
            version: workspace.version.clone(),
            trigger_paths: workspace.trigger_paths.clone(),
            after: workspace
                .depends_on
                .iter()
                .filter_map(|name| Some((*by_name.get(name)?).clone()))
                .chain(missing.map(|path| RootId { directory: text(path), ..RootId::default() }))
                .collect(),
            location: Location::digest(workspace).filter(|_| options.backend_config.is_empty()),
        });
    }
    scan.roots.sort_by(|a, b| a.id.cmp(&b.id));
    scan.roots.dedup_by(|a, b| a.id == b.id);
    scan.ignored
        .extend(notes.not_translated.iter().map(|note| (text(&note.path), note.text.replace('\u{1}', "#"))));
    scan.directories = modules
        .0
        .keys()
        .map(|path| text(path))
        .chain(tree.all(FileKind::Terragrunt).map(|file| text(parent(file))))
        .collect();
    let broken = modules.0.iter().filter(|(_, module)| !module.broken.is_empty()).map(|(path, _)| text(path));
    let stacks = units.unreadable_stacks.iter().map(|path| text(&path.join(".terragrunt-stack")));
    scan.unreadable = broken.chain(stacks).collect();
    Ok(scan)
}

/// Atlantis projects that share a directory and a Terraform workspace are told apart by their names.
fn identities(workspaces: &[Workspace]) -> Vec<RootId> {
    let mut counts: HashMap<RootId, usize> = HashMap::new();
    workspaces.iter().for_each(|workspace| *counts.entry(id_of(workspace)).or_default() += 1);
    let identify = |workspace: &Workspace| match (
        id_of(workspace),
        workspace.order.as_ref().and_then(|order| order.name.clone()),
    ) {
        (id, Some(environment)) if counts[&id] > 1 => RootId { environment, ..id },
        (id, _) => id,
    };
    workspaces.iter().map(identify).collect()
}
