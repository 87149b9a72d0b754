//! Suspends and resumes users, and revokes tokens.

use authz::{KnownToken, Principal};
use store::{
    ACCOUNTS, AccessChange, HeldConfiguredToken, HeldToken, Object, Person, PersonStatus, Revoked, Token,
    TokenSelection, Tracked as _, Withdrawal,
};

use crate::workspaces::roster;
use crate::{Engine, Refusal};

impl Engine {
    /// Cuts a user off, and returns the stored tokens that this revoked. Their tokens of the config file and their sign-in
    /// work again after [`Self::resume_user`]; their other tokens and their confirmations do not.
    ///
    /// # Errors
    /// [`Refusal::Conflict`] if the user is the caller, who might be the last owner.
    pub async fn suspend_user(
        &self,
        caller: Principal<'_>,
        name: &str,
    ) -> Result<Vec<Object<Token>>, Refusal> {
        if caller == Principal::User(name) {
            return Err(Refusal::Conflict(
                "you cannot suspend yourself; ask another owner, or revoke a token with `signalbox token revoke`".to_owned(),
            ));
        }
        let (by, at) = (caller.name(), self.now());
        self.change_person(name, |person| {
            let withdrawal = Withdrawal { of: name.to_owned(), because: format!("{by} suspended {name}") };
            if !person.is_suspended() {
                person.status = PersonStatus::Suspended { by, at };
            }
            let revoked = vec![TokenSelection::HeldBy(name.to_owned())];
            AccessChange { revoked, withdrawal: Some(withdrawal), ..AccessChange::default() }
        })
        .await
    }

    /// Ends a user's suspension, if there is one.
    pub async fn resume_user(&self, name: &str) -> Result<(), Refusal> {
        let resume = |person: &mut Person| {
            // A plan that was being stored when the suspension began may have taken over a confirmation.
            let withdrawal = person
                .is_suspended()
                .then(|| Withdrawal { of: name.to_owned(), because: format!("{name} was suspended") });
            person.status = PersonStatus::Active;
            AccessChange { withdrawal, ..AccessChange::default() }
        };
        self.change_person(name, resume).await.map(drop)
    }

    /// Revokes a token for good, and returns the stored tokens that are gone. If it may have been stolen, this also revokes the
    /// tokens that were made with it, and ends their holders' consent.
    pub async fn revoke_token(
        &self,
        token: &KnownToken,
        may_be_stolen: bool,
    ) -> Result<Vec<Object<Token>>, Refusal> {
        store::audit_fact("holder", token.holder().name());
        let mut change = AccessChange::default();
        match token {
            KnownToken::Configured { .. } => change.records.push(Revoked(token.credential()).saved(ACCOUNTS)),
            KnownToken::Stored(token) => change.revoked.push(TokenSelection::One(token.id)),
        }
        if may_be_stolen {
            let because = format!("the token {} was revoked", token.credential());
            change.withdrawal = Some(Withdrawal { of: token.holder().name(), because });
            change.revoked.push(TokenSelection::MadeWith(token.credential()));
        }
        self.change_access(change).await
    }

    /// Lets the tokens work again that a restore has held, and returns them.
    pub async fn resume_tokens(&self) -> Result<Vec<KnownToken>, Refusal> {
        let authorizer = self.authorizer();
        let mut held = authorizer.all_tokens();
        held.retain(|token| {
            authorizer.is_held(&token.credential()) && !authorizer.is_revoked(&token.credential())
        });
        store::audit_fact("tokens", Vec::from_iter(held.iter().map(|token| token.credential().to_string())));
        let stored = self.store().tracked::<HeldToken>(ACCOUNTS).await?;
        let configured = self.store().tracked::<HeldConfiguredToken>(ACCOUNTS).await?;
        let records = stored.iter().map(|one| one.removed(ACCOUNTS));
        let records = records.chain(configured.iter().map(|one| one.removed(ACCOUNTS))).collect();
        self.change_access(AccessChange { records, ..AccessChange::default() }).await?;
        Ok(held)
    }

    /// Revokes all stored tokens that act as this user, in one transaction.
    pub async fn revoke_tokens_of(&self, user: &str) -> Result<(), Refusal> {
        let revoked = vec![TokenSelection::HeldBy(user.to_owned())];
        self.change_access(AccessChange { revoked, ..AccessChange::default() }).await.map(drop)
    }

    async fn change_person(
        &self,
        name: &str,
        decide: impl FnOnce(&mut Person) -> AccessChange,
    ) -> Result<Vec<Object<Token>>, Refusal> {
        let context = &*self.context;
        let _guard = context.settings.pause_syncs().await;
        let config = context.config();
        roster::record(&context.settings, &config).await?;
        let person = context.store.person(name).await?.filter(|_| config.users.contains_key(name));
        let mut person = person.ok_or_else(|| Refusal::not_found(format!("user {name:.254}")))?;
        store::audit_fact("user", name);
        let mut change = decide(&mut person);
        change.records.push(person.saved(ACCOUNTS));
        self.change_access(change).await
    }

    async fn change_access(&self, change: AccessChange) -> Result<Vec<Object<Token>>, Refusal> {
        let revoked = self.context.store.change_access(change, self.now()).await?;
        self.context.authz.reload().await?;
        // An override that has lapsed changes a commit's status without an event.
        for repository in self.context.repositories.latest().repositories.values() {
            repository.live.report.notify_one();
        }
        Ok(revoked)
    }
}
