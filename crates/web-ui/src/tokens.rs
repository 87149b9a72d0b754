//! The signed-in user's API tokens, and the table that lists anyone's.

use askama::Template;
use axum::extract::Form;
use axum::response::{Html, Redirect, Response};
use wire::{NewToken, TokenRevocation, TokenStatus};

use crate::fields::Submitted;
use crate::layout::{Layout, layout_of, page};
use crate::outcome::Outcome;
use crate::problem::Result;
use crate::redirects::safe_redirect;
use crate::session::CurrentUser;

const PATH: &str = "/app/settings/tokens";

/// The data of `token_table.html`.
pub(crate) struct TokenTable {
    pub(crate) tokens: Vec<TokenStatus>,
    /// The page that a revocation returns to.
    pub(crate) back: String,
}

impl TokenTable {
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
    layout: Layout,
    table: TokenTable,
}

pub(crate) async fn show(user: CurrentUser) -> Result<Html<String>> {
    let table = TokenTable { tokens: user.client.tokens_of_user(&user.name).await?, back: PATH.to_owned() };
    page(&TokensPage { layout: layout_of(&user, "tokens"), table })
}

pub(crate) async fn create(user: CurrentUser, Form(submitted): Form<Submitted>) -> Result<Response> {
    let description = Some(submitted.text("description").trim().to_owned()).filter(|text| !text.is_empty());
    let description = Some(description.unwrap_or_else(|| "created in the web UI".to_owned()));
    let created = user.client.create_token(&user.id, NewToken { description, expired_at: None }).await?;
    Ok(Outcome { secret: created.attributes.token, ..Outcome::default() }.shown_at(PATH))
}

/// A stolen token takes those with it that were made with it, also since the page was loaded: a thief could make one at any time.
pub(crate) async fn revoke(user: CurrentUser, Form(submitted): Form<Submitted>) -> Result<Redirect> {
    let revocation = TokenRevocation { only: !submitted.is_checked("stolen") };
    user.client.revoke_token(&submitted.text("id"), &revocation).await?;
    Ok(Redirect::to(safe_redirect(&submitted.text("next"))))
}
