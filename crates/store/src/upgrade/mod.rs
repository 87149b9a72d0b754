//! Converts the records of earlier releases, in numbered steps that each run once. Readers know only the current form.
//!
//! A migration makes a step due, with a row in `upgrades_due`. That also keeps earlier releases from opening what the step
//! writes. The store takes the steps that need only its rows whenever it opens. `engine::upgrade` takes those that need a run's
//! files or the config file.

mod applies;
pub(crate) mod audit_facts;
mod decisions;
pub(crate) mod fingerprints;
pub(crate) mod first_people;
mod locations;
mod pauses;
mod plan_hazards;
mod refresh_names;
mod run_facts;
mod run_plans;
mod run_results;
mod trigger_messages;
mod uploaders;
mod waivers;

use serde_json::Value;

use crate::Error;
use crate::db::{Db, Statement, query};
use crate::sql::people::permit_rewrites;

/// A conversion. Its number is stored, so it never changes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum UpgradeStep {
    /// Gives each run a cause and a consent.
    RunFacts = 1,
    /// Gives the authors and the policy sets of each plan their current form.
    RunPlans = 2,
    /// Moves the values of run variables out of the database.
    RunVariables = 3,
    /// Records the source of each workspace that has resources.
    Baselines = 4,
    /// Turns the hazard that a plan was made under into a flag.
    PlanHazards = 5,
    /// Cuts the name of the upstream workspace from the message of a triggered run.
    TriggerMessages = 6,
    /// Moves each waiver out of its comment.
    Waivers = 7,
    /// Stores with each entry of the audit log what was looked up to show it.
    AuditFacts = 8,
    /// Records what the stored runs and states have applied.
    Applies = 9,
    /// Records which values of its project's sets each workspace had.
    TeamValues = 10,
    /// Gives each user the last use of their tokens.
    UserActivity = 11,
    /// Splits the description of each backend location into its parts.
    Locations = 12,
    /// Completes the checksums that the audit log compares the configuration with.
    ConfigChecksums = 13,
    /// Records who the users are, and what each token was made with.
    FirstPeople = 14,
    /// Replaces the fingerprints of settings as they were written with those of their normal form.
    Fingerprints = 15,
    /// Turns each run's error into a failure, and gathers the facts of its plan.
    RunResults = 16,
    /// Separates what a user decided from their comment on it.
    Decisions = 17,
    /// Gives each status the name of its plan's refresh.
    RefreshNames = 18,
    /// Moves the user who uploaded an apply's code out of its notes.
    Uploaders = 19,
    /// Turns flags and doubts into the reasons of pauses.
    Pauses = 20,
    /// Records the secrets of each state version, and those that a state has from a rollback, its code or another workspace.
    StateSecrets = 21,
}

/// In the order in which they are taken. Until all are done, runs and workspaces may be unreadable.
pub(crate) const OF_ROWS: [UpgradeStep; 12] = [
    UpgradeStep::RunFacts,
    UpgradeStep::RunPlans,
    UpgradeStep::PlanHazards,
    UpgradeStep::TriggerMessages,
    UpgradeStep::Waivers,
    UpgradeStep::Applies,
    UpgradeStep::Locations,
    UpgradeStep::RunResults,
    UpgradeStep::Decisions,
    UpgradeStep::RefreshNames,
    UpgradeStep::Uploaders,
    UpgradeStep::Pauses,
];

/// How many rows one statement examines, because PostgreSQL must answer in time even if none of them matches.
const BATCH: usize = 500;

pub(crate) async fn is_due(db: &mut Db, step: UpgradeStep) -> Result<bool, Error> {
    let select = query("SELECT step FROM upgrades_due WHERE step = $1").bind(step as i64);
    Ok(select.optional::<i64>(db).await?.is_some())
}

pub(crate) async fn finish(db: &mut Db, step: UpgradeStep) -> Result<(), Error> {
    query("DELETE FROM upgrades_due WHERE step = $1").bind(step as i64).execute(db).await.map(drop)
}

