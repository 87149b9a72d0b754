//! Step 9. Up to format 7, nothing recorded an apply apart from its run, nor a push apart from its state.
//!
//! The step has its own types for what it reads and writes, so that the record types can change in later steps.

mod format_7;
mod format_8;
mod warnings;

use std::collections::HashMap;

use jiff::Timestamp;

use self::format_7::{Note, Run, Transition};
use self::format_8::Applied;
use crate::Error;
use crate::db::{Bind as _, Db, Statement, query};
use crate::sql::read::{Record, json, time};
use crate::sql::{copy, push_in, readable};

/// How many runs or states are recorded together.
const BATCH: usize = 200;

/// Records what is left of the applies and pushes.
pub(super) async fn record_all(db: &mut Db, now: Timestamp) -> Result<(), Error> {
    let runs: Vec<i64> = query("SELECT seq FROM runs ORDER BY seq").all(db).await?;
    let states: Vec<i64> = query("SELECT seq FROM state_versions ORDER BY seq").all(db).await?;
    let mut has_lost_runs = copy::counter(db, "runs").await?.unsigned_abs() > runs.len() as u64;
    let has_lost_states = copy::counter(db, "state_versions").await?.unsigned_abs() > states.len() as u64;
    for batch in runs.chunks(BATCH) {
        let select = query(format_7::LAUNCHED_RUNS).bind(batch[0]).bind(batch[batch.len() - 1]);
        let rows = select.fetch_all(db).await?;
        let launched = readable(&rows, Run::read);
        has_lost_runs |= launched.len() < rows.len();
        record_runs(db, &launched).await?;
    }
    for batch in states.chunks(BATCH) {
        let select = query(format_7::PUSHED_STATES).bind(batch[0]).bind(batch[batch.len() - 1]);
        let mut records = Vec::new();
        for push in readable(&select.fetch_all(db).await?, format_7::Push::read) {
            records.push(format_8::of_push(push, has_lost_runs));
        }
        insert(db, records).await?;
    }
    if has_lost_runs || has_lost_states {
        let why = format!(
            "Before the upgrade on {}, only the runs and states that retention had kept are recorded.",
            text::time::exact(now)
        );
        let insert = query("INSERT INTO apply_gaps (since, until, why) VALUES ('', $1, $2)");
        insert.bind(time(now)).bind(why).execute(db).await?;
    }
    Ok(())
}

async fn record_runs(db: &mut Db, runs: &[Run]) -> Result<(), Error> {
    let mut select =
        Statement::new("SELECT id, run, by_user, from_state, to_state, rule, why FROM journal WHERE run");
    push_in(&mut select, runs.iter().map(|run| &run.id));
    let mut journals: HashMap<String, Vec<Transition>> = HashMap::new();
    for transition in readable(&select.push(" ORDER BY seq").fetch_all(db).await?, Transition::read) {
        journals.entry(transition.run.clone()).or_default().push(transition);
    }
    let mut select =
        Statement::new("SELECT id, parent, data FROM objects WHERE kind = 'comment-' AND parent");
    push_in(&mut select, runs.iter().flat_map(Run::with_reviewed_run));
    let notes: Vec<(String, Note)> = readable(&select.push(" ORDER BY seq").fetch_all(db).await?, |row| {
        let record = Record::new(row)?;
        Ok((record.get("parent")?, record.json("data")?))
    });
    let mut records = Vec::new();
    for run in runs {
        let mut own_notes = Vec::new();
        for (parent, note) in &notes {
            if run.with_reviewed_run().any(|id| id == parent) {
                own_notes.push(note);
            }
        }
        let journal = journals.remove(&run.id).unwrap_or_default();
        records.push(format_8::of_run(run, &journal, &own_notes));
    }
    insert(db, records).await
}

async fn insert(db: &mut Db, records: Vec<Applied>) -> Result<(), Error> {
    if records.is_empty() {
        return Ok(());
    }
    let mut rows = Vec::new();
    for applied in records {
        let data = json(&applied)?;
        let place = format!("{}/{}", time(applied.started_at), applied.id);
        let row = [applied.id, applied.organization, applied.workspace_id, applied.workspace, place, data];
        rows.push(row.map(String::into_value));
    }
    let mut insert = Statement::new("INSERT INTO applies (id, organization, workspace, name, place, data) ");
    insert.push_rows(rows).push(" ON CONFLICT (id) DO NOTHING").execute(db).await.map(drop)
}
