//! The form for a team's access to a workspace.

use axum::extract::{Form, Path};
use axum::response::{Redirect, Response};
use client::{ACCESS_LEVELS, Client, access_level};

use crate::fields::Submitted;
use crate::form::{Deletion, Field, FormPage, NEW, edited};
use crate::problem::Result;
use crate::session::CurrentUser;
use crate::workspace_head::{ItemPath, WorkspaceHeader};

fn level(current: &str) -> Field {
    Field::select("access", "Access", current, ACCESS_LEVELS.map(|level| (level, level)))
        .help("read shows runs, and the state with its secrets masked. read-state can also download the state, with its secrets. plan can \
            also start runs, write can also confirm them and change variables, and admin can also change settings.")
}

async fn form(user: &CurrentUser, path: &ItemPath) -> Result<(Client, WorkspaceHeader, FormPage)> {
    let (client, layout, head) = WorkspaceHeader::of(user, &path.workspace, "settings").await?;
    head.require_api_managed(head.is_admin(), "change this workspace's team access")?;
    let form = match edited(client.grants(&head.workspace.id).await?, &path.id, |grant| &grant.access.id)? {
        Some(grant) => {
            let deletion = Deletion {
                path: format!("{}/access/{}", head.address, grant.access.id),
                label: "Revoke access",
                warning: "The team's members keep any access that they have through the project or other teams.",
            };
            let title = format!("Access of {}", grant.team);
            FormPage::new(layout, title, head.link_to_tab(), vec![level(access_level(&grant.access))])
                .deletion(Some(deletion))
        }
        None => {
            let teams = client.all_teams().await?;
            let teams = teams.iter().map(|team| (team.id.as_str(), team.name.as_str()));
            let team = Field::select("team", "Team", "", [("", "Choose a team")].into_iter().chain(teams))
                .required(true);
            FormPage::new(layout, "Add team", head.link_to_tab(), vec![team, level("")])
        }
    };
    Ok((client, head, form))
}

pub(super) async fn edit(user: CurrentUser, Path(path): Path<ItemPath>) -> Result<Response> {
    form(&user, &path).await?.2.show()
}

pub(super) async fn save(
    user: CurrentUser,
    Path(path): Path<ItemPath>,
    Form(submitted): Form<Submitted>,
) -> Result<Response> {
    let (client, head, form) = form(&user, &path).await?;
    let save = async {
        if path.id == NEW {
            client
                .grant_access(&head.workspace.id, &submitted.text("team"), &submitted.text("access"))
                .await?;
        } else if let Some(level) = submitted.changed("access").apply(None) {
            client.update_access(&path.id, &level).await?;
        }
        Ok(head.tab_path())
    };
    form.finish(&submitted, save).await
}

pub(super) async fn revoke(user: CurrentUser, Path(path): Path<ItemPath>) -> Result<Redirect> {
    let (client, head, _) = form(&user, &path).await?;
    client.revoke_access(&path.id).await?;
    Ok(Redirect::to(&head.tab_path()))
}
