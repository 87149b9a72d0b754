//! The signed-in user's API tokens, and the table that lists anyone's.

use askama::Template;
use axum::extract::{Form, Path, Query};
use axum::response::{Html, Redirect};
use client::ClientError;
use serde::Deserialize;
use wire::{NewToken, TokenRevocation, TokenStatus};

use crate::frame::{Layout, frame_of, page};
use crate::parts::query;
use crate::problem::Result;
use crate::session::{CurrentUser, safe_redirect};

const PATH: &str = "/app/settings/tokens";

/// The data of `token_table.html`.
pub(crate) struct TokenTable {
    pub(crate) tokens: Vec<TokenStatus>,
    /// The page that a revocation returns to.
    pub(crate) back: String,
}

impl TokenTable {
    /// The address that revokes a token, and with `all`, treats it as stolen.
    pub(crate) fn revocation(&self, token: &TokenStatus, all: bool) -> String {
        format!("{PATH}/{}/delete?{}", token.id, query([("all", &*all.to_string()), ("next", &self.back)]))
    }

    /// The tokens that were made with this one, in words.
    pub(crate) fn descendants(&self, token: &TokenStatus) -> Vec<String> {
        let named = |id: &String| match self.tokens.iter().find(|other| other.id == *id) {
            Some(other) => format!("{} ({})", other.purpose(), other.acts_as()),
            None => id.clone(),
        };
        token.descendants.iter().map(named).collect()
    }
}

#[derive(Template)]
#[template(path = "tokens.html")]
struct TokensPage {
    frame: Layout,
    table: TokenTable,
    /// A newly created token, which is shown only once.
    made: Option<String>,
}

async fn render(visitor: &CurrentUser, created: Option<String>) -> Result<Html<String>> {
    let table =
        TokenTable { tokens: visitor.client.tokens_of_user(&visitor.name).await?, back: PATH.to_owned() };
    page(&TokensPage { frame: frame_of(visitor, "tokens"), table, made: created })
}

pub(crate) async fn show(visitor: CurrentUser) -> Result<Html<String>> {
    render(&visitor, None).await
}

#[derive(Deserialize)]
pub(crate) struct TokenForm {
    #[serde(default)]
    description: String,
}

pub(crate) async fn create(visitor: CurrentUser, Form(new): Form<TokenForm>) -> Result<Html<String>> {
    let description = Some(new.description.trim().to_owned()).filter(|description| !description.is_empty());
    let description = Some(description.unwrap_or_else(|| "created in the web UI".to_owned()));
    let created =
        visitor.client.create_token(&visitor.id, NewToken { description, expired_at: None }).await?;
    render(&visitor, created.attributes.token).await
}

#[derive(Deserialize)]
pub(crate) struct RevocationQuery {
    #[serde(default)]
    all: bool,
    next: Option<String>,
}

pub(crate) async fn delete(
    visitor: CurrentUser,
    Path(id): Path<String>,
    Query(RevocationQuery { all, next }): Query<RevocationQuery>,
) -> Result<Redirect> {
    match visitor.client.revoke_token(&id, &TokenRevocation { only: !all }).await {
        Ok(_) | Err(ClientError::NotFound(_)) => {
            Ok(Redirect::to(safe_redirect(next.as_deref().unwrap_or(PATH))))
        }
        Err(error) => Err(error.into()),
    }
}
