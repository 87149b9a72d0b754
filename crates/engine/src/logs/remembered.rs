//! Stores the secrets that a workspace's state holds, so that they stay masked after their run, and after they have been changed.
//!
//! Only those that occur in a plan or a state are stored. When a state version stops being current, the store gives it this list.

use std::collections::BTreeSet;

use authz::Principal;
use lifecycle::access::Action;
use lifecycle::id::WorkspaceId;
use store::{Digest, NewStateVersion, Run};

use super::marked;
use super::run_secrets::{self, Credentials};
use super::secrets::{self, occurring};
use crate::context::Context;

/// Keeps the run's secrets that occur in its plan or in the current state, and forgets all others.
pub(crate) async fn after_plan(
    context: &Context,
    run: &Run,
    json: Option<Digest>,
) -> Result<(), store::Error> {
    if json.is_none() {
        return Ok(());
    }
    let before = secrets::in_state(context, run.workspace).await?;
    let mut texts = run_secrets::texts(context, run, Credentials::NotInPlan).await?;
    texts.retain(|text| !runner::state_encryption::defines_keys(text));
    let mut kept = BTreeSet::from_iter(occurring(context, texts.clone(), json).await?);
    // The plan's prior state is refreshed, and may never be stored.
    texts.retain(|text| !kept.contains(text));
    if !texts.is_empty() {
        let workspace = context.store.workspace(run.workspace).await?;
        kept.extend(occurring(context, texts, secrets::readable_state(context, &workspace).await?).await?);
    }
    if kept == before { Ok(()) } else { store(context, run.workspace, &kept).await }
}

/// Adds what the apply has put into the state, and the credentials of which only unmarked copies are left there.
pub(crate) async fn after_apply(context: &Context, run: &Run) -> Result<(), store::Error> {
    let texts = match run_secrets::of(context, run, Credentials::NotInState).await? {
        Some(secrets) => secrets.texts(),
        // The result is late, and the run has ended. What else its plan holds was stored after the plan.
        None => marked::now(context, run).await?.planned.clone(),
    };
    let state = secrets::readable_state(context, &context.store.workspace(run.workspace).await?).await?;
    add_occurring(context, run.workspace, texts, state).await
}

/// Adds the secrets of the versions that a pushed state may be a copy of: the workspace's own, and those of its lineage.
pub(crate) async fn before_push(
    context: &Context,
    caller: Principal<'_>,
    new: &NewStateVersion,
) -> Result<(), store::Error> {
    let owners = context.store.owners_of_lineage(&new.meta.lineage).await?;
    let mut texts = of_all_versions(context, new.workspace).await?;
    for owner in context.store.workspaces_with(&owners).await?.values() {
        // Anyone else could learn its secrets, by pushing guesses and looking which are masked.
        if owner.id != new.workspace && context.access(caller, owner).allows(Action::ReadState) {
            texts.extend(of_all_versions(context, owner.id).await?);
        }
    }
    if new.meta.is_encrypted() {
        // It cannot be searched. The next plan forgets those that it lacks.
        return add(context, new.workspace, texts).await;
    }
    add_occurring(context, new.workspace, texts, Some(new.digest)).await
}

/// The secrets that any of the workspace's state versions may hold.
pub(crate) async fn of_all_versions(context: &Context, id: WorkspaceId) -> Result<Vec<String>, store::Error> {
    let mut texts = BTreeSet::new();
    for blob in context.store.all_state_secrets(id).await? {
        texts.extend(secrets::read(context, Some(blob)).await?);
    }
    Ok(Vec::from_iter(texts))
}

/// Adds those of `texts` that occur in a stored plan or state.
pub(crate) async fn add_occurring(
    context: &Context,
    id: WorkspaceId,
    mut texts: Vec<String>,
    document: Option<Digest>,
) -> Result<(), store::Error> {
    if texts.is_empty() {
        return Ok(());
    }
    let known = secrets::in_state(context, id).await?;
    texts.retain(|text| !known.contains(text) && !runner::state_encryption::defines_keys(text));
    add(context, id, occurring(context, texts, document).await?).await
}

async fn add(context: &Context, id: WorkspaceId, texts: Vec<String>) -> Result<(), store::Error> {
    if texts.is_empty() {
        return Ok(());
    }
    let mut all = secrets::in_state(context, id).await?;
    all.extend(texts);
    store(context, id, &all).await
}

async fn store(context: &Context, id: WorkspaceId, texts: &BTreeSet<String>) -> Result<(), store::Error> {
    let blob =
        if texts.is_empty() { None } else { Some(context.store.blobs().put_secret_json(texts).await?) };
    context.store.set_state_secrets(id, blob).await
}
