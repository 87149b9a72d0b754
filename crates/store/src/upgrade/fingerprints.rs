//! The writes of step 15. `engine::upgrade` finds the fingerprints to replace.

use std::collections::HashMap;
use std::mem::take;

use lifecycle::baseline::Fingerprints;
use lifecycle::id::WorkspaceId;

use super::BATCH;
use crate::db::{Db, Statement, query};
use crate::record::PlanSummary;
use crate::sql::people::permit_rewrites;
use crate::sql::read::json;
use crate::{Error, sql};

/// Replaces fingerprints in a workspace's baseline and plans. A damaged plan is left for `doctor` to report.
pub(crate) async fn replace_all(
    db: &mut Db,
    workspace: WorkspaceId,
    new: &HashMap<String, String>,
) -> Result<(), Error> {
    let mut baseline = sql::baselines::of(db, workspace).await?;
    if replace(&mut baseline.fingerprints, &mut [], new) {
        sql::baselines::set(db, workspace, &baseline).await?;
    }
    let select = format!(
        "SELECT seq, id, plan FROM runs WHERE workspace = $1 AND seq > $2 AND plan IS NOT NULL ORDER BY seq LIMIT {BATCH}"
    );
    permit_rewrites(db, true).await?;
    let mut after = 0_i64;
    loop {
        let select = Statement::new(select.clone()).bind(workspace.to_string()).bind(after);
        let rows: Vec<(i64, String, String)> = select.all(db).await?;
        let Some((last, ..)) = rows.last() else { break };
        after = *last;
        for (_, id, plan) in rows {
            let Ok(mut plan) = serde_json::from_str::<PlanSummary>(&plan) else { continue };
            let Some(basis) = plan.basis.as_deref_mut() else { continue };
            if replace(&mut basis.fingerprints, &mut basis.respelled, new) {
                query("UPDATE runs SET plan = $2 WHERE id = $1")
                    .bind(id)
                    .bind(json(&plan)?)
                    .execute(db)
                    .await?;
            }
        }
    }
    permit_rewrites(db, false).await
}

/// Returns whether anything has changed.
fn replace(fingerprints: &mut Fingerprints, respelled: &mut [String], new: &HashMap<String, String>) -> bool {
    let mut has_changed = false;
    for digest in fingerprints.source.iter_mut().chain(&mut fingerprints.var_files).chain(respelled) {
        if let Some(replacement) = new.get(digest.as_str()) {
            digest.clone_from(replacement);
            has_changed = true;
        }
    }
    for (digest, values) in take(&mut fingerprints.values) {
        fingerprints.values.insert(new.get(&digest).cloned().unwrap_or(digest), values);
    }
    has_changed
}
