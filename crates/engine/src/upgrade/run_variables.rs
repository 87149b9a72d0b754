//! Step 3. Up to format 2, a run's row has the values of its variables.

use std::path::Path;

use lifecycle::RunVariable;
use runner::{RunDir, variables};
use store::{Run, Settings, Store};

use crate::run_data::run_variables::{move_to_snapshot, put};
use crate::run_data::snapshot;
use crate::run_data::stored_plan::{self, PlanVariables};

/// Moves the values out of the rows. It continues where it was interrupted.
pub(super) async fn move_out(store: &Store, data_dir: &Path) -> Result<(), store::Error> {
    for id in store.runs_with_plaintext().await? {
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
