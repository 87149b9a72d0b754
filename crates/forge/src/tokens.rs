//! Installation tokens of a GitHub App, each limited to one repository and one purpose.

use jiff::{SignedDuration, Timestamp};
use reqwest::Method;
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::sync::Mutex;
use vcs::{App, Secret};

use crate::error::Error;
use crate::transport::Transport;

/// A token is replaced this long before it expires.
const MARGIN: SignedDuration = SignedDuration::from_mins(15);

/// The current token for one set of permissions.
#[derive(Debug)]
pub(crate) struct InstallationToken {
    permissions: Value,
    current: Mutex<Option<(Secret, Timestamp)>>,
}

impl InstallationToken {
    pub(crate) fn for_git() -> Self {
        Self { permissions: json!({ "contents": "read" }), current: Mutex::default() }
    }

    pub(crate) fn for_api() -> Self {
        Self {
            permissions: json!({ "pull_requests": "write", "statuses": "write" }),
            current: Mutex::default(),
        }
    }

    pub(crate) async fn forget(&self) {
        *self.current.lock().await = None;
    }

    pub(crate) async fn get(
        &self,
        transport: &Transport,
        app: &App,
        identifier: &str,
    ) -> Result<Secret, Error> {
        let mut current = self.current.lock().await;
        let now = Timestamp::now();
        match &*current {
            Some((token, expires_at)) if now + MARGIN < *expires_at => Ok(token.clone()),
            old => match (self.create(transport, app, identifier).await, old) {
                (Ok(new), _) => Ok(current.insert(new).0.clone()),
                // The old token lasts through a short outage.
                (Err(_), Some((token, expires_at))) if now < *expires_at => Ok(token.clone()),
                (Err(error), _) => Err(error),
            },
        }
    }

    async fn create(
        &self,
        transport: &Transport,
        app: &App,
        identifier: &str,
    ) -> Result<(Secret, Timestamp), Error> {
        #[derive(Deserialize)]
        struct Installation {
            id: u64,
        }
        #[derive(Deserialize)]
        struct Created {
            token: String,
            expires_at: Timestamp,
        }
        let jwt = app.jwt(Timestamp::now().as_second());
        let jwt =
            jwt.ok_or_else(|| Error::Unreachable("cannot sign with the app's private key".to_owned()))?;
        let found =
            transport.send(&Method::GET, &format!("repos/{identifier}/installation"), &jwt, None).await?;
        let path = format!("app/installations/{}/access_tokens", found.json::<Installation>()?.id);
        let body =
            json!({ "repositories": [identifier.rsplit('/').next()], "permissions": self.permissions });
        let Created { token, expires_at } =
            transport.send(&Method::POST, &path, &jwt, Some(&body)).await?.json()?;
        Ok((Secret::new(&token).ok_or_else(|| Error::Unexpected("an empty token".to_owned()))?, expires_at))
    }
}
