//! Browser sessions. Signing in creates a dedicated API token, which is stored in a cookie.

use std::time::Duration;

use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderValue, Method, StatusCode, header};
use axum::response::{IntoResponse, Redirect, Response};
use client::{Client, ClientError};
use jiff::Timestamp;
use serde::Deserialize;
use wire::{NewToken, RejectedReload};

use crate::Site;
use crate::outcome::{ENDED, Outcome};
use crate::problem::{Problem, Result};
use crate::redirects::{outcome_in, page_of_form, with_outcome};

const COOKIE: &str = "signalbox";
/// The lifetime of a session.
pub(crate) const SESSION_TTL: Duration = Duration::from_secs(30 * 24 * 3600);

/// An extractor for the signed-in user. It redirects anonymous requests to the sign-in page.
pub(crate) struct CurrentUser {
    pub(crate) client: Client,
    pub(crate) name: String,
    /// The user's ID.
    pub(crate) id: String,
    /// Whether the user is an owner of the config file's organization.
    pub(crate) is_owner: bool,
    /// Whether the user is an owner or an auditor.
    pub(crate) may_audit: bool,
    /// The last rejected config reload, which only owners can see.
    pub(crate) rejected_reload: Option<RejectedReload>,
    /// The blocks with `discover` that have a problem. Only owners get them.
    pub(crate) discovery: Vec<wire::DiscoveryStatus>,
    /// The freezes that stop applies now.
    pub(crate) freezes: Vec<wire::Freeze>,
    /// What has come of the form that led to this page.
    pub(crate) outcome: Outcome,
    session: Session,
}

/// The session cookie's contents: a token, and its ID for revocation.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Session {
    id: String,
    token: String,
}

/// Returns the value of the cookie `name`.
pub(crate) fn cookie<'h>(headers: &'h HeaderMap, name: &str) -> Option<&'h str> {
    let cookies = headers.get_all(header::COOKIE).into_iter().filter_map(|cookies| cookies.to_str().ok());
    let mut pairs =
        cookies.flat_map(|cookies| cookies.split(';')).filter_map(|cookie| cookie.trim().split_once('='));
    pairs.find_map(|(known, value)| (known == name).then_some(value))
}

/// The value of the session cookie; empty without one.
pub(crate) fn cookie_of_session(headers: &HeaderMap) -> &str {
    cookie(headers, COOKIE).unwrap_or_default()
}

impl Session {
    fn of(headers: &HeaderMap) -> Option<Self> {
        let (id, token) = cookie(headers, COOKIE)?.split_once(':')?;
        Some(Self { id: id.to_owned(), token: token.to_owned() })
    }
}

/// A redirect to the sign-in page, with the path to return to.
pub(crate) struct SignIn(String);

impl IntoResponse for SignIn {
    fn into_response(self) -> Response {
        let next: String = url::form_urlencoded::byte_serialize(self.0.as_bytes()).collect();
        Redirect::to(&format!("/app/sign-in?next={next}")).into_response()
    }
}

impl FromRequestParts<Site> for CurrentUser {
    type Rejection = Response;

    async fn from_request_parts(parts: &mut Parts, site: &Site) -> std::result::Result<Self, Response> {
        let here = match parts.method {
            Method::POST => with_outcome(&page_of_form(&parts.headers, &parts.uri), ENDED),
            _ => parts.uri.path_and_query().map(ToString::to_string).unwrap_or_default(),
        };
        let sign_in = || SignIn(here).into_response();
        let Some(session) = Session::of(&parts.headers) else { return Err(sign_in()) };
        let Ok(client) = site.client(&session.token) else { return Err(sign_in()) };
        match client.account().await {
            Ok(account) => {
                let name = account.attributes.username.clone();
                let status = client.config_status().await.ok();
                let is_owner = status.is_some();
                let mut discovery =
                    if is_owner { client.discovery_status().await.unwrap_or_default() } else { Vec::new() };
                discovery.retain(|block| block.problem().is_some());
                let rejected_reload = status.and_then(|status| status.rejected_reload);
                let mut freezes = client.freezes().await.unwrap_or_default();
                freezes.retain(|freeze| freeze.is_active);
                let outcome = outcome_in(&parts.uri).and_then(|id| match id.as_str() {
                    ENDED => Some(Outcome::of_ended_session()),
                    id => site.answers().outcome(id, cookie_of_session(&parts.headers), Timestamp::now()),
                });
                Ok(Self {
                    outcome: outcome.unwrap_or_default(),
                    client,
                    name,
                    may_audit: account.attributes.permissions.get("can-read-audit-log") == Some(&true),
                    id: account.id,
                    is_owner,
                    rejected_reload,
                    discovery,
                    freezes,
                    session,
                })
            }
            Err(ClientError::Unauthorized { .. }) => Err(sign_in()),
            Err(error) => Err(Problem::from(error).into_response()),
        }
    }
}

