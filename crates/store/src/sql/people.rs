//! Queries for people, and for the records that name them.

use std::collections::BTreeSet;

use jiff::Timestamp;
use lifecycle::access::DAEMON;

use super::pattern::literal;
use super::read::json;
use super::{objects, readable, runs, tracked};
use crate::Error;
use crate::db::{Db, Statement, query};
use crate::record::{
    ACCOUNTS, Comment, Link, Membership, Namesake, Object, ObjectData, Person, PersonStatus, PinnedAccount,
    PolicySetVersion, SignIn, Tracked,
};

/// The columns that hold just a principal's name. [`relabel`] also rewrites the names inside JSON.
const NAME_COLUMNS: [(&str, &str); 11] = [
    ("runs", "created_by"),
    ("runs", "confirmed_by"),
    ("journal", "by_user"),
    ("configuration_versions", "created_by"),
    ("configuration_versions", "verdict_by"),
    ("state_versions", "created_by"),
    ("state_uploads", "created_by"),
    ("workspaces", "locked_by"),
    ("pause_reasons", "by_user"),
    ("waivers", "by_user"),
    ("tokens", "created_by"),
];

/// While it exists, the database's triggers let final runs and the journal change.
#[derive(serde::Serialize, serde::Deserialize)]
struct Relabeling;

impl Tracked for Relabeling {
    const KIND: &'static str = "relabeling";
    const AFFECTS_CONSENT: bool = false;
}

/// Lets final runs and the journal change, or protects them again. Both must happen in one transaction.
pub(crate) async fn permit_rewrites(db: &mut Db, are_permitted: bool) -> Result<(), Error> {
    let write = if are_permitted { Relabeling.saved(ACCOUNTS) } else { Relabeling.removed(ACCOUNTS) };
    tracked::write(db, &[write]).await
}

pub(crate) async fn all(db: &mut Db) -> Result<Vec<Person>, Error> {
    let select = query("SELECT name, data FROM tracked WHERE kind = $1 ORDER BY name").bind(Person::KIND);
    let rows: Vec<(String, String)> = select.all(db).await?;
    Ok(rows.iter().map(|(name, data)| person(name, data)).collect())
}

pub(crate) async fn named(db: &mut Db, name: &str) -> Result<Option<Person>, Error> {
    Ok(tracked::named(db, Person::KIND, ACCOUNTS, name).await?.map(|data| person(name, &data)))
}

/// Decodes a person. A damaged record may have been that of a suspended user, so it counts as one.
fn person(name: &str, data: &str) -> Person {
    serde_json::from_str(data).unwrap_or_else(|error| {
        tracing::error!(%error, user = name, "a user's record is damaged, so the user is suspended");
        let status = PersonStatus::Suspended { by: DAEMON.to_owned(), at: Timestamp::UNIX_EPOCH };
        Person { name: name.to_owned(), status, ..Person::default() }
    })
}

pub(crate) async fn records<T: Tracked>(db: &mut Db) -> Result<Vec<T>, Error> {
    let rows = tracked::read(db, T::KIND, None).await?;
    Ok(rows.iter().filter_map(|(owner, data)| tracked::decode(owner, data)).collect())
}

/// The users that records name.
pub(crate) async fn names_in_use(db: &mut Db) -> Result<BTreeSet<String>, Error> {
    let mut names = BTreeSet::new();
    for (table, column) in NAME_COLUMNS.into_iter().chain([("tokens", "principal")]) {
        let select = format!("SELECT DISTINCT {column} FROM {table} WHERE {column} IS NOT NULL");
        names.extend(Statement::new(select).all::<String>(db).await?);
    }
    let members = objects::links(db, Link::Member, None).await?.into_iter().map(|(_, member)| member);
    // An address may be an invitation of someone who is not a user yet.
    names.extend(members.filter(|member| !member.contains('@')));
    names.retain(|name| name != DAEMON && !name.contains([':', ' ']));
    Ok(names)
}

pub(crate) async fn remove_handle(db: &mut Db, handle: &str) -> Result<(), Error> {
    let delete = query("DELETE FROM links WHERE kind = $1 AND other = $2");
    delete.bind(Link::Member.as_str()).bind(handle).execute(db).await?;
    let pinned = records::<PinnedAccount>(db).await?.into_iter().filter(|account| account.is_of(handle));
    tracked::write(db, &Vec::from_iter(pinned.map(|account| account.removed(ACCOUNTS)))).await?;
    objects::remove_named::<Membership>(db, handle).await?;
    objects::remove_named::<SignIn>(db, handle).await
}

