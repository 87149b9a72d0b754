//! Secrets stored as blobs. Each starts with a random salt, so its digest reveals nothing about the secret.

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::{BlobStore, Blobs, Digest, Error, SALT, Variable, VariableValue};

impl BlobStore {
    /// Stores a secret, and returns the digest that a record may hold.
    pub async fn put_secret(&self, text: &str) -> Result<Digest, Error> {
        let mut bytes = vec![0; SALT];
        getrandom::fill(&mut bytes).map_err(|error| {
            Error::Refused(format!("the system's random number generator failed: {error}"))
        })?;
        bytes.extend_from_slice(text.as_bytes());
        Ok(self.put_bytes(bytes).await?.digest)
    }

    /// Stores a secret value as JSON.
    pub async fn put_secret_json(&self, value: &(impl Serialize + Sync)) -> Result<Digest, Error> {
        let json = serde_json::to_string(value).map_err(|error| Error::Refused(error.to_string()))?;
        self.put_secret(&json).await
    }
}

impl Blobs {
    /// Reads a secret stored by [`BlobStore::put_secret`].
    pub async fn read_secret(&self, digest: Digest) -> Result<String, Error> {
        let bytes = self.read(digest).await?;
        let text = bytes.get(SALT..).and_then(|bytes| std::str::from_utf8(bytes).ok());
        text.map(str::to_owned).ok_or_else(|| damaged(digest, "it is not text"))
    }

    /// Reads a value stored by [`BlobStore::put_secret_json`].
    pub async fn read_secret_json<T: DeserializeOwned>(&self, digest: Digest) -> Result<T, Error> {
        // The parser's error could quote the secret.
        serde_json::from_str(&self.read_secret(digest).await?).map_err(|_| damaged(digest, "it is not JSON"))
    }

    /// Returns a variable's value, reading its blob if it is sensitive.
    pub async fn variable_value(&self, variable: &Variable) -> Result<String, Error> {
        match &variable.value {
            VariableValue::Clear(text) | VariableValue::Unlisted(text) => Ok(text.clone()),
            VariableValue::Sensitive(digest) => self.read_secret(*digest).await,
        }
    }
}

fn damaged(digest: Digest, reason: &str) -> Error {
    Error::Damaged { id: format!("blob {digest}"), reason: reason.to_owned() }
}
