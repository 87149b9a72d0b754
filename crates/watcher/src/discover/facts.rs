//! Compares a block with a commit, and collects the facts if roots were added or removed.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use change_impact::Moves;
use config::{Config, Derived, DiscoverBlock, Discovered, Known, Presence, Root, RootId, Scan, Source};
use engine::WatcherPort;
use engine::repositories::{Error, Repository};
use lifecycle::id::OrganizationId;
use store::{Origin, Settings};
use vcs_types::Tip;
use watcher_rules::discovery::{Comparison, Existing, Facts, KnownModules, Resolution, owner};

use crate::trees::Trees;

/// A block, and the commit that it is compared with.
pub(super) struct Search<'a> {
    pub(super) context: &'a WatcherPort,
    pub(super) repository: &'a Repository,
    /// The expanded configuration that has the block.
    pub(super) config: &'a Config,
    pub(super) block: &'a DiscoverBlock,
    pub(super) before: Option<Tip>,
    pub(super) commit: &'a str,
    pub(super) branch: &'a str,
}

/// What a commit means for a block.
pub(super) struct Outcome {
    pub(super) scan: Arc<Scan>,
    pub(super) resolution: Resolution,
    /// The block's modules after the commit, if they have changed.
    pub(super) modules: Option<KnownModules>,
}

