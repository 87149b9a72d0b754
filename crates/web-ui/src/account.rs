//! Single sign-on with OpenID Connect, using the authorization code flow with PKCE.

use std::time::Duration;

use axum::extract::{Query, State};
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{AppendHeaders, IntoResponse as _, Redirect, Response};
use base64::Engine as _;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use futures::future::{BoxFuture, FutureExt as _};
use jiff::Timestamp;
use openidconnect::core::{CoreAuthenticationFlow, CoreClient, CoreGenderClaim, CoreProviderMetadata};
use openidconnect::{
    AccessToken, AdditionalClaims, AsyncHttpClient, AuthorizationCode, ClientId, ClientSecret, CsrfToken,
    EndpointMaybeSet, EndpointNotSet, EndpointSet, HttpRequest, HttpResponse, IssuerUrl, Nonce,
    OAuth2TokenResponse as _, PkceCodeChallenge, PkceCodeVerifier, RedirectUrl, Scope, SubjectIdentifier,
    TokenResponse as _, UserInfoClaims,
};
use serde::{Deserialize, Serialize};

use crate::claims::{Claims, omits_groups, verified_address};
use crate::problem::{Problem, Result};
use crate::redirects::safe_redirect;
use crate::session::{self, Next, SESSION_TTL};
use crate::{Account, NoUser, Provider, Site};

/// The cookie that binds a sign-in to the browser that started it, which prevents login CSRF.
const COOKIE: &str = "signalbox-account";
/// How long a user has to authenticate with the provider.
const SIGN_IN_TIMEOUT: Duration = Duration::from_secs(600);
/// The timeout for each request to the provider.
const TIMEOUT: Duration = Duration::from_secs(15);

/// The state of a pending sign-in. It lives in a cookie, so anonymous requests use no server memory.
#[derive(Serialize, Deserialize)]
struct PendingSignIn {
    state: String,
    nonce: Nonce,
    verifier: PkceCodeVerifier,
    next: String,
}

impl PendingSignIn {
    fn to_cookie(&self) -> String {
        BASE64_URL_SAFE_NO_PAD.encode(serde_json::to_vec(self).unwrap_or_default())
    }

    /// Reads the pending sign-in from the cookie, if its `state` matches.
    fn of(headers: &HeaderMap, state: &str) -> Option<Self> {
        let bytes = BASE64_URL_SAFE_NO_PAD.decode(session::cookie(headers, COOKIE)?).ok()?;
        let out: Self = serde_json::from_slice(&bytes).ok()?;
        (!state.is_empty() && out.state == state).then_some(out)
    }
}

/// Builds the `Set-Cookie` value, with a lifetime of `time`.
fn cookie(site: &Site, value: &str, time: Duration) -> String {
    let only_encrypted = if site.is_https() { "; Secure" } else { "" };
    let time = time.as_secs();
    format!("{COOKIE}={value}; Path=/app/account; HttpOnly; SameSite=Lax; Max-Age={time}{only_encrypted}")
}

type Oidc = CoreClient<
    EndpointSet,
    EndpointNotSet,
    EndpointNotSet,
    EndpointNotSet,
    EndpointMaybeSet,
    EndpointMaybeSet,
>;

