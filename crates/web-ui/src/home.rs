//! The home page of an organization, and the list of organizations.

use std::collections::BTreeMap;

use askama::Template;
use axum::extract::{Path, Query};
use axum::response::{IntoResponse as _, Redirect, Response};
use serde::Deserialize;
use wire::{Overview, OverviewItem, Turn, WorkspaceCounts};

use crate::layout::{Layout, layout_of, page};
use crate::problem::Result;
use crate::session::CurrentUser;
use crate::workspace_head::workspace_path;

#[derive(Template)]
#[template(path = "home.html")]
struct HomePage {
    layout: Layout,
    organization: String,
    overview: Overview,
    shows_all: bool,
}

impl HomePage {
    /// The page of an item's only run, or else of its change, or else of its workspaces.
    fn link(&self, item: &OverviewItem) -> String {
        let organization = &self.organization;
        match (&item.run, &item.change, &item.workspaces[..]) {
            (.., [workspace]) if item.is_drift => {
                format!("{}/drift", workspace_path(organization, workspace))
            }
            _ if item.is_drift => format!("/app/{organization}/drift"),
            (Some(run), _, [workspace]) => format!("{}/runs/{run}", workspace_path(organization, workspace)),
            (_, Some(change), _) => format!("/app/{organization}/changes/{change}"),
            (.., [workspace]) => workspace_path(organization, workspace),
            _ if item.turn == Turn::Problem => format!("/app/{organization}/workspaces"),
            _ => format!("/app/{organization}/runs"),
        }
    }
}

const fn tone(item: &OverviewItem) -> &'static str {
    if matches!(item.turn, Turn::Done) { "good" } else { crate::parts::turn(item.turn) }
}

#[derive(Deserialize)]
pub(crate) struct HomeQuery {
    #[serde(default)]
    show: String,
}

pub(crate) async fn show(
    user: CurrentUser,
    Path(organization): Path<String>,
    Query(query): Query<HomeQuery>,
) -> Result<Response> {
    let shows_all = query.show == "all";
    let overview = user.client.in_organization(&organization).overview(shows_all).await?;
    // That page says how to create the first workspace, or whom to ask for access.
    if overview.workspaces == 0 && overview.parts().iter().all(|(_, list)| list.total == 0) {
        return Ok(Redirect::to(&format!("/app/{organization}/workspaces")).into_response());
    }
    let layout = Layout::new(&user, &organization, "");
    Ok(page(&HomePage { layout, organization, overview, shows_all })?.into_response())
}

#[derive(Template)]
#[template(path = "organizations.html")]
struct OrganizationsPage {
    layout: Layout,
    organizations: BTreeMap<String, WorkspaceCounts>,
}

/// Lists the user's organizations, or redirects to the only one.
pub(crate) async fn organizations(user: CurrentUser) -> Result<Response> {
    let names = user.client.organizations().await?;
    if let [one] = names.as_slice() {
        return Ok(Redirect::to(&format!("/app/{one}")).into_response());
    }
    let mut organizations = BTreeMap::new();
    for name in names {
        let counts = user.client.in_organization(&name).workspace_counts().await?;
        organizations.insert(name, counts);
    }
    Ok(page(&OrganizationsPage { layout: layout_of(&user, "organizations"), organizations })?.into_response())
}