impl Search<'_> {
    /// The inner error says why the commit itself does not allow finding its roots.
    pub(super) async fn resolve(
        &self,
        derived: &Derived,
        trees: &mut Trees,
    ) -> Result<Result<Outcome, String>, Error> {
        let mut own = derived.workspaces.get(&self.block.selector.label).cloned().unwrap_or_default();
        let explicit = self.config.explicit_directories(self.block);
        let (mut facts, mut moved, mut inherited) = (None, BTreeMap::new(), Vec::<Root>::new());
        let exchanged = self.exchanged(&own).await?;
        // Another workspace may have taken a proposed one's name.
        own.retain(|name, one| one.presence != Presence::Proposed || !self.is_taken(name));
        let stored =
            self.context.store().tracked::<KnownModules>(owner(&self.block.selector.label)).await?.pop();
        let mut modules = match stored.clone() {
            Some(modules) => modules,
            None => self.modules_before(&own, trees).await?,
        };
        loop {
            let mut known: Known = self.related(derived).chain(own.values()).collect();
            known.former.extend(inherited.iter().map(|root| (root.id.clone(), root.clone())));
            let scan = match trees.scan(self.repository, self.commit, self.branch, known).await? {
                Ok(scan) => scan,
                Err(why) => return Ok(Err(why)),
            };
            Box::pin(self.follow_modules(&mut modules, &scan)).await?;
            let comparison = Comparison::new(self.block, &explicit, &own, &scan).apart_from(&modules);
            if facts.is_none() && (comparison.needs_facts() || !exchanged.is_empty()) {
                let found = Box::pin(self.facts(derived, &scan)).await?;
                let facts = facts.insert(Facts { exchanged: exchanged.clone(), ..found });
                moved.extend(comparison.moved(facts).into_iter().map(|one| (one.name.clone(), one)));
                inherited = comparison.inherited(facts);
                if !moved.is_empty() || !inherited.is_empty() {
                    own.extend(moved.clone());
                    continue;
                }
            }
            let mut resolution = comparison.resolve(&facts.unwrap_or_default());
            moved.extend(resolution.changed.into_iter().map(|one| (one.name.clone(), one)));
            resolution.changed = moved.into_values().collect();
            let modules = Some(modules.after(&scan, &self.block.selector))
                .filter(|after| Some(after) != stored.as_ref());
            return Ok(Ok(Outcome { scan, resolution, modules }));
        }
    }

    fn is_taken(&self, name: &str) -> bool {
        let mut others = self.config.workspaces.values().filter(|other| !other.is_proposed());
        others.any(|other| other.name.eq_ignore_ascii_case(name))
    }

    /// The commit that was adopted last, if it is another one and the mirror still has it.
    async fn earlier_commit(&self) -> Result<Option<&str>, Error> {
        let Some(before) = self.before.as_ref().filter(|before| before.sha != self.commit) else {
            return Ok(None);
        };
        Ok(self.repository.live.mirror.has_commit(&before.sha).await?.then_some(&before.sha))
    }

    /// The modules of the commit that was adopted last, which earlier releases did not record.
    async fn modules_before(
        &self,
        own: &BTreeMap<String, Discovered>,
        trees: &mut Trees,
    ) -> Result<KnownModules, Error> {
        let Some(commit) = self.earlier_commit().await? else { return Ok(KnownModules::default()) };
        let scan = trees.scan(self.repository, commit, self.branch, own.values().collect()).await?;
        Ok(scan.map(|scan| KnownModules::default().after(&scan, &self.block.selector)).unwrap_or_default())
    }

    /// Adds the directories to which modules have moved.
    async fn follow_modules(&self, modules: &mut KnownModules, scan: &Scan) -> Result<(), Error> {
        let gone = modules
            .paths
            .iter()
            .filter(|path| !scan.directories.contains(*path) && !scan.modules.contains(*path));
        let gone = BTreeSet::from_iter(gone.map(String::as_str));
        let new = scan.roots.iter().filter(|root| !scan.known.live.contains_key(&root.id));
        let new = BTreeSet::from_iter(
            new.map(|root| root.id.directory.as_str()).filter(|it| scan.unproven.contains(*it)),
        );
        if !gone.is_empty()
            && !new.is_empty()
            && let Some(before) = self.earlier_commit().await?
        {
            let moves = Moves::find(
                &self.repository.live.mirror.moved_files(before, self.commit).await?,
                &gone,
                &new,
            );
            modules.paths.extend(moves.certain.into_values().chain(moves.possible.into_values().flatten()));
        }
        Ok(())
    }

    /// The new place of each root that has exchanged places with another.
    async fn exchanged(&self, own: &BTreeMap<String, Discovered>) -> Result<BTreeMap<String, String>, Error> {
        let present = own.values().filter(|one| one.presence == Presence::Present);
        let roots = BTreeSet::from_iter(present.map(|one| one.root.id.directory.as_str()));
        let before = self.before.as_ref().filter(|before| before.sha != self.commit && roots.len() > 1);
        let (Some(before), mirror) = (before, &self.repository.live.mirror) else {
            return Ok(BTreeMap::new());
        };
        match mirror.changed_directories(&before.sha, self.commit).await {
            Ok(changes) => Ok(change_impact::exchanged(&changes, &roots)),
            Err(git_mirror::Error::TooLarge) => Ok(BTreeMap::new()),
            Err(_) if !mirror.has_commit(&before.sha).await? => Ok(BTreeMap::new()),
            Err(error) => Err(error.into()),
        }
    }

    /// The workspaces of the other blocks with the same source.
    fn related<'d>(&self, derived: &'d Derived) -> impl Iterator<Item = &'d Discovered> {
        let related = self.config.discover.values().filter(|other| {
            other.selector.label != self.block.selector.label
                && config::has_same_source(&other.template, &self.block.template)
        });
        related.filter_map(|other| derived.workspaces.get(&other.selector.label)).flat_map(BTreeMap::values)
    }

    async fn facts(&self, derived: &Derived, scan: &Scan) -> Result<Facts, Error> {
        let label = &self.block.selector.label;
        let mut facts = Facts {
            before: self.before.clone(),
            other_labels: self.config.discover.keys().filter(|other| *other != label).cloned().collect(),
            others: self.related(derived).cloned().collect(),
            ..Facts::default()
        };
        let old: BTreeSet<&str> = scan.known.live.keys().map(|id| id.directory.as_str()).collect();
        let new: BTreeSet<&str> = scan.roots.iter().map(|root| root.id.directory.as_str()).collect();
        let (removed, added, mirror) = (&old - &new, &new - &old, &self.repository.live.mirror);
        if let Some(before) = self.before.as_ref().filter(|_| !removed.is_empty() && !added.is_empty()) {
            facts.moves = match mirror.has_commit(&before.sha).await? {
                true => Moves::find(&mirror.moved_files(&before.sha, self.commit).await?, &removed, &added),
                // Without the old commit, any new root may be any removed one.
                false => {
                    let all: BTreeSet<String> = added.iter().map(|&directory| directory.to_owned()).collect();
                    Moves {
                        possible: removed.iter().map(|&old| (old.to_owned(), all.clone())).collect(),
                        ..Moves::default()
                    }
                }
            };
        }
        for existing in self.existing().await? {
            facts.workspaces.insert(existing.name.to_lowercase(), existing);
        }
        Ok(facts)
    }

    /// The workspaces that have a name, with the live ones last.
    async fn existing(&self) -> Result<Vec<Existing>, store::Error> {
        let store = self.context.store();
        let mut all = store.workspaces().await?;
        all.retain(|one| {
            one.organization == OrganizationId::CONFIG_FILE
                && (one.origin == Origin::ConfigFile || one.removed_at.is_none())
        });
        all.sort_by_key(|one| one.removed_at.is_none());
        let standings = store.baselines(&Vec::from_iter(all.iter().map(|one| one.id))).await?;
        let mut found = Vec::new();
        for one in &all {
            let has_resources =
                one.orphaned.is_some() || standings.get(&one.id).is_some_and(store::Standing::has_resources);
            let is_removed =
                one.origin == Origin::ConfigFile && !self.config.workspaces.contains_key(&one.name);
            let mut existing =
                Existing { name: one.name.clone(), is_removed, has_resources, ..Existing::default() };
            if is_removed
                && has_resources
                && let Some(settings) = self.context.settings().of_last_run(one).await?
            {
                existing.is_foreign = !self.is_of_repository(&settings);
                existing.last_used = Some(Root {
                    id: RootId { directory: settings.working_directory, environment: String::new() },
                    var_files: settings.command_options.var_files,
                    backend_config_files: settings.command_options.backend_config_files,
                    terraform_workspace: settings.command_options.terraform_workspace,
                    ..Root::default()
                });
            }
            found.push(existing);
        }
        Ok(found)
    }

    /// Whether settings have the block's repository and ref.
    fn is_of_repository(&self, settings: &Settings) -> bool {
        let (Some(store::Source::Git { url, reference }), Some(Source::Git(own))) =
            (&settings.source, &self.block.template.source)
        else {
            return false;
        };
        let plain = |url: &str| {
            let url = config::local_repository(url).unwrap_or_else(|| text::url::without_login(url));
            url.trim_end_matches('/').trim_end_matches(".git").to_owned()
        };
        let resolve = |reference| self.repository.live.refs()?.resolve(reference).map(|tip| tip.name);
        plain(url) == plain(&own.url)
            && (*reference == own.reference
                || resolve(reference).is_some_and(|name| Some(name) == resolve(&own.reference)))
    }
}
