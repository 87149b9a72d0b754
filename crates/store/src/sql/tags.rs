//! The `tags` table.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use super::push_in;
use crate::Error;
use crate::db::{Db, Statement, query};
use crate::record::{Relink, TagKind};

/// The tags of each of these workspaces and projects. Without a kind, a binding replaces an equal name.
pub(crate) async fn of(
    db: &mut Db,
    kind: Option<TagKind>,
    owners: impl IntoIterator<Item: ToString>,
) -> Result<HashMap<String, BTreeMap<String, String>>, Error> {
    let mut select = Statement::new("SELECT owner, key, value FROM tags WHERE owner");
    push_in(&mut select, owners);
    match kind {
        Some(kind) => select.push(" AND kind = ").push_bind(kind.as_str()),
        None => select.push(" ORDER BY value"),
    };
    let rows: Vec<(String, String, String)> = select.all(db).await?;
    let mut tags: HashMap<String, BTreeMap<String, String>> = HashMap::new();
    for (owner, key, value) in rows {
        tags.entry(owner).or_default().insert(key, value);
    }
    Ok(tags)
}

/// Tag names as they are stored.
pub(crate) fn without_values(names: &BTreeSet<String>) -> BTreeMap<String, String> {
    names.iter().map(|name| (name.clone(), String::new())).collect()
}

pub(crate) async fn change(
    db: &mut Db,
    kind: TagKind,
    owner: &str,
    tags: &BTreeMap<String, String>,
    how: Relink,
) -> Result<(), Error> {
    if how != Relink::Add {
        let mut delete = Statement::new("DELETE FROM tags WHERE owner = ");
        delete.push_bind(owner).push(" AND kind = ").push_bind(kind.as_str());
        if how == Relink::Remove {
            push_in(delete.push(" AND key"), tags.keys());
        }
        delete.execute(db).await?;
    }
    if how != Relink::Remove {
        for (key, value) in tags {
            query(
                "INSERT INTO tags (owner, key, value, kind) VALUES ($1, $2, $3, $4) \
                 ON CONFLICT (owner, key, kind) DO UPDATE SET value = excluded.value",
            )
            .bind(owner)
            .bind(key)
            .bind(value)
            .bind(kind.as_str())
            .execute(db)
            .await?;
        }
    }
    Ok(())
}
