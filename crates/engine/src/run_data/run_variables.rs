//! Where the values of a run's own variables are stored.
//!
//! All of them are in the run's settings snapshot, which is deleted when the run ends. Once the plan shows which ones are
//! neither sensitive nor ephemeral, those go into a blob for display. The database has only their names.

use lifecycle::{RunVariable, StageError};
use runner::RunDir;
use runner::run_files::read_json;
use source_fetch::FetchReport;
use store::{Digest, Run, RunOptions, Settings, Store};

use super::snapshot;

/// Copies the values into the snapshot. The options that remain can be echoed to the user who sent them.
pub(crate) fn move_to_snapshot(mut options: RunOptions, snapshot: &mut Settings) -> RunOptions {
    snapshot.run_variables.clone_from(&options.variables);
    options.variable_names = options.variables.iter().map(|variable| variable.key.clone()).collect();
    options.variables.retain(|variable| !snapshot.sensitive_variables.contains_key(&variable.key));
    options
}

/// Stores the values that may be shown.
pub(crate) async fn store_plain(
    store: &Store,
    run: &Run,
    run_dir: &RunDir,
) -> Result<Option<Digest>, StageError> {
    if run.options.variable_names.is_empty() {
        return Ok(None);
    }
    let snapshot = snapshot::read(store.blobs(), run_dir)?;
    let report: Option<FetchReport> = read_json(&run_dir.fetch_report())?;
    let (Some(mut snapshot), Some(report)) = (snapshot, report) else { return Ok(None) };
    snapshot.run_variables.retain(|RunVariable { key, .. }| {
        report.variables.get(key).is_some_and(|declared| !declared.is_secret)
            && !snapshot.sensitive_variables.contains_key(key)
    });
    Ok(put(store, &snapshot.run_variables).await?)
}

pub(crate) async fn put(store: &Store, plain: &[RunVariable]) -> Result<Option<Digest>, store::Error> {
    if plain.is_empty() {
        return Ok(None);
    }
    store.blobs().put_secret_json(&plain).await.map(Some)
}

/// The values that may be shown. There are none before the plan has finished.
pub(crate) async fn plain(store: &Store, run: &Run) -> Result<Vec<RunVariable>, store::Error> {
    match run.plan.as_ref().and_then(|plan| plan.plain_variables) {
        Some(blob) => store.blobs().read_secret_json(blob).await,
        None => Ok(Vec::new()),
    }
}
