//! Step 6. Up to format 7, a triggered run's message ended with the name of the upstream workspace. The run's ID stays.

use super::BATCH;
use crate::Error;
use crate::db::{Db, query};

pub(super) async fn shorten(db: &mut Db) -> Result<(), Error> {
    let update = "UPDATE runs SET message = substr(message, 1, 46) \
        WHERE seq BETWEEN $1 AND $2 AND message LIKE 'Triggered by the apply of run-________________ in %'";
    let all: Vec<i64> = query("SELECT seq FROM runs ORDER BY seq").all(db).await?;
    for batch in all.chunks(BATCH) {
        query(update).bind(batch[0]).bind(batch[batch.len() - 1]).execute(db).await?;
    }
    Ok(())
}
