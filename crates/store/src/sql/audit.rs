//! The `audit_log` and `audit_baseline` tables.

use std::collections::HashSet;

use futures::TryStreamExt as _;
use jiff::Timestamp;
use lifecycle::id::WorkspaceId;

use super::pattern::literal;
use super::read::{Record, json, time};
use crate::Error;
use crate::db::{Bind as _, Db, Row, Statement, query};
use crate::record::{
    ACCOUNTS, AuditCursor, AuditEntry, AuditEvent, AuditResource, Tracked as _, WorkspaceName,
};

const ROWS_PER_INSERT: usize = 200;

/// Further resources of an event are recorded without a name, so that one request cannot hold up other writes.
const MAX_LOOKUPS: usize = 100;

/// A page ends with the entry that takes it over this size.
const PAGE_BYTES: usize = 1 << 20;

const SELECT: &str = "SELECT CAST(seq AS TEXT) AS id, seq, at, event FROM audit_log";

/// The name of the record `$1`, and up to two records that it belongs to. An object that joins two has the second as its name.
const DESCRIBE: &str = "SELECT id, name, parent, CASE WHEN kind IN ('rt-', 'wstask-') THEN name END AS team \
    FROM objects WHERE id = $1 \
    UNION ALL SELECT id, name, NULL, NULL FROM workspaces WHERE id = $1 \
    UNION ALL SELECT id, principal, NULL, NULL FROM tokens WHERE id = $1 \
    UNION ALL SELECT id, NULL, parent, team FROM team_workspace_access WHERE id = $1 \
    UNION ALL SELECT id, NULL, parent, team FROM team_project_access WHERE id = $1 \
    UNION ALL SELECT id, NULL, workspace, NULL FROM runs WHERE id = $1 \
    UNION ALL SELECT id, NULL, workspace, NULL FROM configuration_versions WHERE id = $1 \
    UNION ALL SELECT id, NULL, workspace, NULL FROM state_uploads WHERE id = $1 \
    UNION ALL SELECT id, NULL, workspace, NULL FROM state_versions WHERE id = $1";

/// Appends the resources that `known` lacks, with their names and the records that they belong to.
pub(crate) async fn describe(
    db: &mut Db,
    known: &mut Vec<AuditResource>,
    added: Vec<AuditResource>,
) -> Result<(), Error> {
    let mut seen: HashSet<String> = known.iter().map(|resource| resource.id.clone()).collect();
    let mut next = known.len();
    let end = next + MAX_LOOKUPS;
    known.extend(added.into_iter().filter(|resource| seen.insert(resource.id.clone())));
    while let Some(resource) = known.get_mut(next).filter(|_| next < end) {
        next += 1;
        let Some(row) = query(DESCRIBE).bind(&resource.id).fetch_optional(db).await? else {
            let whole = whole_of(&resource.id).filter(|id| seen.insert(id.clone()));
            known.extend(whole.map(AuditResource::new));
            continue;
        };
        let record = Record::new(&row)?;
        resource.name = record.get("name")?;
        let owners: [Option<String>; 2] = [record.get("parent")?, record.get("team")?];
        // Not every parent is a record: see `Token::USERS`.
        let owners = owners.into_iter().flatten().filter(|id| id.contains('-') && seen.insert(id.clone()));
        known.extend(owners.map(AuditResource::new));
    }
    Ok(())
}

/// The record that a part without a row belongs to. Their IDs differ only in the prefix.
fn whole_of(id: &str) -> Option<String> {
    match id.split_once('-')? {
        ("plan" | "pe" | "asmtres", suffix) => Some(format!("run-{suffix}")),
        ("ot", suffix) => Some(format!("oc-{suffix}")),
        _ => None,
    }
}

/// Stores the events, with the [facts](super::audit_facts) that hold now.
pub(crate) async fn insert(db: &mut Db, mut events: Vec<AuditEvent>, at: Timestamp) -> Result<(), Error> {
    for batch in events.chunks_mut(ROWS_PER_INSERT) {
        Box::pin(super::audit_facts::complete(db, batch)).await?;
        let row = |event| Ok([time(at).into_value(), json(event)?.into_value()]);
        let rows: Vec<_> = batch.iter().map(row).collect::<Result<_, Error>>()?;
        Statement::new("INSERT INTO audit_log (at, event) ").push_rows(rows).execute(db).await?;
    }
    Ok(())
}

