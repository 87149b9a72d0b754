//! The `runs` table.

use std::collections::HashMap;

use lifecycle::id::{RunId, WorkspaceId};
use lifecycle::org_queue::Waiting;
use lifecycle::readiness::Stall;
use lifecycle::turns::Lane;
use lifecycle::{Facts, PolicyOutcome, State, queue};

use super::pattern::literal;
use super::read::{Record, exists, json, time};
use super::visibility::push_visible;
use super::{all, push_in, readable};
use crate::Error;
use crate::db::{Db, Row, Statement, query};
use crate::record::{
    DRIFT_CHECK, Operation, Page, PageRequest, PolicyCheckRecord, Run, RunFilter, Slice, entry,
};

/// Selects the unfinished runs for [`read_entry`].
const ENTRIES: &str = r#"SELECT seq, id, workspace, state, facts, configuration_version, change_id, created_by,
    CAST(CASE WHEN options LIKE '%"state-edit":{%' THEN 1 ELSE 0 END AS BIGINT) AS is_repair FROM runs WHERE final = 0"#;
/// A repair of the state goes ahead of the runs that would plan with the wrong one.
const IN_QUEUE_ORDER: &str = " ORDER BY is_repair DESC, seq";

pub(super) fn read(row: &Row) -> Result<Run, Error> {
    let record = Record::new(row)?;
    Ok(Run {
        id: record.parse("id")?,
        workspace: record.parse("workspace")?,
        seq: record.get("seq")?,
        version: record.get("version")?,
        state: record.parse("state")?,
        facts: record.json("facts")?,
        options: record.json("options")?,
        source: record.get("source")?,
        created_by: record.get("created_by")?,
        confirmed_by: record.get("confirmed_by")?,
        created_at: record.parse("created_at")?,
        updated_at: record.parse("updated_at")?,
        state_changed_at: record.parse("state_changed_at")?,
        timestamps: record.json("status_timestamps")?,
        cancel: record.json_some("cancel")?,
        plan: record.json_some("plan")?,
        configuration_version: record.parse_some("configuration_version")?,
        failure: record.json_some("error")?,
        policy: read_policy(&record)?,
        logs: record.json("logs")?,
        damaged: record.get("damaged")?,
        stall: record.json_some("stall").unwrap_or_default(),
    })
}

pub(super) fn read_policy(record: &Record<'_>) -> Result<Option<PolicyCheckRecord>, Error> {
    let outcome = match record.get::<Option<&str>>("policy_outcome")? {
        None => return Ok(None),
        Some("passed") => PolicyOutcome::Passed,
        Some("soft-failed") => PolicyOutcome::SoftFailed,
        Some("hard-failed") => PolicyOutcome::HardFailed,
        Some(other) => return Err(record.damaged("policy_outcome", format_args!("unknown: {other:?}"))),
    };
    let (report, counts) = (record.parse("policy_report")?, record.json("policy_counts")?);
    Ok(Some(PolicyCheckRecord { outcome, report, counts }))
}

const fn policy_outcome(outcome: PolicyOutcome) -> &'static str {
    match outcome {
        PolicyOutcome::Passed => "passed",
        PolicyOutcome::SoftFailed => "soft-failed",
        PolicyOutcome::HardFailed => "hard-failed",
    }
}

fn read_entry(row: &Row) -> Result<queue::Entry, Error> {
    let record = Record::new(row)?;
    let facts: Facts = record.json("facts")?;
    let fetched = record.get::<Option<&str>>("configuration_version")?.is_some();
    let change = record.parse_some("change_id").unwrap_or_default();
    let lane = Lane::of(change, record.get("created_by").unwrap_or_default(), facts.priority);
    Ok(entry(record.parse("id")?, record.parse("state")?, facts, fetched, record.get("is_repair")?, lane))
}

pub(crate) async fn by_id(db: &mut Db, id: RunId) -> Result<Run, Error> {
    let row = query("SELECT * FROM runs WHERE id = $1").bind(id.to_string()).fetch_optional(db).await?;
    read(&row.ok_or_else(|| Error::not_found(id))?)
}

pub(crate) async fn queue(db: &mut Db, workspace: WorkspaceId) -> Result<Vec<queue::Entry>, Error> {
    let rows = Statement::new(format!("{ENTRIES} AND workspace = $1{IN_QUEUE_ORDER}"))
        .bind(workspace.to_string())
        .fetch_all(db)
        .await?;
    all(&rows, read_entry)
}

