//! Queries for objects and their links.

use jiff::Timestamp;
use lifecycle::id::{AgentPoolId, Id, Kind, OrganizationId, TeamId};

use super::blob_refs::{self, Holder};
use super::object_rows::read;
use super::pattern::literal;
use super::push_in;
use super::read::{Record, exists, time};
use super::table::{Columns, Value};
use crate::Error;
use crate::db::{Db, Row, Statement, query};
use crate::record::{
    Link, Links, Object, ObjectData, ObjectFilter, Organization, Page, PageRequest, Relink, TeamAccess,
    TeamProjectAccess, Token,
};

/// The tables of the kinds that are not in `objects`.
const OWN_TABLES: [&str; 3] = [Token::TABLE.name, TeamAccess::TABLE.name, TeamProjectAccess::TABLE.name];

/// Fails unless the parent, or other record, with this ID exists.
async fn require(db: &mut Db, organization: OrganizationId, id: &str) -> Result<(), Error> {
    // These can be defined in the config file, which the store does not see.
    let needs_no_row = id == Token::USERS
        || id.parse() == Ok(OrganizationId::CONFIG_FILE)
        || id.parse::<TeamId>().is_ok()
        || id.parse::<AgentPoolId>().is_ok();
    if organization == OrganizationId::CONFIG_FILE && needs_no_row {
        return Ok(());
    }
    let select = "SELECT 1 FROM objects WHERE id = $1 UNION ALL SELECT 1 FROM runs WHERE id = $1 \
        UNION ALL SELECT 1 FROM workspaces WHERE id = $1 AND (removed_at IS NULL OR origin = 'config-file')";
    query(select).bind(id).fetch_optional(db).await?.map(drop).ok_or_else(|| Error::not_found(id))
}

/// An object as it is written. It is not generic, so the statements are compiled once for all kinds.
struct Encoded<'a> {
    table: &'static str,
    is_shared: bool,
    id: String,
    organization: OrganizationId,
    /// `None` for an organization.
    parent: Option<&'a str>,
    created_at: Timestamp,
    /// Its kind and name, for errors.
    title: String,
    /// The columns that an update can change.
    columns: Columns,
}

fn encode<D: ObjectData>(object: &Object<D>) -> Result<Encoded<'_>, Error> {
    let mut columns = (D::TABLE.write)(&object.parent, &object.data)?;
    columns.push(("parent", Value::text(&object.parent)));
    columns.push(("updated_at", Value::text(time(object.updated_at))));
    if D::TABLE.is_shared() {
        columns.extend([("kind", Value::text(D::KIND)), ("name", Value::Text(object.name.clone()))]);
    }
    Ok(Encoded {
        table: D::TABLE.name,
        is_shared: D::TABLE.is_shared(),
        id: object.id.to_string(),
        organization: object.organization,
        parent: (D::KIND != Organization::KIND).then_some(&object.parent),
        created_at: object.created_at,
        title: format!("{} {}", D::Kind::NAME, object.name()),
        columns,
    })
}

fn push_value(sql: &mut Statement, value: &Value) {
    match value {
        Value::Text(text) => sql.push_bind(text.clone()),
        Value::Integer(number) => sql.push_bind(*number),
        Value::Record(id) => sql.push("(SELECT r.id FROM objects r WHERE r.id = ").push_bind(id).push(")"),
    };
}

fn insert_statement(new: &Encoded<'_>) -> Statement {
    let names: Vec<_> = new.columns.iter().map(|(name, _)| *name).collect();
    let (table, names) = (new.table, names.join(", "));
    let mut insert =
        Statement::new(format!("INSERT INTO {table} (id, organization, created_at, {names}) VALUES ("));
    insert.push_bind(&new.id).push(", ").push_bind(new.organization.to_string());
    insert.push(", ").push_bind(time(new.created_at));
    for (_, value) in &new.columns {
        push_value(insert.push(", "), value);
    }
    insert.push(")");
    insert
}

fn update_statement(object: &Encoded<'_>) -> Statement {
    let mut update = Statement::new(format!("UPDATE {} SET ", object.table));
    for (index, (name, value)) in object.columns.iter().enumerate() {
        push_value(update.push(if index == 0 { "" } else { ", " }).push(name).push(" = "), value);
    }
    update.push(" WHERE id = ").push_bind(&object.id);
    update
}