/// A damaged event is reported as such, so that it neither disappears nor blocks the export.
fn read(row: &Row) -> Result<AuditEntry, Error> {
    let record = Record::new(row)?;
    let event = record.json("event").unwrap_or_else(|error| {
        tracing::error!(%error, "an entry of the audit log is damaged");
        AuditEvent { action: "damaged".to_owned(), ..AuditEvent::default() }
    });
    Ok(AuditEntry { cursor: AuditCursor { seq: record.get("seq")?, at: record.parse("at")? }, event })
}

/// Whether the cursor is that of a stored entry, or of one that has expired with all before it.
pub(crate) async fn has_issued(db: &mut Db, cursor: AuditCursor) -> Result<bool, Error> {
    let select = Statement::new(format!("{SELECT} WHERE seq <= $1 ORDER BY seq DESC LIMIT 1"));
    let nearest = select.bind(cursor.seq).fetch_optional(db).await?;
    Ok(nearest.as_ref().map(read).transpose()?.is_none_or(|entry| entry.cursor == cursor))
}

/// The entries that contain one of `texts`, oldest first.
pub(crate) async fn page(
    db: &mut Db,
    after: Option<AuditCursor>,
    since: Option<Timestamp>,
    texts: &[String],
    limit: u32,
) -> Result<Vec<AuditEntry>, Error> {
    let mut select = containing(texts, "");
    select.push(" AND seq > ").push_bind(after.map_or(0, |cursor| cursor.seq));
    select.push(" AND at >= ").push_bind(since.map(time).unwrap_or_default());
    select.push(" ORDER BY seq LIMIT ").push_bind(i64::from(limit));
    entries(db, &select).await
}

/// The entries that contain one of `texts`, newest first.
pub(crate) async fn newest(
    db: &mut Db,
    before: Option<AuditCursor>,
    until: Option<Timestamp>,
    texts: &[String],
    limit: u32,
) -> Result<Vec<AuditEntry>, Error> {
    let mut select = containing(texts, "lower");
    select.push(" AND seq < ").push_bind(before.map_or(i64::MAX, |cursor| cursor.seq));
    select.push(" AND at < ").push_bind(time(until.unwrap_or(Timestamp::MAX)));
    select.push(" ORDER BY seq DESC LIMIT ").push_bind(i64::from(limit));
    entries(db, &select).await
}

/// Without texts, it selects all. `fold` names an SQL function for both sides, if any. It copies each entry for each text.
fn containing(texts: &[String], fold: &str) -> Statement {
    let mut select = Statement::new(format!("{SELECT} WHERE (1 = {}", u8::from(texts.is_empty())));
    for text in texts {
        select.push(format_args!(" OR {fold}(event) LIKE {fold}(")).push_bind(format!("%{}%", literal(text)));
        select.push(r") ESCAPE '\'");
    }
    select.push(")");
    select
}

async fn entries(db: &mut Db, select: &Statement) -> Result<Vec<AuditEntry>, Error> {
    let (mut rows, mut entries, mut bytes) = (select.fetch(db), Vec::new(), 0);
    while bytes < PAGE_BYTES
        && let Some(row) = rows.try_next().await?
    {
        bytes += row.raw_texts().map(<[u8]>::len).sum::<usize>();
        entries.push(read(&row)?);
    }
    Ok(entries)
}

/// Lets a search for either name find the workspace's entries.
pub(crate) async fn note_rename(
    db: &mut Db,
    workspace: WorkspaceId,
    old: &str,
    new: &str,
) -> Result<(), Error> {
    if old == new {
        return Ok(());
    }
    let names = [(old, Some(Timestamp::now())), (new, None)];
    let records = names.map(|(name, until)| WorkspaceName { workspace, name: name.to_owned(), until });
    super::tracked::write(db, &records.map(|record| record.saved(ACCOUNTS))).await
}

/// Returns the number of entries removed.
pub(crate) async fn remove_before(db: &mut Db, before: Timestamp, max: u32) -> Result<u64, Error> {
    let delete = "DELETE FROM audit_log WHERE seq IN (SELECT seq FROM audit_log WHERE at < $1 ORDER BY at, seq LIMIT $2)";
    query(delete).bind(time(before)).bind(i64::from(max)).execute(db).await
}

pub(crate) async fn set_baseline(db: &mut Db, settings: &str) -> Result<(), Error> {
    let upsert = "INSERT INTO audit_baseline (id, settings) VALUES ('config', $1) \
        ON CONFLICT (id) DO UPDATE SET settings = $1 WHERE audit_baseline.settings <> $1";
    query(upsert).bind(settings).execute(db).await.map(drop)
}
