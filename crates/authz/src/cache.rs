//! Keeps the current [`Authorizer`] consistent with the store and the configuration.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use config::Config;
use lifecycle::id::TokenId;
use store::{Extent, Records};
use tokio::sync::{Mutex, watch};

use crate::Authorizer;
use crate::grants::StoredGrants;
use crate::token_uses::TokenUses;

/// Holds the current [`Authorizer`], and replaces it when tokens, grants or the configuration change.
pub struct AuthorizerCache {
    store: Records,
    current: watch::Sender<Arc<Authorizer>>,
    /// Serializes reloads, so that an older read never replaces a newer one.
    reloading: Mutex<()>,
    /// Set if a reload failed, so a stored change may be missing.
    is_stale: AtomicBool,
    uses: TokenUses,
}

impl AuthorizerCache {
    /// Loads the stored tokens and grants.
    pub async fn load(store: Records, config: Arc<Config>) -> Result<Self, store::Error> {
        let granted = Arc::new(StoredGrants::read(&store).await?);
        let current = watch::Sender::new(Arc::new(Authorizer::new(config, granted)));
        let uses = TokenUses::new(store.tracked(store::ACCOUNTS).await?);
        Ok(Self { store, current, reloading: Mutex::default(), is_stale: AtomicBool::new(false), uses })
    }

    /// When each token was last used.
    pub const fn uses(&self) -> &TokenUses {
        &self.uses
    }

    /// Returns the current snapshot.
    pub fn current(&self) -> Arc<Authorizer> {
        self.current.borrow().clone()
    }

    /// Subscribes to new snapshots.
    pub fn subscribe(&self) -> watch::Receiver<Arc<Authorizer>> {
        self.current.subscribe()
    }

    /// Replaces the configuration, keeping the stored grants.
    pub fn set_config(&self, config: Arc<Config>) {
        self.replace(|old| Authorizer::new(config, old.stored.clone()));
    }

    /// Replaces the configuration or the grants. The consent to every waiting apply depends on both.
    fn replace(&self, new: impl FnOnce(&Authorizer) -> Authorizer) {
        self.current.send_modify(|old| {
            *old = Arc::new(new(old));
            // Readers wait for this lock, so none gets the new revision with the old snapshot.
            self.store.consent_inputs().changed(&[Extent::All]);
        });
    }

    /// Reloads all tokens and grants. Call it after changing them, and before responding to the request.
    pub async fn reload(&self) -> Result<(), store::Error> {
        let _guard = self.reloading.lock().await;
        let granted =
            Arc::new(Box::pin(StoredGrants::read(&self.store)).await.inspect_err(|_| self.mark_stale())?);
        self.replace(|old| Authorizer::new(old.config.clone(), granted));
        self.is_stale.store(false, Ordering::Release);
        Ok(())
    }

    /// Reloads one token after it was created or revoked.
    pub async fn reload_token(&self, id: TokenId) -> Result<(), store::Error> {
        let _guard = self.reloading.lock().await;
        let token = match self.store.object(id).await {
            Err(store::Error::NotFound(_)) => None,
            found => Some(found.inspect_err(|_| self.mark_stale())?),
        };
        self.current.send_modify(|old| *old = Arc::new(old.with_token(id, token)));
        Ok(())
    }

    /// Retries a failed reload. On an error, a revoked token may still look valid, so reject the request.
    pub async fn reload_if_stale(&self) -> Result<(), store::Error> {
        if self.is_stale.load(Ordering::Acquire) { self.reload().await } else { Ok(()) }
    }

    fn mark_stale(&self) {
        self.is_stale.store(true, Ordering::Release);
    }
}
