//! Authenticates and lists tokens.

use std::sync::Arc;

use config::TokenDigest;
use jiff::{SignedDuration, Timestamp};
use lifecycle::OrganizationPermissionSet;
use lifecycle::id::{AgentPoolId, TokenId};
use store::{Credential, Digest, Object, Token};

use crate::Authorizer;
use crate::bots::Bot;
use crate::grants::StoredGrants;
use crate::principals::Principal;

/// How long a token shows that its user has signed in, if the sign-in itself is not recorded.
const SIGN_IN_TERM: SignedDuration = SignedDuration::from_hours(30 * 24);

/// The ID of a pool in the config file.
pub fn config_pool_id(name: &str) -> AgentPoolId {
    AgentPoolId::from_entropy(Digest::of(format!("agent_pool {name}").as_bytes()).first_half())
}

/// A token's digest, as the store has it.
pub const fn stored_digest(token: &TokenDigest) -> Digest {
    Digest::new(token.bytes())
}

/// A token that can be listed and revoked. Those of runs, and of the config file's agent pools, cannot.
#[derive(Debug, Clone)]
pub enum KnownToken {
    /// One of a `user` block.
    Configured {
        /// The user's name.
        user: String,
        /// The hash of its secret.
        digest: Digest,
    },
    /// One that was created through the API.
    Stored(Arc<Object<Token>>),
}

impl KnownToken {
    /// The principal that it authenticates.
    pub fn holder(&self) -> Principal<'_> {
        match self {
            Self::Configured { user, .. } => Principal::User(user),
            Self::Stored(token) => Principal::parse(&token.data.who),
        }
    }

    /// The hash of its secret.
    pub fn digest(&self) -> Digest {
        match self {
            Self::Configured { digest, .. } => *digest,
            Self::Stored(token) => token.data.digest,
        }
    }

    /// What the tokens that are made with it refer to.
    pub fn credential(&self) -> Credential {
        match self {
            Self::Configured { digest, .. } => Credential::Configured(*digest),
            Self::Stored(token) => Credential::Stored(token.id),
        }
    }

    /// The [`Token::made_with`] of a token that is created with it.
    pub fn lineage(&self) -> Vec<Credential> {
        match self {
            Self::Configured { .. } => vec![self.credential()],
            Self::Stored(token) => token.lineage(),
        }
    }
}

impl Authorizer {
    /// Returns a copy with the token inserted, or revoked if `token` is `None`.
    pub(crate) fn with_token(&self, id: TokenId, token: Option<Object<Token>>) -> Self {
        let mut tokens = self.stored.tokens.clone();
        tokens.retain(|_, known| known.id != id);
        tokens.extend(token.map(|token| (token.data.digest, Arc::new(token))));
        Self::new(self.config.clone(), Arc::new(StoredGrants::new(self.stored.grants.clone(), tokens)))
    }

    /// Returns the principal that owns the token, if it is valid at `now`.
    pub fn authenticate(&self, token: &TokenDigest, now: Timestamp) -> Option<String> {
        if let Some(user) = self.config.user_by_token(token) {
            let credential = Credential::Configured(stored_digest(token));
            let is_valid = !self.is_revoked(&credential) && !self.is_held(&credential);
            return (is_valid && self.has_access(&user.name)).then(|| user.name.clone());
        }
        let principal = self.holder_of(token, now)?;
        let is_there = match Principal::parse(principal) {
            Principal::Team(team) => self.team(team).is_some(),
            Principal::User(name) | Principal::Bot(Bot { maker: name, .. }) => self.has_access(name),
            Principal::Organization(_) => true,
            Principal::AgentPool(_) => false,
            // Run and task tokens are tracked separately, and end with the run.
            Principal::Run(_) | Principal::Task(..) => false,
        };
        is_there.then(|| principal.to_owned())
    }

