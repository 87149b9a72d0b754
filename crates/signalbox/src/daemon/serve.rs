//! `signalbox serve`.

use std::path::Path;
use std::process::ExitCode;
use std::sync::{Arc, OnceLock};

use cli::credentials;
use config::{Config, Loaded};
use engine::Engine;
use tokio::signal::unix::{Signal, SignalKind, signal};

use super::config_files::ConfigFiles;
use super::environment::warn_about_environment;
use super::follower::Follower;
use super::{CAN_NOT_START, Daemon, Role, container_init, metrics, notify_systemd, reload};

/// Runs the daemon until SIGINT or SIGTERM. `colour` applies to config diagnostics.
///
/// # Errors
/// Only unexpected failures. An invalid configuration or environment is reported through the exit status.
pub(crate) async fn run(file: &Path, colour: bool) -> anyhow::Result<ExitCode> {
    if container_init::is_pid_1() {
        return container_init::run().await.map(ExitCode::from);
    }
    let hangup = signal(SignalKind::hangup())?;
    let (loaded, read) = ConfigFiles::load(file);
    let Loaded { config, warnings } = match loaded {
        Ok(loaded) => loaded,
        Err(diagnostics) => {
            eprint!("{}", diagnostics.render(colour));
            return Ok(ExitCode::from(CAN_NOT_START));
        }
    };
    reload::report(&warnings);
    // The warnings hold a copy of the file's text.
    drop(warnings);
    reload::warn_about_policy_sets(&config);
    let metrics_listen = config.server.metrics_listen;
    // Install the recorder before any metric is emitted.
    let measured = match metrics_listen.map(|_| metrics::install()).transpose() {
        Ok(measured) => measured,
        Err(error) => return Ok(cannot_start(&format_args!("can't set up metrics: {error}"))),
    };
    let process = Process {
        file,
        hangup,
        interrupt: signal(SignalKind::interrupt())?,
        terminate: signal(SignalKind::terminate())?,
        metrics: metrics_listen.zip(measured),
        engine: Arc::default(),
    };
    Ok(match config.server.cluster.clone() {
        Some(cluster) => Box::pin(process.join(config, cluster, read)).await,
        None => Box::pin(process.lead(config, read, Role::Single)).await,
    })
}

fn cannot_start(error: &dyn std::fmt::Display) -> ExitCode {
    eprintln!("error: {error}");
    ExitCode::from(CAN_NOT_START)
}

/// Process state that survives a follower's promotion.
struct Process<'a> {
    file: &'a Path,
    hangup: Signal,
    interrupt: Signal,
    terminate: Signal,
    /// Taken when the metrics server starts.
    metrics: Option<(std::net::SocketAddr, metrics_exporter_prometheus::PrometheusHandle)>,
    engine: Arc<OnceLock<Engine>>,
}

impl Process<'_> {
    async fn serve_metrics(&mut self) -> Result<(), metrics::BindError> {
        if let Some((address, handle)) = self.metrics.take() {
            let address = metrics::serve(address, handle, self.engine.clone()).await?;
            tracing::info!(%address, "metrics are served");
        }
        Ok(())
    }

    /// Joins a cluster as a follower, and takes over when the leader is gone.
    async fn join(mut self, config: Config, cluster: config::ClusterConfig, read: ConfigFiles) -> ExitCode {
        let mut follower = match Box::pin(Follower::join(config, cluster, read)).await {
            Ok(follower) => follower,
            Err(error) => return cannot_start(&error),
        };
        ::metrics::gauge!("signalbox_cluster_leader").set(0);
        if let Err(error) = self.serve_metrics().await {
            return cannot_start(&error);
        }
        tracing::info!("signalbox {} has joined the cluster", env!("CARGO_PKG_VERSION"));
        notify_systemd::ready();
        let won = tokio::select! {
            _ = self.interrupt.recv() => None,
            _ = self.terminate.recv() => None,
            won = follower.follow(self.file) => Some(won),
        };
        let lease = match won {
            Some(Ok(lease)) => lease,
            Some(Err(error)) => return cannot_start(&error),
            None => {
                notify_systemd::stopping();
                follower.stop().await;
                return ExitCode::SUCCESS;
            }
        };
        tracing::info!("this daemon is now the leader");
        ::metrics::gauge!("signalbox_cluster_leader").set(1);
        ::metrics::gauge!("signalbox_cluster_can_lead").set(1);
        let (role, config, read) = follower.promote(lease.clone()).await;
        let status = self.lead(config, read, role).await;
        lease.release().await;
        status
    }

    /// Runs the engine and the API.
    async fn lead(mut self, config: Config, read: ConfigFiles, role: Role) -> ExitCode {
        let workspaces = config.workspaces.len();
        let data_dir = config.server.data_dir.clone();
        // Also hide the user's credentials file: with a token, a run's code could confirm its own run.
        let hidden = std::iter::once(self.file.to_owned()).chain(credentials::path()).collect();
        let mut daemon = match Daemon::start(config, hidden, role).await {
            Ok(daemon) => daemon,
            Err(error) => return cannot_start(&error),
        };
        let engine = self.engine.get_or_init(|| daemon.engine().clone()).clone();
        if let Err(error) = self.serve_metrics().await {
            daemon.stop().await;
            return cannot_start(&error);
        }
        tracing::info!(
            address = %daemon.address(),
            data_dir = %data_dir.display(),
            workspaces,
            "signalbox {} is ready",
            env!("CARGO_PKG_VERSION"),
        );
        let reloader =
            reload::Reloader { file: self.file.to_owned(), engine: engine.clone(), api: daemon.api.clone() };
        let reloading = async_util::spawn(reloader.follow(self.hangup, read));
        send_traces(&engine);
        notify_systemd::ready();
        let watched = async_util::spawn(notify_systemd::watchdog(engine));
        warn_about_environment().await;
        let failure = tokio::select! {
            _ = self.interrupt.recv() => None,
            _ = self.terminate.recv() => None,
            failure = daemon.failed() => Some(failure),
        };
        reloading.abort();
        watched.abort();
        notify_systemd::stopping();
        match failure {
            None => {
                tracing::info!("stopping; runs in progress continue, and the next start resumes them");
                daemon.stop().await;
                ExitCode::SUCCESS
            }
            Some(failure) => {
                tracing::error!("{failure}");
                ExitCode::FAILURE
            }
        }
    }
}

/// Starts the trace exporter if a standard OpenTelemetry endpoint variable is set.
fn send_traces(engine: &Engine) {
    let is_wanted = ["OTEL_EXPORTER_OTLP_ENDPOINT", "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT"]
        .iter()
        .any(|name| std::env::var_os(name).is_some_and(|value| !value.is_empty()));
    if !is_wanted {
        return;
    }
    #[cfg(feature = "otlp")]
    async_util::spawn(super::traces::send(engine.store().clone()));
    #[cfg(not(feature = "otlp"))]
    {
        let _ = engine;
        tracing::warn!("this build sends no traces, because it lacks the feature `otlp`");
    }
}
