//! The form for a team's access to a workspace.

use axum::extract::{Form, Path};
use axum::response::{Redirect, Response};
use client::{ACCESS_LEVELS, Client};

use crate::fields::Submitted;
use crate::form::{Deletion, Field, FormPage, NEW, edited};
use crate::problem::Result;
use crate::session::CurrentUser;
use crate::workspace_head::{ItemPath, WorkspaceHeader};

fn level(current: &str) -> Field {
    Field::select("access", "Access", current, ACCESS_LEVELS.map(|level| (level, level)))
        .help("plan can start runs, write can also confirm them and change variables, and admin can also change settings.")
}

async fn form(visitor: &CurrentUser, place: &ItemPath) -> Result<(Client, WorkspaceHeader, FormPage)> {
    let (client, frame, head) = WorkspaceHeader::of(visitor, &place.workspace, "settings").await?;
    head.require_api_managed(head.is_admin(), "change this workspace's team access")?;
    let form = match edited(client.grants(&head.workspace.id).await?, &place.id, |grant| &grant.access.id)? {
        Some(grant) => {
            let deletion = Deletion {
                path: format!("{}/access/{}", head.address, grant.access.id),
                label: "Revoke access",
                warning: "The team's members keep any access that they have through the project or other teams.",
            };
            let title = format!("Access of {}", grant.team);
            FormPage::new(frame, title, head.link_to_tab(), vec![level(&grant.access.access)])
                .deletion(Some(deletion))
        }
        None => {
            let teams = client.all_teams().await?;
            let teams = teams.iter().map(|team| (team.id.as_str(), team.name.as_str()));
            let team = Field::select("team", "Team", "", [("", "Choose a team")].into_iter().chain(teams))
                .required(true);
            FormPage::new(frame, "Add team", head.link_to_tab(), vec![team, level("")])
        }
    };
    Ok((client, head, form))
}

pub(super) async fn edit(visitor: CurrentUser, Path(place): Path<ItemPath>) -> Result<Response> {
    form(&visitor, &place).await?.2.show()
}

pub(super) async fn save(
    visitor: CurrentUser,
    Path(place): Path<ItemPath>,
    Form(submitted): Form<Submitted>,
) -> Result<Response> {
    let (client, head, form) = form(&visitor, &place).await?;
    let save = async {
        if place.id == NEW {
            client
                .grant_access(&head.workspace.id, &submitted.text("team"), &submitted.text("access"))
                .await?;
        } else if let Some(level) = submitted.changed("access").apply(None) {
            client.update_access(&place.id, &level).await?;
        }
        Ok(head.tab_path())
    };
    form.finish(&submitted, save).await
}

pub(super) async fn revoke(visitor: CurrentUser, Path(place): Path<ItemPath>) -> Result<Redirect> {
    let (client, head, _) = form(&visitor, &place).await?;
    client.revoke_access(&place.id).await?;
    Ok(Redirect::to(&head.tab_path()))
}
