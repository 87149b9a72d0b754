//! The cache for OpenID Connect discovery.

use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use jiff::Timestamp;
use openidconnect::IssuerUrl;
use openidconnect::core::CoreProviderMetadata;

/// How long the provider's discovery document is cached.
const DISCOVERY_TTL: Duration = Duration::from_secs(60);

/// Caches the provider's discovery document.
#[derive(Default)]
pub(crate) struct DiscoveryCache(Mutex<Option<(Timestamp, CoreProviderMetadata)>>);

impl DiscoveryCache {
    pub(crate) fn get(&self, issuer: &IssuerUrl) -> Option<CoreProviderMetadata> {
        let known = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let (at, metadata) = known.as_ref()?;
        let is_fresh = Timestamp::now().duration_since(*at).unsigned_abs() < DISCOVERY_TTL;
        (is_fresh && metadata.issuer() == issuer).then(|| metadata.clone())
    }

    pub(crate) fn insert(&self, metadata: &CoreProviderMetadata) {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = Some((Timestamp::now(), metadata.clone()));
    }
}
