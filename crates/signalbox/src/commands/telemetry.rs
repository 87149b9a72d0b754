//! Sets up diagnostic logging to stderr.

use std::io::IsTerminal as _;

use cli::args::LogFormat;
use tracing_subscriber::EnvFilter;
use tracing_subscriber::filter::LevelFilter;

/// Installs the global subscriber. `RUST_LOG` overrides the default `level`.
pub(crate) fn init(format: LogFormat, level: LevelFilter) {
    let filter = EnvFilter::builder().with_default_directive(level.into()).from_env_lossy();
    let subscriber = tracing_subscriber::fmt()
        .with_env_filter(filter)
        .with_writer(std::io::stderr)
        // The subscriber would report a failed write with `eprintln!`, which panics. A closed pipe or a full disk must
        // not stop the daemon.
        .log_internal_errors(false);
    // Keep an existing subscriber, such as a test's.
    let _ = match format {
        LogFormat::Text => subscriber.with_ansi(std::io::stderr().is_terminal()).try_init(),
        LogFormat::Json => subscriber.json().try_init(),
    };
}
