//! `signalbox team-access …`.

use serde_json::{Value, json};
use wire::{AccessGrant, TeamAccess};

use super::common;
use crate::args::manage::TeamAccessCommand;
use crate::context::Context;
use crate::failure::Failure;
use crate::output::Output;
use crate::table::Table;
use crate::{names, terminal};

pub(crate) async fn run(command: TeamAccessCommand, context: &Context) -> Result<(), Failure> {
    let (client, output) = (&context.client, context.output);
    let (TeamAccessCommand::List { workspace }
    | TeamAccessCommand::Set { workspace, .. }
    | TeamAccessCommand::Revoke { workspace, .. }) = &command;
    let workspace = names::workspace(&workspace.workspace, context).await?;
    let grants = async || {
        common::check_api_managed(&workspace)?;
        Ok::<_, Failure>(client.grants(&workspace.id).await?)
    };
    match command {
        TeamAccessCommand::List { .. } => {
            let all = client.workspace_access(&workspace.id).await?;
            if output.json {
                return output.document(&json!({ "teams": all }), false);
            }
            output.print(&table(&all, output))
        }
        TeamAccessCommand::Set { team, level, .. } => {
            let access = match grants().await?.iter().find(|grant| grant.team == team) {
                Some(grant) => client.update_access(&grant.access.id, &level).await?,
                None => {
                    let team = names::one_of(client.all_teams().await?, "team", &team, |team| &team.name)?;
                    client.grant_access(&workspace.id, &team.id, &level).await?
                }
            };
            common::report(
                output,
                &shape(&team, &access),
                &format!("{team}: {level} access to {}", workspace.name),
            )
        }
        TeamAccessCommand::Revoke { team, .. } => {
            let grant = names::one_of(grants().await?, "team with access", &team, |grant| &grant.team)?;
            client.revoke_access(&grant.access.id).await?;
            let shape = json!({ "id": grant.access.id, "team": team, "deleted": true });
            common::report(output, &shape, &format!("{team}: access to {} revoked", workspace.name))
        }
    }
}

/// Everyone who has access to a workspace.
pub(crate) fn table(grants: &[AccessGrant], output: Output) -> String {
    let mut table = Table::new(["TEAM", "ACCESS", "THROUGH", "MEMBERS"]);
    for AccessGrant { team, access, through, members, .. } in grants {
        table.row([team, access, through, &members.join(", ")].map(|text| terminal::line(text).into()));
    }
    table.render(None, output.paint)
}

fn shape(team: &str, access: &TeamAccess) -> Value {
    json!({ "id": access.id, "team": team, "access": client::access_level(access) })
}
