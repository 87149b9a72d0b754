//! An owner's page about one user.

use askama::Template;
use axum::extract::{Form, Path};
use axum::response::{Html, Redirect};
use serde::Deserialize;
use wire::UserAccess;

use crate::form::require;
use crate::layout::{Layout, page};
use crate::problem::Result;
use crate::session::CurrentUser;
use crate::tokens::TokenTable;

#[derive(Template)]
#[template(path = "user.html")]
struct UserPage {
    layout: Layout,
    organization: String,
    access: UserAccess,
    table: TokenTable,
}

pub(crate) fn path(organization: &str, name: &str) -> String {
    format!("/app/{organization}/people/{name}")
}

pub(crate) async fn show(
    user: CurrentUser,
    Path((organization, name)): Path<(String, String)>,
) -> Result<Html<String>> {
    require(user.is_owner, "manage users; an owner can")?;
    let access = user.client.user_access(&name).await?;
    let table = TokenTable { tokens: access.tokens.clone(), back: path(&organization, &name) };
    page(&UserPage { layout: Layout::new(&user, &organization, "people"), organization, access, table })
}

#[derive(Deserialize)]
#[serde(tag = "action", rename_all = "kebab-case")]
pub(crate) enum Decision {
    Suspend,
    Resume,
}

pub(crate) async fn decide(
    user: CurrentUser,
    Path((organization, name)): Path<(String, String)>,
    Form(decision): Form<Decision>,
) -> Result<Redirect> {
    require(user.is_owner, "manage users; an owner can")?;
    match decision {
        Decision::Suspend => user.client.suspend_user(&name).await?,
        Decision::Resume => user.client.resume_user(&name).await?,
    };
    Ok(Redirect::to(&path(&organization, &name)))
}
