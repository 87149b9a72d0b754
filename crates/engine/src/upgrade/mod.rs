//! The [upgrade steps](UpgradeStep) that need a run's files or the config file. Each can be repeated after a crash.

mod baselines;
mod run_variables;
mod team_values;

use store::UpgradeStep;

use crate::context::Context;

/// Takes the steps that are due. Call it before any run continues.
pub(crate) async fn take_due_steps(context: &Context) -> Result<(), store::Error> {
    let store = &context.store;
    if store.is_upgrade_due(UpgradeStep::RunVariables).await? {
        run_variables::move_out(store, &context.data_dir).await?;
        // This needs disk space, and runs can continue without it.
        match store.erase_plaintext().await {
            Ok(()) => store.finish_upgrade(UpgradeStep::RunVariables).await?,
            Err(error) => {
                tracing::warn!(%error, "the database file may still contain old run variables; the next start tries again");
            }
        }
    }
    if store.is_upgrade_due(UpgradeStep::Baselines).await? {
        baselines::complete_all(context).await?;
        store.finish_upgrade(UpgradeStep::Baselines).await?;
    }
    if store.is_upgrade_due(UpgradeStep::AuditFacts).await? {
        store.complete_audit_log().await?;
        store.finish_upgrade(UpgradeStep::AuditFacts).await?;
    }
    Box::pin(team_values::infer_missing(context)).await
}
