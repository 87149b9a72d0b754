//! Where the values of a run's own variables are stored.
//!
//! All of them are in the run's settings snapshot, which is deleted when the run ends. Once the plan shows which ones are
//! neither sensitive nor ephemeral, those go into a blob for display. The database has only their names.

use std::path::Path;

use lifecycle::{RunVariable, StageError};
use runner::run_files::read_json;
use runner::{RunDir, variables};
use source_fetch::FetchReport;
use store::{Digest, Run, RunOptions, Settings, Store};

use super::snapshot;
use super::stored_plan::{self, PlanVariables};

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

async fn put(store: &Store, plain: &[RunVariable]) -> Result<Option<Digest>, store::Error> {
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

/// Moves the values out of the rows that an earlier release wrote. It continues where it was interrupted.
pub(crate) async fn upgrade(store: &Store, data_dir: &Path) -> Result<(), store::Error> {
    let runs = store.runs_with_plaintext().await?;
    if runs.is_empty() {
        return Ok(());
    }
    for id in runs {
        let mut run = match store.run(id).await {
            Ok(run) if !run.options.variables.is_empty() => run,
            Ok(_) | Err(store::Error::NotFound(_) | store::Error::Damaged { .. }) => continue,
            Err(error) => return Err(error),
        };
        let run_dir = RunDir::new(data_dir, id);
        let mut snapshot = snapshot::read(store.blobs(), &run_dir).ok().flatten();
        let plain = put(store, &plain_in_plan(store, &run).await).await?;
        run.options = move_to_snapshot(run.options, snapshot.as_mut().unwrap_or(&mut Settings::default()));
        if let Some(snapshot) = snapshot {
            snapshot::write(store.blobs(), run_dir.clone(), snapshot).await?;
            snapshot::make_durable(run_dir).await?;
        }
        if let Some(plan) = &mut run.plan {
            plan.plain_variables = plain;
        }
        store.rewrite_without_plaintext(run).await?;
    }
    if let Err(error) = store.erase_plaintext().await {
        tracing::warn!(%error, "the database file may still contain old run variables; the next start tries again");
    }
    Ok(())
}

/// The run's variables whose values its masked plan shows, and does not declare sensitive. A plan has no ephemeral values.
async fn plain_in_plan(store: &Store, run: &Run) -> Vec<RunVariable> {
    let Some(json) = run.plan.as_ref().and_then(store::PlanSummary::shown_json) else {
        return Vec::new();
    };
    let PlanVariables { planned, declared } = stored_plan::variables(store, json).await.unwrap_or_default();
    // Terraform converts between strings, numbers and booleans.
    let loose = |value: &dyn ToString| value.to_string().replace('"', "");
    let is_plain = |RunVariable { key, value }: &&RunVariable| {
        declared.get(key).is_some_and(|declaration| !declaration.member("sensitive").is_true())
            && planned
                .get(key)
                .zip(variables::literal(value).ok())
                .is_some_and(|(planned, given)| loose(planned.member("value")) == loose(&given))
    };
    run.options.variables.iter().filter(is_plain).cloned().collect()
}
