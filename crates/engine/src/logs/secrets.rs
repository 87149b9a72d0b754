//! Collects the values to mask for a run or a workspace.

use std::collections::BTreeSet;
use std::sync::Arc;

use async_util::blocking;
use lifecycle::StageError;
use lifecycle::id::WorkspaceId;
use runner::mask::{is_public_variable, leaves, public_leaves};
use runner::{Mask, RunDir, Secrets, secret_files, variables};
use store::{PlanSummary, Run, Settings, Workspace};

use crate::Engine;
use crate::context::Context;

/// The sensitive values in these settings, with a run's own values for variables that the workspace calls sensitive.
fn secret_texts(settings: &Settings) -> Vec<String> {
    let mut texts = Vec::new();
    settings.sensitive_variables.values().for_each(|value| leaves(value, &mut texts));
    settings.sensitive_backend_config.values().for_each(|value| leaves(value, &mut texts));
    let environment = settings.sensitive_environment.iter();
    texts.extend(
        environment.filter(|(name, value)| !is_public_variable(name, value)).map(|(_, value)| value.clone()),
    );
    let own = settings.run_variables.iter().filter(|own| settings.sensitive_variables.contains_key(&own.key));
    texts.extend(own.flat_map(|own| variables::secret_texts(&own.value)));
    texts
}

/// The secrets in these settings, and the `former` ones. Earlier releases recorded public values as secrets too, and those
/// never leave the state.
fn with_former(settings: Option<&Settings>, mut former: BTreeSet<String>) -> BTreeSet<String> {
    let Some(settings) = settings else { return former };
    for (name, value) in &settings.sensitive_environment {
        if is_public_variable(name, value) {
            former.remove(value);
        }
    }
    for value in settings.sensitive_variables.values().flat_map(public_leaves) {
        former.remove(&value);
    }
    former.extend(secret_texts(settings));
    former
}

/// The secrets of the run and `texts`, if it has settings that define them.
pub(crate) async fn of_run(
    context: &Context,
    run: &Run,
    mut texts: Vec<String>,
) -> Result<Option<Secrets>, store::Error> {
    let Some(settings) = context.settings.of_run(run).await? else { return Ok(None) };
    texts.extend(known(context, run, &settings).await?);
    texts.extend(context.runner.host().proxy_passwords());
    Ok(Some(Secrets::new(texts, settings.run_variables, RunDir::new(&context.data_dir, run.id))))
}

/// The mask for the run's secrets as they are now.
pub(crate) async fn mask_of_run(context: &Context, run: &Run) -> Result<Option<Arc<Mask>>, store::Error> {
    match of_run(context, run, Vec::new()).await? {
        Some(secrets) if !secrets.is_empty() => Ok(blocking(move || secrets.mask()).await),
        _ => Ok(None),
    }
}

/// The mask for these values.
pub(crate) async fn mask_of(texts: Vec<String>) -> Result<Option<Arc<Mask>>, store::Error> {
    if texts.is_empty() {
        return Ok(None);
    }
    Ok(blocking(move || Mask::of(&texts).map(Arc::new)).await)
}

/// Applies `mask` to `text`.
pub(crate) async fn masked(mask: Option<&Arc<Mask>>, text: String) -> Result<String, store::Error> {
    match mask.cloned() {
        Some(mask) => Ok(blocking(move || mask.masked(text)).await),
        None => Ok(text),
    }
}

/// The values that are secret on any machine, before the run's configuration is read.
pub(crate) async fn known(
    context: &Context,
    run: &Run,
    settings: &Settings,
) -> Result<Vec<String>, store::Error> {
    Ok(Vec::from_iter(with_former(Some(settings), in_state(context, run.workspace).await?)))
}

/// The mask for a workspace's outputs.
pub(crate) async fn of_workspace(
    context: &Context,
    workspace: &Workspace,
) -> Result<Option<Arc<Mask>>, store::Error> {
    let config = context.config();
    let retired =
        config.retired.get(&workspace.name).filter(|_| workspace.origin == store::Origin::ConfigFile);
    let settings = match retired {
        Some(block) => Some(context.settings.of_block(workspace, block).await?),
        None => context.settings.of(workspace).await?,
    };
    mask_of(Vec::from_iter(with_former(settings.as_ref(), in_state(context, workspace.id).await?))).await
}

/// The current and former secrets that the workspace's state may contain.
async fn in_state(context: &Context, workspace: WorkspaceId) -> Result<BTreeSet<String>, store::Error> {
    let Some(blob) = context.store.state_binding(workspace).await?.secrets else {
        return Ok(BTreeSet::new());
    };
    match context.store.blobs().read_secret_json(blob).await {
        // Failing here would prevent any run from replacing the corrupt blob.
        Err(error) if !error.is_transient() => {
            tracing::error!(%error, %workspace, "cannot read the workspace's former secrets; they are no longer masked");
            Ok(BTreeSet::new())
        }
        read => read,
    }
}

/// Records the secrets that occur in a plan, which includes the prior state. So a secret that is changed or removed stays masked
/// until it has left the state, and one that never enters the state is not stored.
pub(crate) async fn remember(
    context: &Context,
    run: &Run,
    plan: Option<&PlanSummary>,
) -> Result<(), StageError> {
    let Some(json) = plan.and_then(|plan| plan.plan_json) else { return Ok(()) };
    let before = in_state(context, run.workspace).await?;
    let mut texts = with_former(context.settings.of_run(run).await?.as_ref(), before.clone());
    texts.extend(secret_files::read_all(&context.runner.run_dir(run.id)));
    texts.retain(|text| !runner::state_encryption::defines_keys(text));
    if texts.is_empty() && before.is_empty() {
        return Ok(());
    }
    let json = context.store.blobs().read(json).await?;
    let texts = BTreeSet::from_iter(blocking(move || Mask::occurring(Vec::from_iter(texts), &json)).await?);
    if texts != before {
        let blob =
            if texts.is_empty() { None } else { Some(context.store.blobs().put_secret_json(&texts).await?) };
        context.store.set_state_secrets(run.workspace, blob).await?;
    }
    Ok(())
}

impl Engine {
    /// Returns a mask for the workspace's current secrets, or `None` if it has none or was removed.
    pub async fn mask_of(&self, workspace: &Workspace) -> Result<Option<Arc<Mask>>, store::Error> {
        of_workspace(&self.context, workspace).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn public_values_are_not_secrets_even_if_recorded() {
        let mut settings = Settings::default();
        for (name, value) in [("AWS_REGION", "us-east-1"), ("DB_HOST", "hunter2"), ("PASSWORD", "hunter2")] {
            settings.sensitive_environment.insert(name.to_owned(), value.to_owned());
        }
        let key = serde_json::json!({ "type": "service_account", "project_id": "acme-prod", "private_key": "the-key" });
        settings.sensitive_variables.insert("key".to_owned(), key);
        let former = ["us-east-1", "acme-prod", "hunter1"].map(str::to_owned).into();
        assert_eq!(Vec::from_iter(with_former(Some(&settings), former)), ["hunter1", "hunter2", "the-key"]);
    }
}
