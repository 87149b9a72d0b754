//! Finds the roots of a commit for the blocks with `discover`.

use std::collections::{BTreeSet, HashMap};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use config::{Known, Root, RootId, Scan};
use vcs_types::PathPatterns;

use crate::atlantis::InvalidAtlantis;
use crate::blocks::id_of;
use crate::file_kind::FileKind;
use crate::find::{Found, Live, find};
use crate::kept::{self, Candidate};
use crate::location::{self, Location};
use crate::notes::Notes;
use crate::paths::{normal, parent, subdirectory};
use crate::tree::{NOT_SEARCHED, Tree};
use crate::units::Units;
use crate::workspace::Workspace;
use crate::{atmos, dependencies, pins};

/// Whether [`scan`] may need the text of a file, apart from configuration files and what Terragrunt reads.
pub fn reads_text_of(path: &str) -> bool {
    let extension = path.trim_end_matches(".json").rsplit_once('.').map_or("", |(_, extension)| extension);
    ["tfvars", "tfbackend", "hcl", "conf", "config", "backend", "tm"].contains(&extension)
        || ["atlantis.yaml", "atlantis.yml"]
            .iter()
            .chain(&atmos::FILES)
            .chain(&pins::FILES)
            .any(|name| path.ends_with(name))
}

/// Finds the `known` roots again, and the new ones that [`discover`](crate::discover) would find in a checkout. The tree must list
/// every file, and have the texts that [`reads_text_of`] selects. Atlantis projects for other branches than `branch` are omitted.
///
/// # Errors
/// If its `atlantis.yaml` is invalid.
pub fn scan(commit: &Arc<change_impact::Tree>, branch: &str, known: Known) -> Result<Scan, InvalidAtlantis> {
    let (mut notes, mut scan) = (Notes::default(), Scan::default());
    let tree = Tree::of_commit(commit, &mut scan.refused);
    let found = find(&tree, false, &Live::of(&known), &mut notes)?;
    let (ids, mut workspaces): (Vec<_>, Vec<_>) =
        choose(&found, &tree, branch, &known, &mut scan.ignored).map(|one| (one.id, one.workspace)).unzip();
    let Found { modules, units, .. } = &found;
    for (index, workspace) in workspaces.iter_mut().enumerate() {
        if !workspace.options.terragrunt {
            workspace.backend = location::backend_of(workspace, &tree, modules);
        }
        // Names only link the dependencies here.
        if !workspace.has_fixed_name {
            workspace.name = format!("\u{1}{index}");
        }
    }
    dependencies::derive(&mut workspaces, &tree, modules, units, &mut notes);
    let by_name: HashMap<_, _> = workspaces.iter().map(|workspace| &workspace.name).zip(&ids).collect();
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
        let upstream = workspace.depends_on.iter().filter_map(|name| Some((*by_name.get(name)?).clone()));
        scan.roots.push(root(id, workspace, upstream, &tree, units));
    }
    scan.roots.sort_by(|a, b| a.id.cmp(&b.id));
    scan.roots.dedup_by(|a, b| a.id == b.id);
    let remarks = notes.not_translated.iter().chain(&notes.doubts);
    scan.ignored.extend(remarks.map(|note| (text(&note.path), note.text.replace('\u{1}', "#"))));
    let unsearched = tree.skipped.iter().map(|path| text(path)).chain(commit.submodules().map(str::to_owned));
    scan.ignored
        .extend(unsearched.collect::<BTreeSet<_>>().into_iter().map(|path| (path, NOT_SEARCHED.to_owned())));
    scan.refused.extend(units.unreadable_stacks.iter().map(|(path, problem)| (text(path), problem.clone())));
    let with_units = tree.all(FileKind::Terragrunt).map(|file| text(parent(file)));
    scan.directories = modules.0.keys().map(|path| text(path)).chain(with_units).collect();
    scan.modules = shared_code(&found, &tree, &scan);
    let unproven = workspaces.iter().zip(&ids).filter(|(workspace, _)| !is_proven(workspace, &found, &tree));
    scan.unproven = unproven.flat_map(|(_, id)| scan.roots_in(&id.directory)).map(Root::as_module).collect();
    let broken = modules.0.iter().filter(|(_, module)| !module.broken.is_empty());
    scan.unreadable = broken.map(|(path, _)| text(path)).collect();
    let directories = known.live.keys().map(|id| &id.directory);
    scan.unreadable.extend(directories.filter(|directory| commit.is_unlisted(directory)).cloned());
    scan.unlisted = units.unlisted.iter().map(|path| text(path)).collect();
    Ok(Scan { known, ..scan })
}

fn text(path: &Path) -> String {
    path.to_string_lossy().into_owned()
}

/// The modules and templates that other code uses.
fn shared_code(Found { modules, units, .. }: &Found, tree: &Tree, scan: &Scan) -> BTreeSet<String> {
    let called =
        modules.0.values().flat_map(|module| &module.calls).chain(&units.sources).map(PathBuf::as_path);
    let by_url =
        modules.0.values().flat_map(|module| &module.remote_sources).filter_map(|url| subdirectory(url));
    let used = called.chain(by_url.map(Path::new)).chain(tree.linked.iter().map(|file| parent(file)));
    let is_shared =
        |directory: &String| scan.directories.contains(directory) && scan.roots_in(directory).is_empty();
    let templates = units.templates.iter().map(|path| text(path)).filter(is_shared);
    used.map(text).filter(is_shared).chain(templates.map(|directory| Scan::template(&directory))).collect()
}

