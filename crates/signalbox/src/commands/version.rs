//! `signalbox version`.

use cli::failure::Failure;
use cli::output::Output;
use serde_json::json;

const VERSION: &str = env!("CARGO_PKG_VERSION");

/// The packaging scripts set it. Asking git would rebuild the binary after every commit.
const COMMIT: Option<&str> = option_env!("SIGNALBOX_COMMIT");

pub(super) fn run(output: Output) -> Result<(), Failure> {
    let commit = COMMIT.filter(|commit| !commit.is_empty());
    #[cfg(daemon)]
    let data_format = Some(store::data_format());
    #[cfg(not(daemon))]
    let data_format = None::<usize>;
    if output.json {
        return output
            .document(&json!({ "version": VERSION, "commit": commit, "data_format": data_format }), false);
    }
    let mut text = format!("signalbox {VERSION}\n");
    if let Some(commit) = commit {
        text += &format!("commit {commit}\n");
    }
    if let Some(format) = data_format {
        text += &format!("data format {format}\n");
    }
    output.print(&text)
}
