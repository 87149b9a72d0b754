//! What pull requests do to discovered workspaces. A root that only pull requests have gets a proposed workspace.

use std::collections::{BTreeSet, HashSet};
use std::sync::Arc;

use change_impact::is_code;
use config::{DiscoverBlock, Discovered, Known, Presence, Scan};
use engine::repositories::{Error, Repository};
use engine::{DerivedChange, SyncError, WatcherPort};
use jiff::SignedDuration;
use lifecycle::id::OrganizationId;
use vcs_types::{GitName, Tip};
use watcher_rules::discovery::{Note, Proposal, Proposals, Scanned};
use watcher_rules::{Provenance, PullRequest};

use super::facts::{Outcome, Search};
use super::teardown;
use crate::trees::{Trees, tip_of};

/// The maximum number of workspaces that one pull request may add.
const MAX_ADDED: usize = 500;
/// A forge can report a merge before git shows it.
const MERGE_AWAITED: SignedDuration = SignedDuration::from_mins(10);

/// Unmerged code, as discovery sees it.
#[derive(Clone, Copy)]
pub(crate) struct Candidate<'a> {
    /// Its target branch.
    pub(crate) branch: &'a str,
    /// Set for a pull request. No other code gets new workspaces, because nothing would withdraw them.
    pub(crate) provenance: Option<Provenance<'a>>,
}

/// Searches the commit `merge`, which merges a candidate into `base`, and creates the workspaces that it adds. Returns
/// `None` if the branch has moved on, because the known workspaces may then be those of a later commit.
pub(crate) async fn propose(
    context: &WatcherPort,
    repository: &Repository,
    candidate: Candidate<'_>,
    (base, merge): (&str, &str),
    trees: &mut Trees,
) -> Result<Option<Proposals>, Error> {
    let refs = repository.live.refs().unwrap_or_default();
    let follows_base = |block: &&DiscoverBlock| {
        tip_of(block, &refs).is_some_and(|(tip, _)| tip.name.branch() == Some(candidate.branch))
    };
    let blocks: Vec<_> = repository.blocks.iter().filter(follows_base).collect();
    let paths = match repository.live.mirror.changed_paths(base, merge).await {
        Err(git_mirror::Error::TooLarge) => BTreeSet::new(),
        paths => paths?,
    };
    let mut found = Proposer::new(context, repository, candidate, &paths);
    if blocks.is_empty() && found.unowned().is_empty() {
        return Ok(Some(found.proposals));
    }
    let before = Tip { name: GitName::Branch(candidate.branch.to_owned()), sha: base.to_owned() };
    let mut scan = None;
    for block in &blocks {
        let _guard = context.repositories().discovering.lock().await;
        if repository.live.refs().is_none_or(|now| now.branches.get(candidate.branch) != Some(&before.sha)) {
            return Ok(None);
        }
        match Box::pin(found.search(block, before.clone(), merge, trees)).await? {
            Ok(searched) => scan = Some(searched),
            Err(text) => {
                found.proposals.errors.push(Note { directory: ".".to_owned(), text });
                return Ok(Some(found.proposals));
            }
        }
    }
    if scan.is_none() {
        scan = trees.scan(repository, merge, candidate.branch, Known::default()).await?.ok();
    }
    let Some(scan) = scan else { return Ok(Some(found.proposals)) };
    let is_decided = |directory: &str| {
        blocks.iter().any(|block| block.selector.patterns.selects_directory(directory).is_some())
    };
    let mut uncovered = found.unowned();
    uncovered.retain(|directory| !is_decided(directory) && !scan.roots_in(directory).is_empty());
    if !uncovered.is_empty() {
        let changes = repository.live.mirror.moved_files(base, merge).await?;
        let added: HashSet<_> =
            changes.iter().filter_map(|change| Some(change.new.as_ref()?.path.as_str())).collect();
        let tree = trees.of(repository, merge).await?;
        for directory in uncovered {
            let mut files = tree
                .files_below(&directory)
                .into_iter()
                .filter(|file| is_code(file) && parent(file) == directory);
            if files.all(|file| added.contains(file)) {
                let text = "this new root module has no workspace, so nothing plans or applies it".to_owned();
                found.proposals.warnings.push(Note { directory, text });
            }
        }
    }
    Ok(Some(found.proposals))
}

fn parent(path: &str) -> &str {
    path.rsplit_once('/').map_or("", |(directory, _)| directory)
}

struct Proposer<'a> {
    context: &'a WatcherPort,
    repository: &'a Repository,
    candidate: Candidate<'a>,
    /// The files that the merge changes.
    paths: &'a BTreeSet<String>,
    proposals: Proposals,
}

impl<'a> Proposer<'a> {
    fn new(
        context: &'a WatcherPort,
        repository: &'a Repository,
        candidate: Candidate<'a>,
        paths: &'a BTreeSet<String>,
    ) -> Self {
        Self { context, repository, candidate, paths, proposals: Proposals::default() }
    }

