//! Who may do what, in every organization: the one place that answers it.
//!
//! ```text
//! the config file   its organization, users and teams, and the teams' levels in its workspaces
//! the store         organizations, teams, tokens and accesses that were made through the API
//! ```
//!
//! Both are put together in memory, so that a question takes no read: requests ask it many times. What the API changes is
//! read again before whoever changed it gets an answer; a changed config file takes effect at once.
//!
//! People and tokens that act for nobody in particular are known by a name ([`Who`]), which is what records keep of them.
//! The owners of the config file own every organization.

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

/// The answers, as they are at one moment.
#[derive(Debug, Clone)]
pub struct Directory {
    /// The configuration of that moment.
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
