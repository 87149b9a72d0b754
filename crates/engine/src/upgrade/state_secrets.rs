//! Step 21. Up to format 8, a workspace stored only those of its own sensitive values that its last plan had.

use std::collections::{BTreeSet, HashMap};

use async_util::blocking;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use mask::leaves;
use review::{Maskable, RemoteState};
use serde::Deserialize;
use serde_json::{Map, Value};
use store::{PageRequest, RunFilter, StateVersion, Store, Workspace, unless_lost};

use crate::context::Context;
use crate::logs::{remembered, secrets};
use crate::stage::read_states;

/// Each holds two copies of a plan in memory.
const AT_ONCE: usize = 4;
/// How many runs are searched for a workspace's latest plan.
const RECENT_RUNS: u32 = 20;
/// A start that is interrupted continues after the last write.
const VERSIONS_PER_WRITE: usize = 50;

pub(super) async fn record_all(context: &Context) -> Result<(), store::Error> {
    let workspaces = context.store.workspaces().await?;
    tracing::info!(workspaces = workspaces.len(), "reading stored plans, to find the secrets of each state");
    let record = async |workspace: &Workspace| match record(context, workspace).await {
        Err(error) if !error.is_transient() => {
            tracing::warn!(%error, workspace = %workspace.name, "cannot find the secrets of its states");
            Ok(())
        }
        recorded => recorded,
    };
    stream::iter(Vec::from_iter(workspaces.iter().map(record))).buffer_unordered(AT_ONCE).try_collect().await
}

async fn record(context: &Context, workspace: &Workspace) -> Result<(), store::Error> {
    let mut texts = never_masked(context, workspace).await?;
    texts.retain(|text| !runner::state_encryption::defines_keys(text));
    record_versions(&context.store, workspace, &texts).await?;
    // The current state may be a rollback.
    texts.extend(remembered::of_all_versions(context, workspace.id).await?);
    let state = secrets::readable_state(context, workspace).await?;
    remembered::add_occurring(context, workspace.id, texts, state).await
}

/// The sensitive variables of the latest plans, and the secrets in the outputs that they have read.
async fn never_masked(context: &Context, workspace: &Workspace) -> Result<Vec<String>, store::Error> {
    let store = &context.store;
    let filter = RunFilter { workspace: Some(workspace.id), ..RunFilter::default() };
    let recent = store.newest_runs(&filter, PageRequest::first(RECENT_RUNS)).await?.items;
    let writer = store.current_state(workspace.id).await?.and_then(|version| version.run);
    let writer = store.runs_with(writer.as_slice()).await?;
    let latest = recent.iter().find(|run| run.plan.is_some() && !writer.contains_key(&run.id));
    let mut texts = Vec::new();
    for run in latest.into_iter().chain(writer.values()) {
        let Some(json) = run.plan.as_ref().and_then(|plan| plan.plan_json) else { continue };
        let plan = unless_lost(store.blobs().read(json).await)?.unwrap_or_default();
        let (marked, read) = blocking(move || (Maskable::of(&plan, &[]), RemoteState::all_in(&plan))).await;
        texts.extend(marked.variables);
        texts.extend(read_states::of_plan(context, run, workspace, &read.unwrap_or_default()).await?);
    }
    Ok(texts)
}

/// Gives each earlier version what its plan has masked, and `further`.
async fn record_versions(
    store: &Store,
    workspace: &Workspace,
    further: &[String],
) -> Result<(), store::Error> {
    let mut blobs = HashMap::from([(BTreeSet::new(), None)]);
    for batch in store.versions_without_secrets(workspace.id).await?.chunks(VERSIONS_PER_WRITE) {
        let mut found = Vec::new();
        for version in batch {
            let (_, had_none) = store.version_secrets(version.id).await?;
            let own = if had_none { Some(Vec::new()) } else { masked_by_writer(store, version).await? };
            let texts = BTreeSet::from_iter(own.iter().flatten().chain(further).cloned());
            if !blobs.contains_key(&texts) {
                blobs.insert(texts.clone(), Some(store.blobs().put_secret_json(&texts).await?));
            }
            if !had_none || !texts.is_empty() {
                found.push((version.id, blobs[&texts], own.is_some()));
            }
        }
        if !found.is_empty() {
            store.set_version_secrets(found).await?;
        }
    }
    Ok(())
}

/// The texts that were masked in the plan that led to a version. `None` without such a plan.
async fn masked_by_writer(
    store: &Store,
    version: &StateVersion,
) -> Result<Option<Vec<String>>, store::Error> {
    let writer = store.runs_with(version.run.as_slice()).await?.into_values().next();
    let Some(plan) = writer.filter(|run| run.options.state_edit.is_none()).and_then(|run| run.plan) else {
        return Ok(None);
    };
    let Some(whole) = plan.plan_json else { return Ok(None) };
    let Some(masked) = plan.masked_plan_json else { return Ok(Some(Vec::new())) };
    let whole = unless_lost(store.blobs().read(whole).await)?;
    let masked = unless_lost(store.blobs().read(masked).await)?;
    Ok(blocking(move || whole.zip(masked).map(|(whole, masked)| differences(&whole, &masked))).await)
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
    use super::*;

    #[test]
    fn a_masked_copy_tells_the_secrets() {
        let secrets = ["old\"key-1", "123456", "from-the-environment"].map(str::to_owned);
        let variables = serde_json::json!({ "key": { "value": secrets[0] }, "pin": { "value": 123_456 }, "region": { "value": "eu" } });
        let plan =
            serde_json::json!({ "variables": variables, "before": ["db://from-the-environment@host", "**"] });
        let whole = plan.to_string().into_bytes();
        let mut masked = whole.clone();
        mask::Mask::of(&secrets).unwrap().apply_to_plan(&mut masked).unwrap();
        assert_eq!(BTreeSet::from_iter(differences(&whole, &masked)), secrets.into());
    }
}
