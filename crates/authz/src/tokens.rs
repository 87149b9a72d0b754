//! Authenticates and lists tokens.

use std::sync::Arc;

use config::TokenDigest;
use jiff::Timestamp;
use lifecycle::id::{AgentPoolId, TokenId};
use store::{Digest, Object, Token};

use crate::Authorizer;
use crate::grants::StoredGrants;
use crate::principals::Principal;

/// The ID of a pool in the config file.
pub fn config_pool_id(name: &str) -> AgentPoolId {
    AgentPoolId::from_entropy(Digest::of(format!("agent_pool {name}").as_bytes()).first_half())
}

impl Authorizer {
    /// Returns a copy with the token inserted, or revoked if `token` is `None`.
    pub(crate) fn with_token(&self, id: TokenId, token: Option<Object<Token>>) -> Self {
        let mut tokens = self.stored.tokens.clone();
        tokens.retain(|_, known| known.id != id);
        tokens.extend(token.map(|token| (token.data.digest, Arc::new(token))));
        Self::new(self.config.clone(), Arc::new(StoredGrants { grants: self.stored.grants.clone(), tokens }))
    }

    /// Returns the principal that owns the token, if it is valid at `now`.
    pub fn authenticate(&self, token: &TokenDigest, now: Timestamp) -> Option<String> {
        if let Some(user) = self.config.user_by_token(token) {
            return Some(user.name.clone());
        }
        let principal = self.holder_of(token, now)?;
        let is_there = match Principal::parse(principal) {
            Principal::Team(team) => self.team(team).is_some(),
            Principal::User(name) => self.config.users.contains_key(name),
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

    /// Identifies a token in the audit log: by ID, or by digest prefix for a config file token. Returns `None` for run
    /// tokens.
    pub fn token_id(&self, token: &TokenDigest) -> Option<String> {
        let digest = token.to_string();
        if self.config.user_by_token(token).is_some() {
            return Some(format!("sha256:{digest:.8}"));
        }
        Some(self.stored.tokens.get(&digest.parse::<Digest>().ok()?)?.id.to_string())
    }

    fn holder_of(&self, token: &TokenDigest, now: Timestamp) -> Option<&str> {
        let token = self.stored.tokens.get(&token.to_string().parse::<Digest>().ok()?)?;
        token.data.expires_at.is_none_or(|at| now < at).then_some(&token.data.who)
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
