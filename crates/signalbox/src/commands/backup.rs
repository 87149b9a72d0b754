//! `signalbox backup` and `signalbox restore`.

use std::fs::{self, File, OpenOptions, Permissions};
use std::os::unix::fs::{OpenOptionsExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};

use cli::args::Global;
use cli::failure::{Exit, Failure};
use cli::output::Output;
use cli::{paint, terminal};
use engine::Recovery;
use jiff::Timestamp;
use serde_json::json;
use store::{Problem, Store};

use super::check::load_or_report;
use super::held_tokens;
use crate::storage_settings;

/// Verifies the data directory and backs up all intact data. Exits with an error if anything is damaged.
pub(crate) async fn back_up(file: &Path, config: &Path, output: Output) -> Result<Exit, Failure> {
    let Some(config) = load_or_report(config, output) else { return Ok(Exit::Usage) };
    if file.exists() {
        return Err(Failure::refused(format!("{} already exists", file.display()), "choose another name"));
    }
    let cannot = |error: std::io::Error| Failure::Local(format!("can't write {}: {error}", file.display()));
    let directory = file.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
    if !directory.try_exists().map_err(cannot)? {
        return Err(Failure::Local(format!("the directory {} does not exist", directory.display())));
    }
    if let Err(error) = runner::backups::record_directory(&config.server.data_dir, directory) {
        output.note(&format!(
            "runs may be able to read the backup, because its directory can't be recorded: {error}"
        ));
    }
    // Use the destination's file system, which must have room for the whole backup.
    let scratch = tempfile::Builder::new()
        .prefix(".signalbox-backup-")
        .permissions(Permissions::from_mode(0o700))
        .tempdir_in(directory)
        .map_err(cannot)?;
    let part = part(file);
    let into =
        OpenOptions::new().write(true).create(true).truncate(true).mode(0o600).open(&part).map_err(cannot)?;
    let release = env!("CARGO_PKG_VERSION");
    let keys = &config.server.encryption;
    let done = store::back_up(&storage_settings::of(&config.server), into, scratch.path(), release).await;
    let done = done.inspect_err(|_| drop(fs::remove_file(&part)));
    let done = done.map_err(|error| Failure::Local(error.to_string()))?;
    fs::rename(&part, file).map_err(cannot)?;
    File::open(directory).and_then(|directory| directory.sync_all()).map_err(cannot)?;
    let size = fs::metadata(file).map(|file| file.len()).unwrap_or_default();
    let store::BackupReport { manifest, contents } = done;
    if output.json {
        let shape = json!({
            "file": file,
            "size": size,
            "files": manifest.blobs,
            "taken_at": manifest.taken_at,
            "unencrypted_files": contents.unencrypted,
            "complete": contents.problems.is_empty(),
            "problems": messages(&contents.problems),
        });
        output.document(&shape, false)?;
    } else {
        output.print(&format!(
            "{}: {}, with the database and {} as they were at {}\n",
            terminal::line(&file.display().to_string()),
            text::bytes(size),
            text::count(contents.files, "file"),
            text::time::exact(manifest.taken_at)
        ))?;
        if keys.current_id().is_none() {
            output.note("states and configurations are in it unencrypted; restrict access to it");
        }
        output.note("the config file and its keys are not in it: keep copies of them elsewhere");
    }
    if keys.current_id().is_some() && contents.unencrypted > 0 {
        output.note(&format!(
            "{} files stored before the key was set are in it unencrypted ({} of {}): run `signalbox encryption \
             rotate`, then take a new backup",
            output.notes.with(paint::ATTENTION, "warning:"),
            contents.unencrypted,
            contents.files
        ));
    }
    let summary = "the backup is incomplete; everything else was saved. Keep your earlier backups";
    Ok(report(&contents.problems, summary, output))
}

fn messages(problems: &[Problem]) -> Vec<String> {
    problems.iter().map(ToString::to_string).collect()
}

/// Prints the problems, followed by `summary`. Any problem fails the command.
fn report(problems: &[Problem], summary: &str, output: Output) -> Exit {
    if problems.is_empty() {
        return Exit::Success;
    }
    for message in messages(problems).iter().map(String::as_str).chain([summary]) {
        output.note(&format!("{} {}", output.notes.with(paint::BAD, "error:"), terminal::line(message)));
    }
    Exit::Errored
}

fn part(file: &Path) -> PathBuf {
    let mut name = file.file_name().unwrap_or_default().to_owned();
    name.push(".part");
    file.with_file_name(name)
}

/// Restores a backup to the configured storage, and cancels the runs that were unfinished in it.
pub(crate) async fn restore(
    file: &Path,
    config: &Path,
    global: &Global,
    output: Output,
) -> Result<Exit, Failure> {
    let Some(config) = load_or_report(config, output) else { return Ok(Exit::Usage) };
    let data_dir = &config.server.data_dir;
    let opened = File::open(file).map_err(|error| {
        Failure::usage(format!("can't read {}: {error}", file.display()), "name a backup")
    })?;
    let failed = |error: store::Error| Failure::Local(error.to_string());
    let storage = storage_settings::of(&config.server);
    if !storage.is_local() {
        storage.check().await.map_err(failed)?;
    }
    let restoring = store::restore(opened, data_dir, &config.server.encryption).await.map_err(failed)?;
    // Cancel the runs before a daemon can open the store and resume them.
    let store = Store::open_with(restoring.path(), config.server.encryption.clone()).await.map_err(failed)?;
    let ended = engine::cancel_unfinished_runs(
        &store,
        Recovery::Restore(restoring.manifest.taken_at),
        Timestamp::now(),
    )
    .await;
    let held = held_tokens::hold(&store, &config, global).await;
    store.close().await;
    let ended = held.and(ended).map_err(failed)?;
    let (manifest, problems) = restoring.finish().map_err(failed)?;
    if !storage.is_local() {
        store::move_storage(&storage).await.map_err(|error| {
            report(&problems, "the restore is incomplete", output);
            Failure::Local(format!("{error}. The backup is in the data directory: correct this, then run `signalbox storage move`"))
        })?;
    }
    let summary = "the restore is incomplete; everything else was restored. Start the daemon without this data, or \
                   empty the data directory and restore another backup";
    if output.json {
        let ended: Vec<_> = ended.iter().map(ToString::to_string).collect();
        let shape = json!({
            "data_dir": data_dir,
            "taken_at": manifest.taken_at,
            "files": manifest.blobs,
            "ended_runs": ended,
            "complete": problems.is_empty(),
            "problems": messages(&problems),
        });
        output.document(&shape, false)?;
        return Ok(report(&problems, summary, output));
    }
    output.print(&format!(
        "{}: restored to {} (created by release {})\n",
        data_dir.display(),
        text::time::exact(manifest.taken_at),
        terminal::line(&manifest.release)
    ))?;
    let heading = |text: &str| output.notes.with(paint::ATTENTION, text);
    if !ended.is_empty() {
        output.note(&format!(
            "{} {} in progress then, and will not continue: {}",
            heading("note:"),
            if ended.len() == 1 { "1 run was".to_owned() } else { format!("{} runs were", ended.len()) },
            ended.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ")
        ));
    }
    output.note(&format!(
        "{} later applies are unknown here. In each workspace the next plan needs confirmation, even with \
         auto-apply; check that it would not create resources that exist",
        heading("note:")
    ));
    output.note(&format!(
        "{} freezes and locks that were started later are lost too; check `signalbox freeze list`, and start them again",
        heading("note:")
    ));
    held_tokens::explain(&config, global, output);
    Ok(report(&problems, summary, output))
}
