//! Authentication and authorization for all organizations.
//!
//! ```text
//! config file   its organization, users, teams and workspace access levels
//! store         API-managed organizations, teams, tokens and access grants
//! ```
//!
//! Both sources are merged in memory, so permission checks need no I/O. API changes are reloaded before the response is
//! sent, and config reloads take effect immediately.
//!
//! Records identify a principal ([`Principal`]) by its name. The config file's owners own every organization.

mod authorization;
mod bots;
mod cache;
mod defaults;
mod grants;
mod membership;
mod new_token;
mod people;
mod policy_sets;
mod principals;
mod projects;
pub mod roster;
mod token_uses;
mod tokens;

use std::sync::Arc;

use config::Config;

pub use authorization::GrantSource;
pub use bots::Bot;
pub use cache::AuthorizerCache;
use grants::{Grants, StoredGrants};
pub use grants::{KnownTeam, access_permissions, config_team_id, organization_permissions_of};
pub use new_token::new_token;
pub use principals::{ActingRun, Principal};
pub use token_uses::TokenUses;
pub use tokens::{KnownToken, config_pool_id, stored_digest};

/// An immutable snapshot of tokens, memberships and permissions.
#[derive(Debug, Clone)]
pub struct Authorizer {
    /// The configuration that this snapshot was built from.
    pub config: Arc<Config>,
    stored: Arc<StoredGrants>,
    /// See [`Self::as_if_active`].
    reinstated: Option<String>,
}

impl Authorizer {
    pub(crate) fn new(config: Arc<Config>, granted: Arc<StoredGrants>) -> Self {
        Self { config, stored: granted, reinstated: None }
    }

    fn grants(&self) -> &Grants {
        &self.stored.grants
    }
}
