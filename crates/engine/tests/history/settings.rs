//! The workspaces, and the config file that declares them.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

use config::{Config, SystemHost, TokenDigest};
use jiff::Timestamp;

use crate::simulation::controls::Controls;

/// Part of every secret in the config file.
pub const SECRET: &str = "s3cret";
pub const FULL_CREDENTIALS: &str = "s3cret-full";
pub const WEAK_CREDENTIALS: &str = "s3cret-weak";
const ACCESS: &str = r#"access = { writers = "write", readers = "read" }"#;
pub const POOL_TOKEN: &str = "pool-token";

/// The test workspaces. The first four form a dependency diamond, `Prod` follows tags, and `Local` has a directory source.
/// Each of the last three is both a directory that discovery can find, and the end of a discovered workspace's name.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, serde::Serialize, serde::Deserialize)]
pub enum Workspace {
    Net,
    Db,
    App,
    Web,
    Prod,
    Local,
    Dns,
    Cdn,
    Vpn,
}

impl Workspace {
    /// The name before any rename.
    pub const fn name(self) -> &'static str {
        ["net", "db", "app", "web", "prod", "local", "dns", "cdn", "vpn"][self as usize]
    }

    pub fn is_discovered(self) -> bool {
        DISCOVERED.contains(&self)
    }

    /// The workspace or directory that a discovered name or path ends with.
    pub fn discovered_as(text: &str) -> Self {
        DISCOVERED.into_iter().find(|one| text.ends_with(one.name())).unwrap()
    }
}

/// The directories that discovery can find.
pub const DISCOVERED: [Workspace; 3] = [Workspace::Dns, Workspace::Cdn, Workspace::Vpn];

/// Which auto-apply settings are on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mode {
    Manual,
    Auto,
    Reviewed,
    AutoAndReviewed,
}

impl Mode {
    pub const fn needs_review(self) -> bool {
        matches!(self, Self::Reviewed | Self::AutoAndReviewed)
    }

    pub const fn auto_applies(self) -> bool {
        matches!(self, Self::Auto | Self::AutoAndReviewed)
    }
}

/// How workspaces name their parents in the diamond.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Link {
    Independent,
    DependsOn,
    Triggers,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Feature {
    /// No block sets `confirm_first_plan`.
    FirstPlansWait,
    /// Every workspace has `auto_apply_deletes = ["*"]`.
    ListedDeletes,
    Supersede,
    Policies,
    DistrustBots,
    NoConnection,
    DriftChecks,
    /// Each machine has its own state files.
    LocalBackend,
    /// An apply changes one resource per tick, instead of all at once.
    GradualApplies,
    /// One block discovers the directories below `live`.
    Discovery,
    /// The daemon executes one plan or apply at a time.
    FewSlots,
    /// Comments can plan and apply.
    Commands,
}

/// The options of a run.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Kind {
    #[default]
    Normal,
    ConfirmedInAdvance,
    Destroy,
    Saved,
    PlanOnly,
    /// An edit of the state.
    Repair,
}

/// A history's initial setup.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Setup {
    pub workspaces: Vec<(Workspace, Mode)>,
    pub link: Link,
    pub features: Vec<Feature>,
    /// With any, all workspaces start in their pool.
    pub agents: usize,
}

impl Setup {
    pub fn discovery() -> Self {
        Self {
            workspaces: Vec::new(),
            link: Link::Independent,
            features: vec![Feature::Discovery],
            agents: 0,
        }
    }
}

/// Where a workspace's configuration comes from. All of its directories have the same files, but name their resources differently.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Source {
    pub is_moved: bool,
    pub has_working_directory: bool,
    /// The branch `stable` is always at the same commit as `main`, but has no pull requests.
    pub follows_stable: bool,
}

impl Source {
    pub fn directories(workspace: Workspace) -> [String; 4] {
        let name = workspace.name();
        [name.to_owned(), format!("{name}/inner"), format!("moved/{name}"), format!("moved/{name}/inner")]
    }
}