/// The workspace's unfinished runs in any other state, including damaged ones.
pub(crate) async fn unfinished_except(
    db: &mut Db,
    workspace: WorkspaceId,
    state: State,
) -> Result<Vec<RunId>, Error> {
    let select = query("SELECT id FROM runs WHERE workspace = $1 AND final = 0 AND state <> $2 ORDER BY seq");
    let rows = select.bind(workspace.to_string()).bind(state.as_str()).fetch_all(db).await?;
    all(&rows, |row| Record::new(row)?.parse("id"))
}

pub(crate) async fn non_final(db: &mut Db) -> Result<Vec<Run>, Error> {
    Ok(readable(&query("SELECT * FROM runs WHERE final = 0 ORDER BY seq").fetch_all(db).await?, read))
}

/// Returns the unfinished runs of these workspaces, in queue order.
pub(crate) async fn unfinished_in(db: &mut Db, workspaces: &[WorkspaceId]) -> Result<Vec<Run>, Error> {
    let mut select = Statement::new("SELECT * FROM runs WHERE final = 0 AND workspace");
    push_in(&mut select, workspaces);
    Ok(readable(&select.push(" ORDER BY seq").fetch_all(db).await?, read))
}

/// Returns the queue entries of the unfinished runs of these workspaces, or of all.
pub(crate) async fn waiting(db: &mut Db, workspaces: Option<&[WorkspaceId]>) -> Result<Vec<Waiting>, Error> {
    let mut select = Statement::new(ENTRIES);
    if let Some(workspaces) = workspaces {
        push_in(select.push(" AND workspace"), workspaces);
    }
    let rows = select.push(IN_QUEUE_ORDER).fetch_all(db).await?;
    Ok(readable(&rows, |row| {
        let record = Record::new(row)?;
        Ok(Waiting {
            seq: record.get("seq")?,
            workspace: record.parse("workspace")?,
            entry: read_entry(row)?,
        })
    }))
}

/// Returns the first runs that were queued after this one in its workspace, without drift checks.
pub(crate) async fn later(db: &mut Db, run: &Run, limit: u32) -> Result<Vec<Run>, Error> {
    let select =
        query("SELECT * FROM runs WHERE workspace = $1 AND seq > $2 AND source <> $3 ORDER BY seq LIMIT $4");
    let select =
        select.bind(run.workspace.to_string()).bind(run.seq).bind(DRIFT_CHECK).bind(i64::from(limit));
    Ok(readable(&select.fetch_all(db).await?, read))
}

/// Returns the runs with these IDs, in no particular order.
pub(crate) async fn by_ids(db: &mut Db, ids: &[RunId]) -> Result<Vec<Run>, Error> {
    let mut select = Statement::new("SELECT * FROM runs WHERE id");
    push_in(&mut select, ids);
    Ok(readable(&select.fetch_all(db).await?, read))
}

pub(crate) async fn versions(db: &mut Db, ids: &[RunId]) -> Result<Vec<(RunId, i64)>, Error> {
    let mut select = Statement::new("SELECT id, version FROM runs WHERE id");
    push_in(&mut select, ids);
    Ok(readable(&select.fetch_all(db).await?, |row| {
        let record = Record::new(row)?;
        Ok((record.parse("id")?, record.get("version")?))
    }))
}

/// For each workspace with unfinished runs, a value that changes whenever one of them does.
pub(crate) async fn stamps(db: &mut Db) -> Result<HashMap<WorkspaceId, [i64; 3]>, Error> {
    let select = "SELECT workspace AS id, count(*) AS runs, max(seq) AS newest, \
        CAST(sum(version) AS BIGINT) AS versions FROM runs WHERE final = 0 GROUP BY workspace";
    let stamps = readable(&query(select).fetch_all(db).await?, |row| {
        let record = Record::new(row)?;
        let figure = |column| record.get(column).unwrap_or_default();
        Ok((record.parse("id")?, ["runs", "newest", "versions"].map(figure)))
    });
    Ok(stamps.into_iter().collect())
}

