//! The black-box test harness: a config file, sources, a daemon and clients.

mod admin;
pub mod agents;
mod daemon;
mod forge;
mod gate;
mod obstacles;
pub mod policies;
pub mod processes;
mod receiver;
pub mod replay;
mod setup;
mod tampering;
mod terminal;
pub mod terraform;
mod terraform_client;
mod world;

use std::time::{Duration, Instant};

pub use admin::{metrics_url, resume_tokens, run_with_config, run_with_config_ok};
pub use daemon::{Daemon, binary, command};
pub use forge::Forge;
pub use gate::Gate;
pub use obstacles::Obstacle;
pub use receiver::{next_request, receiver, receiver_with};
pub use setup::{Setup, Workspace, hook};
pub use terminal::Terminal;
pub use terraform_client::{Block, TerraformClient, newest};
pub use world::{World, auto_apply, token};

/// Returns a builder for raw HTTP clients, after installing the crypto provider that they need. They trust no
/// certificates, because loading the system's would take longer than their requests.
pub fn http() -> reqwest::ClientBuilder {
    // This fails harmlessly if another test installed the provider first.
    let _ = http_client::crypto_provider().install_default();
    reqwest::Client::builder().tls_certs_only([])
}

/// The timeout for waits, which only a failing test reaches. The largest plan takes 10 s on an idle machine, and
/// several times that under load.
pub static WAIT_TIMEOUT: std::sync::LazyLock<Duration> = std::sync::LazyLock::new(|| {
    Duration::from_secs(
        std::env::var("SIGNALBOX_TEST_TIMEOUT").ok().and_then(|seconds| seconds.parse().ok()).unwrap_or(180),
    )
});

/// Polls `condition` until it returns `Some`.
pub async fn wait_for<T>(what: &str, mut condition: impl AsyncFnMut() -> Option<T>) -> T {
    let started = Instant::now();
    loop {
        if let Some(value) = condition().await {
            return value;
        }
        assert!(started.elapsed() < *WAIT_TIMEOUT, "waited {:?} in vain until {what}", *WAIT_TIMEOUT);
        // A poll costs the debug daemon milliseconds, so frequent polls would slow the work that they wait for.
        let pause = (started.elapsed() / 4).clamp(Duration::from_millis(10), Duration::from_millis(100));
        tokio::time::sleep(pause).await;
    }
}
