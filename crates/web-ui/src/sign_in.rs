//! Sign-in with a token or a single-use link.

use askama::Template;
use axum::extract::{Form, Path, Query, State};
use axum::http::{HeaderMap, header};
use axum::response::{Html, IntoResponse as _, Redirect, Response};
use serde::Deserialize;

use crate::layout::page;
use crate::parts::query;
use crate::problem::{Problem, Result};
use crate::redirects::safe_redirect;
use crate::session::{Next, Rejection, begin};
use crate::{Site, assets};

#[derive(Template)]
#[template(path = "sign_in.html")]
struct SignInPage {
    next: String,
    /// The error from the last attempt.
    refused: Option<&'static str>,
    /// Whether single sign-on is available.
    has_accounts: bool,
}

#[derive(Deserialize)]
pub(crate) struct SignInQuery {
    #[serde(default)]
    next: String,
    refused: Option<Rejection>,
}

pub(crate) async fn form(State(site): State<Site>, Query(query): Query<SignInQuery>) -> Result<Html<String>> {
    page(&SignInPage {
        next: safe_redirect(&query.next).to_owned(),
        refused: query.refused.map(Rejection::words),
        has_accounts: site.provider().is_some(),
    })
}

#[derive(Deserialize)]
pub(crate) struct SignInForm {
    #[serde(default)]
    token: String,
    #[serde(default)]
    next: String,
}

pub(crate) async fn submit(State(site): State<Site>, Form(given): Form<SignInForm>) -> Result<Response> {
    let next = safe_redirect(&given.next).to_owned();
    match begin(&site, given.token.trim()).await? {
        Ok(cookie) => Ok((cookie, Redirect::to(&next)).into_response()),
        Err(refused) => {
            let again = query([("next", &*next), ("refused", refused.name())]);
            Ok(Redirect::to(&format!("/app/sign-in?{again}")).into_response())
        }
    }
}

/// Creates a single-use sign-in link for a bearer token, so that the user need not paste it into a browser.
pub(crate) async fn link(State(site): State<Site>, headers: HeaderMap) -> Result<String> {
    let given = headers.get(header::AUTHORIZATION).and_then(|given| given.to_str().ok());
    let token = given.and_then(|given| given.strip_prefix("Bearer ")).unwrap_or_default();
    site.client(token)?.account().await?;
    Ok(site.create_sign_in_link(token.to_owned())?)
}

/// Redeems a sign-in link, and starts a session.
pub(crate) async fn sign_in_with_link(
    State(site): State<Site>,
    Path(code): Path<String>,
    Query(Next { next }): Query<Next>,
) -> Result<Response> {
    let used = "This link was already used, or is more than ten minutes old.";
    let token = site.redeem_sign_in_link(&code).ok_or_else(|| Problem::not_found(used))?;
    match begin(&site, &token).await? {
        Ok(cookie) => Ok((cookie, Redirect::to(safe_redirect(&next))).into_response()),
        Err(refused) => Err(Problem::not_found(refused.words())),
    }
}
