//! The secrets of a workspace, of its state versions, and of its outputs.

use std::collections::BTreeSet;

use async_util::blocking;
use lifecycle::id::WorkspaceId;
use mask::{Mask, leaves, public_leaves};
use review::Maskable;
use runner::{is_public_variable, variables};
use store::{Digest, ReadStateError, Settings, StateStorage, StateVersion, Workspace, unless_lost};

use crate::Engine;
use crate::context::Context;

/// The secrets that some state versions may hold, apart from the credentials that they mark themselves.
pub struct StateSecrets {
    /// The values.
    pub texts: BTreeSet<String>,
    /// `false` if a version may hold others, because an earlier release wrote it and its plan is gone.
    pub are_all: bool,
}

/// The sensitive values in these settings, with a run's own values for variables that the workspace calls sensitive.
pub(crate) fn secret_texts(settings: &Settings) -> Vec<String> {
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
pub(super) fn with_former(settings: Option<&Settings>, mut former: BTreeSet<String>) -> BTreeSet<String> {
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

/// The mask for these values.
pub(crate) async fn mask_of(texts: impl IntoIterator<Item = String>) -> Option<Mask> {
    let texts = Vec::from_iter(texts);
    if texts.is_empty() { None } else { blocking(move || Mask::of(&texts)).await }
}

/// Those of `texts` that occur in a stored plan or state. All do, if they are too large to search for.
pub(crate) async fn occurring(
    context: &Context,
    texts: Vec<String>,
    document: Option<Digest>,
) -> Result<Vec<String>, store::Error> {
    let Some(document) = document.filter(|_| !texts.is_empty()) else { return Ok(Vec::new()) };
    let bytes = unless_lost(context.store.blobs().read(document).await)?.unwrap_or_default();
    Ok(blocking(move || Mask::occurring(texts.clone(), &bytes).unwrap_or(texts)).await)
}

/// The workspace's sensitive values, and the other secrets that its current state may hold.
pub(crate) async fn of_workspace(
    context: &Context,
    workspace: &Workspace,
) -> Result<BTreeSet<String>, store::Error> {
    let config = context.config();
    let retired =
        config.retired.get(&workspace.name).filter(|_| workspace.origin == store::Origin::ConfigFile);
    let settings = match retired {
        Some(block) => Some(context.settings.of_block(workspace, block).await?),
        None => context.settings.of(workspace).await?,
    };
    Ok(with_former(settings.as_ref(), in_state(context, workspace.id).await?))
}

/// The secrets that the workspace has [remembered](super::remembered).
pub(crate) async fn in_state(context: &Context, id: WorkspaceId) -> Result<BTreeSet<String>, store::Error> {
    read(context, context.store.state_binding(id).await?.secrets).await
}

/// Reads a stored list of secrets.
pub(super) async fn read(context: &Context, blob: Option<Digest>) -> Result<BTreeSet<String>, store::Error> {
    let Some(blob) = blob else { return Ok(BTreeSet::new()) };
    match context.store.blobs().read_secret_json(blob).await {
        // Failing here would prevent any run from replacing the corrupt blob.
        Err(error) if !error.is_transient() => {
            tracing::error!(%error, "cannot read a workspace's former secrets; they are no longer masked");
            Ok(BTreeSet::new())
        }
        read => read,
    }
}

/// What the daemon can read of the workspace's state: all of it, or the outputs that a run has recorded.
pub(crate) async fn readable_state(
    context: &Context,
    workspace: &Workspace,
) -> Result<Option<Digest>, store::Error> {
    let stored = match workspace.state_storage {
        Some(StateStorage::Backend(_)) => None,
        _ => context.store.current_state(workspace.id).await?,
    };
    match stored {
        Some(version) if !version.meta.is_encrypted() => Ok(Some(version.digest)),
        _ => Ok(context.store.state_binding(workspace.id).await?.outputs.map(|outputs| outputs.blob)),
    }
}

/// What a workspace hides of its outputs.
#[derive(Default)]
pub(crate) struct OutputSecrets {
    /// The outputs that are declared sensitive.
    pub(crate) names: Vec<String>,
    /// Their values, and the secrets that the other outputs contain.
    pub(crate) texts: Vec<String>,
}

/// The secrets that another workspace gets with the outputs of this one: those of `version`, or else the current ones.
pub(crate) async fn of_outputs(
    context: &Context,
    id: WorkspaceId,
    version: Option<&StateVersion>,
) -> Result<OutputSecrets, store::Error> {
    let blobs = context.store.blobs();
    let Some(workspace) = context.store.workspaces_with(&[id]).await?.remove(&id) else {
        return Ok(OutputSecrets::default());
    };
    let state = match version.filter(|version| !version.meta.is_encrypted()) {
        Some(version) => Some(version.digest),
        None => readable_state(context, &workspace).await?,
    };
    let Some(state) = state else { return Ok(OutputSecrets::default()) };
    let outputs = match blobs.state_outputs(state).await {
        Err(ReadStateError::Store(error)) if error.is_transient() => return Err(error),
        outputs => outputs.unwrap_or_default(),
    };
    let mut found = OutputSecrets::default();
    let mut plain = String::new();
    for output in outputs {
        if output.sensitive {
            leaves(&review::Json::of(&output.value).to_plain(), &mut found.texts);
            found.names.push(output.name);
        } else {
            plain.extend([output.value.get(), "\n"]);
        }
    }
    if !plain.is_empty() {
        let mut own = Vec::from_iter(of_workspace(context, &workspace).await?);
        let state = unless_lost(blobs.read(state).await)?.unwrap_or_default();
        found.texts.extend(
            blocking(move || {
                own.extend(Maskable::of(&[], &state).all);
                Mask::occurring(own.clone(), plain.as_bytes()).unwrap_or(own)
            })
            .await,
        );
    }
    Ok(found)
}

impl Engine {
    /// The secrets to mask in the workspace's current state, and in these versions.
    pub async fn state_secrets(
        &self,
        workspace: &Workspace,
        versions: &[&StateVersion],
    ) -> Result<StateSecrets, store::Error> {
        let context = &self.context;
        let mut found = StateSecrets { texts: of_workspace(context, workspace).await?, are_all: true };
        for version in versions {
            let (blob, are_all) = context.store.version_secrets(version.id).await?;
            found.texts.extend(read(context, blob).await?);
            found.are_all &= are_all;
        }
        Ok(found)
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
