//! In-memory state of watched repositories and schedules.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use change_impact::Root;
use config::{
    Config, DiscoverBlock, Discovery, DriftConfig, ModuleConfig, PullRequestConfig, ScheduleConfig,
};
use jiff::Timestamp;
use lifecycle::id::{ChangeId, WorkspaceId};
use serde::{Deserialize, Serialize};
use tokio::sync::{Mutex, Notify, RwLock, watch};
use tokio::time::Instant;
use vcs_types::{Connection, Refs, TagFilter};
use watcher_rules::{Dependencies, LastRead};

use super::ports::{ForgeApi, Git};
use super::remote::Remote;
use super::rounds::Rounds;

/// A snapshot of all watched repositories and schedules.
#[derive(Default)]
pub struct Registry {
    /// Connections, keyed by the last segment of their webhook URL.
    pub connections: HashMap<String, Arc<Connection>>,
    /// Repositories, keyed by [`Remote::key`].
    pub repositories: HashMap<String, Repository>,
    /// The repository key of each workspace that has one.
    pub workspaces: HashMap<WorkspaceId, String>,
    /// The repository key of each Git policy set, by name.
    pub(crate) policy_sets: HashMap<String, String>,
    /// The schedules of each workspace that has any.
    pub timetables: HashMap<WorkspaceId, Timetable>,
    /// The graph of `depends_on` and run triggers.
    pub dependencies: Dependencies,
    /// The graph of run triggers alone.
    pub triggers: Dependencies,
    /// The graph of `run_on_changed_outputs` alone.
    pub readers: Dependencies,
    /// Whether some entries could not be loaded, in which case unlisted data must not be swept.
    pub incomplete: bool,
}

impl Registry {
    /// `None` if the workspace watches no repository.
    pub fn watch_of(&self, workspace: WorkspaceId) -> Option<(&Repository, &Watch)> {
        let repository = self.repositories.get(self.workspaces.get(&workspace)?)?;
        Some((repository, repository.watches.get(&workspace)?))
    }

    /// The repository that a source of the config file names, if it is watched.
    pub(crate) fn repository_of(&self, config: &Config, source: &config::GitSource) -> Option<&Repository> {
        self.repositories.get(&Remote::of_config(config, source, None).key())
    }

    /// `None` if the workspace has no drift detection.
    pub fn drift_of(&self, workspace: WorkspaceId) -> Option<&DriftConfig> {
        self.timetables.get(&workspace)?.drift.as_ref()
    }
}

/// A workspace's schedules.
pub struct Timetable {
    /// The scheduled runs.
    pub schedules: Vec<ScheduleConfig>,
    /// The drift checks.
    pub drift: Option<DriftConfig>,
}

/// A repository, and the workspaces that follow it.
pub struct Repository {
    /// See [`Remote::key`].
    pub key: String,
    /// The address and credentials.
    pub remote: Remote,
    /// The forge client, if the remote has a connection.
    pub forge: Option<Arc<dyn ForgeApi>>,
    /// The workspaces that follow it.
    pub watches: BTreeMap<WorkspaceId, Watch>,
    /// Its deleted roots. Pull requests report their destroy runs, and plan them if they restore them.
    pub retired: BTreeMap<WorkspaceId, Watch>,
    /// The registry modules that its tags publish, by name.
    pub modules: BTreeMap<String, ModuleConfig>,
    /// The blocks that discover workspaces in it.
    pub blocks: Vec<DiscoverBlock>,
    /// The explicit Terragrunt workspaces whose order it determines.
    pub units: Vec<FollowedUnit>,
    /// Whether anything follows `HEAD`.
    pub needs_default_branch: bool,
    /// The mirror, and the progress of its tasks.
    pub live: Arc<Live>,
}

impl Repository {
    /// The first-parent commits after `since` that affect a root, newest first, and whether older ones may be missing. Without a
    /// root, every commit does.
    ///
    /// # Errors
    /// If git cannot read the mirror.
    pub async fn commits_affecting(
        &self,
        root: Option<&change_impact::Root>,
        since: Option<&str>,
        commit: &str,
    ) -> Result<(Vec<git_mirror::LoggedCommit>, bool), git_mirror::Error> {
        let mut log = self.live.mirror.log(since, commit).await?;
        let is_cut_off = log.len() == git_mirror::MAX_LOGGED;
        self.retain_affecting(&mut log, |one| &one.paths, root, commit).await?;
        Ok((log, is_cut_off))
    }

    /// Keeps those of `all` whose paths affect the root as it is at `commit`.
    pub(crate) async fn retain_affecting<T>(
        &self,
        all: &mut Vec<T>,
        paths: fn(&T) -> &BTreeSet<String>,
        root: Option<&Root>,
        commit: &str,
    ) -> Result<(), git_mirror::Error> {
        let Some(root) = root.filter(|_| !all.is_empty()) else { return Ok(()) };
        let tree = self.live.mirror.tree(commit, None).await?;
        let triggers = self.triggers(root, commit, &tree).await?;
        all.retain(|one| {
            triggers.affected_by(&change_impact::Changes::new(paths(one).clone(), &tree, [root])).is_some()
        });
        Ok(())
    }

