//! Tokens that are valid for one claim of one job.
//!
//! A token is its scope and an HMAC of that scope, so nothing is stored, and a restarted daemon derives the same token. The
//! job's record decides what the token can still do.

use authz::config_pool_id;
use base64::Engine as _;
use base64::prelude::BASE64_URL_SAFE_NO_PAD as BASE64_URL;
use config::TOKEN_PREFIX;
use lifecycle::id::AgentPoolId;
use ring::hmac;
use runner::protocol::Ticket;

/// Issues the tokens of single jobs.
pub struct JobSigner(pub(super) hmac::Key);

impl JobSigner {
    /// The token for a job of this pool of the config file.
    pub fn token(&self, pool: &str, ticket: Ticket) -> String {
        let scope = format!("{TOKEN_PREFIX}job.{}.{ticket}", config_pool_id(pool));
        format!("{scope}.{}", BASE64_URL.encode(hmac::sign(&self.0, scope.as_bytes())))
    }

    /// Distinguishes this pool from the pools of every installation. It is not secret.
    pub fn pool_identity(&self, pool: &str) -> String {
        hex::encode(&hmac::sign(&self.0, format!("pool {pool}").as_bytes()).as_ref()[..16])
    }
}

/// The scope of a genuine token.
pub(super) fn verify(key: &hmac::Key, token: &str) -> Option<(AgentPoolId, Ticket)> {
    let (scope, mac) = token.rsplit_once('.')?;
    let (pool, ticket) = scope.strip_prefix(TOKEN_PREFIX)?.strip_prefix("job.")?.split_once('.')?;
    hmac::verify(key, scope.as_bytes(), &BASE64_URL.decode(mac).ok()?).ok()?;
    Some((pool.parse().ok()?, ticket.parse().ok()?))
}
