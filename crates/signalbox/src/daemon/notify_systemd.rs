//! Readiness and watchdog notifications for systemd (`Type=notify`, `WatchdogSec=`).

use std::time::Duration;

use engine::Engine;
use sd_notify::NotifyState;

/// Sends a best-effort notification.
fn send(state: &[NotifyState<'_>]) {
    if let Err(error) = sd_notify::notify(state) {
        tracing::debug!(%error, "can't notify systemd");
    }
}

/// Reports that the daemon is ready.
pub(super) fn ready() {
    send(&[NotifyState::Ready]);
}

/// Reports that the config file is being reloaded.
pub(super) fn reloading() {
    match NotifyState::monotonic_usec_now() {
        Ok(now) => send(&[NotifyState::Reloading, now]),
        Err(error) => tracing::debug!(%error, "can't notify systemd"),
    }
}

/// Reports that the daemon is stopping.
pub(super) fn stopping() {
    send(&[NotifyState::Stopping]);
}

/// Resets the watchdog of a follower.
pub(super) fn alive() {
    send(&[NotifyState::Watchdog]);
}

/// Resets the watchdog, if enabled, for as long as the database is readable.
pub(super) async fn watchdog(engine: Engine) {
    let Some(limit) = sd_notify::watchdog_enabled() else { return };
    // Notify twice per watchdog interval.
    let pause = (limit / 2).max(Duration::from_millis(100));
    loop {
        match engine.store().queue_stamps().await {
            Ok(_) => send(&[NotifyState::Watchdog]),
            Err(error) => {
                tracing::error!(%error, "the records can't be read, so the systemd watchdog is not reset")
            }
        }
        tokio::time::sleep(pause).await;
    }
}
