//! The web UI's shared state, and its interface to single sign-on.

use std::sync::Arc;

use client::{Client, ClientError};
use futures::future::BoxFuture;
use jiff::Timestamp;

use crate::answers::Answers;
use crate::codes::Codes;

/// The web UI's shared state. Cloning is cheap.
#[derive(Clone)]
pub struct Site(Arc<Inner>);

/// The settings of an OpenID Connect identity provider.
#[derive(Clone)]
pub struct Provider {
    /// The issuer URL.
    pub issuer: String,
    /// The OAuth client ID.
    pub client_id: String,
    /// The OAuth client secret.
    pub client_secret: Option<String>,
    /// Whether to accept an email address without an `email_verified` claim.
    pub trust_email: bool,
    /// Requested in addition to `openid` and `email`.
    pub scopes: Vec<String>,
    /// The claim with the user's groups; `None` if no team has any.
    pub groups_claim: Option<String>,
    /// Audiences that an ID token may have in addition to the client ID.
    pub extra_audiences: Vec<String>,
}

/// An identity authenticated by the provider.
pub struct Account {
    /// The provider's issuer URL.
    pub issuer: String,
    /// The provider's permanent identifier of the account.
    pub subject: String,
    /// The verified email address.
    pub email: String,
    /// The user's groups at the provider.
    pub groups: Vec<String>,
}

/// Maps single sign-on identities to users.
pub trait Accounts: Send + Sync {
    /// Returns the configured identity provider, if any.
    fn provider(&self) -> Option<Provider>;

    /// Stores the account's groups and creates a session token, both expiring at `until`. Errors are only logged.
    fn sign_in(
        &self,
        account: Account,
        until: Timestamp,
    ) -> BoxFuture<'static, Result<Result<SessionToken, NoUser>, String>>;
}

/// Why an account has no user.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NoUser {
    /// No user has its email address.
    Unknown,
    /// The user with its email address was created for another issuer or subject.
    OfAnotherAccount,
    /// Its user is suspended.
    Suspended,
}

/// A browser session's API token.
pub struct SessionToken {
    /// The token's ID, used to revoke it.
    pub id: String,
    /// The bearer token.
    pub secret: String,
}

struct Inner {
    accounts: Arc<dyn Accounts>,
    #[cfg(feature = "oidc")]
    discovery_cache: crate::discovery_cache::DiscoveryCache,
    /// The in-process API client, without a user's token.
    client: Client,
    /// The tokens behind outstanding sign-in links.
    sign_in_links: Codes<String>,
    consents: Codes<Consent>,
    answers: Answers,
}

/// A user's approval of a `terraform login` request.
pub(crate) struct Consent {
    /// A client authenticated as the user.
    pub(crate) client: Client,
    /// The user's ID.
    pub(crate) user: String,
    /// The PKCE code challenge.
    pub(crate) challenge: String,
    /// The URI that received the authorization code.
    pub(crate) redirect_uri: String,
}

impl Site {
    /// Creates the state from an in-process client ([`Client::in_process`]), whose token is not used.
    pub fn new(client: Client, accounts: Arc<dyn Accounts>) -> Self {
        Self(Arc::new(Inner {
            accounts,
            #[cfg(feature = "oidc")]
            discovery_cache: crate::discovery_cache::DiscoveryCache::default(),
            client,
            sign_in_links: Codes::new(),
            consents: Codes::new(),
            answers: Answers::default(),
        }))
    }

    /// The identity provider, if single sign-on is configured and compiled in.
    pub(crate) fn provider(&self) -> Option<Provider> {
        self.0.accounts.provider().filter(|_| cfg!(feature = "oidc"))
    }

    #[cfg(feature = "oidc")]
    pub(crate) fn accounts(&self) -> &dyn Accounts {
        &*self.0.accounts
    }

    #[cfg(feature = "oidc")]
    pub(crate) fn discovery_cache(&self) -> &crate::discovery_cache::DiscoveryCache {
        &self.0.discovery_cache
    }

    /// Returns the absolute URL of `path`.
    #[cfg(feature = "oidc")]
    pub(crate) fn address(&self, path: &str) -> String {
        format!("{}{path}", self.0.client.address())
    }

    /// Returns a client authenticated with `token`.
    pub(crate) fn client(&self, token: &str) -> Result<Client, ClientError> {
        self.0.client.with_token(token)
    }

    /// Whether the public URL uses HTTPS.
    pub(crate) fn is_https(&self) -> bool {
        self.0.client.address().scheme() == "https"
    }

    /// Whether the public URL has a loopback host.
    pub(crate) fn is_on_loopback(&self) -> bool {
        match self.0.client.address().host() {
            Some(url::Host::Domain(name)) => name == "localhost",
            Some(url::Host::Ipv4(address)) => address.is_loopback(),
            Some(url::Host::Ipv6(address)) => address.is_loopback(),
            None => false,
        }
    }

    /// Creates a single-use URL that signs in as the owner of `token`.
    ///
    /// # Errors
    /// The system's random number generator failed.
    pub fn create_sign_in_link(&self, token: String) -> Result<String, getrandom::Error> {
        let code = self.0.sign_in_links.issue(token, Timestamp::now())?;
        Ok(format!("{}app/sign-in/{code}", self.0.client.address()))
    }

    /// Consumes a sign-in link's code, and returns its token.
    pub(crate) fn redeem_sign_in_link(&self, code: &str) -> Option<String> {
        self.0.sign_in_links.redeem(code, Timestamp::now())
    }

    pub(crate) fn answers(&self) -> &Answers {
        &self.0.answers
    }

    pub(crate) fn consents(&self) -> &Codes<Consent> {
        &self.0.consents
    }
}