    /// A root's trigger paths at a commit, whose `tree` this is. Only a root that needs them has its variable files read.
    pub async fn triggers<'r>(
        &self,
        root: &'r Root,
        commit: &str,
        tree: &change_impact::Tree,
    ) -> Result<change_impact::Triggers<'r>, git_mirror::Error> {
        let triggers = change_impact::Triggers::of(root, tree);
        if !triggers.needs_values() {
            return Ok(triggers);
        }
        let with_texts = self.live.mirror.tree(commit, Some(change_impact::is_settings_file)).await?;
        Ok(triggers.with_values(root, &with_texts))
    }

    /// The workspaces that plan pull requests, even after their roots were deleted.
    pub fn planning_workspaces(&self) -> impl Iterator<Item = (&Watch, &PullRequestConfig)> {
        let all = self.watches.values().chain(self.retired.values());
        all.filter_map(|watch| Some((watch, watch.pull_requests.as_ref()?)))
    }

    /// Whether any workspace, or any that a pull request may add, plans pull requests.
    pub fn plans_pull_requests(&self) -> bool {
        self.pull_request_settings().next().is_some()
    }

    /// The settings of those workspaces.
    pub fn pull_request_settings(&self) -> impl Iterator<Item = &PullRequestConfig> {
        let of_blocks =
            self.blocks.iter().filter_map(|block| block.template.vcs.as_ref()?.pull_requests.as_ref());
        self.planning_workspaces().map(|(_, config)| config).chain(of_blocks)
    }

    /// `None` if the workspace does not plan this repository's pull requests.
    pub fn planning_workspace(&self, workspace: WorkspaceId) -> Option<(&Watch, &PullRequestConfig)> {
        let watch = self.watches.get(&workspace).or_else(|| self.retired.get(&workspace))?;
        Some((watch, watch.pull_requests.as_ref()?))
    }

    /// Whether comments can plan this workspace, and confirm its plans.
    pub fn takes_commands_for(&self, workspace: WorkspaceId) -> bool {
        self.planning_workspace(workspace).is_some_and(|(_, config)| config.takes_commands)
    }

    /// Whether that is so for any workspace, or any that a pull request may add.
    pub fn takes_commands(&self) -> bool {
        self.pull_request_settings().any(|config| config.takes_commands)
    }
}

/// A Terragrunt workspace with a git source.
#[derive(Clone, PartialEq)]
pub struct FollowedUnit {
    /// The workspace's name.
    pub name: String,
    /// The working directory.
    pub directory: String,
    /// The ref, as configured.
    pub reference: String,
    /// Set if the workspace follows tags instead.
    pub tags: Option<TagFilter>,
}

/// How one workspace follows its repository.
#[derive(Clone, PartialEq)]
pub struct Watch {
    /// The workspace.
    pub workspace: WorkspaceId,
    /// The workspace's name.
    pub name: String,
    /// The clone URL, without credentials.
    pub url: String,
    /// The ref, as configured.
    pub reference: String,
    /// Set if tags start runs instead of the ref.
    pub tags: Option<TagFilter>,
    /// Whether pushes start runs.
    pub push: OnPush,
    /// Whether a newer push discards an unconfirmed plan.
    pub supersede: bool,
    /// The root module and trigger paths, or `None` if every change triggers a run.
    pub root: Option<Root>,
    /// Set if the workspace plans pull requests.
    pub pull_requests: Option<PullRequestConfig>,
    /// Set if it is a Terragrunt unit: whether its environment may override feature flags.
    pub overrides_features: Option<bool>,
    /// Set if a block has discovered it.
    pub discovery: Option<Discovery>,
}

impl Watch {
    /// The rules for its plans of unmerged code. Without a `pull_requests` block, these are the defaults of one.
    pub fn rules_for_unmerged(&self) -> PullRequestConfig {
        self.pull_requests.clone().unwrap_or_default()
    }

    /// Whether only pull requests have its directory.
    pub fn is_proposed(&self) -> bool {
        self.discovery.as_ref().is_some_and(|discovery| discovery.is_proposed)
    }
}

/// The result of a block's last search.
#[derive(Clone, Default)]
pub struct Searched {
    /// The commit.
    pub commit: String,
    /// The configuration at that time.
    pub config: std::sync::Weak<Config>,
    /// The roots of the commit, or why they are unknown.
    pub scan: Option<Result<Arc<config::Scan>, String>>,
    /// The roots that got no workspace.
    pub conflicts: Vec<watcher_rules::discovery::Note>,
    /// The modules that nothing calls any longer.
    pub unused_modules: Vec<watcher_rules::discovery::Note>,
}

/// Whether pushes start runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OnPush {
    /// No push starts a run.
    Never,
    /// Each push that affects the workspace starts a run.
    Always,
    /// The API's `queue-all-runs = false`.
    AfterFirstRun,
    /// The API's `queue-all-runs = true`: a workspace without runs also gets one for the current commit.
    FromCreation,
}

