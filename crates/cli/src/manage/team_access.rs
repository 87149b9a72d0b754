//! `signalbox team-access …`.

use client::Grant;
use serde_json::{Value, json};
use wire::TeamAccess;

use super::common;
use crate::args::manage::TeamAccessCommand;
use crate::context::Context;
use crate::failure::Failure;
use crate::names;

pub(crate) async fn run(command: TeamAccessCommand, context: &Context) -> Result<(), Failure> {
    let (client, output) = (&context.client, context.output);
    let (TeamAccessCommand::List { workspace }
    | TeamAccessCommand::Set { workspace, .. }
    | TeamAccessCommand::Revoke { workspace, .. }) = &command;
    let workspace = names::workspace(&workspace.workspace, context).await?;
    let list = |shapes| common::list(output, "teams", [("TEAM", "team"), ("ACCESS", "access")], shapes);
    if matches!(command, TeamAccessCommand::List { .. }) && workspace.signalbox.defined_at.is_some() {
        let teams = client.file_settings(&workspace.id).await?.teams;
        return list(
            teams.iter().map(|team| json!({ "id": null, "team": team.name, "access": team.value })).collect(),
        );
    }
    common::check_api_managed(&workspace)?;
    let grants = client.grants(&workspace.id).await?;
    match command {
        TeamAccessCommand::List { .. } => {
            list(grants.iter().map(|Grant { team, access, .. }| shape(team, access)).collect())
        }
        TeamAccessCommand::Set { team, level, .. } => {
            let access = match grants.iter().find(|grant| grant.team == team) {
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
            let grant = names::one_of(grants, "team with access", &team, |grant| &grant.team)?;
            client.revoke_access(&grant.access.id).await?;
            let shape = json!({ "id": grant.access.id, "team": team, "deleted": true });
            common::report(output, &shape, &format!("{team}: access to {} revoked", workspace.name))
        }
    }
}

fn shape(team: &str, access: &TeamAccess) -> Value {
    json!({ "id": access.id, "team": team, "access": access.access })
}