/// A workspace's block in the config file.
#[derive(Debug, Clone)]
pub struct Block {
    pub added_at: Timestamp,
    pub mode: Mode,
    pub source: Source,
    pub has_terraform_workspace: bool,
    pub backend_edited_at: Vec<Timestamp>,
    pub on_agents: bool,
    pub is_renamed: bool,
    pub is_removed: bool,
    /// Another block claims to be its new name, which holds its runs.
    pub is_held: bool,
    /// A schedule that fires once a year.
    pub schedule: Option<(Timestamp, Kind)>,
}

/// The current content of the config file.
#[derive(Debug)]
pub struct Settings {
    pub workspaces: BTreeMap<Workspace, Block>,
    pub link: Link,
    pub features: Vec<Feature>,
    pub agents: usize,
    /// How often the sensitive variable has changed.
    pub rotations: u32,
    pub rotated_at: Vec<Timestamp>,
    pub reloaded_at: Timestamp,
    pub policy_edited_at: Vec<Timestamp>,
    /// When the forge was connected.
    pub connected_at: Timestamp,
    pub controls: Controls,
    /// Drift checks are scheduled once a year, at this time in the past, so only users and applies request them.
    drift_checked_at: Timestamp,
}

impl Settings {
    pub fn new(Setup { workspaces, link, features, agents }: Setup, now: Timestamp) -> Self {
        let drift_checked_at = now - jiff::SignedDuration::from_hours(48);
        let mut settings = Self {
            workspaces: BTreeMap::new(),
            link,
            connected_at: if features.contains(&Feature::NoConnection) {
                Timestamp::MAX
            } else {
                Timestamp::MIN
            },
            features,
            agents,
            rotations: 0,
            rotated_at: Vec::new(),
            reloaded_at: Timestamp::MIN,
            policy_edited_at: Vec::new(),
            controls: Controls::default(),
            drift_checked_at,
        };
        workspaces.into_iter().for_each(|(workspace, mode)| settings.configure(workspace, mode));
        settings
    }

    /// Adds the workspace, or changes its mode.
    pub fn configure(&mut self, workspace: Workspace, mode: Mode) {
        let new = Block {
            added_at: crate::process::now(),
            mode,
            source: Source::default(),
            has_terraform_workspace: false,
            backend_edited_at: Vec::new(),
            on_agents: self.agents > 0,
            is_renamed: false,
            is_removed: false,
            is_held: false,
            schedule: None,
        };
        self.workspaces.entry(workspace).or_insert(new).mode = mode;
    }

    pub fn has(&self, feature: Feature) -> bool {
        self.features.contains(&feature)
    }

    pub fn name(&self, workspace: Workspace) -> String {
        let suffix = if self.workspaces[&workspace].is_renamed { "-renamed" } else { "" };
        format!("{}{suffix}", workspace.name())
    }

    pub fn in_git(&self) -> impl Iterator<Item = Workspace> {
        self.workspaces.keys().copied().filter(|workspace| *workspace != Workspace::Local)
    }

    pub fn watches_git(&self) -> bool {
        self.has(Feature::Discovery) || self.in_git().next().is_some()
    }

    pub fn parents(&self, workspace: Workspace) -> Vec<Workspace> {
        let mut parents = match workspace {
            Workspace::Db | Workspace::App => vec![Workspace::Net],
            Workspace::Web => vec![Workspace::Db, Workspace::App],
            _ => vec![],
        };
        parents.retain(|parent| self.link != Link::Independent && self.workspaces.contains_key(parent));
        parents
    }

    pub fn ancestors(&self, workspace: Workspace) -> BTreeSet<Workspace> {
        let parents = self.parents(workspace).into_iter();
        parents.flat_map(|parent| self.ancestors(parent).into_iter().chain([parent])).collect()
    }

    pub fn descendants(&self, workspace: Workspace) -> BTreeSet<Workspace> {
        self.in_git().filter(|other| self.ancestors(*other).contains(&workspace)).collect()
    }

    pub fn has_pull_requests_block(&self, workspace: Workspace) -> bool {
        !matches!(workspace, Workspace::Prod | Workspace::Local) && !self.has(Feature::NoConnection)
    }

