//! `signalbox storage move` and `signalbox storage adopt`.

use std::path::Path;

use cli::args::Global;
use cli::failure::{Exit, Failure};
use cli::output::Output;
use engine::Recovery;
use jiff::Timestamp;
use serde_json::json;
use store::{Moved, Store};

use super::check::load_or_report;
use super::held_tokens;
use crate::storage_settings;

fn failed(error: store::Error) -> Failure {
    Failure::Local(error.to_string())
}

pub(crate) async fn move_data(config: &Path, output: Output) -> Result<Exit, Failure> {
    let Some(config) = load_or_report(config, output) else { return Ok(Exit::Usage) };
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

pub(crate) async fn adopt(config: &Path, global: &Global, output: Output) -> Result<Exit, Failure> {
    let Some(config) = load_or_report(config, output) else { return Ok(Exit::Usage) };
    let storage = storage_settings::of(&config.server);
    let (store, adoption) = Store::adopt(&storage).await.map_err(failed)?;
    let recovered = async {
        let lost = store.lost_applies().await?;
        let ended = engine::cancel_unfinished_runs(&store, Recovery::Adoption, Timestamp::now()).await?;
        held_tokens::hold(&store, &config, global).await?;
        adoption.finish().await.map(|()| (ended, lost))
    };
    let recovered = recovered.await;
    store.close().await;
    let (ended, lost) = recovered.map_err(failed)?;
    let ended: Vec<String> = ended.iter().map(ToString::to_string).collect();
    let lost: Vec<String> = lost.iter().map(|apply| apply.run.to_string()).collect();
    if output.json {
        let document = json!({ "data_dir": storage.data_dir, "ended_runs": ended, "lost_applies": lost });
        output.document(&document, false)?;
        return Ok(Exit::Success);
    }
    output.print(&format!("The database now belongs to {}.\n", storage.data_dir.display()))?;
    if !ended.is_empty() {
        output.note(&format!(
            "canceled unfinished runs, and locked the workspaces that were applying: {}",
            ended.join(", ")
        ));
    }
    if !lost.is_empty() {
        output.note(&format!(
            "the database has lost these applies: {}. Their workspaces are locked, and any states that the bucket has are in {} \
             (docs/operations/postgresql-and-s3.md, \"Recover from a database rollback\")",
            lost.join(", "),
            storage.data_dir.join("recovered").display()
        ));
    }
    output.note("the next plan of each workspace needs confirmation, even with auto-apply");
    held_tokens::explain(&config, global, output);
    Ok(Exit::Success)
}
