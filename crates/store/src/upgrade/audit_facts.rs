//! Step 8. Up to format 7, the audit log looked up titles, approvals, tokens, teams and removed users whenever it was read.
//! Each entry now keeps what it showed last.

use std::collections::{BTreeMap, BTreeSet};

use lifecycle::id::{TokenId, WorkspaceId};

use super::BATCH;
use crate::Error;
use crate::db::{Bind as _, Db, Statement, query};
use crate::record::{ACCOUNTS, AuditEvent, Namesake, Tracked as _, WorkspaceName};
use crate::sql::audit_facts::Facts;
use crate::sql::{people, tracked};

/// How far the step has come.
#[derive(Default)]
pub(crate) struct Progress {
    after: i64,
    names: BTreeMap<WorkspaceId, BTreeSet<String>>,
}

impl Progress {
    /// Converts the next entries, and returns `None` after the last. A damaged entry is left as it is.
    pub(crate) async fn advance(mut self, db: &mut Db) -> Result<Option<Self>, Error> {
        let select =
            format!("SELECT seq, at, event FROM audit_log WHERE seq > $1 ORDER BY seq LIMIT {BATCH}");
        let rows: Vec<(i64, String, String)> = Statement::new(select).bind(self.after).all(db).await?;
        let Some((last, ..)) = rows.last() else { return self.store_renames(db).await.map(|()| None) };
        let previous = std::mem::replace(&mut self.after, *last);
        let events: Vec<Option<AuditEvent>> =
            rows.iter().map(|(.., text)| serde_json::from_str(text).ok()).collect();
        let facts = Facts::look_up(db, &Vec::from_iter(events.iter().flatten())).await?;
        let namesakes = people::records::<Namesake>(db).await?;
        let mut converted = Vec::new();
        for ((seq, at, mut text), event) in rows.into_iter().zip(events) {
            if let Some(mut event) = event {
                label(&mut event, seq, &namesakes);
                facts.add_to(&mut event, seq);
                event.workspaces().for_each(|(id, name)| self.note(id, name));
                text = serde_json::to_string(&event).unwrap_or(text);
            }
            converted.push([seq.into_value(), at.into_value(), text.into_value()]);
        }
        // A trigger refuses every update.
        query("DELETE FROM audit_log WHERE seq > $1 AND seq <= $2")
            .bind(previous)
            .bind(self.after)
            .execute(db)
            .await?;
        Statement::new("INSERT INTO audit_log (seq, at, event) ").push_rows(converted).execute(db).await?;
        Ok(Some(self))
    }

    fn note(&mut self, workspace: WorkspaceId, name: &str) {
        self.names.entry(workspace).or_default().insert(name.to_owned());
    }

    /// Only the entries tell which names a workspace has had.
    async fn store_renames(mut self, db: &mut Db) -> Result<(), Error> {
        let current: Vec<(String, String)> = query("SELECT id, name FROM workspaces").all(db).await?;
        for (id, name) in current.iter().filter_map(|(id, name)| Some((id.parse().ok()?, name))) {
            self.note(id, name);
        }
        let mut writes = Vec::new();
        for (workspace, names) in self.names.into_iter().filter(|(_, names)| names.len() > 1) {
            let records = names.into_iter().map(|name| WorkspaceName { workspace, name, until: None });
            writes.extend(records.map(|record| record.saved(ACCOUNTS)));
        }
        tracked::write(db, &writes).await
    }
}

/// Replaces the names that had passed to someone else.
fn label(AuditEvent { actor, resources, .. }: &mut AuditEvent, seq: i64, namesakes: &[Namesake]) {
    // A token's name is that of its holder.
    let tokens = resources.iter_mut().filter(|resource| resource.id.parse::<TokenId>().is_ok());
    for name in tokens.flat_map(|token| &mut token.name).chain([actor]) {
        let later = namesakes.iter().filter(|one| one.name == *name && one.last_entry >= seq);
        if let Some(holder) = later.min_by_key(|one| one.last_entry) {
            name.clone_from(&holder.label);
        }
    }
}
