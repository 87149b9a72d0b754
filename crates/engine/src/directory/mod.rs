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
//! Records identify a principal ([`Who`]) by its name. The config file's owners own every organization.

mod authorization;
mod defaults;
mod grants;
mod membership;
mod policy_sets;
mod principals;
mod tokens;

use std::sync::Arc;

use config::Config;

use grants::Grants;
pub(crate) use grants::{Granted, organization_rights_of};
pub use grants::{KnownTeam, rights, team_of_file};
pub use principals::{ActingRun, Who};
pub(crate) use tokens::pool_of_file;

/// An immutable snapshot of tokens, memberships and permissions.
#[derive(Debug, Clone)]
pub struct Directory {
    /// The configuration that this snapshot was built from.
    pub config: Arc<Config>,
    granted: Arc<Granted>,
}

impl Directory {
    pub(crate) fn new(config: Arc<Config>, granted: Arc<Granted>) -> Self {
        Self { config, granted }
    }

    pub(crate) fn granted(&self) -> Arc<Granted> {
        self.granted.clone()
    }

    fn grants(&self) -> &Grants {
        &self.granted.grants
    }
}
