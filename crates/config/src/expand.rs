//! Adds what repositories determine to a configuration: discovered workspaces, and the order of Terragrunt units.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use indexmap::IndexMap;
use vcs_types::PathPatterns;

use crate::context::Wanted;
use crate::discover::{Discovered, Presence, Root, RootId};
use crate::git::local_repository;
use crate::identities::UserConfig;
use crate::load::evaluate_again;
use crate::model::{Config, DiscoverBlock, Discovery, Source, WorkspaceConfig};

/// What was last read from repositories and the identity provider.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Derived {
    /// The workspaces of each block with `discover`, by label and name.
    pub workspaces: BTreeMap<String, BTreeMap<String, Discovered>>,
    /// The directories of each Terragrunt workspace's dependencies, by its name.
    pub units: BTreeMap<String, Vec<String>>,
    /// The users that single sign-on created: each one's issuer and subject, by name.
    pub users: BTreeMap<String, (String, String)>,
}

/// A configuration with its discovered workspaces.
pub struct Expanded {
    /// The configuration.
    pub config: Config,
    /// The workspaces that were omitted, because their block is invalid for them.
    pub invalid: BTreeSet<String>,
    /// Those of them that the branch has, or had. A pull request must not keep a configuration from being loaded.
    pub lost: BTreeSet<String>,
    /// The first error among the omitted ones.
    pub error: String,
}

impl Config {
    /// The workspaces that the files define, without discovered ones.
    pub fn explicit_workspaces(&self) -> impl Iterator<Item = &WorkspaceConfig> {
        self.workspaces.values().filter(|workspace| workspace.discovery.is_none())
    }

    /// All workspaces, and the template of each block with `discover`.
    pub fn workspaces_and_templates(&self) -> impl Iterator<Item = &WorkspaceConfig> {
        self.workspaces.values().chain(self.discover.values().map(|block| &block.template))
    }

    /// The block of a workspace, or what its template still supplies after its directory was deleted.
    pub fn block_of(&self, name: &str) -> Option<&WorkspaceConfig> {
        self.workspaces.get(name).or_else(|| self.retired.get(name))
    }

    /// The directories of a block's repository that have a block of their own, which takes precedence.
    pub fn explicit_directories(&self, block: &DiscoverBlock) -> BTreeSet<&str> {
        let own = self.explicit_workspaces().filter(|other| has_same_source(other, &block.template));
        own.map(|other| other.working_directory.as_str()).collect()
    }

    /// Whether [`Self::expand`] may change the configuration.
    pub fn depends_on(&self, derived: &Derived) -> bool {
        !self.discover.is_empty() || !derived.units.is_empty() || !derived.users.is_empty()
    }

    /// Replaces the discovered workspaces and the derived dependencies.
    pub fn expand(&self, derived: &Derived) -> Expanded {
        let mut config = self.clone();
        config.workspaces.retain(|_, workspace| workspace.discovery.is_none());
        config.retired.clear();
        config.add_users(derived);
        config.other_names = config.other_names_from(derived);
        let mut found = Vec::new();
        for (label, block) in &self.discover {
            let explicit = self.explicit_directories(block);
            let plans_pull_requests =
                block.template.vcs.as_ref().is_some_and(|vcs| vcs.pull_requests.is_some());
            let is_wanted = |one: &&Discovered| {
                let directory = one.root.id.directory.as_str();
                (one.presence != Presence::Left
                    && (plans_pull_requests || one.presence != Presence::Proposed))
                    && (block.selector.covers(directory) && !explicit.contains(directory))
                    && !config.workspaces.contains_key(&one.name)
            };
            let own = derived.workspaces.get(label).into_iter().flat_map(BTreeMap::values);
            found.extend(own.filter(is_wanted).map(|one| (block, one)));
        }
        yield_proposed_names(&mut found, &config);
        let (mut instances, error) = self.instantiate(&found);
        let (mut invalid, mut lost, mut after) = (BTreeSet::new(), BTreeSet::new(), HashMap::new());
        for (block, one) in found {
            let Some(instance) =
                instances.remove(&one.name).and_then(|instance| complete(instance, block, one))
            else {
                invalid.insert(one.name.clone());
                lost.extend((one.presence != Presence::Proposed).then(|| one.name.clone()));
                continue;
            };
            after.insert(&one.name, &one.root.after);
            let is_retired = matches!(one.presence, Presence::Deleted | Presence::Held(_));
            if is_retired { &mut config.retired } else { &mut config.workspaces }
                .insert(one.name.clone(), instance);
        }
        let upstream = |workspace: &WorkspaceConfig| match (
            after.get(&workspace.name),
            derived.units.get(&workspace.name),
        ) {
            (Some(after), _) => (*after).clone(),
            (None, Some(directories)) if workspace.command_options.terragrunt => directories
                .iter()
                .map(|directory| RootId { directory: directory.clone(), ..RootId::default() })
                .collect(),
            _ => Vec::new(),
        };
        config.distrust_first_roots();
        config.link();
        derive_dependencies(&mut config.workspaces, upstream);
        let error = error.unwrap_or_else(|| {
            "its `source` or `vcs` depends on `each`, or its paths are invalid".to_owned()
        });
        Expanded { config, invalid, lost, error }
    }

