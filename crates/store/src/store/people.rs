//! Records who the users are, and ends their access.

use std::collections::BTreeSet;

use jiff::Timestamp;
use lifecycle::access::DAEMON;

use super::{Change, Records, Store, controls, tracked};
use crate::consent_inputs::Lapses;
use crate::db::Db;
use crate::record::{
    ACCOUNTS, AccessChange, Comment, Credential, Distrust, Object, Person, PersonStatus, Revoked, Token,
    Tracked as _, Withdrawal,
};
use crate::writer::Tx;
use crate::{Error, sql};

impl Records {
    /// The last holder of each user name, sorted by name.
    pub async fn people(&self) -> Result<Vec<Person>, Error> {
        sql::people::all(&mut self.reader().await?).await
    }

    /// The last holder of this user name.
    pub async fn person(&self, name: &str) -> Result<Option<Person>, Error> {
        sql::people::named(&mut self.reader().await?, name).await
    }
}

impl Store {
    /// Makes the change, and returns the stored tokens that it revoked.
    pub async fn change_access(
        &self,
        change: AccessChange,
        now: Timestamp,
    ) -> Result<Vec<Object<Token>>, Error> {
        let AccessChange { records, revoked, withdrawal, handles, reused } = change;
        self.write(Lapses::Anywhere, move |tx| {
            Box::pin(async move {
                let mut tokens = sql::objects::readable::<Token>(tx.sql()).await?;
                tokens.retain(|token| revoked.iter().any(|selection| selection.covers(token)));
                for token in &tokens {
                    sql::objects::remove(tx.sql(), &token.id.to_string()).await?;
                    tx.involves_deleted(token.id, &token.data.who);
                }
                if let Some(Withdrawal { of, because }) = withdrawal {
                    let holders = tokens.iter().map(|token| token.data.who.clone());
                    Box::pin(withdraw(tx, holders.chain([of]).collect(), &because, now)).await?;
                }
                for handle in &handles {
                    sql::people::remove_handle(tx.sql(), handle).await?;
                }
                if let Some((name, removed_at)) = &reused {
                    let label = Box::pin(sql::people::relabel(tx.sql(), name, *removed_at)).await?;
                    controls::relabel_freezes(tx, name, &label).await?;
                }
                tracked::write(tx, &records).await?;
                Ok(tokens)
            })
        })
        .await
    }

    /// Creates a token.
    ///
    /// # Errors
    /// [`Error::Refused`] if its creator has lost access since the request began. The token would have escaped that.
    pub async fn create_token(&self, new: Object<Token>) -> Result<Object<Token>, Error> {
        self.write(Lapses::Nowhere, move |tx| {
            tx.invalidate_nothing();
            Box::pin(async move {
                if !is_creator_valid(tx.sql(), &new.data).await? {
                    return Err(Error::Refused("the token of this request has just been revoked".to_owned()));
                }
                sql::objects::insert(tx.sql(), &new).await?;
                tx.involves(new.id);
                sql::objects::by_id(tx.sql(), new.id).await
            })
        })
        .await
    }
}

async fn is_creator_valid(db: &mut Db, token: &Token) -> Result<bool, Error> {
    let creator = sql::people::named(db, &token.created_by).await?;
    if creator.as_ref().is_some_and(|person| person.status != PersonStatus::Active) {
        return Ok(false);
    }
    Ok(match token.made_with.last() {
        Some(Credential::Stored(id)) => match sql::objects::by_id::<Token>(db, *id).await {
            Err(Error::NotFound(_)) => false,
            found => found.map(|_| true)?,
        },
        Some(configured @ Credential::Configured(digest)) => {
            let name = Revoked(configured.clone()).name();
            creator.is_none_or(|person| person.tokens.contains(digest))
                && sql::tracked::named(db, Revoked::KIND, ACCOUNTS, &name).await?.is_none()
        }
        Some(Credential::SignIn(_)) | None => true,
    })
}

/// Ends these principals' confirmations and overrides of the plans that wait, and the auto-apply of their runs.
async fn withdraw(
    tx: &mut Tx,
    principals: BTreeSet<String>,
    because: &str,
    now: Timestamp,
) -> Result<(), Error> {
    for mut run in sql::runs::non_final(tx.sql()).await? {
        let Some(plan) = run.plan.as_mut().filter(|_| run.state.has_waiting_plan()) else { continue };
        let decided = Vec::from_iter(principals.iter().filter(|by| plan.approvals.forget(by)).cloned());
        if decided.is_empty() {
            continue;
        }
        sql::runs::set_plan(tx.sql(), run.id, plan).await?;
        let organization = sql::workspaces::by_id(tx.sql(), run.workspace).await?.organization;
        let body = format!(
            "The decisions of {} on this plan no longer count, because {because}.",
            decided.join(" and ")
        );
        let note = Comment { by: DAEMON.to_owned(), body, decision: None };
        sql::objects::insert(tx.sql(), &Object::new(organization, run.id, None, note, now)).await?;
        tx.changed(Change::Run { workspace: run.workspace, run: run.id });
    }
    let records = principals.into_iter().map(|of| Distrust { of, at: now }.saved(ACCOUNTS));
    tracked::write(tx, &Vec::from_iter(records)).await
}
