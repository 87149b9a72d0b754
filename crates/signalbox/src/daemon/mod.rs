//! Assembles the daemon for `serve` and the demo.

mod accounts;
mod config_files;
pub(crate) mod container_init;
pub(crate) mod environment;
mod follower;
mod forward;
pub(crate) mod isolation;
mod machine;
mod metrics;
mod notify_systemd;
mod reload;
pub(crate) mod serve;
mod step_down;
#[cfg(feature = "otlp")]
mod traces;

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;

use accounts::ConfigAccounts;
use api::{ApiState, Tls};
use client::Client;
use config::Config;
use engine::{Engine, HostEnvironment, Parts};
use executor::LocalExecutor;
use store::{Candidate, Store};
use tokio::net::TcpListener;
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;
use url::Url;
use web_ui::Site;

/// Exit status of a daemon that could not start: bad configuration, a port or a data directory in use.
const CAN_NOT_START: u8 = 2;

/// A daemon that runs in this process.
pub(crate) struct Daemon {
    engine: Engine,
    actors: JoinHandle<()>,
    server: JoinHandle<()>,
    shutdown: CancellationToken,
    address: SocketAddr,
    public_url: Url,
    site: Site,
    api: ApiState,
}

/// How a daemon gets its storage and its address.
pub(crate) enum Role {
    /// The only daemon of the installation.
    Single,
    /// A cluster member that holds the lease and is already listening.
    Leader(Box<Candidate>, TcpListener),
}

