//! Step 6. Up to format 7, a triggered run's message ended with the name of the upstream workspace. The run's ID stays.

use super::{BATCH, Rewrite};
use crate::Error;
use crate::db::{Db, Statement, query};

const HAS_NAME: &str = "message LIKE 'Triggered by the apply of run-________________ in %'";
const KEPT_CHARS: usize = 46;

/// Readers take the message from the options, and searches from its own column.
const IN_OPTIONS: Rewrite = Rewrite {
    column: "options",
    candidates: HAS_NAME,
    edit: |mut options, _, _| {
        let message = options.get_mut("message")?;
        *message = message.as_str()?.get(..KEPT_CHARS)?.into();
        Some(options)
    },
};

pub(super) async fn shorten(db: &mut Db) -> Result<(), Error> {
    IN_OPTIONS.apply(db).await?;
    let update = format!(
        "UPDATE runs SET message = substr(message, 1, {KEPT_CHARS}) WHERE seq BETWEEN $1 AND $2 AND {HAS_NAME}"
    );
    let all: Vec<i64> = query("SELECT seq FROM runs ORDER BY seq").all(db).await?;
    for batch in all.chunks(BATCH) {
        Statement::new(update.clone()).bind(batch[0]).bind(batch[batch.len() - 1]).execute(db).await?;
    }
    Ok(())
}
