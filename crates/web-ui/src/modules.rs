//! The private module registry.

use askama::Template;
use axum::extract::Path;
use axum::response::Html;
use wire::RegistryModule;

use crate::layout::{Layout, page};
use crate::problem::Result;
use crate::session::CurrentUser;

#[derive(Template)]
#[template(path = "modules.html")]
struct ModulesPage {
    layout: Layout,
    /// The part of a module's source before its name: `HOST/ORGANIZATION`.
    registry: String,
    modules: Vec<RegistryModule>,
}

pub(crate) async fn show(user: CurrentUser, Path(organization): Path<String>) -> Result<Html<String>> {
    let client = user.client.in_organization(&organization);
    let (modules, registry) =
        (client.modules().await?, format!("{}/{organization}", client.address().authority()));
    page(&ModulesPage { layout: Layout::new(&user, &organization, "modules"), registry, modules })
}