/// Returns the current runs of these workspaces.
pub(crate) async fn current_of(db: &mut Db, workspaces: &[WorkspaceId]) -> Result<Vec<Run>, Error> {
    let mut select =
        Statement::new("SELECT r.* FROM workspaces w JOIN runs r ON r.id = w.current_run WHERE w.id");
    push_in(&mut select, workspaces);
    Ok(readable(&select.fetch_all(db).await?, read))
}

pub(crate) async fn counts(db: &mut Db) -> Result<HashMap<State, u64>, Error> {
    let rows =
        query("SELECT state AS id, state, count(*) AS runs FROM runs GROUP BY state").fetch_all(db).await?;
    rows.iter()
        .map(|row| {
            let record = Record::new(row)?;
            Ok((record.parse("state")?, record.count("runs")?))
        })
        .collect()
}

/// Inserts a run, and returns it with its sequence number.
pub(crate) async fn insert(db: &mut Db, run: &Run) -> Result<Run, Error> {
    let statement = query(
        "INSERT INTO runs (version, state, final, holds, confirmed_by, updated_at, state_changed_at, \
         status_timestamps, cancel, plan, configuration_version, error, policy_outcome, policy_report, \
         policy_counts, logs, id, workspace, plan_only, operation, facts, message, options, source, \
         created_by, created_at, change_id) \
         VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, $15, $16, $17, $18, $19, $20, $21, $22, $23, $24, $25, $26, $27) RETURNING seq",
    );
    let row = bind_changing(statement, run)?
        .bind(run.id.to_string())
        .bind(run.workspace.to_string())
        .bind(run.entry().bypasses_queue)
        .bind(run.operation().as_str())
        .bind(json(&run.facts)?)
        .bind(&run.options.message)
        .bind(json(&run.options)?)
        .bind(&run.source)
        .bind(&run.created_by)
        .bind(time(run.created_at))
        .bind(run.options.change.map(|id| id.to_string()))
        .fetch_one(&mut *db)
        .await
        .map_err(|error| exists(error, run.id))?;
    // No other new run refers to a blob.
    if run.options.commit.as_ref().is_some_and(|commit| commit.is_working_tree()) {
        super::blob_refs::refresh(db, super::blob_refs::Holder::Run, run.id.to_string()).await?;
    }
    Ok(Run { seq: row.try_get("seq")?, ..run.clone() })
}

/// Makes a confirmed saved plan eligible to be its workspace's current run.
pub(crate) async fn enters_queue(db: &mut Db, run: RunId) -> Result<(), Error> {
    query("UPDATE runs SET plan_only = 0 WHERE id = $1").bind(run.to_string()).execute(db).await?;
    Ok(())
}

pub(crate) async fn reassign(db: &mut Db, run: &Run) -> Result<(), Error> {
    let update = query("UPDATE runs SET facts = $2, options = $3, version = version + 1 WHERE id = $1");
    update
        .bind(run.id.to_string())
        .bind(json(&run.facts)?)
        .bind(json(&run.options)?)
        .execute(db)
        .await
        .map(drop)
}

pub(crate) async fn set_stall(db: &mut Db, run: RunId, stall: Option<&Stall>) -> Result<(), Error> {
    let update = query("UPDATE runs SET stall = $2 WHERE id = $1 AND final = 0").bind(run.to_string());
    update.bind(stall.map(json).transpose()?).execute(db).await.map(drop)
}

pub(crate) async fn set_plan(db: &mut Db, run: RunId, plan: &crate::PlanSummary) -> Result<(), Error> {
    let update = query("UPDATE runs SET plan = $2 WHERE id = $1 AND final = 0").bind(run.to_string());
    update.bind(json(plan)?).execute(db).await.map(drop)
}

/// Updates a run whose stored version is `run.version - 1`.
pub(crate) async fn update(db: &mut Db, run: &Run) -> Result<(), Error> {
    let statement = query(
        "UPDATE runs SET version = $1, state = $2, final = $3, holds = $4, confirmed_by = $5, updated_at = $6, \
         state_changed_at = $7, status_timestamps = $8, cancel = $9, plan = $10, configuration_version = $11, error = $12, \
         policy_outcome = $13, policy_report = $14, policy_counts = $15, logs = $16, stall = $19 \
         WHERE id = $17 AND version = $18 AND final = 0",
    );
    let done = bind_changing(statement, run)?
        .bind(run.id.to_string())
        .bind(run.version - 1)
        .bind(run.stall.as_ref().map(json).transpose()?)
        .execute(db)
        .await?;
    match done {
        1 => Ok(()),
        // The run was read in this transaction, so a mismatch means a second writer.
        _ => Err(Error::damaged(
            run.id,
            "it changed while it was written: something else writes to the database",
        )),
    }
}