    /// A pull request chooses the directory of a new root, which may choose the project, and so the secrets and identity of the plan.
    /// It is trusted there only if it could as well edit a root of that project. Otherwise it is treated like a fork.
    fn distrust_first_roots(&mut self) {
        let exposure = |one: &WorkspaceConfig| {
            let rules = one.vcs.as_ref()?.pull_requests.as_ref()?;
            let untrusted = (rules.untrusted_authors.clone(), rules.untrusted_branches.clone());
            Some((
                one.discovery.as_ref()?.label.clone(),
                one.project.clone(),
                rules.environment.is_some(),
                untrusted,
            ))
        };
        let merged = self.workspaces.values().filter(|one| !one.is_proposed());
        let templates = &self.discover;
        let exposed = HashSet::<_>::from_iter(merged.filter_map(exposure));
        let is_first = |one: &WorkspaceConfig| {
            let block = one.discovery.as_ref().and_then(|discovery| templates.get(&discovery.label));
            block.is_none_or(|block| block.template.project != one.project)
                && exposure(one).is_some_and(|own| !exposed.contains(&own))
        };
        let first = self.workspaces.values_mut().filter(|one| one.is_proposed() && is_first(one));
        for rules in first.filter_map(|one| one.vcs.as_mut()?.pull_requests.as_mut()) {
            rules.untrusted_branches = vec!["*".to_owned()];
        }
    }

    /// A workspace keeps its other names after its removal, because it can still be destroyed. It loses them only to a
    /// block of its own. A root that another block had before also has the names that it had there.
    fn other_names_from(&self, derived: &Derived) -> BTreeMap<String, BTreeSet<String>> {
        let all = self.discover.iter().flat_map(|(label, block)| {
            let own = derived.workspaces.get(label).into_iter().flat_map(BTreeMap::values);
            own.map(move |one| (label, one, one.other_names_in(&block.selector)))
        });
        let all = Vec::from_iter(all);
        let is_gone = |one: &Discovered| !matches!(one.presence, Presence::Present | Presence::Proposed);
        let gone = Vec::from_iter(all.iter().filter(|(_, one, _)| is_gone(one)));
        let with_inherited = all.iter().map(|(label, one, names)| {
            let was_its_root = |old: &Discovered| {
                one.renamed_from.as_ref() == Some(&old.name)
                    || one.root.location.is_some() && old.root.location == one.root.location
            };
            let earlier = gone.iter().filter(|(other, old, _)| other != label && was_its_root(old));
            let inherited = earlier.flat_map(|(_, old, names)| names.iter().chain([&old.name]));
            (one.name.clone(), BTreeSet::from_iter(names.iter().chain(inherited).cloned()))
        });
        with_inherited
            .filter(|(name, others)| !others.is_empty() && !self.workspaces.contains_key(name))
            .collect()
    }

