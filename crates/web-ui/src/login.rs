//! `terraform login`: the OAuth authorization code flow with PKCE (RFC 6749, 4.1; RFC 7636).
//!
//! Terraform opens the consent page, the user approves, and the browser delivers a code to Terraform's local port. The
//! token is created only when Terraform exchanges that code, so the browser never sees it and an abandoned login leaves
//! none.

use askama::Template;
use axum::Json;
use axum::extract::{Form, Query, State};
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse as _, Redirect, Response};
use base64::Engine as _;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use jiff::Timestamp;
use serde::Deserialize;
use serde_json::json;
use sha2::{Digest as _, Sha256};
use url::form_urlencoded::Serializer;
use wire::{LOGIN, NewToken};

use crate::layout::page;
use crate::problem::{Problem, Result};
use crate::session::CurrentUser;
use crate::site::Consent;
use crate::{Site, assets, guard};

/// The query parameters of the authorization request.
#[derive(Deserialize, Default)]
#[serde(default)]
pub(crate) struct AuthorizationRequest {
    client_id: String,
    response_type: String,
    redirect_uri: String,
    state: String,
    code_challenge: String,
    code_challenge_method: String,
}

impl AuthorizationRequest {
    /// Validates the request. The redirect URI must be one of Terraform's localhost ports.
    fn checked(self) -> Result<Self> {
        let [first, last] = LOGIN.ports;
        let is_terraform = self.client_id == LOGIN.client
            && self.response_type == "code"
            && (first..=last).any(|port| self.redirect_uri == format!("http://localhost:{port}/login"))
            && self.code_challenge_method == "S256"
            && self.code_challenge.len() == challenge_of("").len();
        let words =
            "This is not a valid terraform login URL. Run the command again, and open the complete URL.";
        is_terraform.then_some(self).ok_or_else(|| Problem::new(StatusCode::BAD_REQUEST, words))
    }
}

fn challenge_of(verifier: &str) -> String {
    BASE64_URL_SAFE_NO_PAD.encode(Sha256::digest(verifier))
}

#[derive(Template)]
#[template(path = "login.html")]
struct LoginPage {
    user: String,
}

pub(crate) async fn consent_page(
    user: CurrentUser,
    Query(asked): Query<AuthorizationRequest>,
) -> Result<Response> {
    let policy = guard::policy_with_form_to(&asked.checked()?.redirect_uri);
    Ok(([(header::CONTENT_SECURITY_POLICY, policy)], page(&LoginPage { user: user.name })?).into_response())
}

pub(crate) async fn approve(
    State(site): State<Site>,
    user: CurrentUser,
    Query(asked): Query<AuthorizationRequest>,
) -> Result<Redirect> {
    let AuthorizationRequest { redirect_uri: back, state, code_challenge: challenge, .. } =
        asked.checked()?;
    let consent = Consent { client: user.client, user: user.id, challenge, redirect_uri: back.clone() };
    let code = site.consents().issue(consent, Timestamp::now())?;
    let query = Serializer::new(String::new()).extend_pairs([("code", code), ("state", state)]).finish();
    Ok(Redirect::to(&format!("{back}?{query}")))
}

/// The form body of the token request.
#[derive(Deserialize, Default)]
#[serde(default)]
pub(crate) struct TokenRequest {
    grant_type: String,
    code: String,
    code_verifier: String,
    redirect_uri: String,
}

pub(crate) async fn exchange(State(site): State<Site>, Form(brought): Form<TokenRequest>) -> Response {
    let refused = |error: &str, why: &str| {
        (StatusCode::BAD_REQUEST, Json(json!({ "error": error, "error_description": why }))).into_response()
    };
    if brought.grant_type != "authorization_code" {
        return refused("unsupported_grant_type", "only authorization_code is supported");
    }
    let consent = site.consents().redeem(&brought.code, Timestamp::now()).filter(|consent| {
        consent.challenge == challenge_of(&brought.code_verifier)
            && consent.redirect_uri == brought.redirect_uri
    });
    let Some(Consent { client, user, .. }) = consent else {
        return refused(
            "invalid_grant",
            "the code is used, expired, or from another login; run terraform login again",
        );
    };
    let new = NewToken { description: Some("terraform login".to_owned()), expired_at: None };
    match client.create_token(&user, new).await {
        Ok(created) => {
            Json(json!({ "access_token": created.attributes.token, "token_type": "bearer" })).into_response()
        }
        Err(error) => refused("invalid_grant", &error.to_string()),
    }
}
