//! Merges a working tree into the followed branches, and selects the workspaces that plan it.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use engine::repositories::{Error, Watch};
use engine::{Refusal, WatcherPort};
use store::{PlannedMerge, Workspace};
use watcher_rules::discovery::Proposal;

use super::usage::Usage;
use super::visible::Visible;
use crate::discover::{self, Candidate};
use crate::trees::Trees;
use crate::triggers::Diffs;
use crate::unmerged::Merged;

/// Which workspaces plan a working tree.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Selection {
    /// Those that a pull request with its content would affect.
    Affected,
    /// Those that follow the branch of such a pull request, even if it does not affect them.
    All,
    /// Those with one of these names or patterns, even if it does not affect them.
    Named(Vec<String>),
}

impl Selection {
    fn includes(&self, name: &str) -> bool {
        match self {
            Self::Affected | Self::All => true,
            Self::Named(patterns) => patterns.iter().any(|pattern| text::matches_wildcard(pattern, name)),
        }
    }
}

/// A selected workspace that gets no plan.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Skipped {
    /// Its name.
    pub workspace: String,
    /// Why.
    pub reason: String,
    /// Whether its plan was refused, as opposed to left out.
    pub is_error: bool,
}

/// A workspace that is to plan a merge.
pub(super) struct Chosen<'v> {
    pub(super) workspace: &'v Workspace,
    pub(super) merge: PlannedMerge,
    pub(super) proposal: Option<Proposal>,
    pub(super) directory: String,
    pub(super) reason: String,
}

/// What a working tree means for the workspaces of one repository.
#[derive(Default)]
pub(super) struct Selected<'v> {
    pub(super) chosen: Vec<Chosen<'v>>,
    pub(super) skipped: Vec<Skipped>,
    pub(super) notes: Vec<String>,
    pub(super) changed: BTreeSet<String>,
}

/// A branch, with its tip and the workspaces that follow it.
struct Target<'v> {
    branch: String,
    base: String,
    followers: Vec<(&'v Watch, &'v Workspace)>,
}

/// `head` is the commit that has the working tree, which is on the branch `own`.
pub(super) async fn select<'v>(
    context: &WatcherPort,
    visible: &'v Visible<'_>,
    head: &str,
    own: Option<&str>,
    selection: &Selection,
    usage: Option<&Usage>,
) -> Result<Selected<'v>, Refusal> {
    let refs = visible.repository.live.refs().unwrap_or_default();
    let is_named = matches!(selection, Selection::Named(_));
    let mut selected = Selected::default();
    let mut targets = BTreeMap::new();
    for (watch, workspace) in visible.workspaces.iter().filter(|(watch, _)| selection.includes(&watch.name)) {
        match refs.resolve(&watch.reference).filter(|tip| tip.name.branch().is_some()) {
            Some(tip) => {
                let branch = tip.name.as_str().to_owned();
                let new = || Target { branch: branch.clone(), base: tip.sha, followers: Vec::new() };
                targets.entry(branch.clone()).or_insert_with(new).followers.push((*watch, workspace));
            }
            None if *selection != Selection::Affected => selected.skipped.push(Skipped {
                workspace: workspace.name.clone(),
                reason: format!("it follows {}, which is not a branch", watch.reference),
                is_error: is_named,
            }),
            None => {}
        }
    }
    let mut targets = Vec::from_iter(targets.into_values());
    if !is_named && targets.len() > 1 {
        let others = keep_nearest(visible, head, own, &mut targets).await.map_err(Error::from)?;
        selected.notes.extend((!others.is_empty()).then(|| {
            let others = text::some_listed(&others, 5, "or");
            format!("the workspaces that follow {others} are planned only if you name them")
        }));
    }
    for target in targets {
        Box::pin(add_target(context, visible, head, target, selection, usage, &mut selected)).await?;
    }
    Ok(selected)
}

/// A pull request has one target. Keeps the branches that the work may have started from, and returns the others.
async fn keep_nearest(
    visible: &Visible<'_>,
    head: &str,
    own: Option<&str>,
    targets: &mut Vec<Target<'_>>,
) -> Result<Vec<String>, git_mirror::Error> {
    let mirror = &visible.repository.live.mirror;
    let mut distances = BTreeMap::new();
    for Target { branch, base, .. } in &*targets {
        // How far a branch has moved on says nothing: a clone can be behind.
        distances.insert(branch.clone(), (own != Some(branch), mirror.distance(base, head).await?));
    }
    let least = distances.values().min();
    let others = targets.extract_if(.., |target| distances.get(&target.branch) != least);
    Ok(others.map(|target| target.branch).collect())
}

async fn add_target<'v>(
    context: &WatcherPort,
    visible: &Visible<'_>,
    head: &str,
    Target { branch, base, followers }: Target<'v>,
    selection: &Selection,
    usage: Option<&Usage>,
    selected: &mut Selected<'v>,
) -> Result<(), Error> {
    let repository = visible.repository;
    let commit = repository.live.mirror.merge(&base, head).await?.ok_or_else(|| {
        Error::Other(format!(
            "your edits conflict with the branch {branch}; fetch it, and merge or rebase first"
        ))
    })?;
    selected.changed.extend(repository.live.mirror.changed_paths(&base, &commit).await?);
    let mut trees = Trees::default();
    let candidate = Candidate { branch: &branch, provenance: None };
    let roots =
        Box::pin(discover::propose(context, repository, candidate, (&base, &commit), &mut trees)).await?;
    let roots =
        roots.ok_or_else(|| Error::Other(format!("the branch {branch} has just moved; try again")))?;
    let notes =
        roots.errors.iter().chain(&roots.warnings).map(|note| format!("{}: {}", note.directory, note.text));
    selected.notes.extend(notes.filter(|note| visible.may_tell(note)));
    let mut diffs = Diffs::new(repository, trees);
    let mut unused = HashSet::new();
    if let Some(usage) = usage {
        let directories = followers
            .iter()
            .filter_map(|(watch, workspace)| Some((workspace.id, watch.root.as_ref()?.directory.as_str())));
        unused = usage.unused_among(&*repository.live.mirror, &commit, directories.collect()).await?;
    }
    for (watch, workspace) in followers {
        let proposal = roots.workspaces.get(&watch.name);
        let Some(merged) = Merged::of(repository, watch, proposal) else {
            let reason = "your edits remove it, without a destroy run".to_owned();
            selected.skipped.push(Skipped { workspace: workspace.name.clone(), reason, is_error: false });
            continue;
        };
        let reason = merged.reason_to_plan(&mut diffs, Some(&base), &commit).await?;
        let otherwise = match selection {
            _ if unused.contains(&workspace.id) => None,
            Selection::Affected => None,
            Selection::All => Some("the upgrade may affect it"),
            Selection::Named(_) => Some("you named it"),
        };
        if let Some(reason) = reason.or(otherwise.map(str::to_owned)) {
            selected.chosen.push(Chosen {
                workspace,
                merge: PlannedMerge {
                    base: base.clone(),
                    commit: commit.clone(),
                    is_on_branch: false,
                    is_approved: false,
                },
                proposal: proposal.cloned(),
                directory: merged.watch.root.as_ref().map(|root| root.directory.clone()).unwrap_or_default(),
                reason,
            });
        }
        tokio::task::coop::consume_budget().await;
    }
    Ok(())
}