    /// A `user` block with the same email address takes precedence, so that no person is two users.
    fn add_users(&mut self, derived: &Derived) {
        self.users.retain(|_, user| user.defined_at.is_some());
        let issuer =
            self.server.oidc.as_ref().filter(|oidc| oidc.create_users).map(|oidc| oidc.issuer.clone());
        for (name, (own_issuer, _)) in &derived.users {
            if Some(own_issuer) == issuer.as_ref() && self.user_by_email(name).is_none() {
                let (tokens, vcs_accounts) = Default::default();
                let user =
                    UserConfig { name: name.clone(), tokens, email: None, vcs_accounts, defined_at: None };
                self.users.entry(name.clone()).or_insert(user);
            }
        }
    }

    /// The block of a discovered workspace if its root were this one, as in a pull request. A move never changes its project.
    pub fn with_root(&self, name: &str, root: &Root) -> Option<WorkspaceConfig> {
        let block = self.discover.get(&self.block_of(name)?.discovery.as_ref()?.label)?;
        let (name, root, presence) = (name.to_owned(), root.clone(), Presence::Present);
        let one = Discovered {
            name,
            root,
            presence,
            before: None,
            renamed_from: None,
            other_names: BTreeSet::new(),
        };
        let moved = complete(self.instantiate(&[(block, &one)]).0.remove(&one.name)?, block, &one)?;
        let current = self.block_of(&one.name)?;
        (current.is_proposed() || current.project == moved.project).then_some(moved)
    }

    /// Evaluates each block for its workspaces. Also returns the first error.
    fn instantiate(
        &self,
        found: &[(&DiscoverBlock, &Discovered)],
    ) -> (HashMap<String, WorkspaceConfig>, Option<String>) {
        let wanted = |(block, one): &(&DiscoverBlock, &Discovered)| Wanted {
            label: block.selector.label.clone(),
            name: one.name.clone(),
            root: one.root.id.clone(),
            is_present: one.presence == Presence::Present,
            other_names: one.other_names_in(&block.selector),
        };
        match &self.recipe.0 {
            Some(recipe) if !found.is_empty() => {
                evaluate_again(&self.file, recipe, found.iter().map(wanted).collect())
            }
            _ => (HashMap::new(), None),
        }
    }
}

/// Omits the proposed workspaces whose names differ only in case from another's, and puts the rest last, so that theirs is not the
/// first error.
fn yield_proposed_names(found: &mut Vec<(&DiscoverBlock, &Discovered)>, config: &Config) {
    let proposed = Vec::from_iter(found.extract_if(.., |(_, one)| one.presence == Presence::Proposed));
    if !proposed.is_empty() {
        let names = config.workspaces.keys().chain(found.iter().map(|(_, one)| &one.name));
        let taken = BTreeSet::from_iter(names.map(|name| name.to_lowercase()));
        found.extend(proposed.into_iter().filter(|(_, one)| !taken.contains(&one.name.to_lowercase())));
    }
}

/// Whether two blocks follow the same files. `HEAD` may be any branch.
pub fn has_same_source(one: &WorkspaceConfig, other: &WorkspaceConfig) -> bool {
    match (&one.source, &other.source) {
        (Some(Source::Git(one)), Some(Source::Git(other))) => {
            let urls = [one, other].map(|git| local_repository(&git.url).unwrap_or_else(|| git.url.clone()));
            let [url, other_url] =
                urls.each_ref().map(|url| url.trim_end_matches('/').trim_end_matches(".git"));
            let [branch, other_branch] =
                [one, other].map(|git| git.reference.trim_start_matches("refs/heads/"));
            (url == other_url || one.forge.is_some() && one.forge == other.forge)
                && (branch == other_branch || [branch, other_branch].contains(&"HEAD"))
        }
        (one, other) => one.is_some() && one == other,
    }
}

