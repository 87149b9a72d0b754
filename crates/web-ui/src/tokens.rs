//! The signed-in user's API tokens.

use askama::Template;
use axum::extract::{Form, Path};
use axum::response::{Html, Redirect};
use client::{ClientError, Page};
use serde::Deserialize;
use wire::{NewToken, Token};

use crate::frame::{Layout, frame_of, page};
use crate::problem::Result;
use crate::session::CurrentUser;

#[derive(Template)]
#[template(path = "tokens.html")]
struct TokensPage {
    frame: Layout,
    tokens: Page<Token>,
    /// A newly created token, which is shown only once.
    made: Option<String>,
}

async fn render(visitor: &CurrentUser, created: Option<String>) -> Result<Html<String>> {
    let tokens = visitor.client.tokens(&visitor.id).await?;
    page(&TokensPage { frame: frame_of(visitor, "tokens"), tokens, made: created })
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

pub(crate) async fn delete(visitor: CurrentUser, Path(id): Path<String>) -> Result<Redirect> {
    match visitor.client.delete_token(&id).await {
        Ok(()) | Err(ClientError::NotFound(_)) => Ok(Redirect::to("/app/settings/tokens")),
        Err(error) => Err(error.into()),
    }
}