#[derive(Deserialize)]
pub(crate) struct Next {
    #[serde(default)]
    pub(crate) next: String,
}

pub(crate) async fn sign_out(user: CurrentUser) -> Result<Response> {
    match user.client.delete_token(&user.session.id).await {
        // The token may already be deleted.
        Ok(()) | Err(ClientError::NotFound(_)) => {}
        Err(error) => return Err(error.into()),
    }
    let gone = format!("{COOKIE}=; Path=/; Max-Age=0");
    Ok(([(header::SET_COOKIE, gone)], Redirect::to("/app/sign-in")).into_response())
}

pub(crate) type SetCookie = [(header::HeaderName, HeaderValue); 1];

/// Why a token cannot begin a session.
#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Rejection {
    Invalid,
    Shared,
}

impl Rejection {
    /// Its name in a query.
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Invalid => "invalid",
            Self::Shared => "shared",
        }
    }

    pub(crate) const fn words(self) -> &'static str {
        match self {
            Self::Invalid => "This token is not valid.",
            Self::Shared => "This is not a user token. Sign in with your own token.",
        }
    }
}

/// Exchanges a user token for a session cookie.
pub(crate) async fn begin(site: &Site, token: &str) -> Result<std::result::Result<SetCookie, Rejection>> {
    let client = match site.client(token) {
        Ok(client) => client,
        Err(_) => return Ok(Err(Rejection::Invalid)),
    };
    let account = match client.account().await {
        Ok(account) => account,
        Err(ClientError::Unauthorized { .. }) => return Ok(Err(Rejection::Invalid)),
        Err(error) => return Err(error.into()),
    };
    let expired_at = Timestamp::now().checked_add(SESSION_TTL).ok();
    let new = NewToken { description: Some(wire::SESSION_DESCRIPTION.to_owned()), expired_at };
    let created = match client.create_token(&account.id, new).await {
        Ok(created) => created,
        // A team, organization or run token.
        Err(ClientError::NotFound(_)) => {
            return Ok(Err(Rejection::Shared));
        }
        Err(error) => return Err(error.into()),
    };
    let secret = created.attributes.token.unwrap_or_default();
    Ok(Ok(set_cookie(site, &created.id, &secret)?))
}

/// Builds the session's `Set-Cookie` header.
pub(crate) fn set_cookie(site: &Site, id: &str, secret: &str) -> Result<SetCookie> {
    let only_encrypted = if site.is_https() { "; Secure" } else { "" };
    let cookie = format!(
        "{COOKIE}={}:{secret}; Path=/; HttpOnly; SameSite=Lax; Max-Age={}{only_encrypted}",
        id,
        SESSION_TTL.as_secs(),
    );
    let mut cookie = HeaderValue::try_from(cookie).map_err(|_| {
        Problem::new(StatusCode::INTERNAL_SERVER_ERROR, "The session token cannot be stored in a cookie.")
    })?;
    cookie.set_sensitive(true);
    Ok([(header::SET_COOKIE, cookie)])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn session_is_parsed_from_cookie_header() {
        let of = |cookies: &'static str| {
            Session::of(&HeaderMap::from_iter([(header::COOKIE, HeaderValue::from_static(cookies))]))
        };
        let session = Session { id: "at-1".into(), token: "secret".into() };
        assert_eq!(of("a=b; signalbox=at-1:secret; c=d"), Some(session));
        assert_eq!(of("a=b; signalboxx=at-1:secret"), None);
        assert_eq!(of("signalbox=secret"), None);
    }
}