    pub fn plans_pull_requests(&self, workspace: Workspace) -> bool {
        self.has_pull_requests_block(workspace) && !self.workspaces[&workspace].source.follows_stable
    }

    pub fn needs_review(&self, workspace: Workspace) -> bool {
        self.workspaces[&workspace].mode.needs_review() && self.has_pull_requests_block(workspace)
    }

    /// Whether any setting can apply a run without a confirmation.
    pub fn may_auto_apply(&self, workspace: Workspace, is_push: bool) -> bool {
        self.workspaces[&workspace].mode.auto_applies() || is_push && self.needs_review(workspace)
    }

    pub fn config(&self, root: &Path, data_dir: &Path) -> Arc<Config> {
        let [owner, pool] = ["owner", POOL_TOKEN].map(TokenDigest::of);
        let slots = if self.has(Feature::FewSlots) { 1 } else { 32 };
        let mut text = format!(
            r#"
            server {{
              data_dir                    = {data_dir:?}
              force_cancel_after          = "0s"
              isolation                   = "off"
              min_free_space              = "1 MiB"
              max_concurrent_runs         = {slots}
              max_concurrent_drift_checks = 1
            }}
            organization = "acme"
            team "owners" {{ members = ["owner"] }}
            user "owner" {{ token_sha256 = "{owner}" }}
            "#
        );
        if self.agents > 0 {
            text += &format!("agent_pool \"pool\" {{ token_sha256 = \"{pool}\" }}\n");
        }
        if self.has(Feature::Discovery) {
            text += &self.discover_block();
        }
        let has_forge = !self.has(Feature::NoConnection) && self.watches_git();
        text += &self.controls.blocks(has_forge);
        if has_forge {
            text += &format!(
                "vcs \"gitea\" {{\nurl = \"https://forge.invalid\"\ntoken = \"{SECRET}-token\"\n}}\n"
            );
        }
        let present = self.workspaces.iter().filter(|(_, block)| !block.is_removed);
        let names = Vec::from_iter(present.clone().map(|(workspace, _)| self.name(*workspace)));
        if self.has(Feature::Policies) && !names.is_empty() {
            let parameters = format!("parameters = {{ edits = {} }}", self.policy_edited_at.len());
            text += &format!(
                "policy_set \"rules\" {{\npath = \"policies\"\nworkspaces = {names:?}\n{parameters}\n}}\n"
            );
        }
        text.extend(present.map(|(workspace, block)| self.block(*workspace, block)));
        Arc::new(Config::parse(&text, &root.join("signalbox.hcl"), &SystemHost).unwrap().config)
    }

    fn block(&self, workspace: Workspace, block: &Block) -> String {
        let (name, auto_apply) = (self.name(workspace), block.mode.auto_applies());
        let mut text = format!("workspace {name:?} {{\nauto_apply = {auto_apply}\n{ACCESS}\n");
        text += &self.source(workspace, block.source);
        let cron = |at: Timestamp| at.strftime("cron = \"%-M %-H %-d %-m *\"").to_string();
        let optional = [
            block.is_renamed.then(|| format!("renamed_from = {:?}\n", workspace.name())),
            block.has_terraform_workspace.then(|| "terraform_workspace = \"blue\"\n".to_owned()),
            (!block.backend_edited_at.is_empty())
                .then(|| format!("backend_config = {{ retries = {} }}\n", block.backend_edited_at.len())),
            (!self.has(Feature::FirstPlansWait)).then(|| "confirm_first_plan = false\n".to_owned()),
            Some(self.deletes_setting().to_owned()),
            block.on_agents.then(|| "agent_pool = \"pool\"\n".to_owned()),
            self.has(Feature::DriftChecks)
                .then(|| format!("drift_detection {{ {} }}\n", cron(self.drift_checked_at))),
            block.schedule.map(|(at, kind)| {
                let run = match kind {
                    Kind::Destroy => "destroy",
                    Kind::PlanOnly => "plan-only",
                    _ => "plan-and-apply",
                };
                format!("schedule \"yearly\" {{\n{}\nrun = {run:?}\n}}\n", cron(at))
            }),
        ];
        text.extend(optional.into_iter().flatten());
        text += "}\n";
        if block.is_held {
            text += &format!("workspace \"rival-{name}\" {{ renamed_from = {name:?} }}\n");
        }
        text
    }

