//! The `audit_log` and `audit_baseline` tables.

use std::collections::HashSet;

use futures::TryStreamExt as _;
use jiff::Timestamp;
use lifecycle::id::TokenId;

use super::pattern::literal;
use super::read::{Record, json, time};
use crate::Error;
use crate::db::{Bind as _, Db, Row, Statement, query};
use crate::record::{AuditCursor, AuditEntry, AuditEvent, AuditResource, Namesake};

const ROWS_PER_INSERT: usize = 200;

/// Further resources of an event are recorded without a name, so that one request cannot hold up other writes.
const MAX_LOOKUPS: usize = 100;

/// A page ends with the entry that takes it over this size.
const PAGE_BYTES: usize = 1 << 20;

const SELECT: &str = "SELECT CAST(seq AS TEXT) AS id, seq, at, event FROM audit_log";

/// The name of the record `$1`, and up to two records that it belongs to.
const DESCRIBE: &str = "SELECT id, name, parent, CAST(NULL AS TEXT) AS team FROM objects WHERE id = $1 \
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
        let Some(row) = query(DESCRIBE).bind(&resource.id).fetch_optional(db).await? else { continue };
        let record = Record::new(&row)?;
        resource.name = record.get("name")?;
        let owners: [Option<String>; 2] = [record.get("parent")?, record.get("team")?];
        // Not every parent is a record: see `Token::USERS`.
        let owners = owners.into_iter().flatten().filter(|id| id.contains('-') && seen.insert(id.clone()));
        known.extend(owners.map(AuditResource::new));
    }
    Ok(())
}

pub(crate) async fn insert(db: &mut Db, events: &[AuditEvent], at: Timestamp) -> Result<(), Error> {
    for batch in events.chunks(ROWS_PER_INSERT) {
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

pub(crate) async fn page(
    db: &mut Db,
    after: Option<AuditCursor>,
    since: Option<Timestamp>,
    limit: u32,
) -> Result<Vec<AuditEntry>, Error> {
    let select = Statement::new(format!("{SELECT} WHERE seq > $1 AND at >= $2 ORDER BY seq LIMIT $3"))
        .bind(after.map_or(0, |cursor| cursor.seq))
        .bind(since.map(time).unwrap_or_default())
        .bind(i64::from(limit));
    entries(db, &select).await
}

/// The entries that contain `text`, ignoring case, newest first.
pub(crate) async fn newest(
    db: &mut Db,
    before: Option<AuditCursor>,
    until: Option<Timestamp>,
    text: &str,
    limit: u32,
) -> Result<Vec<AuditEntry>, Error> {
    let select = format!(
        r"{SELECT} WHERE seq < $1 AND at < $4 AND lower(event) LIKE lower($2) ESCAPE '\' ORDER BY seq DESC LIMIT $3"
    );
    let select = Statement::new(select)
        .bind(before.map_or(i64::MAX, |cursor| cursor.seq))
        .bind(format!("%{}%", literal(text)))
        .bind(i64::from(limit))
        .bind(time(until.unwrap_or(Timestamp::MAX)));
    entries(db, &select).await
}

async fn entries(db: &mut Db, select: &Statement) -> Result<Vec<AuditEntry>, Error> {
    let namesakes = super::people::records::<Namesake>(db).await?;
    let (mut rows, mut entries, mut bytes) = (select.fetch(db), Vec::new(), 0);
    while bytes < PAGE_BYTES
        && let Some(row) = rows.try_next().await?
    {
        bytes += row.raw_texts().map(<[u8]>::len).sum::<usize>();
        entries.push(labeled(read(&row)?, &namesakes));
    }
    Ok(entries)
}

/// Replaces the names that have since passed to someone else.
fn labeled(mut entry: AuditEntry, namesakes: &[Namesake]) -> AuditEntry {
    let AuditEvent { actor, resources, .. } = &mut entry.event;
    // A token's name is that of its holder.
    let tokens = resources.iter_mut().filter(|resource| resource.id.parse::<TokenId>().is_ok());
    for name in tokens.flat_map(|token| &mut token.name).chain([actor]) {
        let later = namesakes.iter().filter(|one| one.name == *name && one.last_entry >= entry.cursor.seq);
        if let Some(holder) = later.min_by_key(|one| one.last_entry) {
            name.clone_from(&holder.label);
        }
    }
    entry
}

/// Returns the number of entries removed.
pub(crate) async fn remove_before(db: &mut Db, before: Timestamp, max: u32) -> Result<u64, Error> {
    let delete = "DELETE FROM audit_log WHERE seq IN (SELECT seq FROM audit_log WHERE at < $1 ORDER BY at, seq LIMIT $2)";
    query(delete).bind(time(before)).bind(i64::from(max)).execute(db).await
}

pub(crate) async fn baseline(db: &mut Db) -> Result<Option<String>, Error> {
    query("SELECT settings FROM audit_baseline WHERE id = 'config'").optional(db).await
}

pub(crate) async fn set_baseline(db: &mut Db, settings: &str) -> Result<(), Error> {
    let upsert = "INSERT INTO audit_baseline (id, settings) VALUES ('config', $1) \
        ON CONFLICT (id) DO UPDATE SET settings = $1 WHERE audit_baseline.settings <> $1";
    query(upsert).bind(settings).execute(db).await.map(drop)
}
