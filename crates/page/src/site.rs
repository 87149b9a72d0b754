use std::sync::Arc;

use client::{Client, ClientError};
use futures::future::BoxFuture;
use jiff::Timestamp;

use crate::codes::Codes;

/// What all pages work with. Clones are cheap and share everything.
#[derive(Clone)]
pub struct Site(Arc<Inner>);

/// Who keeps accounts of people, and speaks OpenID Connect.
#[derive(Clone)]
pub struct Provider {
    /// As it calls itself.
    pub issuer: String,
    /// What it calls this site.
    pub client_id: String,
    /// With what the site shows that it is the one.
    pub client_secret: Option<String>,
    /// Whether an address is taken of which it does not say that it has verified it.
    pub trusts_addresses: bool,
    /// Requested in addition to `openid` and `email`.
    pub scopes: Vec<String>,
    /// The claim with the user's groups; `None` if no team has any.
    pub groups_claim: Option<String>,
    /// Audiences that an ID token may have in addition to the client ID.
    pub extra_audiences: Vec<String>,
}

/// A person whom a provider has authenticated.
pub struct Account {
    /// The provider.
    pub issuer: String,
    /// Their verified email address.
    pub address: String,
    /// Their groups there.
    pub groups: Vec<String>,
}

/// Accounts that people have elsewhere, and sign in with.
pub trait Accounts: Send + Sync {
    /// Who keeps them now; `None` if nobody does.
    fn provider(&self) -> Option<Provider>;

    /// Stores the account's groups and makes a token, both valid until then. `None` if no user has the address; the error is
    /// for the log.
    fn sign_in(
        &self,
        account: Account,
        until: Timestamp,
    ) -> BoxFuture<'static, Result<Option<MadeToken>, String>>;
}

/// A token for a browser.
pub struct MadeToken {
    /// By which never.
    pub id: String,
    /// What lets in.
    pub secret: String,
}

struct Inner {
    accounts: Arc<dyn Accounts>,
    #[cfg(feature = "oidc")]
    described: crate::account::Described,
    /// Of the daemon in this process, for nobody yet.
    client: Client,
    /// Tokens that a link signs in with.
    invited: Codes<String>,
    consents: Codes<Consent>,
}

/// That somebody lets a `terraform login` have a token of theirs.
pub(crate) struct Consent {
    /// Asks as they would.
    pub(crate) client: Client,
    /// The id of the user.
    pub(crate) user: String,
    /// The digest of a secret that only this terraform has.
    pub(crate) challenge: String,
    /// Where its code was sent.
    pub(crate) redirect_uri: String,
}

impl Site {
    /// Over a client of the daemon in this process ([`Client::within`]). Its token is not used.
    pub fn new(client: Client, accounts: Arc<dyn Accounts>) -> Self {
        Self(Arc::new(Inner {
            accounts,
            #[cfg(feature = "oidc")]
            described: crate::account::Described::default(),
            client,
            invited: Codes::new(),
            consents: Codes::new(),
        }))
    }

    /// Who keeps accounts with which people can sign in.
    pub(crate) fn provider(&self) -> Option<Provider> {
        self.0.accounts.provider().filter(|_| cfg!(feature = "oidc"))
    }

    #[cfg(feature = "oidc")]
    pub(crate) fn accounts(&self) -> &dyn Accounts {
        &*self.0.accounts
    }

    /// What is known of the provider.
    #[cfg(feature = "oidc")]
    pub(crate) fn described(&self) -> &crate::account::Described {
        &self.0.described
    }

    /// The absolute address of a page.
    #[cfg(feature = "oidc")]
    pub(crate) fn address(&self, path: &str) -> String {
        format!("{}{path}", self.0.client.address())
    }

    /// The client of whoever has this token.
    pub(crate) fn client(&self, token: &str) -> Result<Client, ClientError> {
        self.0.client.with_token(token)
    }

    /// Whether people come by HTTPS, as far as is known.
    pub(crate) fn is_encrypted(&self) -> bool {
        self.0.client.address().scheme() == "https"
    }

    /// The host that people use, if it is this very machine.
    pub(crate) fn is_on_loopback(&self) -> bool {
        match self.0.client.address().host() {
            Some(url::Host::Domain(name)) => name == "localhost",
            Some(url::Host::Ipv4(address)) => address.is_loopback(),
            Some(url::Host::Ipv6(address)) => address.is_loopback(),
            None => false,
        }
    }

    /// The address of a page that signs in whoever opens it first, with this token.
    ///
    /// # Errors
    /// The system's random number generator failed.
    pub fn invite(&self, token: String) -> Result<String, getrandom::Error> {
        let code = self.0.invited.give(token, Timestamp::now())?;
        Ok(format!("{}app/sign-in/{code}", self.0.client.address()))
    }

    /// The token behind a code, which is good for nobody else from now on.
    pub(crate) fn take_invited(&self, code: &str) -> Option<String> {
        self.0.invited.take(code, Timestamp::now())
    }

    pub(crate) fn consents(&self) -> &Codes<Consent> {
        &self.0.consents
    }
}
