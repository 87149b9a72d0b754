//! Rebuilds the parts of a configuration that the store checks from a [`Snapshot`].

use std::collections::BTreeMap;
use std::path::Path;

use indexmap::IndexMap;
use lifecycle::CommandOptions;
use lifecycle::controls::Freeze;
use lifecycle::integration::{Destination, TaskTerms};
use serde::de::DeserializeOwned;
use vcs_types::PathPatterns;

use super::{Settings, Snapshot};
use crate::controls::{ApprovalConfig, ChangeFilter, FreezeConfig};
use crate::discover::Selector;
use crate::model::{Config, DiscoverBlock, GitSource, Source, WorkspaceConfig};
use crate::objects::{AttachedTask, NotificationConfig, ProjectConfig, RunTaskConfig, VariableSetConfig};
use crate::recipe::Recipe;
use crate::schedule::Schedule;
use crate::sensitive::Sensitive;
use crate::source::{DefinedAt, Location};
use crate::text::FromText as _;
use crate::values::Pattern;

impl Snapshot {
    /// `running`, with the names, sources, tags and attachments of this snapshot's workspaces and objects, and with its
    /// rules and freezes. Other settings of those are blank, so the result is only suitable for a dry run of a reload.
    pub fn outline(&self, running: &Config) -> Config {
        let mut workspaces: IndexMap<_, _> =
            self.blocks("workspace.", |block| (block.workspace(running), block.value("discover")));
        let templates = workspaces.extract_if(.., |name, _| name.ends_with("-*"));
        let discover = templates.map(|(name, (template, patterns))| {
            let (label, patterns) =
                (name.trim_end_matches("-*").to_owned(), PathPatterns::new(patterns).unwrap_or_default());
            (label.clone(), DiscoverBlock { selector: Selector { label, patterns }, template })
        });
        Config {
            discover: discover.collect(),
            recipe: Recipe::default(),
            approvals: self.blocks("approval.", Block::approval),
            freezes: self.blocks("freeze.", Block::freeze),
            projects: self.blocks("project.", Block::project),
            variable_sets: self.blocks("variable_set.", Block::variable_set),
            run_tasks: self.blocks("run_task.", Block::run_task),
            workspaces: workspaces.into_iter().map(|(name, (workspace, _))| (name, workspace)).collect(),
            ..running.clone()
        }
    }

    fn blocks<'a, T, C: FromIterator<(String, T)>>(
        &'a self,
        prefix: &str,
        read: impl Fn(&Block<'a>) -> T,
    ) -> C {
        let blocks = self.0.iter().filter_map(|(address, settings)| {
            Some(Block { address, name: address.strip_prefix(prefix)?, settings })
        });
        blocks.map(|block| (block.name.to_owned(), read(&block))).collect()
    }
}

struct Block<'a> {
    address: &'a str,
    name: &'a str,
    settings: &'a Settings,
}