/// Fails if a record that the object refers to does not exist.
async fn write(
    db: &mut Db,
    object: Encoded<'_>,
    statement: fn(&Encoded<'_>) -> Statement,
) -> Result<(), Error> {
    if let Some(parent) = object.parent {
        require(db, object.organization, parent).await?;
    }
    for (_, value) in &object.columns {
        if let Value::Record(id) = value {
            require(db, object.organization, id).await?;
        }
    }
    statement(&object).execute(db).await.map_err(|error| exists(error, &object.title))?;
    if object.is_shared {
        blob_refs::refresh(db, Holder::Object, object.id).await?;
    }
    Ok(())
}

pub(crate) async fn insert<D: ObjectData>(db: &mut Db, new: &Object<D>) -> Result<(), Error> {
    write(db, encode(new)?, insert_statement).await
}

pub(crate) async fn update<D: ObjectData>(db: &mut Db, object: &Object<D>) -> Result<(), Error> {
    write(db, encode(object)?, update_statement).await
}

/// Selects from all objects `o` of a kind. Further conditions start with `AND`.
fn select<D: ObjectData>(what: &str) -> Statement {
    let mut select = Statement::new(format!("SELECT {what} FROM {} o WHERE ", D::TABLE.name));
    if D::TABLE.is_shared() {
        select.push("o.kind = ").push_bind(D::KIND);
    } else {
        select.push("1 = 1");
    }
    select
}

/// The expression for the name of an object `o`.
fn name<D: ObjectData>() -> &'static str {
    if D::TABLE.is_shared() { "o.name" } else { "CAST(NULL AS TEXT)" }
}

pub(crate) async fn by_id<D: ObjectData>(db: &mut Db, id: Id<D::Kind>) -> Result<Object<D>, Error> {
    let select = format!("SELECT * FROM {} WHERE id = $1", D::TABLE.name);
    let row = Statement::new(select).bind(id.to_string()).fetch_optional(db).await?;
    read(&row.ok_or_else(|| Error::not_found(id.described()))?)
}

async fn rows_of_kind<D: ObjectData>(db: &mut Db) -> Result<Vec<Row>, Error> {
    let mut select = select::<D>("o.*");
    select.push(" ORDER BY o.seq").fetch_all(db).await
}

/// Returns all objects of a kind, in creation order.
pub(crate) async fn all<D: ObjectData>(db: &mut Db) -> Result<Vec<Object<D>>, Error> {
    super::all(&rows_of_kind::<D>(db).await?, read)
}

/// Like [`all`], but skips damaged rows.
pub(crate) async fn readable<D: ObjectData>(db: &mut Db) -> Result<Vec<Object<D>>, Error> {
    Ok(super::readable(&rows_of_kind::<D>(db).await?, read))
}

/// Returns the IDs of damaged objects, each with its organization if that is readable.
pub(crate) async fn damaged<D: ObjectData>(
    db: &mut Db,
) -> Result<Vec<(Id<D::Kind>, Option<OrganizationId>)>, Error> {
    let mut rows = rows_of_kind::<D>(db).await?;
    rows.retain(|row| read::<D>(row).is_err());
    super::all(&rows, |row| {
        let record = Record::new(row)?;
        Ok((record.parse("id")?, record.parse("organization").ok()))
    })
}

fn filtered<D: ObjectData>(what: &str, filter: &ObjectFilter) -> Statement {
    let mut sql = select::<D>(what);
    if let Some(organization) = filter.organization {
        sql.push(" AND o.organization = ").push_bind(organization.to_string());
    }
    if let Some(parents) = &filter.parents {
        push_in(sql.push(" AND o.parent"), parents);
    }
    if let Some(names) = &filter.names {
        push_in(sql.push(" AND ").push(name::<D>()), names);
    }
    if let Some(ids) = &filter.ids {
        push_in(sql.push(" AND o.id"), ids);
    }
    if let Some(text) = &filter.search {
        sql.push(format_args!(" AND lower({}) LIKE ", name::<D>()));
        sql.push_bind(format!("%{}%", literal(&text.to_lowercase())));
        sql.push(r" ESCAPE '\'");
    }
    if let Some((link, other)) = &filter.linked_to {
        sql.push(" AND o.id IN (SELECT l.owner FROM links l WHERE l.kind = ").push_bind(link.as_str());
        push_in(sql.push(" AND l.other"), other);
        sql.push(")");
    }
    sql
}

/// Orders by name, and objects without one by creation.
fn ordered<D: ObjectData>(filter: &ObjectFilter) -> Statement {
    let mut select = filtered::<D>("o.*", filter);
    select.push(format_args!(" ORDER BY lower({}) NULLS FIRST, o.seq", name::<D>()));
    select
}

/// Returns the objects that match the filter, sorted by name.
pub(crate) async fn matching<D: ObjectData>(
    db: &mut Db,
    filter: &ObjectFilter,
) -> Result<Vec<Object<D>>, Error> {
    let select = ordered::<D>(filter);
    super::all(&select.fetch_all(db).await?, read)
}

