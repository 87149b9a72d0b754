//! The `journal` table.

use std::collections::{HashMap, HashSet};

use lifecycle::id::{RunEventId, RunId};
use lifecycle::{Rule, State};

use super::blob_refs::{self, Holder};
use super::read::{Record, time};
use super::{all, grouped, push_in};
use crate::Error;
use crate::db::{Db, Row, Statement, query};
use crate::digest::digests_in;
use crate::record::{Actor, JournalEntry, Run};

pub(super) fn read(row: &Row) -> Result<JournalEntry, Error> {
    let record = Record::new(row)?;
    let rule = match record.get::<Option<&str>>("rule")? {
        Some(name) => Some(
            Rule::ALL
                .into_iter()
                .find(|rule| rule.stored_name() == name)
                .ok_or_else(|| record.damaged("rule", format_args!("unknown: {name:?}")))?,
        ),
        None => None,
    };
    Ok(JournalEntry {
        id: record.parse("id")?,
        run: record.parse("run")?,
        seq: record.get("seq")?,
        at: record.parse("at")?,
        by: record.get::<Option<String>>("by_user")?.map_or(Actor::System, Actor::User),
        from: record.parse_some("from_state")?,
        to: record.parse("to_state")?,
        rule,
        why: record.get("why")?,
    })
}

pub(crate) async fn of_run(db: &mut Db, run: RunId) -> Result<Vec<JournalEntry>, Error> {
    let rows = query("SELECT * FROM journal WHERE run = $1 ORDER BY seq")
        .bind(run.to_string())
        .fetch_all(db)
        .await?;
    all(&rows, read)
}

/// Returns the journal entry IDs of each run.
pub(crate) async fn ids_of_runs(
    db: &mut Db,
    runs: &[RunId],
) -> Result<HashMap<RunId, Vec<RunEventId>>, Error> {
    let mut select = Statement::new("SELECT id, run FROM journal WHERE run");
    push_in(&mut select, runs);
    grouped(&select.push(" ORDER BY seq").fetch_all(db).await?, "run")
}

/// Which of these runs have an entry after `seq`.
pub(crate) async fn changed_after(db: &mut Db, runs: &[RunId], seq: i64) -> Result<Vec<RunId>, Error> {
    let mut select = Statement::new("SELECT DISTINCT run AS id FROM journal WHERE seq > ");
    push_in(select.push_bind(seq).push(" AND run"), runs);
    all(&select.fetch_all(db).await?, |row| Record::new(row)?.parse("id"))
}

pub(crate) async fn after(db: &mut Db, seq: i64, limit: u32) -> Result<Vec<JournalEntry>, Error> {
    let rows = query("SELECT * FROM journal WHERE seq > $1 ORDER BY seq LIMIT $2")
        .bind(seq)
        .bind(limit)
        .fetch_all(db)
        .await?;
    all(&rows, read)
}

pub(crate) async fn by_id(db: &mut Db, id: RunEventId) -> Result<JournalEntry, Error> {
    let row = query("SELECT * FROM journal WHERE id = $1").bind(id.to_string()).fetch_optional(db).await?;
    read(&row.ok_or_else(|| Error::not_found(id))?)
}

/// Records the transition into the run's current state.
pub(crate) async fn insert(
    db: &mut Db,
    run: &Run,
    by: Actor,
    from: Option<State>,
    rule: Option<Rule>,
    why: Option<String>,
) -> Result<(), Error> {
    let (id, mut digests) = (RunEventId::generate(), HashSet::new());
    digests_in(why.as_deref().unwrap_or_default(), &mut digests);
    query(
        "INSERT INTO journal (id, run, at, by_user, from_state, to_state, rule, why) VALUES ($1, $2, $3, $4, $5, $6, $7, $8)",
    )
    .bind(id.to_string())
    .bind(run.id.to_string())
    .bind(time(run.state_changed_at))
    .bind(by.user())
    .bind(from.map(State::as_str))
    .bind(run.state.as_str())
    .bind(rule.map(Rule::stored_name))
    .bind(why)
    .execute(db)
    .await?;
    if digests.is_empty() {
        Ok(())
    } else {
        blob_refs::refresh(db, Holder::JournalEntry, id.to_string()).await
    }
}

#[cfg(test)]
mod tests {
    use lifecycle::{Event, Facts, step};

    use super::*;

    #[test]
    fn stored_rule_names_are_stable() {
        let names = Rule::ALL.map(Rule::stored_name);
        assert_eq!(names[..20], Vec::from_iter((1..=20).map(|row| format!("T{row}"))));
        assert_eq!(
            names[20..].join(" "),
            "Launched Fetched CancelRequested ForceCancelRequested PlanOnlyEnded PolicyCheckCanceled CanceledAtRest \
             PlanSaved SavedPlanConfirmed TasksDue TasksPassed TasksFailed"
        );
    }

    #[test]
    fn every_transition_rule_is_decodable() {
        for facts in Facts::all() {
            for state in State::all() {
                for transition in Event::all().into_iter().filter_map(|event| step(state, facts, event).ok())
                {
                    assert!(Rule::ALL.contains(&transition.rule), "{:?}", transition.rule);
                }
            }
        }
    }
}