impl Block<'_> {
    fn value<T: DeserializeOwned + Default>(&self, name: &str) -> T {
        self.settings.get(name).and_then(|json| serde_json::from_str(json).ok()).unwrap_or_default()
    }

    /// The part between `prefix` and `suffix` of each setting's name.
    fn keys(&self, prefix: &str, suffix: &str) -> impl Iterator<Item = String> {
        let names = self.settings.keys();
        names.filter_map(move |name| Some(name.strip_prefix(prefix)?.strip_suffix(suffix)?.to_owned()))
    }

    /// The keys of a map and of its sensitive counterpart, with blank values.
    fn blank<T: Default>(&self, map: &str) -> IndexMap<String, T> {
        let (plain, sensitive) = (format!("{map}."), format!("sensitive_{map}."));
        self.keys(&plain, "").chain(self.keys(&sensitive, "")).map(|key| (key, T::default())).collect()
    }

    /// A snapshot has no files or lines, so the address stands in for them.
    fn defined_at(&self) -> DefinedAt {
        DefinedAt(Location { line: 0, column: 0, span: 0..0 }, Path::new(self.address).into())
    }

    fn tags(&self) -> BTreeMap<String, String> {
        self.keys("tags.", "").map(|key| (key.clone(), self.value(&format!("tags.{key}")))).collect()
    }

    fn notifications(&self) -> Vec<NotificationConfig> {
        let notification = |name| NotificationConfig {
            name,
            destination: Destination::Generic,
            enabled: false,
            url: Sensitive::new(String::new()),
            token: None,
            triggers: Vec::new(),
            defined_at: self.defined_at(),
        };
        self.keys("notification.", ".type").map(notification).collect()
    }

    fn approval(&self) -> ApprovalConfig {
        let patterns: Vec<String> = self.value("workspaces");
        ApprovalConfig {
            name: self.name.to_owned(),
            workspaces: patterns
                .iter()
                .filter_map(|text| Pattern::from_text(text, Path::new("")).ok())
                .collect(),
            teams: self.value("teams"),
            count: self.value("count"),
            forge_reviews: self.value("forge_reviews"),
            filter: ChangeFilter { actions: self.value("actions"), addresses: self.value("addresses") },
            override_teams: self.value("override_teams"),
        }
    }

    fn freeze(&self) -> FreezeConfig {
        let minutes: String = self.value("cron");
        FreezeConfig {
            freeze: Freeze {
                name: self.name.to_owned(),
                reason: self.value("reason"),
                workspaces: self.value("workspaces"),
                started_by: None,
                until: self.value("until"),
            },
            from: self.value("from"),
            minutes: minutes.rsplit_once(' ').and_then(|(cron, zone)| Schedule::new(cron, zone).ok()),
            override_teams: self.value("override_teams"),
        }
    }

    fn project(&self) -> ProjectConfig {
        ProjectConfig {
            description: String::new(),
            tags: self.tags(),
            variable_sets: self.value("variable_sets"),
            notifications: self.notifications(),
            defined_at: self.defined_at(),
        }
    }

    fn variable_set(&self) -> VariableSetConfig {
        VariableSetConfig {
            unlisted: Default::default(),
            description: String::new(),
            global: self.value("global"),
            priority: self.value("priority"),
            variables: self.blank("variables"),
            sensitive_variables: IndexMap::new(),
            environment: self.blank("environment"),
            sensitive_environment: IndexMap::new(),
            defined_at: self.defined_at(),
        }
    }

    fn run_task(&self) -> RunTaskConfig {
        RunTaskConfig {
            description: String::new(),
            enabled: false,
            url: Sensitive::new(String::new()),
            hmac_key: None,
            global: self.value("global"),
            terms: TaskTerms::default(),
            defined_at: self.defined_at(),
        }
    }

    fn source(&self, running: &Config) -> Option<Source> {
        if let Some(path) = self.value::<Option<String>>("source.path") {
            return Some(Source::Directory { path: path.into() });
        }
        // A snapshot hides a URL that may have credentials, so assume that it names the same repository.
        let url = self.value::<Option<String>>("source.url").or_else(|| {
            let template = || Some(&running.discover.get(self.name.strip_suffix("-*")?)?.template);
            match &running.workspaces.get(self.name).or_else(template)?.source {
                Some(Source::Git(git)) => Some(git.url.clone()),
                _ => None,
            }
        });
        let reference = self.value::<Option<String>>("source.ref")?;
        Some(Source::Git(GitSource { url: url.unwrap_or_default(), reference, forge: None }))
    }

    fn workspace(&self, running: &Config) -> WorkspaceConfig {
        let attached =
            |task| AttachedTask { task, terms: TaskTerms::default(), defined_at: self.defined_at() };
        WorkspaceConfig {
            name: self.name.to_owned(),
            defined_at: self.defined_at(),
            renamed_from: self.value("renamed_from"),
            variable_origins: BTreeMap::new(),
            unlisted: Default::default(),
            adopt: self.value("adopt"),
            variables: self.blank("variables"),
            environment: self.blank("environment"),
            project: self.value("project"),
            tags: self.tags(),
            tag_names: self.value("tag_names"),
            variable_sets: self.value("variable_sets"),
            notifications: self.notifications(),
            run_tasks: self.keys("run_task.", ".enforcement_level").map(attached).collect(),
            retention: running.server.retention,
            description: None,
            source: self.source(running),
            working_directory: self.value("working_directory"),
            engine: Default::default(),
            agent_pool: None,
            auto_apply: false,
            auto_apply_run_trigger: None,
            allow_destroy_plan: true,
            sensitive_variables: IndexMap::new(),
            sensitive_environment: IndexMap::new(),
            command_options: CommandOptions {
                var_files: self.value("var_files"),
                terraform_workspace: self.value("terraform_workspace"),
                terragrunt: self.value("terragrunt"),
                ..CommandOptions::default()
            },
            sensitive_backend_config: IndexMap::new(),
            access: IndexMap::new(),
            upstream_entries: Default::default(),
            depends_on: Vec::new(),
            unmatched_depends_on: Vec::new(),
            derived_depends_on: Vec::new(),
            run_on_changed_outputs: false,
            discovery: None,
            run_triggers: Vec::new(),
            remote_state_consumers: Vec::new(),
            vcs: None,
            schedules: Vec::new(),
            drift_detection: None,
            hooks: Vec::new(),
        }
    }
}
