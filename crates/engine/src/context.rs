//! What the engine works with, for every actor and every caller.

use std::collections::{BTreeSet, HashMap};
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError, Weak};

use config::Config;
use executor::Executor;
use futures::future::BoxFuture;
use hooks::Reach;
use jiff::{SignedDuration, Timestamp};
use lifecycle::id::RunId;
use lifecycle::slots::{SlotLimits, Slots};
use lifecycle::waiting::LowSpace;
use lifecycle::{Stage, WorkspaceRights};
use runner::printed_state::PrintedStates;
use runner::{HostEnvironment, RunDir, Runner};
use store::{Run, Store, Workspace};
use tokio::sync::watch;
use url::{Host, Url};

use crate::agents::board::Board;
use crate::automation::ports::Connector;
use crate::automation::watched::Watched;
use crate::directory::{Directory, Granted};
use crate::identity::signer::Signer;
use crate::local::{BlobKeys, Local, machine_settings};
use crate::logs::watch::LogWatch;
use crate::runs::tokens::RunTokens;
use crate::upkeep::clean_up::{Unclean, clean_up};
use crate::workspaces::declare::FileManaged;

/// What the engine is made of.
pub struct Parts {
    /// Where everything is kept; its data directory has to be the configuration's.
    pub store: Store,
    /// What runs stages.
    pub executor: Arc<dyn Executor>,
    /// Reaches repositories and forges.
    pub connector: Arc<dyn Connector>,
    /// The configuration to start with.
    pub config: Arc<Config>,
    /// The binary whose hidden subcommands `take-configuration` and `policy-check` are steps of executions.
    pub program: PathBuf,
    /// Files and directories that no code of a run may see, beside the data directory: what holds secrets of the daemon.
    pub hidden: Vec<PathBuf>,
    /// What the daemon's environment lends to terraform.
    pub host: HostEnvironment,
    /// Where clients reach the daemon.
    pub public_url: url::Url,
    /// Whether what is not kept any more is removed every hour, and not only when that is asked for ([`Engine::sweep`](crate::Engine::sweep)).
    pub sweeps: bool,
    /// Since when others can reach the daemon.
    pub hears_since: jiff::Timestamp,
    /// The current time.
    pub clock: fn() -> Timestamp,
}

/// What every actor shares. Nothing in it is truth: that is in the store.
pub(crate) struct Context {
    pub(crate) store: Store,
    pub(crate) executor: Arc<dyn Executor>,
    pub(crate) connector: Arc<dyn Connector>,
    /// With the configuration of the same moment.
    pub(crate) directory: watch::Sender<Arc<Directory>>,
    /// Held by who brings the directory in line with the store.
    pub(crate) reading_directory: tokio::sync::Mutex<()>,
    /// The directory may lack a stored change, because reading it failed.
    pub(crate) is_directory_stale: AtomicBool,
    /// The configuration that was last copied into the store. Locked while one is.
    pub(crate) synced: tokio::sync::Mutex<Weak<Config>>,
    /// What that configuration manages.
    pub(crate) file_managed: watch::Sender<Arc<FileManaged>>,
    /// Absolute.
    pub(crate) data_dir: PathBuf,
    pub(crate) runner: Runner,
    pub(crate) agents: Board,
    /// What no code of a run may see beside the data directory.
    pub(crate) hidden: Vec<PathBuf>,
    /// Where clients reach the daemon, without a slash at its end.
    address: String,
    machine: String,
    clock: fn() -> Timestamp,
    pub(crate) run_tokens: RunTokens,
    /// What tokens of runs for others are signed with, once it is known.
    pub(crate) signer: tokio::sync::OnceCell<Signer>,
    /// Tells other systems.
    pub(crate) hooks: hooks::Sender,
    /// The addresses that users of the API can make the daemon contact.
    pub(crate) reach: Reach,
    pub(crate) watched: Watched,
    /// When this daemon began to hear others. Who was silent before may have found nobody.
    pub(crate) hears_since: Timestamp,
    /// When the engine started, by the clock and by one that nobody sets.
    began: (Timestamp, std::time::Instant),
    pub(crate) log_watch: LogWatch,
    /// For the apply logs of unfinished runs.
    printed_states: Mutex<HashMap<RunId, PrintedStates>>,
    pub(crate) unclean: Unclean,
    /// Whether what is not kept any more is removed by itself.
    pub(crate) sweeps: bool,
    /// Held by who removes what is not kept any more.
    pub(crate) sweeping: tokio::sync::Mutex<()>,
    /// Held while the search index is updated.
    pub(crate) indexing: tokio::sync::Mutex<()>,
    /// The free space where the data lies, when it is too little for new runs.
    pub(crate) low_space: watch::Sender<Option<LowSpace>>,
    /// Owned by the workspaces' supervisor; here to be looked at.
    pub(crate) slots: watch::Sender<Slots>,
}

/// How much may go on at once, as the configuration has it.
pub(crate) fn slot_limits(config: &Config) -> SlotLimits {
    SlotLimits {
        terraform: config.server.max_concurrent_runs,
        fetch: config.server.max_concurrent_fetches,
        policy_check: config.server.max_concurrent_policy_checks,
    }
}

/// Whether everybody who reaches the daemon is on its machine.
fn is_on_loopback(address: &Url) -> bool {
    match address.host() {
        Some(Host::Domain(name)) => name == "localhost",
        Some(Host::Ipv4(ip)) => ip.is_loopback(),
        Some(Host::Ipv6(ip)) => ip.is_loopback(),
        None => false,
    }
}