/// Replaces a removed user's name in every record but the audit log's, and returns the label that takes its place.
pub(crate) async fn relabel(db: &mut Db, name: &str, removed_at: Timestamp) -> Result<String, Error> {
    let taken = records::<Namesake>(db).await?;
    let day = format!("{name} (removed {}", removed_at.strftime("%F"));
    let label = match taken.iter().filter(|other| other.label.starts_with(&day)).count() {
        0 => format!("{day})"),
        earlier => format!("{day}, no. {})", earlier + 1),
    };
    permit_rewrites(db, true).await?;
    relabel_runs(db, name, &label).await?;
    relabel_applies(db, name, &label).await?;
    for (table, column) in NAME_COLUMNS {
        let update = Statement::new(format!("UPDATE {table} SET {column} = $2 WHERE {column} = $1"));
        update.bind(name).bind(&label).execute(db).await?;
    }
    relabel_objects::<Comment>(db, name, &label, |comment| &mut comment.by).await?;
    relabel_objects::<PolicySetVersion>(db, name, &label, |version| &mut version.announced_by).await?;
    let last_entry = query("SELECT coalesce(max(seq), 0) FROM audit_log").one(db).await?;
    let namesake = Namesake { name: name.to_owned(), label: label.clone(), last_entry };
    tracked::write(db, &[namesake.saved(ACCOUNTS)]).await?;
    permit_rewrites(db, false).await?;
    Ok(label)
}

/// A pattern for JSON that may have the name as a string.
fn mention(name: &str) -> Result<String, Error> {
    Ok(format!("%{}%", literal(&json(&name)?)))
}

async fn relabel_runs(db: &mut Db, name: &str, label: &str) -> Result<(), Error> {
    let mut after = 0_i64;
    loop {
        let select = query(
            r"SELECT * FROM runs WHERE seq > $1 AND (plan LIKE $2 ESCAPE '\' OR cancel LIKE $2 ESCAPE '\') ORDER BY seq LIMIT 500",
        );
        let rows = select.bind(after).bind(mention(name)?).fetch_all(db).await?;
        let Some(last) = rows.last() else { break };
        after = super::read::Record::new(last)?.get("seq")?;
        for mut run in readable(&rows, runs::read) {
            run.plan.iter_mut().for_each(|plan| plan.relabel(name, label));
            run.cancel
                .iter_mut()
                .filter(|cancel| cancel.by == name)
                .for_each(|cancel| cancel.by = label.to_owned());
            query("UPDATE runs SET plan = $2, cancel = $3, version = version + 1 WHERE id = $1")
                .bind(run.id.to_string())
                .bind(run.plan.as_ref().map(json).transpose()?)
                .bind(run.cancel.as_ref().map(json).transpose()?)
                .execute(db)
                .await?;
        }
    }
    // Readers cache a run's documents by its version.
    let update = query("UPDATE runs SET version = version + 1 WHERE created_by = $1 OR confirmed_by = $1");
    update.bind(name).execute(db).await.map(drop)
}

async fn relabel_applies(db: &mut Db, name: &str, label: &str) -> Result<(), Error> {
    let mut after = String::new();
    loop {
        let select = query(
            r"SELECT id, data FROM applies WHERE id > $1 AND data LIKE $2 ESCAPE '\' ORDER BY id LIMIT 500",
        );
        let rows: Vec<(String, String)> =
            select.bind(&after).bind(format!("%{}%", literal(name))).all(db).await?;
        let Some((last, _)) = rows.last() else { return Ok(()) };
        after.clone_from(last);
        for (id, data) in rows {
            let Ok(mut applied) = serde_json::from_str(&data) else { continue };
            crate::evidence::relabel(&mut applied, name, label);
            query("UPDATE applies SET data = $2 WHERE id = $1")
                .bind(id)
                .bind(json(&applied)?)
                .execute(db)
                .await?;
        }
    }
}

async fn relabel_objects<D: ObjectData>(
    db: &mut Db,
    name: &str,
    label: &str,
    author: fn(&mut D) -> &mut String,
) -> Result<(), Error> {
    let select = query(r"SELECT * FROM objects WHERE kind = $1 AND data LIKE $2 ESCAPE '\'");
    let rows = select.bind(D::KIND).bind(mention(name)?).fetch_all(db).await?;
    for mut object in readable::<Object<D>>(&rows, super::object_rows::read) {
        if author(&mut object.data) == name {
            label.clone_into(author(&mut object.data));
            objects::update(db, &object).await?;
        }
    }
    Ok(())
}
