//! The users that single sign-on creates.

use crate::workspaces::derived;
use crate::{CreatedUser, DerivedChange, Engine, SyncError};

impl Engine {
    /// The name of the user that single sign-on has created for this account.
    pub fn created_user(&self, issuer: &str, subject: &str) -> Option<String> {
        let derived = self.context.derived.borrow();
        derived.users.iter().find(|(_, (i, s))| i == issuer && s == subject).map(|(name, _)| name.clone())
    }

    /// Stores a user, unless the name is taken. It has no permissions until a sign-in records its groups.
    ///
    /// # Errors
    /// If the store fails.
    pub async fn create_user(&self, user: CreatedUser) -> Result<(), SyncError> {
        Box::pin(derived::change(
            &self.context,
            DerivedChange { user: Some(user), ..DerivedChange::default() },
        ))
        .await
        .map(drop)
    }
}
