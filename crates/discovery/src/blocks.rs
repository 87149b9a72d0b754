//! Chooses the blocks with `discover` that can replace the explicit blocks of a proposal.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::path::{Path, PathBuf};

use config::{RootId, Selector};
use vcs_types::PathPatterns;
use versions::Engine;

use crate::names::name_of;
use crate::notes::Notes;
use crate::paths::{file_name, is_stage};
use crate::workspace::{State, Workspace};

/// Fewer directories at the top are clearer as explicit blocks, because their names would gain a prefix.
const MIN_AT_TOP: usize = 10;
/// A longer directory name, such as a host's, is abbreviated in a label.
const MAX_SEGMENT: usize = 24;

/// The note for a directory that no block with `discover` covers.
pub(crate) fn uncovered(reason: &str) -> String {
    format!("new root modules here will get no workspace, because {reason}")
}

/// Marks and renames the workspaces that a block generates. `own_name` is the label for the top directory.
pub(crate) fn choose(workspaces: &mut [Workspace], own_name: &str, notes: &mut Notes) -> Vec<Selector> {
    let mut groups: BTreeMap<_, Vec<usize>> =
        workspaces.iter().map(|one| (group_of(&one.directory), Vec::new())).collect();
    for (index, Workspace { directory, .. }) in workspaces.iter().enumerate() {
        // A pattern covers its own directory too.
        let group = if groups.contains_key(directory) { directory.clone() } else { group_of(directory) };
        groups.entry(group).or_default().push(index);
    }
    groups.retain(|_, members| !members.is_empty());
    let labels = Vec::from_iter(groups.keys().map(|directory| label_of(directory, own_name)));
    let (mut selectors, mut renamed) = (Vec::<Selector>::new(), HashMap::new());
    let mut taken: BTreeSet<String> =
        workspaces.iter().map(|workspace| workspace.name.to_lowercase()).collect();
    for (directory, members) in &groups {
        let pattern = |path: &Path| format!("{}**", PathPatterns::escape(&path.join("").to_string_lossy()));
        let nested = groups.keys().filter(|other| *other != directory && other.starts_with(directory));
        let patterns =
            [pattern(directory)].into_iter().chain(nested.map(|other| format!("!{}", pattern(other))));
        let Ok(patterns) = PathPatterns::new(patterns.collect()) else {
            notes.check(directory, uncovered("it has too many groups of directories"));
            continue;
        };
        let selector = Selector { label: label_of(directory, own_name), patterns };
        let is_all_tofu = members.iter().all(|&index| workspaces[index].engine == Some(Engine::Tofu));
        // An explicit block takes its whole directory.
        let is_reserved = |one: &Workspace| {
            let name = selector.name_for(&id_of(one));
            labels
                .iter()
                .any(|other| other.len() > selector.label.len() && name.starts_with(&format!("{other}-")))
        };
        let is_generated = |one: &Workspace| is_expressible(one, is_all_tofu) && !is_reserved(one);
        let fits = |own: &&[usize]| own.iter().all(|&index| is_generated(&workspaces[index]));
        for one in members.iter().map(|&index| &workspaces[index]).filter(|one| one.is_in_submodule) {
            notes
                .check(&one.directory, "`discover` does not search submodules, so it has a block of its own");
        }
        let by_directory = members.chunk_by(|&a, &b| workspaces[a].directory == workspaces[b].directory);
        let members: Vec<usize> = by_directory.filter(fits).flatten().copied().collect();
        let names: Vec<_> =
            members.iter().map(|&index| selector.name_for(&id_of(&workspaces[index]))).collect();
        let mut remaining = taken.clone();
        for &index in &members {
            remaining.remove(&workspaces[index].name.to_lowercase());
        }
        let reason = if members.is_empty() {
            Some("each of its directories needs a block of its own")
        } else if directory.as_os_str().is_empty() && members.len() < MIN_AT_TOP {
            Some("`discover` would add a prefix to the names of so few directories")
        } else if selectors.iter().any(|other| other.label.eq_ignore_ascii_case(&selector.label))
            || !names.iter().all(|name| remaining.insert(name.to_lowercase()))
        {
            Some("`discover` would give two workspaces the same name")
        } else {
            None
        };
        if let Some(reason) = reason {
            notes.check(directory, uncovered(reason));
            continue;
        }
        for (index, name) in members.into_iter().zip(names) {
            workspaces[index].discovered_by = Some(selector.label.clone());
            renamed.insert(std::mem::replace(&mut workspaces[index].name, name.clone()), name);
        }
        taken = remaining;
        selectors.push(selector);
    }
    let rename = |name: String| renamed.get(&name).cloned().unwrap_or(name);
    for workspace in workspaces {
        workspace.depends_on = std::mem::take(&mut workspace.depends_on).into_iter().map(rename).collect();
        for names in [&mut workspace.unit_dependencies, &mut workspace.remote_state_consumers] {
            *names = std::mem::take(names).into_iter().map(rename).collect();
        }
    }
    selectors
}

/// The identity that the daemon gives to a workspace whose directory has no other with the same suffix.
pub(crate) fn id_of(workspace: &Workspace) -> RootId {
    RootId {
        directory: workspace.directory.to_string_lossy().into_owned(),
        environment: workspace.suffix.clone().unwrap_or_default(),
    }
}

/// Each stage usually has its own credentials, and so needs its own block. Otherwise the top directory is the group.
fn group_of(directory: &Path) -> PathBuf {
    let parents: Vec<_> = directory.ancestors().skip(1).filter(|path| !path.as_os_str().is_empty()).collect();
    let is_boundary = |path: &&&Path| {
        is_stage(file_name(path)) || file_name(path).len() > MAX_SEGMENT && file_name(path).contains('.')
    };
    parents.iter().rev().find(is_boundary).or(parents.last()).map(PathBuf::from).unwrap_or_default()
}

fn label_of(directory: &Path, own_name: &str) -> String {
    let short = |name: &'_ str| {
        if name.len() > MAX_SEGMENT { name.split('.').next().unwrap_or_default() } else { name }.to_owned()
    };
    let segments: Vec<_> = directory.iter().map(|name| short(&name.to_string_lossy())).collect();
    name_of(&format!("{:.50}", segments.join("-")), &format!("{own_name:.50}"))
}

/// Whether a block with `discover` would give the workspace all its settings, and needs no migration of its state.
fn is_expressible(workspace: &Workspace, block_has_engine: bool) -> bool {
    let is_named =
        workspace.has_fixed_name || workspace.order.as_ref().is_some_and(|order| order.name.is_some());
    !is_named
        && !workspace.is_in_submodule
        && matches!(workspace.state, State::Unknown | State::Backend(_))
        && workspace.ignored_settings().is_empty()
        && workspace.branch.is_none()
        && workspace.remote_state_consumers.is_empty()
        && (block_has_engine || !workspace.is_engine_assumed || workspace.engine != Some(Engine::Tofu))
}
