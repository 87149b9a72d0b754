//! The secret that keeps stored digests of settings from confirming a guess. It is created on first use.

use jiff::Timestamp;
use lifecycle::id::OrganizationId;
use store::{Object, StampKey, Store, unless_lost};

/// `None` if there is no key yet, or if it is lost.
pub(crate) async fn load(store: &Store) -> Result<Option<String>, store::Error> {
    match store.readable_objects::<StampKey>().await?.pop() {
        Some(newest) => unless_lost(store.blobs().read_secret(newest.data.key).await),
        None => Ok(None),
    }
}

/// Replacing a lost key repeats the plans of pull requests, and hides from the audit log which secrets were changed since the
/// daemon last ran.
pub(crate) async fn create(store: &Store, now: Timestamp) -> Result<String, store::Error> {
    let secret = authz::new_token().map_err(store::Error::Refused)?;
    let key = store.blobs().put_secret(&secret).await?;
    let organization = OrganizationId::CONFIG_FILE;
    store::unaudited(store.create(Object::new(organization, organization, None, StampKey { key }, now)))
        .await?;
    Ok(secret)
}
