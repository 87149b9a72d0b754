//! The `baseline` column of workspaces.

use lifecycle::baseline::{Baseline, Fingerprints, StateIdentity};
use lifecycle::id::{StateVersionId, WorkspaceId};

use super::read::{Record, json};
use crate::Error;
use crate::db::{Db, Row, Statement, query};

pub(crate) async fn of(db: &mut Db, id: WorkspaceId) -> Result<Baseline, Error> {
    let select = query("SELECT id, baseline FROM workspaces WHERE id = $1").bind(id.to_string());
    let row = select.fetch_optional(db).await?.ok_or_else(|| Error::not_found(id))?;
    read(&row)
}

/// The workspaces' IDs, current state versions and baselines.
pub(crate) async fn with_states(
    db: &mut Db,
    ids: &[WorkspaceId],
) -> Result<Vec<(WorkspaceId, Option<StateVersionId>, Baseline)>, Error> {
    let mut select = Statement::new(
        "SELECT w.id, w.baseline, \
         (SELECT s.id FROM state_versions s WHERE s.workspace = w.id ORDER BY s.seq DESC LIMIT 1) AS state \
         FROM workspaces w WHERE w.id",
    );
    super::push_in(&mut select, ids);
    super::all(&select.fetch_all(db).await?, |row| {
        let record = Record::new(row)?;
        Ok((record.parse("id")?, record.parse_some("state")?, read(row)?))
    })
}

/// A damaged baseline matches no plan, so the next one needs a confirmation, and then replaces it.
fn read(row: &Row) -> Result<Baseline, Error> {
    let stored = Record::new(row)?.json_some("baseline").map(Option::unwrap_or_default);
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
