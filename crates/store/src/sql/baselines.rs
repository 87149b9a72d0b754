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

/// A workspace's baseline, with what is usually needed along with it.
#[derive(Debug, Clone)]
pub struct Standing {
    /// The workspace.
    pub id: WorkspaceId,
    /// Its name.
    pub name: String,
    /// When it was created.
    pub created_at: jiff::Timestamp,
    /// Its current state version.
    pub state: Option<StateVersionId>,
    /// What its earlier runs established.
    pub baseline: Baseline,
    /// The JSON of its progress record of the requested kind.
    pub(crate) tracked: Option<String>,
}

impl Standing {
    /// Whether the workspace may manage resources.
    pub const fn has_resources(&self) -> bool {
        // No run has read a state that was only uploaded.
        self.baseline.state.has_resources
            || self.state.is_some() && self.baseline.rollout.last_apply.is_none()
    }
}

/// Reads the baselines of these workspaces, each with its progress record of the kind `tracked`.
pub(crate) async fn rows(
    db: &mut Db,
    ids: &[WorkspaceId],
    tracked: Option<&'static str>,
) -> Result<Vec<Standing>, Error> {
    let mut select = Statement::new(
        "SELECT w.id, w.name, w.created_at, w.baseline, \
         (SELECT s.id FROM state_versions s WHERE s.workspace = w.id ORDER BY s.seq DESC LIMIT 1) AS state, \
         (SELECT t.data FROM tracked t WHERE t.kind = ",
    );
    select
        .push_bind(tracked.unwrap_or_default())
        .push(" AND t.owner = w.id LIMIT 1) AS tracked FROM workspaces w WHERE w.id");
    super::push_in(&mut select, ids);
    super::all(&select.fetch_all(db).await?, |row| {
        let record = Record::new(row)?;
        Ok(Standing {
            id: record.parse("id")?,
            name: record.get("name")?,
            created_at: record.parse("created_at")?,
            state: record.parse_some("state")?,
            baseline: read(row)?,
            tracked: record.get("tracked")?,
        })
    })
}

/// A damaged baseline matches no plan, so the next one needs a confirmation, and then replaces it.
pub(super) fn read(row: &Row) -> Result<Baseline, Error> {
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