/// Whether a directory's own files show that it is applied by itself. Any unit could be a stack's template.
fn is_proven(workspace: &Workspace, Found { modules, .. }: &Found, tree: &Tree) -> bool {
    let Workspace { directory, options, .. } = workspace;
    let has_own_files = options.files().iter().any(|file| !file.starts_with("../"));
    let backend = modules.get(directory).and_then(|module| module.backend.as_ref());
    let has_location = backend.is_some_and(|backend| !backend.arguments.is_empty() || has_own_files);
    workspace.order.is_some()
        || !options.terragrunt && (has_location || !tree.automatic_files(directory).is_empty())
}

/// The known roots that the commit still has, and the new ones.
fn choose(
    Found { workspaces, atlantis, .. }: &Found,
    tree: &Tree,
    branch: &str,
    known: &Known,
    ignored: &mut Vec<(String, String)>,
) -> impl Iterator<Item = Candidate> + use<> {
    let is_for_branch =
        |pattern: &String| regex::Regex::new(pattern).is_ok_and(|pattern| pattern.is_match(branch));
    let mut all = Vec::new();
    for suggested in workspaces.chunk_by(|one, other| one.directory == other.directory) {
        let is_unplanned = |one: &Workspace| one.order.is_none() && atlantis.ignores(&one.directory);
        let (admitted, others): (Vec<_>, Vec<_>) = suggested
            .iter()
            .partition(|one| one.branch.as_ref().is_none_or(is_for_branch) && !is_unplanned(one));
        let mut candidates = Vec::new();
        for (group, is_admitted) in [(admitted, true), (others, false)] {
            let candidate =
                |(id, one): (_, &Workspace)| Candidate { id, workspace: one.clone(), is_admitted };
            candidates.extend(identities(&group).into_iter().zip(group).map(candidate));
        }
        let (directory, mut unused) = (text(&suggested[0].directory), Vec::new());
        let chosen = kept::merge(&candidates, known, tree, &mut unused);
        let is_declared = suggested.iter().any(|one| one.order.is_some() || is_unplanned(one));
        for one in chosen.iter().filter(|one| is_declared && one.workspace.order.is_none()) {
            let problem = format!("{} is not a project of atlantis.yaml, but keeps its workspace", one.id);
            ignored.push((directory.clone(), problem));
        }
        if chosen.is_empty() && suggested.iter().any(is_unplanned) {
            ignored.push((directory, "it gets no workspace, because Atlantis would not plan it".to_owned()));
        } else if !unused.is_empty() {
            unused.sort();
            unused.dedup();
            let unused = ::text::listed(&unused, "and");
            let problem = format!(
                "a workspace keeps its files, so none uses {unused:.200}; to change them, give the directory a block of its own"
            );
            ignored.push((directory, problem));
        }
        all.extend(chosen);
    }
    all.into_iter()
}

fn root(
    id: &RootId,
    workspace: &Workspace,
    upstream: impl Iterator<Item = RootId>,
    tree: &Tree,
    units: &Units,
) -> Root {
    let Workspace { directory, options, .. } = workspace;
    // The destroy plan of a deleted unit names those that still need it.
    let named = units.found.get(directory).into_iter().flat_map(|unit| &unit.dependencies);
    let deleted = named.filter(|path| !units.found.contains_key(*path));
    let mut missing_files = options.files();
    // A file that `atlantis.yaml` still names is required.
    missing_files.retain(|file| !workspace.required_files.contains(file) && !tree.has(&directory.join(file)));
    let missing = missing_files.iter().filter_map(|file| normal(&directory.join(file)));
    let missing = missing.map(|path| PathPatterns::escape(&text(&path)));
    Root {
        id: id.clone(),
        var_files: options.var_files.clone(),
        backend_config_files: options.backend_config_files.clone(),
        has_automatic_files: !tree.automatic_files(directory).is_empty(),
        terraform_workspace: options.terraform_workspace.clone(),
        terragrunt: options.terragrunt,
        engine: workspace.engine,
        version: workspace.version.clone(),
        trigger_paths: workspace.trigger_paths.iter().cloned().chain(missing).collect(),
        missing_files,
        after: upstream
            .chain(deleted.map(|path| RootId { directory: text(path), ..RootId::default() }))
            .collect(),
        server: location::server(workspace),
        namespace: location::namespace(workspace),
        location: Location::digest(workspace).filter(|_| options.backend_config.is_empty()),
    }
}

/// Atlantis projects that share a directory and a Terraform workspace are told apart by their names.
fn identities(workspaces: &[&Workspace]) -> Vec<RootId> {
    let mut counts: HashMap<RootId, usize> = HashMap::new();
    workspaces.iter().for_each(|workspace| *counts.entry(id_of(workspace)).or_default() += 1);
    let identify = |workspace: &&Workspace| match (
        id_of(workspace),
        workspace.order.as_ref().and_then(|order| order.name.clone()),
    ) {
        (id, Some(environment)) if counts[&id] > 1 => RootId { environment, ..id },
        (id, _) => id,
    };
    workspaces.iter().map(identify).collect()
}