pub(crate) async fn page<D: ObjectData>(
    db: &mut Db,
    filter: &ObjectFilter,
    page: PageRequest,
) -> Result<Page<Object<D>>, Error> {
    let count = filtered::<D>("count(*)", filter);
    let total: i64 = count.one(db).await?;
    let mut select = ordered::<D>(filter);
    select.push(" LIMIT ").push_bind(page.limit());
    select.push(" OFFSET ").push_bind(page.offset());
    let items = super::all(&select.fetch_all(db).await?, read)?;
    Ok(Page { items, total: total.unsigned_abs() })
}

/// Deletes an object, its descendants, and their links, tags and deliveries.
pub(crate) async fn remove(db: &mut Db, id: &str) -> Result<(), Error> {
    // The subquery gives the parameter the column's collation, which PostgreSQL requires.
    const GONE: &str = "WITH RECURSIVE gone (id) AS (SELECT coalesce((SELECT id FROM objects WHERE id = $1), $1) \
        UNION SELECT o.id FROM objects o JOIN gone ON o.parent = gone.id) ";
    for rest in [
        "DELETE FROM links WHERE owner IN (SELECT id FROM gone) OR other IN (SELECT id FROM gone)",
        "DELETE FROM tags WHERE owner IN (SELECT id FROM gone)",
        "DELETE FROM deliveries WHERE notification IN (SELECT id FROM gone)",
        "DELETE FROM objects WHERE id IN (SELECT id FROM gone)",
    ] {
        Statement::new(format!("{GONE}{rest}")).bind(id).execute(db).await?;
    }
    // A deleted workspace keeps its row, so its foreign keys do not cascade yet.
    query("DELETE FROM team_workspace_access WHERE parent = $1").bind(id).execute(db).await?;
    for table in OWN_TABLES {
        let delete = format!("DELETE FROM {table} WHERE id = $1");
        Statement::new(delete).bind(id).execute(db).await?;
    }
    Ok(())
}

/// Removes the objects of a kind that have this name, whatever their parent.
pub(crate) async fn remove_named<D: ObjectData>(db: &mut Db, name: &str) -> Result<(), Error> {
    let delete = query("DELETE FROM objects WHERE kind = $1 AND name = $2");
    delete.bind(D::KIND).bind(name).execute(db).await?;
    Ok(())
}

/// Deletes all objects of an organization.
pub(crate) async fn remove_organization(db: &mut Db, organization: OrganizationId) -> Result<(), Error> {
    let organization = organization.to_string();
    for statement in [
        "DELETE FROM links WHERE owner IN (SELECT id FROM objects WHERE organization = $1)",
        "DELETE FROM tags WHERE owner IN (SELECT id FROM objects WHERE organization = $1)",
        "DELETE FROM deliveries WHERE notification IN (SELECT id FROM objects WHERE organization = $1)",
        "DELETE FROM objects WHERE organization = $1",
    ] {
        query(statement).bind(&organization).execute(db).await?;
    }
    Ok(())
}

/// Returns the `(owner, target)` pairs of a link type, optionally only for `owners`.
pub(crate) async fn links(
    db: &mut Db,
    link: Link,
    owners: Option<&[String]>,
) -> Result<Vec<(String, String)>, Error> {
    let mut select = Statement::new("SELECT owner, other FROM links WHERE kind = ");
    select.push_bind(link.as_str());
    if let Some(owners) = owners {
        push_in(select.push(" AND owner"), owners);
    }
    select.push(" ORDER BY owner, other");
    select.all(db).await
}

/// Returns the owners that link to `other`.
pub(crate) async fn linking(db: &mut Db, link: Link, other: &str) -> Result<Vec<String>, Error> {
    let select = query("SELECT owner FROM links WHERE kind = $1 AND other = $2 ORDER BY owner");
    select.bind(link.as_str()).bind(other).all(db).await
}

pub(crate) async fn relink(
    db: &mut Db,
    link: Link,
    owner: &str,
    others: &[String],
    how: Relink,
) -> Result<(), Error> {
    if how != Relink::Add {
        let mut delete = Statement::new("DELETE FROM links WHERE kind = ");
        delete.push_bind(link.as_str()).push(" AND owner = ").push_bind(owner);
        if how == Relink::Remove {
            push_in(delete.push(" AND other"), others);
        }
        delete.execute(db).await?;
    }
    if how != Relink::Remove {
        for other in others {
            query("INSERT INTO links (kind, owner, other) VALUES ($1, $2, $3) ON CONFLICT DO NOTHING")
                .bind(link.as_str())
                .bind(owner)
                .bind(other)
                .execute(db)
                .await?;
        }
    }
    Ok(())
}

pub(crate) async fn replace_links(db: &mut Db, owner: &str, links: &Links) -> Result<(), Error> {
    for (link, targets) in links {
        relink(db, *link, owner, targets, Relink::Replace).await?;
    }
    Ok(())
}