/// Binds the mutable columns, in the order that [`insert`] and [`update`] share.
fn bind_changing(statement: Statement, run: &Run) -> Result<Statement, Error> {
    let policy = run.policy.as_ref();
    Ok(statement
        .bind(run.version)
        .bind(run.state.as_str())
        .bind(run.state.is_final())
        .bind(queue::holder(&[run.entry()]).is_some())
        .bind(run.confirmed_by.as_ref())
        .bind(time(run.updated_at))
        .bind(time(run.state_changed_at))
        .bind(json(&run.timestamps)?)
        .bind(run.cancel.as_ref().map(json).transpose()?)
        .bind(run.plan.as_ref().map(json).transpose()?)
        .bind(run.configuration_version.map(|id| id.to_string()))
        .bind(run.failure.as_ref().map(json).transpose()?)
        .bind(policy.map(|policy| policy_outcome(policy.outcome)))
        .bind(policy.map(|policy| policy.report.to_string()))
        .bind(policy.map(|policy| json(&policy.counts)).transpose()?)
        .bind(json(&run.logs)?))
}

/// The query strategy for a filtered list of runs.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Strategy {
    /// Use an index on the filtered column, then sort.
    Index,
    /// Scan in list order until the page is full.
    Scan,
}

impl Strategy {
    /// Formats a column for a condition. A `+` stops SQLite from using the column's index and sorting every match.
    pub(super) fn column(self, column: &str) -> String {
        if self == Self::Scan { format!("+{column}") } else { column.to_owned() }
    }

    /// Returns the start of an `AND` condition on the column.
    fn and(self, column: &str) -> String {
        format!(" AND {}", self.column(column))
    }
}

/// The largest result that is still cheap to sort.
const MAX_SORTED_ROWS: i64 = 1_000;

impl Strategy {
    /// The strategy for a query with many matches. PostgreSQL needs no hint.
    pub(super) fn for_many(db: &Db) -> Self {
        if db.is_postgres() { Self::Index } else { Self::Scan }
    }

    /// Chooses the strategy for `found` matches.
    fn choose(found: i64, db: &Db) -> Self {
        if found > MAX_SORTED_ROWS { Self::for_many(db) } else { Self::Index }
    }
}

pub(crate) async fn page(db: &mut Db, filter: &RunFilter, page: PageRequest) -> Result<Page<Run>, Error> {
    let mut count = Statement::new("SELECT count(*) FROM runs r ");
    push_conditions(&mut count, filter, Strategy::Index);
    let total: i64 = count.one(db).await?;
    let items = newest(db, filter, total, page.limit(), page.offset()).await?;
    Ok(Page { items, total: total.unsigned_abs() })
}

/// Returns a page without a total, counting only enough rows to choose a strategy.
pub(crate) async fn slice(db: &mut Db, filter: &RunFilter, page: PageRequest) -> Result<Slice<Run>, Error> {
    let mut count = Statement::new("SELECT count(*) FROM (SELECT 1 FROM runs r ");
    // No index serves a search, so counting its matches would read the runs twice.
    push_conditions(&mut count, &RunFilter { search: None, ..filter.clone() }, Strategy::Index);
    count.push(" LIMIT ").push_bind(MAX_SORTED_ROWS + 1).push(") found");
    let found: i64 = count.one(db).await?;
    let mut items = newest(db, filter, found, page.limit() + 1, page.offset()).await?;
    let more = items.len() > page.size.max(1) as usize;
    items.truncate(page.size.max(1) as usize);
    Ok(Slice { items, more })
}

async fn newest(
    db: &mut Db,
    filter: &RunFilter,
    found: i64,
    limit: i64,
    offset: i64,
) -> Result<Vec<Run>, Error> {
    let mut select = Statement::new("SELECT r.* FROM runs r ");
    // A workspace's index has its runs in order. Given one state, SQLite would instead read that state's runs of all workspaces.
    let way = if filter.workspace.is_some() { Strategy::for_many(db) } else { Strategy::choose(found, db) };
    push_conditions(&mut select, filter, way);
    select.push(" ORDER BY r.seq DESC LIMIT ").push_bind(limit).push(" OFFSET ").push_bind(offset);
    Ok(readable(&select.fetch_all(db).await?, read))
}