    /// Returns the agent pool that owns the token, if it is valid at `now`. Pool tokens authenticate only agents.
    pub fn authenticate_pool(&self, token: &TokenDigest, now: Timestamp) -> Option<AgentPoolId> {
        if let Some(pool) = self.config.agent_pools.values().find(|pool| pool.tokens.contains(token)) {
            return Some(config_pool_id(&pool.name));
        }
        match Principal::parse(self.holder_of(token, now)?) {
            Principal::AgentPool(pool) => Some(pool),
            _ => None,
        }
    }

    /// The user's token of the config file, or the stored token, with this digest.
    pub fn known_token(&self, token: &TokenDigest) -> Option<KnownToken> {
        let digest = stored_digest(token);
        match self.config.user_by_token(token) {
            Some(user) => Some(KnownToken::Configured { user: user.name.clone(), digest }),
            None => self.stored.tokens.get(&digest).cloned().map(KnownToken::Stored),
        }
    }

    /// The stored token with this ID.
    pub fn token_with_id(&self, id: TokenId) -> Option<&Arc<Object<Token>>> {
        self.stored.tokens.get(self.stored.digests.get(&id)?)
    }

    /// The users' tokens of the config file, and then all stored tokens, oldest first.
    pub fn all_tokens(&self) -> Vec<KnownToken> {
        let mut stored = Vec::from_iter(self.stored.tokens.values().cloned());
        stored.sort_by_key(|token| token.created_at);
        let configured = self.config.users.values().flat_map(|user| &user.tokens);
        configured
            .filter_map(|token| self.known_token(token))
            .chain(stored.into_iter().map(KnownToken::Stored))
            .collect()
    }

    /// Whether the principal may read and revoke the token.
    pub fn may_revoke(&self, caller: Principal<'_>, token: &KnownToken) -> bool {
        match (token.holder(), token) {
            (Principal::AgentPool(_), KnownToken::Stored(token)) => self
                .organization_permissions(caller, token.organization)
                .contains(OrganizationPermissionSet::MANAGE_AGENT_POOLS),
            (holder, _) => self.may_manage_tokens_of(caller, holder),
        }
    }

    fn holder_of(&self, token: &TokenDigest, now: Timestamp) -> Option<&str> {
        let token = self.stored.tokens.get(&stored_digest(token))?;
        let is_valid = token.data.expires_at.is_none_or(|at| now < at) && self.pause_of(token, now).is_none();
        is_valid.then_some(&token.data.who)
    }

    /// Whether a token waits for an owner after a restore.
    pub fn is_held(&self, token: &Credential) -> bool {
        self.grants().held.contains(token)
    }

    /// The status of a token that does not work for now: `held` after a restore, or `needs sign-in`.
    pub fn pause_of(&self, token: &Object<Token>, now: Timestamp) -> Option<&'static str> {
        if self.is_held(&Credential::Stored(token.id)) {
            return Some("held");
        }
        // Only a sign-in shows that the provider has not disabled the user.
        let (Principal::User(_) | Principal::Bot(_), [Credential::SignIn(address), later @ ..]) =
            (Principal::parse(&token.data.who), token.data.made_with.as_slice())
        else {
            return None;
        };
        let is_recent = match self.grants().sign_ins.get(address) {
            Some(sign_in) => now < sign_in.expires_at,
            // It is a session, or one has made it.
            None => later.len() <= 1 && now.duration_since(token.created_at) < SIGN_IN_TERM,
        };
        (!is_recent).then_some("needs sign-in")
    }

    /// Returns the principal's stored tokens, oldest first.
    pub fn tokens_of(&self, owner: Principal<'_>) -> Vec<Object<Token>> {
        let owner = owner.name();
        let own = self.stored.tokens.values().filter(|token| token.data.who == owner);
        let mut tokens: Vec<_> = own.map(|token| Object::clone(token)).collect();
        tokens.sort_by_key(|token| token.created_at);
        tokens
    }
}
