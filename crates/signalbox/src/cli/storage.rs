//! `signalbox storage move` and `signalbox storage adopt`.

use std::path::Path;

use engine::Recovery;
use jiff::Timestamp;
use serde_json::json;
use store::{Moved, Store};

use super::check::loaded;
use super::failure::{Exit, Failure};
use super::output::Output;
use crate::storage_settings;

fn failed(error: store::Error) -> Failure {
    Failure::Local(error.to_string())
}

pub(crate) async fn move_data(config: &Path, output: Output) -> Result<Exit, Failure> {
    let Some(config) = loaded(config, output) else { return Ok(Exit::Usage) };
    let storage = storage_settings::of(&config.server);
    if storage.is_local() {
        let fix = "add database_url or a bucket block to the server block";
        return Err(Failure::usage("the config file names no destination", fix));
    }
    let moved = store::move_storage(&storage).await.map_err(failed)?;
    if output.json {
        output.document(&json!({ "records": moved.records, "files": moved.files }), false)?;
        return Ok(Exit::Success);
    }
    if moved == Moved::default() {
        output.print("Nothing to move: the data is already in the configured locations.\n")?;
    }
    let count = |number: u64, what| text::count(usize::try_from(number).unwrap_or(usize::MAX), what);
    if let Some(files) = moved.files {
        output
            .print(&format!("Copied {} to the bucket, and verified the copies.\n", count(files, "file")))?;
    }
    if let Some(records) = moved.records {
        output.print(&format!(
            "Copied {} to PostgreSQL, and verified the copies.\n",
            count(records, "record")
        ))?;
        output.note(
            "signalbox.db.moved in the data directory is no longer used: delete it after your next backup",
        );
    }
    Ok(Exit::Success)
}

pub(crate) async fn adopt(config: &Path, output: Output) -> Result<Exit, Failure> {
    let Some(config) = loaded(config, output) else { return Ok(Exit::Usage) };
    let storage = storage_settings::of(&config.server);
    let (store, adoption) = Store::adopt(&storage).await.map_err(failed)?;
    let ended = match engine::end_what_was_under_way(&store, Recovery::Adoption, Timestamp::now()).await {
        Ok(ended) => adoption.finish().await.map(|()| ended),
        Err(error) => Err(error),
    };
    store.close().await;
    let ended: Vec<String> = ended.map_err(failed)?.iter().map(ToString::to_string).collect();
    if output.json {
        output.document(&json!({ "data_dir": storage.data_dir, "ended_runs": ended }), false)?;
        return Ok(Exit::Success);
    }
    output.print(&format!("The database now belongs to {}.\n", storage.data_dir.display()))?;
    if !ended.is_empty() {
        output.note(&format!(
            "canceled unfinished runs, and locked the workspaces that were applying: {}",
            ended.join(", ")
        ));
    }
    output.note("the next plan of each workspace needs confirmation, even with auto-apply");
    Ok(Exit::Success)
}
