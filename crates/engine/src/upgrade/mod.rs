//! The [upgrade steps](UpgradeStep) that need a run's files or the config file. Each can be repeated after a crash.

mod baselines;
mod config_checksums;
mod fingerprints;
mod run_variables;
mod state_secrets;
mod team_values;
mod user_activity;

use config::Config;
use store::{Store, UpgradeStep};

use crate::context::Context;

/// Takes the steps that need the records as the earlier release left them. Call it before the configuration is audited or stored.
pub(crate) async fn take_steps_before_sync(store: &Store, config: &Config) -> Result<(), store::Error> {
    if store.is_upgrade_due(UpgradeStep::TeamValues).await? {
        Box::pin(team_values::infer_all(store)).await?;
        store.finish_upgrade(UpgradeStep::TeamValues).await?;
    }
    if store.is_upgrade_due(UpgradeStep::ConfigChecksums).await? {
        config_checksums::complete(store, config).await?;
        store.finish_upgrade(UpgradeStep::ConfigChecksums).await?;
    }
    if store.is_upgrade_due(UpgradeStep::FirstPeople).await? {
        store.record_first_people(authz::roster::people_of(config)).await?;
    }
    Ok(())
}

/// Takes the other steps that are due. Call it before any run continues.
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
    if store.is_upgrade_due(UpgradeStep::UserActivity).await? {
        user_activity::take_from_tokens(context).await?;
        store.finish_upgrade(UpgradeStep::UserActivity).await?;
    }
    if store.is_upgrade_due(UpgradeStep::Fingerprints).await? {
        Box::pin(fingerprints::normalize_all(context)).await?;
        store.finish_upgrade(UpgradeStep::Fingerprints).await?;
    }
    if store.is_upgrade_due(UpgradeStep::StateSecrets).await? {
        Box::pin(state_secrets::record_all(context)).await?;
        store.finish_upgrade(UpgradeStep::StateSecrets).await?;
    }
    Ok(())
}