impl Context {
    pub(crate) fn new(parts: Parts, granted: Granted) -> Self {
        let Parts {
            store,
            executor,
            connector,
            config,
            program,
            hidden,
            host,
            public_url,
            sweeps,
            hears_since,
            clock,
        } = parts;
        let address = public_url.as_str().trim_end_matches('/').to_owned();
        let slots = watch::Sender::new(Slots::new(slot_limits(&config)));
        let reach = if is_on_loopback(&public_url) { Reach::ThisMachineToo } else { Reach::OtherMachines };
        let runner =
            Runner::new(config.server.data_dir.clone(), program, host, machine_settings(&config, &hidden));
        Self {
            slots,
            store,
            executor,
            connector,
            data_dir: config.server.data_dir.clone(),
            directory: watch::Sender::new(Arc::new(Directory::new(config, Arc::new(granted)))),
            reading_directory: tokio::sync::Mutex::default(),
            is_directory_stale: AtomicBool::new(false),
            synced: tokio::sync::Mutex::default(),
            file_managed: watch::Sender::default(),
            runner,
            agents: Board::default(),
            hidden,
            address,
            machine: format!("daemon {}", rustix::system::uname().nodename().to_string_lossy()),
            clock,
            run_tokens: RunTokens::default(),
            signer: tokio::sync::OnceCell::new(),
            hooks: hooks::Sender::new(reach),
            reach,
            watched: Watched::default(),
            hears_since,
            began: (clock(), std::time::Instant::now()),
            log_watch: LogWatch::new(),
            printed_states: Mutex::default(),
            unclean: Unclean::default(),
            sweeps,
            sweeping: tokio::sync::Mutex::default(),
            indexing: tokio::sync::Mutex::default(),
            low_space: watch::Sender::new(None),
        }
    }

    /// Looks at the free space where the data lies. Says whether there is too little for new runs now, or was before.
    pub(crate) fn look_at_space(&self) -> bool {
        let least = self.config().server.min_free_space;
        let free = match executor::space_left(&self.data_dir) {
            Ok(free) => free,
            Err(error) => {
                tracing::warn!(%error, "can't read the free disk space");
                return false;
            }
        };
        let low = (free < least).then_some(LowSpace { free, least });
        let before = self.low_space.send_replace(low);
        if low.is_some() && before.is_none() {
            tracing::warn!(free = %text::bytes(free), "disk space is low; no run starts until there is more");
        }
        low.is_some() || before.is_some()
    }

    /// How far the clock was set ahead since the daemon began: by it everything looks that much older.
    pub(crate) fn set_ahead(&self) -> SignedDuration {
        let (at, instant) = self.began;
        let passed = SignedDuration::try_from(instant.elapsed()).unwrap_or_default();
        self.now().duration_since(at) - passed
    }

    /// Whether this daemon is the leader of a cluster. It is fixed at startup.
    pub(crate) fn is_clustered(&self) -> bool {
        self.store.lease().is_some()
    }

    pub(crate) fn cipher(&self) -> BlobKeys<'_> {
        BlobKeys(self.store.blobs())
    }

    pub(crate) fn local(&self) -> Local<'_> {
        Local { store: &self.store, keys: self.cipher(), directory: self.directory() }
    }

    /// Names this machine in messages.
    pub(crate) fn machine(&self) -> &str {
        &self.machine
    }

    pub(crate) fn address(&self) -> &str {
        &self.address
    }

    pub(crate) fn config(&self) -> Arc<Config> {
        self.directory.borrow().config.clone()
    }

    /// Who may do what now.
    pub(crate) fn directory(&self) -> Arc<Directory> {
        self.directory.borrow().clone()
    }

    /// Brings the directory in line with what the store says: before whoever changed that gets an answer.
    pub(crate) fn read_directory(&self) -> BoxFuture<'_, Result<(), store::Error>> {
        Box::pin(async move {
            let _alone = self.reading_directory.lock().await;
            let granted = Granted::read(&self.store).await;
            let granted =
                Arc::new(granted.inspect_err(|_| self.is_directory_stale.store(true, Ordering::Release))?);
            self.directory.send_modify(|now| *now = Arc::new(Directory::new(now.config.clone(), granted)));
            self.is_directory_stale.store(false, Ordering::Release);
            Ok(())
        })
    }

    pub(crate) async fn refresh_stale_directory(&self) -> Result<(), store::Error> {
        if self.is_directory_stale.load(Ordering::Acquire) { self.read_directory().await } else { Ok(()) }
    }

    /// How large a configuration may be.
    pub(crate) fn configuration_limits(&self) -> source::Limits {
        let server = &self.config().server;
        source::Limits { max_bytes: server.max_configuration_size, max_files: server.max_configuration_files }
    }

    /// What the user may do in the workspace now.
    pub(crate) fn access(&self, user: &str, workspace: &Workspace) -> WorkspaceRights {
        self.directory.borrow().workspace_rights(user, workspace)
    }

    /// The states in the run's apply log.
    pub(crate) fn printed_states(&self, run: &Run) -> PrintedStates {
        if run.state.is_final() {
            return PrintedStates::default();
        }
        self.printed_states.lock().unwrap_or_else(PoisonError::into_inner).entry(run.id).or_default().clone()
    }

    /// Removes what must not outlive a run that is over.
    pub(crate) async fn clean_up(&self, run: RunId, logs: BTreeSet<Stage>) {
        self.run_tokens.take_back(run);
        self.printed_states.lock().unwrap_or_else(PoisonError::into_inner).remove(&run);
        let run_dir = RunDir::new(&self.data_dir, run);
        self.runner.leave_place(run).await;
        clean_up(&self.unclean, run_dir, run, logs).await;
    }

    pub(crate) fn now(&self) -> Timestamp {
        (self.clock)()
    }
}
