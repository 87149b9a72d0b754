//! Links the accounts of a forge to users.

use std::collections::HashMap;

use store::{ACCOUNTS, PinnedAccount, Tracked as _};

use super::error::Error;
use super::ports::ForgeApi;
use super::state::Repositories;
use super::watched::Repository;

impl Repositories {
    /// The users of each account ID on the repository's forge. The first lookup of a login pins its ID.
    pub async fn linked_users(
        &self,
        repository: &Repository,
        forge: &dyn ForgeApi,
    ) -> Result<HashMap<i64, Vec<String>>, Error> {
        let mut users: HashMap<i64, Vec<String>> = HashMap::new();
        let Some(link) = repository.remote.link.as_ref().filter(|link| link.tenant.is_none()) else {
            return Ok(users);
        };
        let (config, connection) = (self.config(), &link.connection);
        let pinned = self.store.tracked::<PinnedAccount>(ACCOUNTS).await?;
        for user in config.users.values() {
            let Some(login) = user.vcs_accounts.get(&connection.name) else { continue };
            let link = PinnedAccount::link(&connection.site.url, &user.name, login);
            let mut id = pinned.iter().find(|account| account.link == link).map(|account| account.id);
            if id.is_none() {
                id = forge.account_id(login).await?;
                self.store
                    .track(Vec::from_iter(id.map(|id| PinnedAccount { link, id }.saved(ACCOUNTS))))
                    .await?;
            }
            match id {
                Some(id) => users.entry(id).or_default().push(user.name.clone()),
                None => {
                    tracing::warn!(
                        user = user.name,
                        login,
                        "the forge has no such account; check `vcs_accounts`"
                    )
                }
            }
        }
        Ok(users)
    }
}
