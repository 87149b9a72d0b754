//! The `waivers` table.

use lifecycle::id::RunId;

use super::read::{Record, time};
use super::{push_in, readable};
use crate::Error;
use crate::db::{Db, Statement, query};
use crate::record::{Waived, Waiver};

pub(crate) async fn insert(db: &mut Db, waiver: Waiver, waived: &Waived) -> Result<(), Error> {
    query("INSERT INTO waivers (run, requirement, by_user, at) VALUES ($1, $2, $3, $4)")
        .bind(waived.run.to_string())
        .bind(waiver.as_str())
        .bind(&waived.by)
        .bind(time(waived.at))
        .execute(db)
        .await
        .map(drop)
}

/// The oldest comes first. A damaged one lifts nothing.
pub(crate) async fn of(db: &mut Db, waiver: Waiver, runs: &[RunId]) -> Result<Vec<Waived>, Error> {
    let mut select = Statement::new("SELECT run AS id, by_user, at FROM waivers WHERE requirement = ");
    push_in(select.push_bind(waiver.as_str()).push(" AND run"), runs);
    Ok(readable(&select.push(" ORDER BY at").fetch_all(db).await?, |row| {
        let record = Record::new(row)?;
        Ok(Waived { run: record.parse("id")?, by: record.get("by_user")?, at: record.parse("at")? })
    }))
}