/// A pull request's author is only in the run's options, where no other member has that name.
fn push_initiator(sql: &mut Statement, user: &str) {
    let author = format!(r#"%"author":{}%"#, literal(&serde_json::Value::from(user).to_string()));
    sql.push(" AND (r.created_by = ").push_bind(user.to_owned());
    sql.push(" OR r.created_by = ").push_bind(lifecycle::access::DAEMON.to_owned());
    sql.push(" AND (r.options LIKE ").push_bind(author).push(r" ESCAPE '\'");
    sql.push(r#" OR r.options LIKE '%"cause":{"push":%' AND c.commit_author = "#);
    sql.push_bind(user.to_owned()).push("))");
}

fn push_conditions(sql: &mut Statement, filter: &RunFilter, way: Strategy) {
    let RunFilter {
        visible,
        workspace,
        workspace_names,
        ids,
        states,
        operations,
        sources,
        drift_checks,
        initiator,
        agent_pools,
        created_by,
        commit,
        search,
        created_from,
        created_before,
    } = filter;

    let may_be_commit = search.as_ref().is_some_and(|text| text.bytes().all(|byte| byte.is_ascii_hexdigit()));
    if commit.is_some() || initiator.is_some() || may_be_commit {
        sql.push("LEFT JOIN configuration_versions c ON c.id = r.configuration_version ");
    }
    sql.push("WHERE true");
    if let Some(workspace) = workspace {
        sql.push(" AND r.workspace = ").push_bind(workspace.to_string());
    }
    push_visible(sql, visible, " AND ", &way.column("r.workspace"));
    if let Some(names) = workspace_names {
        push_in(
            sql.push(way.and("r.workspace")).push(" IN (SELECT w.id FROM workspaces w WHERE w.name"),
            names,
        );
        sql.push(")");
    }
    if let Some(ids) = ids {
        push_in(sql.push(" AND r.id"), ids);
    }
    if let Some(states) = states {
        push_in(sql.push(way.and("r.state")), states.iter().map(|state| state.as_str()));
    }
    if let Some(operations) = operations {
        if !operations.contains(&Operation::PlanOnly) {
            // Matches the predicate of the partial indexes.
            sql.push(" AND r.operation <> 'plan_only'");
        }
        push_in(sql.push(way.and("r.operation")), operations.iter().map(|operation| operation.as_str()));
    }
    if let Some(sources) = sources {
        push_in(sql.push(" AND r.source"), sources);
    }
    if let Some(only) = drift_checks {
        sql.push(if *only { " AND r.source = " } else { " AND r.source <> " })
            .push_bind(DRIFT_CHECK.to_owned());
    }
    if let Some(user) = initiator {
        push_initiator(sql, user);
    }
    if let Some(names) = agent_pools {
        push_in(sql.push(" AND ").push_json_text("r.options", "agent-pool", "name"), names);
    }
    if let Some(user) = created_by {
        sql.push(" AND r.created_by = ").push_bind(user.clone());
    }
    if let Some(commit) = commit {
        sql.push(" AND lower(c.commit_sha) LIKE ")
            .push_bind(format!("{}%", literal(&commit.to_lowercase())))
            .push(r" ESCAPE '\'");
    }
    if let Some(search) = search {
        let pattern = format!("%{}%", literal(&search.to_lowercase()));
        let own = [("r.id", " AND ("), ("r.message", " OR "), ("r.created_by", " OR ")];
        for (column, before) in own.into_iter().chain(may_be_commit.then_some(("c.commit_sha", " OR "))) {
            sql.push(before)
                .push("lower(")
                .push(column)
                .push(") LIKE ")
                .push_bind(pattern.clone())
                .push(r" ESCAPE '\'");
        }
        sql.push(")");
    }
    if let Some(from) = created_from {
        sql.push(way.and("r.created_at")).push(" >= ").push_bind(time(*from));
    }
    if let Some(before) = created_before {
        sql.push(way.and("r.created_at")).push(" < ").push_bind(time(*before));
    }
}