    /// The attributes that depend on the kind of source.
    fn source(&self, workspace: Workspace, source: Source) -> String {
        let path = format!("{}{}", if source.is_moved { "moved/" } else { "" }, workspace.name());
        if workspace == Workspace::Local {
            let inner = if source.has_working_directory { "working_directory = \"inner\"\n" } else { "" };
            return format!("source \"directory\" {{ path = {path:?} }}\n{inner}");
        }
        let (in_source, in_workspace) = match source.has_working_directory {
            true => (String::new(), format!("working_directory = \"{path}/inner\"")),
            false => (format!("path = {path:?}"), String::new()),
        };
        let branch = if source.follows_stable { "stable" } else { "main" };
        let parents = Vec::from_iter(self.parents(workspace).into_iter().map(|parent| self.name(parent)));
        let link = if self.link == Link::DependsOn { "depends_on" } else { "run_triggers" };
        let (rotations, vcs) = (self.rotations, self.vcs(workspace));
        format!(
            r#"
            source "git" {{
              url = "https://forge.invalid/acme/infra.git"
              ref = "{branch}"
              {in_source}
            }}
            {in_workspace}
            sensitive_environment = {{ CREDENTIALS = "{FULL_CREDENTIALS}" }}
            sensitive_variables   = {{ key = "{SECRET}-key-{rotations}" }}
            {link} = {parents:?}
            hook "smoke-test" {{
              when    = "after_apply"
              command = "true"
            }}
            vcs {{
              {vcs}
            }}
            "#
        )
    }

    fn vcs(&self, workspace: Workspace) -> String {
        let mut vcs =
            String::from(if workspace == Workspace::Prod { "tags = [\"v*\"]\n" } else { "push = true\n" });
        if !self.has(Feature::Supersede) {
            vcs += "supersede = false\n";
        }
        if self.has_pull_requests_block(workspace) {
            vcs += &format!("auto_apply_reviewed = {}\npull_requests {{\n", self.needs_review(workspace));
            vcs += self.apply_setting();
            if self.has(Feature::DistrustBots) {
                vcs += "untrusted_authors = [\"*[bot]\"]\nuntrusted_branches = [\"renovate/*\"]\n";
            }
            vcs += &format!("sensitive_environment = {{ CREDENTIALS = {WEAK_CREDENTIALS:?} }}\n}}");
        }
        vcs
    }

    fn apply_setting(&self) -> &'static str {
        if self.has(Feature::Commands) { "apply = \"after_merge\"\n" } else { "" }
    }

    fn deletes_setting(&self) -> &'static str {
        if self.has(Feature::ListedDeletes) { "auto_apply_deletes = [\"*\"]\n" } else { "" }
    }

    fn discover_block(&self) -> String {
        let deletes = self.deletes_setting();
        let (pool, supersede) =
            (if self.agents > 0 { r#"agent_pool = "pool""# } else { "" }, self.has(Feature::Supersede));
        let pull_requests = match self.has(Feature::NoConnection) {
            true => String::new(),
            false => format!(
                "pull_requests {{\n{}sensitive_environment = {{ CREDENTIALS = {WEAK_CREDENTIALS:?} }}\n}}",
                self.apply_setting()
            ),
        };
        format!(
            r#"
            workspace "site" {{
              discover              = ["live/**"]
              auto_apply            = true
              sensitive_environment = {{ CREDENTIALS = "{FULL_CREDENTIALS}" }}
              {ACCESS}
              {pool}
              {deletes}
              source "git" {{ url = "https://forge.invalid/acme/infra.git" }}
              vcs {{
                push      = true
                supersede = {supersede}
                {pull_requests}
              }}
            }}
            "#
        )
    }
}
