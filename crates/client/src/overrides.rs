//! Overrides of what blocks a run.

use wire::{NewOverride, RunOverride};

use crate::{Client, ClientError};

impl Client {
    /// Lists what can be overridden in a run, and whether the caller may.
    pub async fn overrides(&self, id: &str) -> Result<Vec<RunOverride>, ClientError> {
        self.get_json(self.extension_url(["runs", id, "overrides"]), &[]).await
    }

    /// Overrides the obstacles with these codes. The daemon checks them all before it overrides any.
    ///
    /// # Errors
    /// [`ClientError::Invalid`] for an unknown code or a blank reason. [`ClientError::Conflict`] if the run does not have a
    /// code, the override is refused, or its token is not among those that were `shown`.
    pub async fn override_run(
        &self,
        id: &str,
        codes: &[String],
        reason: &str,
        shown: Option<Vec<String>>,
    ) -> Result<(), ClientError> {
        let body = NewOverride { codes: codes.to_vec(), reason: reason.to_owned(), shown };
        self.act(self.extension_url(["runs", id, "actions", "override"]), &body).await
    }
}
