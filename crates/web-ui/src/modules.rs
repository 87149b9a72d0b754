//! The private module registry.

use askama::Template;
use axum::extract::Path;
use axum::response::Html;
use wire::RegistryModule;

use crate::frame::{Layout, page};
use crate::problem::Result;
use crate::session::CurrentUser;

#[derive(Template)]
#[template(path = "modules.html")]
struct ModulesPage {
    frame: Layout,
    /// The part of a module's source before its name: `HOST/ORGANIZATION`.
    registry: String,
    modules: Vec<RegistryModule>,
}

pub(crate) async fn show(visitor: CurrentUser, Path(organization): Path<String>) -> Result<Html<String>> {
    let client = visitor.client.in_organization(&organization);
    let (modules, registry) =
        (client.modules().await?, format!("{}/{organization}", client.address().authority()));
    page(&ModulesPage { frame: Layout::new(&visitor, &organization, "modules"), registry, modules })
}