/// Whether every row has its current form. Requires the current schema.
pub(crate) async fn are_rows_current(db: &mut Db) -> Result<bool, Error> {
    for step in OF_ROWS {
        if is_due(db, step).await? {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Takes the steps of [`OF_ROWS`] that are due. Requires an open transaction.
pub(crate) async fn convert_rows(db: &mut Db) -> Result<(), Error> {
    permit_rewrites(db, true).await?;
    for step in OF_ROWS {
        if is_due(db, step).await? {
            take(db, step).await?;
            finish(db, step).await?;
        }
    }
    permit_rewrites(db, false).await
}

async fn take(db: &mut Db, step: UpgradeStep) -> Result<(), Error> {
    match step {
        UpgradeStep::RunFacts => run_facts::REWRITE.apply(db).await,
        UpgradeStep::RunPlans => run_plans::REWRITE.apply(db).await,
        UpgradeStep::PlanHazards => plan_hazards::REWRITE.apply(db).await,
        UpgradeStep::TriggerMessages => trigger_messages::shorten(db).await,
        UpgradeStep::Waivers => waivers::separate(db).await,
        UpgradeStep::Applies => Box::pin(applies::record_all(db, jiff::Timestamp::now())).await,
        UpgradeStep::Locations => locations::split_all(db).await,
        UpgradeStep::RunResults => run_results::convert(db).await,
        UpgradeStep::Decisions => decisions::separate(db).await,
        UpgradeStep::RefreshNames => refresh_names::convert(db).await,
        UpgradeStep::Uploaders => uploaders::separate(db).await,
        UpgradeStep::Pauses => Box::pin(pauses::convert(db, jiff::Timestamp::now())).await,
        other => Err(Error::Refused(format!("upgrade step {} needs more than rows", other as i64))),
    }
}

const RUNS: &str = "SELECT seq FROM runs ORDER BY seq";
const COMMENTS: &str = "SELECT seq FROM objects WHERE kind = 'comment-' ORDER BY seq";

/// The first and the last `seq` of each batch of these rows.
async fn batches(db: &mut Db, rows: &'static str) -> Result<Vec<[i64; 2]>, Error> {
    let all: Vec<i64> = query(rows).all(db).await?;
    Ok(all.chunks(BATCH).map(|batch| [batch[0], batch[batch.len() - 1]]).collect())
}

/// The ID and the JSON of a batch's comments that may have this member.
async fn comments_with(
    db: &mut Db,
    member: &str,
    [first, last]: [i64; 2],
) -> Result<Vec<(String, String)>, Error> {
    let select =
        "SELECT id, data FROM objects WHERE seq BETWEEN $1 AND $2 AND kind = 'comment-' AND data LIKE $3";
    query(select).bind(first).bind(last).bind(format!("%\"{member}\"%")).all(db).await
}

/// An edit of a JSON column of `runs`. It uses no record type, because those change with later releases.
struct Rewrite {
    column: &'static str,
    /// An SQL condition that holds for every row that needs the edit.
    candidates: &'static str,
    /// Also gets the run's source and options. Returns `None` to leave the row as it is.
    edit: fn(Value, &str, &Value) -> Option<Value>,
}

impl Rewrite {
    /// A damaged column is left for `doctor` to report.
    async fn apply(&self, db: &mut Db) -> Result<(), Error> {
        let Self { column, candidates, edit } = self;
        let select = format!(
            "SELECT seq, {column}, source, options FROM runs WHERE seq BETWEEN $1 AND $2 AND ({candidates})"
        );
        let update = format!("UPDATE runs SET {column} = $2 WHERE seq = $1");
        for [first, last] in batches(db, RUNS).await? {
            let select = Statement::new(select.clone()).bind(first).bind(last);
            for row in select.fetch_all(db).await? {
                let text = |name: &str| row.try_get::<&str>(name).unwrap_or_default();
                let json = |name: &str| serde_json::from_str::<Value>(text(name)).unwrap_or_default();
                if let Some(edited) = edit(json(column), text("source"), &json("options")) {
                    let seq: i64 = row.try_get("seq")?;
                    Statement::new(update.clone()).bind(seq).bind(edited.to_string()).execute(db).await?;
                }
            }
        }
        Ok(())
    }
}
