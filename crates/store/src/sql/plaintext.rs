//! Rows that an earlier release wrote with the values of run variables.

use lifecycle::id::RunId;

use super::blob_refs::{self, Holder};
use super::read::json;
use crate::Error;
use crate::db::{Db, query};
use crate::record::Run;

pub(crate) async fn runs(db: &mut Db) -> Result<Vec<RunId>, Error> {
    let ids: Vec<String> = query("SELECT id FROM runs_with_plaintext").all(db).await?;
    Ok(ids.iter().filter_map(|id| id.parse().ok()).collect())
}

pub(crate) async fn rewrite(db: &mut Db, run: &Run) -> Result<(), Error> {
    query("UPDATE runs SET options = $2, plan = $3 WHERE id = $1")
        .bind(run.id.to_string())
        .bind(json(&run.options)?)
        .bind(run.plan.as_ref().map(json).transpose()?)
        .execute(db)
        .await?;
    blob_refs::refresh(db, Holder::Run, run.id.to_string()).await
}
