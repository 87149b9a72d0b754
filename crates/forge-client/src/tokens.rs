//! Installation tokens of a GitHub App, each limited to one purpose.

use jiff::{SignedDuration, Timestamp};
use reqwest::Method;
use serde::Deserialize;
use serde_json::json;
use tokio::sync::Mutex;
use vcs_types::{App, Secret};

use crate::error::Error;
use crate::transport::{Request, Transport};

/// A token is replaced this long before it expires.
const MARGIN: SignedDuration = SignedDuration::from_mins(15);

/// The scope of an installation token.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// Read the repository's pull requests, and write its statuses and comments.
    Api,
    /// Fetch the repository.
    Git,
    /// Fetch any repository of the installation. Nested submodules are unknown until their parents are fetched.
    Submodules,
}

/// A GitHub App's installation on one repository.
#[derive(Debug)]
pub(crate) struct Installation {
    app: App,
    identifier: String,
    transport: Transport,
    /// Cached tokens, indexed by [`Purpose`].
    tokens: [Mutex<Option<Token>>; 3],
}

#[derive(Debug)]
struct Token {
    secret: Secret,
    expires_at: Timestamp,
    /// Whether a request with this token has failed, possibly for another reason.
    is_suspect: bool,
}

impl Installation {
    pub(crate) fn new(app: App, identifier: &str, transport: Transport) -> Self {
        Self { app, identifier: identifier.to_owned(), transport, tokens: Default::default() }
    }

    /// Marks the token for renewal at its next use.
    pub(crate) async fn suspect(&self, purpose: Purpose) {
        if let Some(token) = &mut *self.tokens[purpose as usize].lock().await {
            token.is_suspect = true;
        }
    }

    pub(crate) async fn token(&self, purpose: Purpose) -> Result<Secret, Error> {
        let mut current = self.tokens[purpose as usize].lock().await;
        let now = Timestamp::now();
        match current.as_ref().filter(|token| now < token.expires_at) {
            Some(token) if !token.is_suspect && now + MARGIN < token.expires_at => Ok(token.secret.clone()),
            old => match (self.create(purpose).await, old) {
                (Ok(new), _) => Ok(current.insert(new).secret.clone()),
                // The old token lasts through a short outage.
                (Err(error), Some(old)) if !(old.is_suspect && error.is_permanent()) => {
                    Ok(old.secret.clone())
                }
                (Err(error), _) => Err(error),
            },
        }
    }

    async fn create(&self, purpose: Purpose) -> Result<Token, Error> {
        #[derive(Deserialize)]
        struct Found {
            id: u64,
        }
        #[derive(Deserialize)]
        struct Created {
            token: String,
            expires_at: Timestamp,
        }
        let jwt = self.app.jwt(Timestamp::now().as_second());
        let jwt =
            jwt.ok_or_else(|| Error::Unreachable("cannot sign with the app's private key".to_owned()))?;
        let found = self
            .transport
            .send(Request::Get, &format!("repos/{}/installation", self.identifier), &jwt)
            .await?;
        let mut body = match purpose {
            Purpose::Api => json!({ "permissions": { "pull_requests": "write", "statuses": "write" } }),
            Purpose::Git | Purpose::Submodules => json!({ "permissions": { "contents": "read" } }),
        };
        match found.moved_to.as_deref().and_then(repository_id) {
            _ if purpose == Purpose::Submodules => {}
            Some(renamed) => body["repository_ids"] = json!([renamed]),
            None => body["repositories"] = json!([self.identifier.rsplit('/').next()]),
        }
        let path = format!("app/installations/{}/access_tokens", found.json::<Found>()?.id);
        let Created { token, expires_at } =
            self.transport.send(Request::Write(&Method::POST, &body), &path, &jwt).await?.json()?;
        let secret = Secret::new(&token).ok_or_else(|| Error::Unexpected("an empty token".to_owned()))?;
        Ok(Token { secret, expires_at, is_suspect: false })
    }
}

fn repository_id(path: &str) -> Option<u64> {
    path.strip_prefix("repositories/")?.split('/').next()?.parse().ok()
}