    /// The directories with changed code that no workspace has.
    fn unowned(&self) -> BTreeSet<String> {
        let config = self.context.config();
        let watched = self
            .repository
            .watches
            .values()
            .filter_map(|watch| Some(watch.root.as_ref()?.directory.as_str()));
        let owned: HashSet<_> =
            config.workspaces.values().map(|one| one.working_directory.as_str()).chain(watched).collect();
        let changed = self.paths.iter().filter(|path| is_code(path)).map(|path| parent(path));
        changed.filter(|directory| !owned.contains(directory)).map(str::to_owned).collect()
    }

    /// Whether the pull request changes a file of the directory, or one that declares it. Other problems are the branch's own.
    fn touches(&self, directory: &str) -> bool {
        let start = directory.split("/.terragrunt-stack").next().unwrap_or(directory);
        let prefix = if start.is_empty() { String::new() } else { format!("{start}/") };
        // A submodule is one path.
        self.paths.contains(start)
            || self.paths.range(prefix.clone()..).next().is_some_and(|path| path.starts_with(&prefix))
    }

    /// The caller holds the lock for discovery.
    async fn search(
        &mut self,
        block: &DiscoverBlock,
        before: Tip,
        merge: &str,
        trees: &mut Trees,
    ) -> Result<Result<Arc<Scan>, String>, Error> {
        let Self { context, repository, candidate, .. } = *self;
        let (config, derived, label) =
            (context.config(), context.settings().derived(), &block.selector.label);
        let (before, branch) = (Some(before), candidate.branch);
        let search = Search { context, repository, config: &config, block, before, commit: merge, branch };
        let Outcome { scan, resolution, .. } = match search.resolve(&derived, trees).await? {
            Ok(outcome) => outcome,
            Err(why) => return Ok(Err(why)),
        };
        let settings = block.template.vcs.as_ref().and_then(|vcs| vcs.pull_requests.as_ref());
        let known = |name: &str| derived.workspaces.get(label).and_then(|all| all.get(name));
        let on_branch = repository
            .live
            .searched
            .borrow()
            .get(label)
            .map(|last| last.conflicts.clone())
            .unwrap_or_default();
        let conflicts = resolution
            .conflicts
            .into_iter()
            .filter(|(directory, note)| self.touches(directory) || !on_branch.contains(note));
        let mut errors: Vec<_> = conflicts.map(|(_, note)| note).collect();
        let ignored = scan
            .ignored
            .iter()
            .filter(|(directory, _)| block.selector.covers(directory) && self.touches(directory));
        let mut warnings: Vec<_> = ignored
            .map(|(directory, text)| Note { directory: directory.clone(), text: text.clone() })
            .collect();
        // No workspace could plan what such a move edits.
        let undecided = if settings.is_some() { &mut errors } else { &mut warnings };
        undecided.extend(resolution.undecided.into_iter().filter(|note| !on_branch.contains(note)));
        warnings.extend(resolution.unused_modules.into_iter().filter(|note| self.touches(&note.directory)));
        let adding = candidate.provenance.zip(settings);
        let mut added = Vec::new();
        for one in resolution.changed {
            let note = |text: String| Note { directory: one.root.id.to_string(), text };
            let (name, was) = (&one.name, known(&one.name).map(|old| &old.presence));
            if was == Some(&Presence::Present) && one.presence != Presence::Present {
                let dependents =
                    config.sole_dependents(name).filter(|other| !self.touches(&other.working_directory));
                let names = Vec::from_iter(dependents.map(|other| other.name.clone()));
                warnings.extend((!names.is_empty()).then(|| {
                    let names = text::listed(&names, "and");
                    note(format!(
                        "the runs of {names:.200} will wait until `depends_on` no longer needs {name}"
                    ))
                }));
            }
            let proposal = match (was, &one.presence) {
                (Some(Presence::Present), Presence::Present) => {
                    let old = known(name).map(|old| &old.root.id).filter(|old| **old != one.root.id);
                    warnings.extend(
                        old.map(|old| {
                            note(format!("the merge moves {name} here from {old}, with its state"))
                        }),
                    );
                    Proposal::Changed(one.root.clone())
                }
                (_, Presence::Deleted) if teardown::may_destroy(&config, name) => {
                    let then = if teardown::starts_runs(block) {
                        "queues a destroy run that waits for confirmation"
                    } else {
                        "leaves its resources in place until you start a destroy run"
                    };
                    let advice =
                        resolution.replaced.get(name).map(|new| format!("; {}", teardown::if_moved(new)));
                    warnings.push(note(format!(
                        "the merge removes {name}, and {then}{}",
                        advice.unwrap_or_default()
                    )));
                    Proposal::Deleted
                }
                (_, Presence::Deleted | Presence::Held(_) | Presence::Left) => {
                    warnings
                        .push(note(format!("the merge removes {name}, and leaves its resources in place")));
                    Proposal::Dropped
                }
                _ if adding.is_some() && repository.retired.values().any(|watch| watch.name == *name) => {
                    Proposal::Added(one.root.clone())
                }
                (None | Some(Presence::Proposed), _) if one.renamed_from.is_none() && adding.is_some() => {
                    if adding.is_some_and(|(origin, settings)| origin.hold(settings, false).is_some()) {
                        errors.push(note("an untrusted pull request gets no new workspace; push its commits to a trusted branch".to_owned()));
                    } else {
                        added.push(Discovered { presence: Presence::Proposed, before: None, ..one });
                    }
                    continue;
                }
                _ => {
                    // The name can be that of a block whose workspaces the author of a working tree may not read.
                    let new = if candidate.provenance.is_some() {
                        format!("the workspace {name}")
                    } else {
                        "a workspace".to_owned()
                    };
                    warnings.push(note(format!("it becomes {new} with the merge, and is planned then")));
                    continue;
                }
            };
            self.proposals.workspaces.insert(one.name, proposal);
        }
        if added.len() > MAX_ADDED {
            errors.push(Note {
                directory: ".".to_owned(),
                text: format!("a pull request may add at most {MAX_ADDED} workspaces; split it"),
            });
            added.clear();
        }
        let changed = added
            .iter()
            .filter(|one| !config.workspaces.contains_key(&one.name))
            .map(|one| (label.clone(), one.clone()))
            .collect();
        let author = self.candidate.provenance.map(|origin| origin.author);
        let cause = [("pull-request-author".to_owned(), author.into())].into();
        let omitted = match context
            .settings()
            .change_derived(DerivedChange { changed, cause, ..DerivedChange::default() })
            .await
        {
            Ok(omitted) => omitted.names,
            Err(SyncError::Store(error)) => return Err(error.into()),
            Err(SyncError::Conflicts(_)) => added.iter().map(|one| one.name.clone()).collect(),
        };
        for Discovered { name, root, .. } in added {
            if omitted.contains(&name) {
                errors.push(Note {
                    directory: root.id.to_string(),
                    text: format!("the block {label} is invalid for this directory"),
                });
            } else {
                self.proposals.workspaces.insert(name, Proposal::Added(root));
            }
        }
        self.proposals.errors.extend(errors);
        self.proposals.warnings.extend(warnings);
        Ok(Ok(scan))
    }
}