/// Adds the repository's settings to an evaluated block, whose own take precedence.
fn complete(
    mut workspace: WorkspaceConfig,
    block: &DiscoverBlock,
    one: &Discovered,
) -> Option<WorkspaceConfig> {
    let (root, template) = (&one.root, &block.template);
    let shape = |block: &WorkspaceConfig| {
        block.vcs.as_ref().map(|vcs| (vcs.tags.clone(), vcs.pull_requests.is_some()))
    };
    (workspace.source == template.source && shape(&workspace) == shape(template)).then_some(())?;
    workspace.working_directory.clone_from(&root.id.directory);
    workspace.renamed_from.clone_from(&one.renamed_from);
    let options = &mut workspace.command_options;
    for (own, found) in [
        (&mut options.var_files, &root.var_files),
        (&mut options.backend_config_files, &root.backend_config_files),
    ] {
        if own.is_empty() {
            own.extend(found.iter().filter(|file| !root.missing_files.contains(file)).cloned());
        }
    }
    options.terraform_workspace =
        options.terraform_workspace.take().or_else(|| root.terraform_workspace.clone());
    options.terragrunt |= root.terragrunt;
    let engine = &mut workspace.engine;
    if engine.terraform.is_none()
        && engine.terraform_version.is_none()
        && engine.engine.zip(root.engine).is_none_or(|(own, found)| own == found)
    {
        engine.engine = engine.engine.or(root.engine);
        engine.terraform_version = root.version.as_ref().and_then(|version| version.parse().ok());
    }
    if let Some(vcs) = workspace.vcs.as_mut().filter(|_| !root.trigger_paths.is_empty()) {
        vcs.paths = PathPatterns::new([&root.trigger_paths, vcs.paths.as_slice()].concat()).ok()?;
    }
    if one.presence != Presence::Present {
        (workspace.auto_apply, workspace.run_on_changed_outputs, workspace.drift_detection) =
            (false, false, None);
        workspace.auto_apply_run_trigger = None;
        workspace.schedules.clear();
        let triggers = std::mem::take(&mut workspace.upstream_entries.run_triggers);
        if one.presence != Presence::Proposed {
            workspace.upstream_entries.depends_on.extend(triggers);
        }
    }
    workspace.discovery = Some(Discovery {
        label: block.selector.label.clone(),
        environment: root.id.environment.clone(),
        is_proposed: one.presence == Presence::Proposed,
        before: one.before.clone(),
    });
    Some(workspace)
}

/// Resolves directories to the workspaces that follow them in the same source.
fn derive_dependencies(
    workspaces: &mut IndexMap<String, WorkspaceConfig>,
    upstream: impl Fn(&WorkspaceConfig) -> Vec<RootId>,
) {
    let mut by_directory: HashMap<&str, Vec<&WorkspaceConfig>> = HashMap::new();
    for workspace in workspaces.values().filter(|one| !one.is_proposed()) {
        by_directory.entry(&workspace.working_directory).or_default().push(workspace);
    }
    let resolve = |own: &WorkspaceConfig, id: RootId| {
        let mut all = by_directory.get(id.directory.as_str()).cloned().unwrap_or_default();
        all.retain(|other| other.name != own.name && has_same_source(own, other));
        let label = |one: &WorkspaceConfig| one.discovery.as_ref().map(|it| it.label.clone());
        // A directory can have a workspace for each stage. Each test narrows the choice, unless it would leave none.
        let tests: [&dyn Fn(&WorkspaceConfig) -> bool; 7] = [
            &|other| own.depends_on.contains(&other.name) || own.run_triggers.contains(&other.name),
            &|other| other.source == own.source,
            &|other| label(other) == label(own),
            &|other| other.discovery.as_ref().is_some_and(|it| it.environment == id.environment),
            &|other| other.command_options.terraform_workspace == own.command_options.terraform_workspace,
            &|other| other.variable_sets == own.variable_sets,
            &|other| other.environment == own.environment,
        ];
        for test in tests {
            if all.iter().any(|other| test(other)) {
                all.retain(|other| test(other));
            }
        }
        all.into_iter().map(|other| other.name.clone()).collect::<Vec<_>>()
    };
    let of = |own| upstream(own).into_iter().flat_map(|id| resolve(own, id)).collect::<Vec<_>>();
    let derived: Vec<_> = workspaces.values().map(of).collect();
    workspaces.values_mut().zip(derived).for_each(|(workspace, names)| workspace.derived_depends_on = names);
}
