//! `signalbox encryption …`.

use std::io::IsTerminal as _;
use std::path::Path;
use std::time::Duration;

use cli::failure::{Exit, Failure};
use cli::output::Output;
use cli::{paint, terminal};
use encryption::Key;
use indicatif::{ProgressBar, ProgressStyle};
use serde_json::json;
use store::ReencryptStats;

use super::check::load_or_report;

/// Prints a new key without storing it.
pub(crate) fn key(output: Output) -> Result<(), Failure> {
    let key = Key::generate().map_err(|error| {
        Failure::Local(format!("can't get random bytes from the operating system: {error}"))
    })?;
    if output.json {
        return output.document(&json!({ "key": key }), false);
    }
    // Print only the key, so that the output can be redirected to a file.
    output.print(&format!("{key}\n"))
}

/// Rewrites all stored data to match the config file's encryption settings.
pub(crate) async fn rotate(file: &Path, output: Output) -> Result<Exit, Failure> {
    let Some(config) = load_or_report(file, output) else { return Ok(Exit::Usage) };
    let (data_dir, keys) = (&config.server.data_dir, &config.server.encryption);
    let beside = runner::sealed_files(data_dir).map_err(|error| {
        Failure::Local(format!("can't read {}: {error}", terminal::line(&data_dir.display().to_string())))
    })?;
    let bar = bar(output);
    let storage = crate::storage_settings::of(&config.server);
    if let Some(cluster) = &config.server.cluster {
        // The leader's cache and run directories have to be rewritten too.
        let leader = storage.leader().await.map_err(|error| Failure::Local(error.to_string()))?;
        if leader.as_ref() != Some(&cluster.address) {
            let leader = leader.as_deref().unwrap_or("none is running");
            return Err(Failure::Local(format!(
                "run this on the cluster's leader ({})",
                terminal::line(leader)
            )));
        }
    }
    let rotation = async_util::spawn_blocking(move || {
        let done = store::reencrypt(&storage, &beside, |done| bar.set_message(summary(done)));
        bar.finish_and_clear();
        done
    });
    let done = rotation.await.map_err(|error| Failure::Local(error.to_string()))?;
    let done = done.map_err(|error| Failure::Local(error.to_string()))?;
    for failed in &done.failed {
        let bad = output.notes.with(paint::BAD, "error:");
        output.note(&format!("{bad} {}", terminal::line(failed)));
    }
    let exit = if done.failed.is_empty() { Exit::Success } else { Exit::Errored };
    let key = keys.current_id().map(|key| key.to_string());
    if output.json {
        let document = json!({
            "key": key,
            "rewritten": done.rewritten,
            "bytes": done.bytes,
            "unchanged": done.unchanged,
            "failed": done.failed,
        });
        output.document(&document, false)?;
        return Ok(exit);
    }
    let now = key.map_or_else(|| "unencrypted".to_owned(), |key| format!("encrypted with key {key}"));
    let end = match exit {
        Exit::Success => "no other key is needed".to_owned(),
        _ => format!("{} could not be read: keep the other keys", text::count(done.failed.len(), "file")),
    };
    output.print(&format!("{} is {now}: {}; {end}\n", data_dir.display(), summary(&done)))?;
    Ok(exit)
}

fn summary(done: &ReencryptStats) -> String {
    let files = |number: u64| text::count(usize::try_from(number).unwrap_or(usize::MAX), "file");
    format!("{} rewritten ({}), {} unchanged", files(done.rewritten), text::bytes(done.bytes), done.unchanged)
}

/// Creates a spinner, which is hidden with `--json` or without a terminal.
fn bar(output: Output) -> ProgressBar {
    if output.json || !std::io::stderr().is_terminal() {
        return ProgressBar::hidden();
    }
    let bar = ProgressBar::new_spinner();
    if let Ok(style) = ProgressStyle::with_template("{spinner} {msg}") {
        bar.set_style(style);
    }
    bar.enable_steady_tick(Duration::from_millis(100));
    bar
}