/// Logs a provider error, and returns a generic message for the user.
fn failed(error: &(dyn std::error::Error + 'static)) -> Problem {
    tracing::warn!(error = text::innermost(error), "single sign-on failed");
    let words = "The identity provider sent an unexpected response. See the daemon's log.";
    Problem::new(StatusCode::BAD_GATEWAY, words)
}

/// The HTTP client for the provider. It follows no redirects, to prevent SSRF.
struct Http(reqwest::Client);

impl Http {
    fn new() -> Result<Self> {
        let client = http_client::build(|builder| {
            builder.redirect(reqwest::redirect::Policy::none()).timeout(TIMEOUT)
        });
        client.map(Self).map_err(|error| failed(&error))
    }
}

impl<'c> AsyncHttpClient<'c> for Http {
    type Error = reqwest::Error;
    type Future = BoxFuture<'c, std::result::Result<HttpResponse, reqwest::Error>>;

    fn call(&'c self, request: HttpRequest) -> Self::Future {
        async move {
            let answer = self.0.execute(request.try_into()?).await?;
            let mut response = HttpResponse::new(Vec::new());
            *response.status_mut() = answer.status();
            *response.headers_mut() = answer.headers().clone();
            *response.body_mut() = answer.bytes().await?.to_vec();
            Ok(response)
        }
        .boxed()
    }
}

/// Builds an OIDC client from the provider's discovery document, which may be cached.
async fn discover(site: &Site, provider: Provider) -> Result<Oidc> {
    let http = Http::new()?;
    let issuer = IssuerUrl::new(provider.issuer).map_err(|error| failed(&error))?;
    let metadata = match site.discovery_cache().get(&issuer) {
        Some(metadata) => metadata,
        None => {
            let asked = CoreProviderMetadata::discover_async(issuer, &http).await;
            asked
                .inspect(|metadata| site.discovery_cache().insert(metadata))
                .map_err(|error| failed(&error))?
        }
    };
    let back = RedirectUrl::new(site.address("app/account/back")).map_err(|error| failed(&error))?;
    let secret = provider.client_secret.map(ClientSecret::new);
    let client = CoreClient::from_provider_metadata(metadata, ClientId::new(provider.client_id), secret);
    Ok(client.set_redirect_uri(back))
}

fn provider(site: &Site) -> Result<Provider> {
    site.provider().ok_or_else(|| Problem::not_found("Single sign-on is not configured."))
}

/// Redirects the browser to the provider.
pub(crate) async fn begin(State(site): State<Site>, Query(Next { next }): Query<Next>) -> Result<Response> {
    let provider = provider(&site)?;
    let client = discover(&site, provider.clone()).await?;
    let (challenge, verifier) = PkceCodeChallenge::new_random_sha256();
    let request = client.authorize_url(
        CoreAuthenticationFlow::AuthorizationCode,
        CsrfToken::new_random,
        Nonce::new_random,
    );
    let scopes = std::iter::once("email".to_owned()).chain(provider.scopes);
    let request = request.add_scopes(scopes.map(Scope::new)).set_pkce_challenge(challenge);
    let (to, state, nonce) = request.url();
    let out = PendingSignIn { state: state.into_secret(), nonce, verifier, next };
    let cookie = cookie(&site, &out.to_cookie(), SIGN_IN_TIMEOUT);
    Ok(([(header::SET_COOKIE, cookie)], Redirect::to(to.as_str())).into_response())
}

/// The query parameters of the provider's callback.
#[derive(Deserialize)]
pub(crate) struct CallbackQuery {
    #[serde(default)]
    code: String,
    #[serde(default)]
    state: String,
    /// The OAuth error code, if authorization failed.
    error: Option<String>,
}

/// Handles the provider's callback, and starts a session.
pub(crate) async fn callback(
    State(site): State<Site>,
    Query(back): Query<CallbackQuery>,
    headers: HeaderMap,
) -> Result<Response> {
    let late = "The sign-in expired, or started in another browser. Sign in again.";
    let out = PendingSignIn::of(&headers, &back.state)
        .ok_or_else(|| Problem::new(StatusCode::BAD_REQUEST, late))?;
    if let Some(error) = back.error {
        let words = format!("The identity provider refused the sign-in: {}.", text::terminal::line(&error));
        return Err(Problem::new(StatusCode::FORBIDDEN, words));
    }
    let provider = provider(&site)?;
    let client = discover(&site, provider.clone()).await?;
    let Claims { subject, email, email_verified, groups } =
        Box::pin(claims(&client, &provider, back.code, out.verifier, &out.nonce)).await?;
    let address = verified_address(email, email_verified, provider.trust_email)
        .map_err(|words| Problem::new(StatusCode::FORBIDDEN, words))?;
    if groups.is_none() {
        tracing::warn!(claim = provider.groups_claim, "a sign-in has no groups; check `groups_claim`");
    }
    let until = Timestamp::now().checked_add(SESSION_TTL).unwrap_or(Timestamp::MAX);
    let account = Account {
        issuer: provider.issuer,
        subject,
        email: address.clone(),
        groups: groups.unwrap_or_default(),
    };
    let token = site.accounts().sign_in(account, until).await.map_err(|error| {
        tracing::error!(%error, "cannot store a sign-in");
        Problem::new(StatusCode::SERVICE_UNAVAILABLE, "The sign-in could not be stored. Try again.")
    })?;
    let token = token.map_err(|why| Problem::new(StatusCode::FORBIDDEN, explain(why, &address)))?;
    let signed_in = session::set_cookie(&site, &token.id, &token.secret)?;
    let over = AppendHeaders([(header::SET_COOKIE, cookie(&site, "", Duration::ZERO))]);
    Ok((signed_in, over, Redirect::to(safe_redirect(&out.next))).into_response())
}

fn explain(why: NoUser, address: &str) -> String {
    let address = text::terminal::line(address);
    match why {
        NoUser::Unknown => format!(
            "No user has the email address {address}. Ask an operator to add it to your user block in the config file."
        ),
        NoUser::Suspended => {
            format!("The user of {address} is suspended. Ask an owner to resume it.")
        }
        NoUser::OfAnotherAccount => format!(
            "The user {address} is linked to another account of the identity provider: the issuer or the subject (sub) has \
             changed, as it does with a new app registration. If that user is you, ask an owner to unlink it, then sign in \
             again. The command is: signalbox api /api/signalbox/v1/users/actions/unlink -f name={}",
            text::shell_word(&address)
        ),
    }
}

/// Exchanges the code, and returns the verified claims.
async fn claims(
    client: &Oidc,
    provider: &Provider,
    code: String,
    verifier: PkceCodeVerifier,
    nonce: &Nonce,
) -> Result<Claims> {
    let http = Http::new()?;
    let request = client.exchange_code(AuthorizationCode::new(code)).map_err(|error| failed(&error))?;
    let answer =
        request.set_pkce_verifier(verifier).request_async(&http).await.map_err(|error| failed(&error))?;
    let missing = std::io::Error::other("it gave no ID token");
    let id_token = answer.id_token().ok_or_else(|| failed(&missing))?;
    let verifier = client
        .id_token_verifier()
        .set_other_audience_verifier_fn(|other| provider.extra_audiences.contains(other));
    let verified = id_token.claims(&verifier, nonce).map_err(|error| failed(&error))?;
    if verified.authorized_party().is_some_and(|party| **party != provider.client_id) {
        return Err(failed(&std::io::Error::other("its ID token was issued to another client")));
    }
    // The verified claims lack those that are not standard.
    let payload =
        id_token.to_string().split('.').nth(1).and_then(|part| BASE64_URL_SAFE_NO_PAD.decode(part).ok());
    let payload = serde_json::from_slice(&payload.unwrap_or_default()).map_err(|error| failed(&error))?;
    let groups_claim = provider.groups_claim.as_deref();
    let claims = Claims::read(&payload, groups_claim);
    // A sign-in without its groups would remove the user from every mapped team.
    if claims.groups.is_none() && groups_claim.is_some_and(|name| omits_groups(&payload, name)) {
        let words = "The identity provider left out your groups, because there are too many. Ask an operator to send \
                     only the groups that are assigned to this application.";
        return Err(Problem::new(StatusCode::FORBIDDEN, words));
    }
    let needs_userinfo =
        claims.email.is_none() || claims.groups.is_none() && client.user_info_url().is_some();
    if claims.is_complete() {
        return Ok(claims);
    }
    match userinfo(client, &http, answer.access_token(), verified.subject()).await {
        Ok(userinfo) => Ok(claims.with_userinfo(Claims::read(&userinfo, groups_claim))),
        Err(error) if needs_userinfo => Err(failed(&*error)),
        Err(error) => {
            tracing::warn!(error = text::innermost(&*error), "cannot read userinfo; using only the ID token");
            Ok(claims)
        }
    }
}

#[derive(Debug, Serialize, Deserialize)]
struct OtherClaims {
    #[serde(flatten)]
    claims: serde_json::Map<String, serde_json::Value>,
}

impl AdditionalClaims for OtherClaims {}

async fn userinfo(
    client: &Oidc,
    http: &Http,
    token: &AccessToken,
    subject: &SubjectIdentifier,
) -> std::result::Result<serde_json::Value, Box<dyn std::error::Error + Send + Sync>> {
    let request = client.user_info(token.clone(), Some(subject.clone()))?;
    let claims: UserInfoClaims<OtherClaims, CoreGenderClaim> = request.request_async(http).await?;
    Ok(serde_json::to_value(claims)?)
}
