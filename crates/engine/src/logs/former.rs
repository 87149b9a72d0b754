//! Finds the secrets that a workspace had when its earlier states were written.

use std::sync::Arc;

use runner::Mask;
use runner::mask::leaves;
use serde::Deserialize;
use serde_json::{Map, Value};
use store::{StateVersion, Workspace, unless_lost};

use super::secrets;
use crate::Engine;

/// The secrets that some state versions may hold, beyond those of the current one.
pub struct FormerSecrets {
    /// Their mask, if there are any.
    pub mask: Option<Arc<Mask>>,
    /// `false` if a version may hold others, because no plan of it is left.
    pub are_all: bool,
}

impl Engine {
    /// A stored plan has a masked copy, so it still tells what was secret after the workspace has forgotten that.
    pub async fn former_secrets(
        &self,
        workspace: &Workspace,
        versions: &[&StateVersion],
    ) -> Result<FormerSecrets, store::Error> {
        let store = &self.context.store;
        let mut texts = Vec::new();
        let mut are_all = true;
        if store.state_binding(workspace.id).await?.had_secrets {
            for version in
                versions.iter().filter(|version| Some(version.id) != workspace.current_state_version)
            {
                let found = self.masked_by_writer(version).await?;
                are_all &= found.is_some();
                texts.extend(found.into_iter().flatten());
            }
        }
        Ok(FormerSecrets { mask: secrets::mask_of(texts).await?, are_all })
    }

    /// The texts that were masked in the plan that led to a version. `None` without such a plan.
    async fn masked_by_writer(&self, version: &StateVersion) -> Result<Option<Vec<String>>, store::Error> {
        let store = &self.context.store;
        let writer = store.runs_with(version.run.as_slice()).await?.into_values().next();
        let Some(plan) = writer.filter(|run| run.options.state_edit.is_none()).and_then(|run| run.plan)
        else {
            return Ok(None);
        };
        let Some(whole) = plan.plan_json else { return Ok(None) };
        let Some(masked) = plan.masked_plan_json else { return Ok(Some(Vec::new())) };
        let whole = unless_lost(store.blobs().read(whole).await)?;
        let masked = unless_lost(store.blobs().read(masked).await)?;
        Ok(async_util::blocking(move || {
            whole.zip(masked).map(|(whole, masked)| differences(&whole, &masked))
        })
        .await)
    }
}

/// The texts of a plan's JSON that its masked copy, which has the same length, lacks.
fn differences(whole: &[u8], masked: &[u8]) -> Vec<String> {
    #[derive(Default, Deserialize)]
    #[serde(default)]
    struct Plan {
        variables: Map<String, Value>,
    }
    let mut texts = Vec::new();
    // A mask leaves gaps in a value with several lines, and turns a number into null.
    let [known, shown] =
        [whole, masked].map(|json| serde_json::from_slice::<Plan>(json).unwrap_or_default().variables);
    for (name, variable) in &known {
        let mut own = Vec::new();
        let mut public = Vec::new();
        leaves(&variable["value"], &mut own);
        shown.get(name).into_iter().for_each(|variable| leaves(&variable["value"], &mut public));
        texts.extend(own.into_iter().filter(|text| !public.contains(text)));
    }
    let mut start = 0;
    for run in masked.chunk_by(|one, next| (*one == b'*') == (*next == b'*')) {
        let original =
            whole.get(start..start + run.len()).filter(|original| run[0] == b'*' && *original != run);
        texts.extend(
            original.and_then(|text| serde_json::from_slice::<String>(&[b"\"", text, b"\""].concat()).ok()),
        );
        start += run.len();
    }
    texts
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn a_masked_copy_tells_the_secrets() {
        let secrets = ["old\"key-1", "123456", "from-the-environment"].map(str::to_owned);
        let variables = serde_json::json!({ "key": { "value": secrets[0] }, "pin": { "value": 123_456 }, "region": { "value": "eu" } });
        let plan =
            serde_json::json!({ "variables": variables, "before": ["db://from-the-environment@host", "**"] });
        let whole = plan.to_string().into_bytes();
        let mut masked = whole.clone();
        Mask::of(&secrets).unwrap().apply_to_plan(&mut masked).unwrap();
        assert_eq!(BTreeSet::from_iter(differences(&whole, &masked)), secrets.into());
    }
}
