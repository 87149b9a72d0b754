//! Authenticates and lists tokens.

use std::sync::Arc;

use config::TokenDigest;
use jiff::Timestamp;
use lifecycle::id::{AgentPoolId, TokenId};
use store::{Digest, Object, Token};

use super::Directory;
use super::grants::Granted;
use super::principals::Who;

/// The ID of a pool in the config file.
pub(crate) fn pool_of_file(name: &str) -> AgentPoolId {
    AgentPoolId::from_entropy(Digest::of(format!("agent_pool {name}").as_bytes()).first_half())
}

impl Directory {
    /// The same directory with this token stored, or revoked if it is `None`.
    pub(crate) fn with_token(&self, id: TokenId, token: Option<Object<Token>>) -> Self {
        let mut tokens = self.granted.tokens.clone();
        tokens.retain(|_, known| known.id != id);
        tokens.extend(token.map(|token| (token.data.digest, Arc::new(token))));
        Self::new(self.config.clone(), Arc::new(Granted { grants: self.granted.grants.clone(), tokens }))
    }

    /// The name of who has this token, if it is good now.
    pub fn who_has(&self, token: &TokenDigest, now: Timestamp) -> Option<String> {
        if let Some(user) = self.config.user_by_token(token) {
            return Some(user.name.clone());
        }
        let who = self.holder_of(token, now)?;
        let is_there = match Who::of(who) {
            Who::Team(team) => self.team(team).is_some(),
            Who::User(name) => self.config.users.contains_key(name),
            Who::Organization(_) => true,
            Who::AgentPool(_) => false,
            // theirs end with the run, and are kept nowhere
            Who::Run(_) | Who::Task(..) => false,
        };
        is_there.then(|| who.to_owned())
    }

    /// The agent pool that has this token, if it is valid now. Such a token authenticates nothing but agents.
    pub fn pool_with(&self, token: &TokenDigest, now: Timestamp) -> Option<AgentPoolId> {
        if let Some(pool) = self.config.agent_pools.values().find(|pool| pool.tokens.contains(token)) {
            return Some(pool_of_file(&pool.name));
        }
        match Who::of(self.holder_of(token, now)?) {
            Who::AgentPool(pool) => Some(pool),
            _ => None,
        }
    }

    /// How the audit log identifies a token: by its ID, or by the start of its digest in the config file. A run's has neither.
    pub fn token_id(&self, token: &TokenDigest) -> Option<String> {
        let digest = token.to_string();
        if self.config.user_by_token(token).is_some() {
            return Some(format!("sha256:{digest:.8}"));
        }
        Some(self.granted.tokens.get(&digest.parse::<Digest>().ok()?)?.id.to_string())
    }

    fn holder_of(&self, token: &TokenDigest, now: Timestamp) -> Option<&str> {
        let token = self.granted.tokens.get(&token.to_string().parse::<Digest>().ok()?)?;
        token.data.expires_at.is_none_or(|at| now < at).then_some(&token.data.who)
    }

    /// The tokens that let this name in.
    pub fn tokens_of(&self, who: &str) -> Vec<Object<Token>> {
        let own = self.granted.tokens.values().filter(|token| token.data.who == who);
        let mut tokens: Vec<_> = own.map(|token| Object::clone(token)).collect();
        tokens.sort_by_key(|token| token.created_at);
        tokens
    }
}