/// What can be interrupted.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Flow {
    /// Fetching pushes, and queueing their runs.
    #[default]
    Pushes,
    /// Reading pull requests, and sending statuses and comments.
    Statuses,
}

/// Workspaces for which a [`Flow`] has failed since the same time, for the same reason.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Interruption {
    /// When the first failed attempt started.
    pub since: Timestamp,
    /// Why the last attempt failed, without credentials.
    pub reason: String,
    /// The affected workspaces.
    pub workspaces: BTreeSet<WorkspaceId>,
    /// Whether its notifications were queued.
    pub is_announced: bool,
}

/// The commits of each recent push, by its previous and its new commit.
pub type Ranges = HashMap<(String, String), HashSet<String>>;

/// The commit, `path` and `exclude` that determine a module's archive.
pub type PackageKey = (String, String, Vec<String>);

/// The state of a repository that outlasts changes of its settings.
pub struct Live {
    /// The local copy.
    pub mirror: Arc<dyn Git>,
    /// The result of the last successful fetch.
    pub fetched: watch::Sender<Option<(Arc<Refs>, Timestamp)>>,
    /// Fetches, each followed by the runs of its pushes.
    pub fetches: Rounds,
    /// The workspaces that pushes do not reach. `None` until the first fetch has a result.
    interruptions: [watch::Sender<Option<Arc<[Interruption]>>>; 2],
    /// Listings of pull requests, each followed by their runs.
    pub listings: Rounds,
    /// Passes over the tags of its modules.
    pub publications: Rounds,
    /// Held while a module's archive is in memory.
    pub packing: Mutex<()>,
    /// Why archives were refused, so that they are not packed after every fetch.
    pub unpublishable: watch::Sender<HashMap<PackageKey, String>>,
    /// Signaled when a run or a record has changed.
    pub report: Notify,
    /// Why the forge has not accepted the last statuses and comments.
    pub report_error: watch::Sender<Option<String>>,
    /// Why the commands in comments could not be read.
    pub command_error: watch::Sender<Option<String>>,
    /// Held from reading a cursor until its run is queued, so that runs are queued in the order of their commits.
    pub cursors: Mutex<()>,
    /// The last search of each block, by label.
    pub searched: watch::Sender<HashMap<String, Searched>>,
    /// The commit at which each unit's dependencies were last read, by its workspace and directory.
    pub units_read: Mutex<HashMap<(String, String), String>>,
    /// The last command across workspaces that waited for a fetch.
    command_fetch: watch::Sender<Option<CommandFetch>>,
    /// Held while the runs of a push to many workspaces are recorded.
    pub wide_push: RwLock<()>,
    /// Held while pull request records are changed.
    pub pull_requests: Mutex<(Ranges, LastRead)>,
}

/// The runs of one command share a fetch for this long.
const COMMAND_FETCH_LIFETIME: Duration = Duration::from_secs(60);

#[derive(Clone)]
struct CommandFetch {
    change: ChangeId,
    at: Instant,
    result: Result<(), String>,
}

impl Live {
    /// The current interruptions of a flow. `None` until its first attempt.
    pub const fn interruptions(&self, flow: Flow) -> &watch::Sender<Option<Arc<[Interruption]>>> {
        &self.interruptions[flow as usize]
    }

    fn recent_fetch_for(&self, command: Option<ChangeId>) -> Option<CommandFetch> {
        let last = self.command_fetch.borrow().clone();
        last.filter(|last| Some(last.change) == command && last.at.elapsed() < COMMAND_FETCH_LIFETIME)
    }

    /// Waits for a new fetch, unless another run of the same command just has.
    pub(crate) async fn fetch_for(&self, command: Option<ChangeId>, limit: Duration) -> Result<(), String> {
        if let Some(last) = self.recent_fetch_for(command) {
            return last.result;
        }
        let result = self.fetches.complete(limit).await;
        if let Some(change) = command {
            self.command_fetch.send_replace(Some(CommandFetch {
                change,
                at: Instant::now(),
                result: result.clone(),
            }));
        }
        result
    }

    pub(super) fn new(mirror: Arc<dyn Git>) -> Self {
        Self {
            mirror,
            fetched: watch::Sender::default(),
            fetches: Rounds::default(),
            interruptions: Default::default(),
            listings: Rounds::default(),
            publications: Rounds::default(),
            packing: Mutex::default(),
            unpublishable: watch::Sender::default(),
            report: Notify::new(),
            report_error: watch::Sender::default(),
            command_error: watch::Sender::default(),
            cursors: Mutex::default(),
            searched: watch::Sender::default(),
            units_read: Mutex::default(),
            command_fetch: watch::Sender::default(),
            wide_push: RwLock::default(),
            pull_requests: Mutex::default(),
        }
    }

    /// The refs of the last successful fetch.
    pub fn refs(&self) -> Option<Arc<Refs>> {
        self.fetched.borrow().as_ref().map(|(refs, _)| refs.clone())
    }
}
