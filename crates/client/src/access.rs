//! Users, their suspensions, and everyone's tokens.

use wire::{BotToken, NewBotToken, RevokedTokens, TokenRevocation, TokenStatus, UserAccess, UserStatus};

use crate::{Client, ClientError};

impl Client {
    /// Lists the daemon's users.
    ///
    /// # Errors
    /// [`ClientError::NotFound`] unless the caller is an owner.
    pub async fn users(&self) -> Result<Vec<UserStatus>, ClientError> {
        self.get_json(self.extension_url(["users"]), &[]).await
    }

    /// Reads a user, with their tokens and what depends on them.
    ///
    /// # Errors
    /// [`ClientError::NotFound`] unless the caller is an owner.
    pub async fn user_access(&self, name: &str) -> Result<UserAccess, ClientError> {
        self.get_json(self.extension_url(["users", name]), &[]).await
    }

    /// Cuts a user off, and revokes their sessions and API tokens.
    ///
    /// # Errors
    /// [`ClientError::NotFound`] unless the caller is an owner.
    pub async fn suspend_user(&self, name: &str) -> Result<UserAccess, ClientError> {
        let url = self.extension_url(["users", name, "actions", "suspend"]);
        self.post_with_long_timeout(url, &serde_json::Map::new()).await
    }

    /// Ends a user's suspension.
    ///
    /// # Errors
    /// [`ClientError::NotFound`] unless the caller is an owner.
    pub async fn resume_user(&self, name: &str) -> Result<UserAccess, ClientError> {
        let url = self.extension_url(["users", name, "actions", "resume"]);
        self.post_with_long_timeout(url, &serde_json::Map::new()).await
    }

    /// Lists every token and session that the caller may revoke.
    pub async fn revocable_tokens(&self) -> Result<Vec<TokenStatus>, ClientError> {
        self.get_json(self.extension_url(["tokens"]), &[]).await
    }

    /// Lists a user's tokens and sessions, and the tokens that they have created for teams, organizations and agent pools.
    ///
    /// # Errors
    /// [`ClientError::NotFound`] unless the caller is that user or an owner.
    pub async fn tokens_of_user(&self, name: &str) -> Result<Vec<TokenStatus>, ClientError> {
        self.get_json(self.extension_url(["users", name, "tokens"]), &[]).await
    }

    /// Creates a token that reads runs for the caller.
    pub async fn create_bot_token(&self, new: &NewBotToken) -> Result<BotToken, ClientError> {
        let url = self.extension_url(["organizations", self.organization().await?, "bot-tokens"]);
        self.post_with_long_timeout(url, new).await
    }

    /// Lets the tokens work again that a restore has held, and returns them.
    pub async fn resume_tokens(&self) -> Result<Vec<TokenStatus>, ClientError> {
        self.post_with_long_timeout(
            self.extension_url(["tokens", "actions", "resume"]),
            &serde_json::json!({}),
        )
        .await
    }

    /// Revokes a token, and returns it with the others that this revoked.
    pub async fn revoke_token(&self, id: &str, how: &TokenRevocation) -> Result<RevokedTokens, ClientError> {
        self.post_with_long_timeout(self.extension_url(["tokens", id, "actions", "revoke"]), how).await
    }
}
