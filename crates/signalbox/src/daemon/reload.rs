//! Reloads the config file on SIGHUP, and when it or a file that it reads changes.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use api::{ApiState, ConfigOrigin};
use config::{Config, Diagnostics, Loaded, Severity};
use engine::{Engine, ReloadError};
use executor::Isolation;
use notify::{RecursiveMode, Watcher as _};
use tokio::signal::unix::Signal;
use tokio::sync::mpsc;
use tokio::task::block_in_place;
use tokio::time::Instant;
use wire::RejectedReload;

use super::config_files::ConfigFiles;
use super::{isolation, machine, notify_systemd};
use crate::commands::check::check_policy_sets;

/// The debounce interval, because editors write a file in several steps.
const DEBOUNCE: Duration = Duration::from_millis(150);
/// Bounds the debouncing, because another file in the directory may change constantly.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(2);
/// The polling interval. Files may be behind symlinks, or on mounts that report no events.
const POLL: Duration = Duration::from_secs(1);

/// The delay before retrying a reload that the audit log could not record.
const RETRY: Duration = Duration::from_secs(5);

/// The maximum number of errors shown to owners for a rejected reload.
const SHOWN_ERRORS: usize = 10;

/// Keeps the running configuration up to date.
pub(super) struct Reloader {
    pub(super) file: PathBuf,
    pub(super) engine: Engine,
    pub(super) api: ApiState,
}

impl Reloader {
    /// Reloads on every change until the daemon stops. An invalid file is reported and has no effect.
    ///
    /// `hangup` must be installed before the daemon reports readiness, and `last` must come from the initial load, so
    /// that no change is missed.
    pub(super) async fn follow(self, mut hangup: Signal, mut last: ConfigFiles) {
        let (changed, mut changes) = mpsc::channel(1);
        let _watcher = watch(&self.file, changed).inspect_err(|error| {
            tracing::warn!(file = %self.file.display(), %error, "the config file can't be watched; send SIGHUP to reload it");
        });
        let mut is_unrecorded = false;
        loop {
            let asked = tokio::select! {
                _ = hangup.recv() => true,
                Some(()) = changes.recv() => false,
                () = touched(&last) => false,
                () = tokio::time::sleep(RETRY), if is_unrecorded => false,
            };
            if !asked {
                let settling = async {
                    while let Ok(Some(())) = tokio::time::timeout(DEBOUNCE, changes.recv()).await {}
                };
                let _ = tokio::time::timeout(SETTLE_TIMEOUT, settling).await;
            }
            if asked || self.is_due(&mut last) || is_unrecorded && self.emptied_include(&last).is_none() {
                let loaded;
                (loaded, last) = load_settled(&self.file).await;
                let recorded = Box::pin(self.reload(loaded, &last)).await;
                is_unrecorded = recorded.is_err();
                if let Err(error) = recorded {
                    let error = format!("cannot write the audit log, so the reload will be retried: {error}");
                    tracing::error!("{error}");
                    self.reject([error], 1);
                }
            }
        }
    }

    /// An included file that became empty holds back every reload. It is probably being regenerated, and a reload would
    /// remove its workspaces and cancel their queued runs.
    fn is_due(&self, files: &mut ConfigFiles) -> bool {
        let was_held_back = self.emptied_include(files).is_some();
        let changed = files.have_changed();
        let Some(emptied) = self.emptied_include(files) else { return changed };
        if changed || !was_held_back {
            self.hide(&files.matched());
            let error = format!(
                "{} is now empty; fill it, delete it, or send SIGHUP to accept it",
                emptied.display()
            );
            self.reject([error], 1);
        }
        false
    }

    fn emptied_include(&self, files: &ConfigFiles) -> Option<PathBuf> {
        let running = self.engine.config();
        files.emptied().find(|path| running.included_files.contains(*path)).cloned()
    }

