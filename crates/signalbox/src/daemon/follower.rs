//! A cluster member that is not yet the leader.

use std::path::Path;
use std::time::Duration;

use config::{ClusterConfig, Config, Loaded};
use engine::RunDir;
use executor::LocalExecutor;
use store::{ConfigStamp, Leadership, Lease, Member};
use tokio::net::TcpListener;
use tokio::task::block_in_place;

use super::config_files::ConfigFiles;
use super::forward::Forwarder;
use super::{Role, StartError, notify_systemd, reload, step_down};

const POLL_EVERY: Duration = Duration::from_millis(250);

/// Forwards connections, and waits for the lease.
pub(super) struct Follower {
    listener: TcpListener,
    forwarder: Forwarder,
    address: String,
    watcher: Watcher,
}

/// Follows the lease, and keeps the configuration ready for a takeover.
struct Watcher {
    member: Member,
    /// The last configuration that loaded.
    config: Config,
    stamp: ConfigStamp,
    files: ConfigFiles,
}

impl Follower {
    /// Joins the cluster. Runs the leader's startup checks, so that errors surface before a failover.
    pub(super) async fn join(
        mut config: Config,
        cluster: ClusterConfig,
        files: ConfigFiles,
    ) -> Result<Self, StartError> {
        super::check_machine(&mut config, false).await?;
        let (storage, data_dir) = (crate::storage_settings::of(&config.server), &config.server.data_dir);
        let has_files = |run| RunDir::new(data_dir, run).root().exists();
        let member = Member::join(&storage, &cluster.address, has_files).await?;
        let discarded = engine::discard_run_files(data_dir, &LocalExecutor::default()).await;
        discarded.map_err(|error| store::Error::file(data_dir.join("runs"), &error))?;
        let listener = super::listen(config.server.listen).await?;
        let watcher = Watcher { member, config, stamp: files.stamp(), files };
        Ok(Self { listener, forwarder: Forwarder::default(), address: cluster.address, watcher })
    }

    /// Returns when this daemon holds the lease.
    pub(super) async fn follow(&mut self, file: &Path) -> Result<Lease, store::Error> {
        tokio::select! {
            never = self.forwarder.accept(&self.listener) => match never {},
            won = self.watcher.wait_for_lease(file, &self.forwarder) => won,
        }
    }

    /// Converts the follower into the leader's startup state.
    pub(super) async fn promote(self, lease: Lease) -> (Role, Config, ConfigFiles) {
        // Route the waiting connections to this daemon.
        self.forwarder.set_leader(Some(&self.address));
        let Watcher { member, config, files, .. } = self.watcher;
        (Role::Leader(Box::new(member.promote(lease).await), self.listener), config, files)
    }

    pub(super) async fn stop(self) {
        drop(self.listener);
        self.forwarder.drain().await;
    }
}

impl Watcher {
    async fn wait_for_lease(&mut self, file: &Path, forwarder: &Forwarder) -> Result<Lease, store::Error> {
        let (mut last_obstacle, mut was_reachable) = (None, true);
        loop {
            if self.files.are_touched() {
                block_in_place(|| self.reload(file));
            }
            match self.member.poll(self.stamp, step_down::is_low_on_space(&self.config)).await {
                Ok(Leadership { won: Some(lease), .. }) => return Ok(lease),
                Ok(Leadership { leader, obstacle, won: None }) => {
                    if let (true, Some(leader)) = (forwarder.set_leader(leader.as_deref()), leader) {
                        tracing::info!(leader, "forwarding to the leader");
                    }
                    if let Some(obstacle) = obstacle.as_ref().filter(|_| obstacle != last_obstacle) {
                        tracing::warn!("this daemon cannot take over: {obstacle}");
                    }
                    metrics::gauge!("signalbox_cluster_can_lead").set(u8::from(obstacle.is_none()));
                    (last_obstacle, was_reachable) = (obstacle, true);
                }
                Err(error @ (store::Error::NotOwner(_) | store::Error::Refused(_))) => return Err(error),
                Err(error) => {
                    if std::mem::take(&mut was_reachable) {
                        tracing::warn!(%error, "cannot read the lease; still forwarding to the last known leader");
                    }
                    metrics::gauge!("signalbox_cluster_can_lead").set(0);
                }
            }
            notify_systemd::alive();
            tokio::time::sleep(POLL_EVERY).await;
        }
    }

    fn reload(&mut self, file: &Path) {
        if !self.files.have_changed() || self.files.emptied().next().is_some() {
            // `touch` makes unchanged files the newest.
            if self.files.stamp().digest == self.stamp.digest {
                self.stamp = self.files.stamp();
            }
            return;
        }
        let loaded;
        (loaded, self.files) = ConfigFiles::load(file);
        match loaded {
            Ok(Loaded { mut config, .. }) => {
                for setting in self.config.changes_that_need_restart(&config) {
                    tracing::warn!("server.{setting} has changed; restart the daemon to apply it");
                }
                if let Some(url) = &config.server.database_url {
                    self.member.rotate_credentials(url.expose());
                }
                // These settings cannot change after joining.
                config.server.data_dir.clone_from(&self.config.server.data_dir);
                config.server.database_url.clone_from(&self.config.server.database_url);
                (self.config, self.stamp) = (config, self.files.stamp());
                tracing::info!(file = %file.display(), "reloaded the config file");
            }
            Err(diagnostics) => {
                reload::report(&diagnostics);
                tracing::error!("the config file was not reloaded: see `signalbox config check`");
            }
        }
    }
}