/// Removes the proposed workspaces that none of these pull requests needs. One that has resources counts as deleted.
pub(crate) async fn withdraw(
    context: &WatcherPort,
    repository: &Repository,
    records: &[PullRequest],
) -> Result<(), Error> {
    if repository.blocks.is_empty() {
        return Ok(());
    }
    let is_needed = |record: &&PullRequest| {
        record.closed.as_ref().is_none_or(|closed| {
            closed.merged_as.is_some() && context.now().duration_since(closed.at) < MERGE_AWAITED
        })
    };
    let needed: HashSet<_> =
        records.iter().filter(is_needed).flat_map(|record| record.roots.workspaces.keys()).collect();
    let _guard = context.repositories().discovering.lock().await;
    let (derived, store, mut change) =
        (context.settings().derived(), context.store(), DerivedChange::default());
    for block in &repository.blocks {
        let label = &block.selector.label;
        let all = derived.workspaces.get(label).into_iter().flat_map(|all| all.values());
        for one in Vec::from_iter(
            all.filter(|one| one.presence == Presence::Proposed && !needed.contains(&one.name)),
        ) {
            // The stored workspace is then another block's, and so is its state.
            if context.config().workspaces.get(&one.name).is_some_and(|block| !block.is_proposed()) {
                change.withdrawn.push((label.clone(), one.clone()));
                continue;
            }
            let ids = Vec::from_iter(
                store
                    .workspace_named(OrganizationId::CONFIG_FILE, &one.name)
                    .await?
                    .map(|workspace| workspace.id),
            );
            let was_applied = |standing: &store::Standing| {
                standing.state.is_some() || standing.baseline.rollout.last_apply.is_some()
            };
            let tip = repository.live.refs().and_then(|refs| tip_of(block, &refs));
            match (store.baselines(&ids).await?.values().any(was_applied), tip) {
                (true, Some((tip, url))) => {
                    let deleted = Discovered { presence: Presence::Deleted, ..one.clone() };
                    change.progress.extend(
                        teardown::prepare(
                            context,
                            block,
                            &deleted,
                            Some(&one.presence),
                            None,
                            &Scanned { url, tip },
                        )
                        .await?,
                    );
                    change.changed.push((label.clone(), deleted));
                }
                (true, None) => {}
                (false, _) => change.withdrawn.push((label.clone(), one.clone())),
            }
        }
    }
    context.settings().change_derived(change).await.map(drop).map_err(|error| Error::Other(error.to_string()))
}