    /// Fails only if the audit log cannot record the change; other errors are reported here.
    async fn reload(
        &self,
        loaded: Result<Loaded, Diagnostics>,
        files: &ConfigFiles,
    ) -> Result<(), store::Error> {
        let file = self.file.display();
        let Loaded { mut config, warnings } = match loaded {
            Ok(loaded) => loaded,
            Err(mistakes) => {
                self.hide(mistakes.included_files());
                let errors = mistakes.iter().filter(|finding| finding.severity == Severity::Error);
                self.reject(errors.map(ToString::to_string), mistakes.count(Severity::Error));
                report(&mistakes);
                tracing::error!(
                    %file,
                    mistakes = mistakes.len(),
                    "the config file has errors, and was not reloaded: see `signalbox config check`"
                );
                return Ok(());
            }
        };
        report(&warnings);
        // First, because the rest of the reload needs the database.
        if let Some(url) = &config.server.database_url {
            self.engine.store().rotate_credentials(url.expose());
        }
        let before = self.engine.config();
        if let Err(error) = machine::check(&mut config, &before, ConfigOrigin::Installed).await {
            self.hide(&Vec::from_iter(config.secret_files));
            self.reject([error.clone()], 1);
            tracing::error!(%file, "the config file was not reloaded: {error}");
            return Ok(());
        }
        notify_systemd::reloading();
        let is_same = *before == config;
        // Reload even an equal config, because a block may have moved to another file or line.
        let config = Arc::new(config);
        if let Err(error) = self.engine.reload(config.clone()).await {
            self.hide(&Vec::from_iter(config.secret_files.iter().cloned()));
            notify_systemd::ready();
            let conflicts = match error {
                ReloadError::Rejected(conflicts) => conflicts,
                ReloadError::Unrecorded(error) => return Err(error),
            };
            for conflict in conflicts.iter().take(SHOWN_ERRORS) {
                tracing::error!(%file, "the config file was not reloaded: {conflict}");
            }
            self.reject(
                conflicts
                    .iter()
                    .map(|conflict| format!("{conflict}, then save the config file or send SIGHUP")),
                conflicts.len(),
            );
            return Ok(());
        }
        warn_about_policy_sets(&config);
        if config.server.isolation != before.server.isolation {
            isolation::warn(config.server.isolation, Isolation::detect());
        }
        for setting in before.changes_that_need_restart(&config) {
            tracing::warn!("server.{setting} has changed in the config file: restart the daemon to apply it");
        }
        self.api.rejected_reload().send_replace(None);
        if let Some(lease) = self.engine.store().lease() {
            lease.publish_config(files.stamp().digest).await;
        }
        if is_same {
            tracing::info!(%file, "the config file is unchanged");
        } else {
            tracing::info!(%file, "reloaded the config file");
        }
        notify_systemd::ready();
        Ok(())
    }

    /// Hides included files from runs although they were not loaded, because they may hold secrets.
    fn hide(&self, included: &[PathBuf]) {
        let running = self.engine.config();
        if included.iter().any(|path| !running.secret_files.contains(path)) {
            let mut config = Config::clone(&running);
            config.secret_files.extend(included.iter().cloned());
            self.engine.reconfigure(Arc::new(config));
        }
    }

    fn reject(&self, errors: impl IntoIterator<Item = String>, error_count: usize) {
        let errors = errors.into_iter().take(SHOWN_ERRORS).collect();
        self.api.rejected_reload().send_replace(Some(RejectedReload {
            at: jiff::Timestamp::now(),
            errors,
            error_count,
        }));
    }
}

async fn touched(files: &ConfigFiles) {
    loop {
        tokio::time::sleep(POLL).await;
        if files.are_touched() {
            return;
        }
    }
}

/// Loads until the files stay unchanged for a moment, so that an update of several files is not applied in part.
async fn load_settled(file: &Path) -> (Result<Loaded, Diagnostics>, ConfigFiles) {
    let deadline = Instant::now() + SETTLE_TIMEOUT;
    loop {
        let is_last = Instant::now() > deadline;
        let (loaded, files) = block_in_place(|| ConfigFiles::load(file));
        tokio::time::sleep(DEBOUNCE).await;
        if is_last || !files.are_touched() {
            return (loaded, files);
        }
    }
}

/// Logs one line per diagnostic.
pub(super) fn report(findings: &Diagnostics) {
    for finding in findings.iter() {
        match finding.severity {
            Severity::Error => tracing::error!("{finding}"),
            Severity::Warning => tracing::warn!("{finding}"),
        }
    }
}

/// Warns about policy sets that fail to load, because they would fail every run they apply to.
///
/// Runs on its own thread, because a set may have slow remote sources.
pub(super) fn warn_about_policy_sets(config: &Config) {
    let sets = config.policy_sets.clone();
    std::thread::spawn(move || {
        let findings = check_policy_sets(sets.values());
        for finding in findings.broken.iter().chain(&findings.warnings) {
            tracing::warn!("{finding}");
        }
    });
}

/// Watches the file's whole directory, because editors replace the file and it may be a symlink. The caller compares
/// contents to detect a real change.
fn watch(file: &Path, changed: mpsc::Sender<()>) -> notify::Result<notify::RecommendedWatcher> {
    let directory = match file.parent() {
        Some(parent) if !parent.as_os_str().is_empty() => parent,
        _ => Path::new("."),
    };
    let mut watcher = notify::recommended_watcher(move |event: notify::Result<notify::Event>| {
        if let Ok(event) = event
            && !event.kind.is_access()
        {
            // A full channel already holds a notification.
            let _ = changed.try_send(());
        }
    })?;
    watcher.watch(directory, RecursiveMode::NonRecursive)?;
    Ok(watcher)
}
