//! Stores secrets as blobs, to keep them out of the database and its log. Each is salted, so its digest reveals
//! nothing.

use serde::Serialize;
use serde::de::DeserializeOwned;
use store::{Digest, SALT};

use crate::Refusal;
use crate::context::Context;

impl Context {
    /// Stores a secret, and returns its digest.
    pub(crate) async fn hide(&self, text: &str) -> Result<Digest, Refusal> {
        Ok(self.put_salted(text.as_bytes()).await?)
    }

    /// Stores a secret value as JSON.
    pub(crate) async fn hide_json(&self, value: &(impl Serialize + Sync)) -> Result<Digest, store::Error> {
        let json = serde_json::to_vec(value).map_err(|error| store::Error::Refused(error.to_string()))?;
        self.put_salted(&json).await
    }

    pub(crate) async fn put_salted(&self, content: &[u8]) -> Result<Digest, store::Error> {
        let mut bytes = vec![0; SALT];
        getrandom::fill(&mut bytes).map_err(|error| {
            store::Error::Refused(format!("the system's random number generator failed: {error}"))
        })?;
        bytes.extend_from_slice(content);
        Ok(self.store.blobs().put_bytes(bytes).await?.digest)
    }

    /// The value that [`Self::hide_json`] stored.
    pub(crate) async fn reveal_json<T: DeserializeOwned>(&self, digest: Digest) -> Result<T, store::Error> {
        let damaged =
            |_| store::Error::Damaged { id: format!("blob {digest}"), reason: "it is not JSON".to_owned() };
        serde_json::from_str(&self.reveal(digest).await?).map_err(damaged)
    }

    /// Reads a stored secret.
    pub(crate) async fn reveal(&self, digest: Digest) -> Result<String, store::Error> {
        let bytes = self.store.blobs().read(digest).await?;
        let text = bytes.get(SALT..).and_then(|bytes| std::str::from_utf8(bytes).ok());
        let damaged =
            || store::Error::Damaged { id: format!("blob {digest}"), reason: "it is not text".to_owned() };
        text.map(str::to_owned).ok_or_else(damaged)
    }
}