/// A daemon startup error, displayed as one line.
#[derive(Debug, thiserror::Error)]
pub(crate) enum StartError {
    /// The data directory can't be used.
    #[error(transparent)]
    Store(#[from] store::Error),
    /// Binding the listen address failed.
    #[error(
        "can't listen on {address}: {source}; change `listen` in the server block, or stop the process that uses it"
    )]
    Listen {
        /// The configured address.
        address: SocketAddr,
        /// The underlying error.
        source: std::io::Error,
    },
    /// The kernel lacks the required isolation.
    #[error(transparent)]
    Isolation(#[from] isolation::Unavailable),
    /// A Kubernetes pool failed its startup check.
    #[error(transparent)]
    Kubernetes(#[from] kube_jobs::Error),
    /// The TLS certificate or key is unusable.
    #[error(transparent)]
    Tls(#[from] api::TlsError),
    /// The URL signing key is unavailable.
    #[error(transparent)]
    AddressKey(#[from] api::UrlSigningKeyError),
    /// The web UI's client cannot be built for the public URL.
    #[error("the web UI can't be served: {0}")]
    Page(#[from] client::ClientError),
    /// The engine failed to start.
    #[error("the engine can't be started: {0}")]
    Engine(#[from] engine::StartError),
}

/// Logs whether stored data is encrypted.
fn log_encryption_state(store: &Store) {
    match store.blobs().keys().current_id() {
        None => tracing::info!(
            "state, plans, configurations and logs are stored unencrypted; encryption_key in the server block \
             encrypts them (docs/security/secrets.md)"
        ),
        Some(key) if store.may_have_plaintext() => tracing::warn!(
            %key,
            "new data is encrypted; existing data stays unencrypted until you run `signalbox encryption rotate`"
        ),
        Some(key) => tracing::info!(%key, "stored data is encrypted"),
    }
}

/// Checks the settings that depend on the kernel, a Kubernetes cluster or a certificate.
async fn check_machine(config: &mut Config, is_takeover: bool) -> Result<Option<Tls>, StartError> {
    isolation::check(config.server.isolation)?;
    // A follower checked its pools when it joined, and a failover must not wait for Kubernetes.
    let checked = is_takeover.then(|| config.clone());
    kube_jobs::check(config, checked.as_ref()).await?;
    Ok(config.server.tls.as_ref().map(|tls| Tls::new(&tls.cert, &tls.key)).transpose()?)
}

async fn listen(address: SocketAddr) -> Result<TcpListener, StartError> {
    TcpListener::bind(address).await.map_err(|source| StartError::Listen { address, source })
}

impl Daemon {
    /// Starts the daemon, and resumes any unfinished runs.
    ///
    /// `hidden` lists paths to hide from runs in addition to the data directory, such as the config file.
    ///
    /// # Errors
    /// On a [`StartError`], nothing is left running.
    pub(crate) async fn start(
        mut config: Config,
        mut hidden: Vec<PathBuf>,
        role: Role,
    ) -> Result<Self, StartError> {
        let tls = check_machine(&mut config, matches!(role, Role::Leader(..))).await?;
        hidden.extend(config.server.tls.as_ref().map(|tls| tls.key.clone()));
        hidden.extend(crate::storage_settings::credential_files(&config.server));
        let config = Arc::new(config);
        // Bind before starting the actors, so that an unreachable daemon starts no runs.
        let (store, listener) = match role {
            Role::Single => {
                let store = Store::open_storage(&crate::storage_settings::of(&config.server)).await?;
                (store, listen(config.server.listen).await?)
            }
            Role::Leader(candidate, listener) => (Store::open_as_leader(*candidate).await?, listener),
        };
        log_encryption_state(&store);
        let failed = |source| StartError::Listen { address: config.server.listen, source };
        let address = listener.local_addr().map_err(failed)?;
        let public_url = config.server.public_url(address);
        // A placeholder token: each web UI request uses the signed-in user's token.
        let client = Client::new(public_url.as_str(), "nobody")?;
        let shutdown = CancellationToken::new();
        let host = HostEnvironment::from_env(crate::commands::terraform::user_toolchain_dir());
        let executor = LocalExecutor::default();
        executor.stand_by();
        let (engine, actors) = Engine::start(Parts {
            store,
            executor: Arc::new(executor),
            config,
            // The executor starts the steps, and is this same binary.
            program: "/proc/self/exe".into(),
            hidden,
            host,
            public_url: public_url.clone(),
            clock: jiff::Timestamp::now,
            sweeps: true,
            connector: Arc::new(engine::repositories::NetworkConnector),
            listening_since: jiff::Timestamp::now(),
        })
        .await?;
        watcher::Watcher::start(&engine).await.inspect_err(|_| engine.stop())?;
        let state =
            ApiState::new(engine.clone(), shutdown.clone(), machine::check).inspect_err(|_| engine.stop())?;
        let router = api::router(state.clone());
        let site = Site::new(client.in_process(router.clone()), Arc::new(ConfigAccounts(engine.clone())));
        let router = web_ui::router(site.clone()).fallback_service(router);
        let server = async_util::spawn(api::serve(listener, tls, state.clone(), router));
        async_util::spawn(shutdown.clone().run_until_cancelled_owned(kube_jobs::run(engine.clone())));
        Ok(Self { engine, actors, server, shutdown, address, public_url, site, api: state })
    }

    /// The bound address.
    pub(crate) fn address(&self) -> SocketAddr {
        self.address
    }

    /// The URL that clients use.
    pub(crate) fn public_url(&self) -> &Url {
        &self.public_url
    }

    /// The web UI.
    pub(crate) fn site(&self) -> &Site {
        &self.site
    }

    pub(crate) fn engine(&self) -> &Engine {
        &self.engine
    }

    /// Resolves with an error message when the daemon fails fatally.
    pub(crate) async fn failed(&mut self) -> String {
        tokio::select! {
            _ = &mut self.actors => engine::Ended.to_string(),
            error = self.engine.lost_database() => error.to_string(),
            reason = step_down::required(&self.engine) => format!("giving up the leader's lease: {reason}"),
            served = &mut self.server => match served {
                Ok(()) => "the HTTP server ended".to_owned(),
                Err(error) => format!("the HTTP server failed: {error}"),
            },
        }
    }

    /// Stops the daemon. Executions keep running, and the next daemon on this data directory attaches to them.
    pub(crate) async fn stop(self) {
        self.shutdown.cancel();
        self.engine.stop();
        let patience = std::time::Duration::from_secs(10);
        let all = async {
            if !self.actors.is_finished() {
                let _ = self.actors.await;
            }
            if !self.server.is_finished() {
                let _ = self.server.await;
            }
        };
        if tokio::time::timeout(patience, all).await.is_err() {
            tracing::warn!("the shutdown did not finish within {patience:?}; exiting anyway");
        }
        self.engine.close().await;
    }
}
