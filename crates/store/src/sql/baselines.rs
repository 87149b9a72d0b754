//! The `baseline` column of workspaces.

use lifecycle::baseline::{Baseline, Fingerprints, StateIdentity};
use lifecycle::id::WorkspaceId;

use super::read::{Record, json};
use crate::Error;
use crate::db::{Db, query};

/// A damaged baseline matches no plan, so the next one needs a confirmation, and then replaces it.
pub(crate) async fn of(db: &mut Db, id: WorkspaceId) -> Result<Baseline, Error> {
    let select = query("SELECT id, baseline FROM workspaces WHERE id = $1").bind(id.to_string());
    let row = select.fetch_optional(db).await?.ok_or_else(|| Error::not_found(id))?;
    let stored = Record::new(&row)?.json_some("baseline").map(Option::unwrap_or_default);
    Ok(stored.unwrap_or_else(|error| {
        tracing::error!(%error, "a workspace's baseline is damaged");
        Baseline {
            fingerprints: Fingerprints { location: Some(String::new()), ..Fingerprints::default() },
            state: StateIdentity { has_resources: true, ..StateIdentity::default() },
            ..Baseline::default()
        }
    }))
}

pub(crate) async fn set(db: &mut Db, id: WorkspaceId, baseline: &Baseline) -> Result<(), Error> {
    let update = query("UPDATE workspaces SET baseline = $2 WHERE id = $1");
    update.bind(id.to_string()).bind(json(baseline)?).execute(db).await.map(drop)
}
