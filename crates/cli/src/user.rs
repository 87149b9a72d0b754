//! `signalbox user`.

use client::Client;
use wire::{UserAccess, UserLock, UserStatus};

use super::args::user::UserCommand;
use super::context::Context;
use super::failure::Failure;
use super::json_output::SnakeCase;
use super::output::Output;
use super::table::Table;
use super::terminal;
use super::token::{self, section};

pub(crate) async fn run(command: UserCommand, Context { client, output }: &Context) -> Result<(), Failure> {
    let access = match &command {
        UserCommand::List => return list(client, *output).await,
        UserCommand::Show { user } => client.user_access(user).await?,
        UserCommand::Suspend { user } => client.suspend_user(user).await?,
        UserCommand::Resume { user } => client.resume_user(user).await?,
    };
    if output.json {
        return output.document(&SnakeCase(&access), false);
    }
    let name = terminal::line(&access.user.name);
    let text = match command {
        UserCommand::Suspend { .. } => {
            let revoked = section("Revoked:", access.revoked.iter().map(token::named));
            let left = left_behind(&access, client).await?;
            format!(
                "{name} is suspended.\n{revoked}{left}{}{}",
                shared_tokens(&access),
                next_steps(&access.user)
            )
        }
        UserCommand::Resume { .. } => {
            let valid = access.tokens.iter().filter(|token| !token.is_shared() && token.status == "valid");
            format!("{name} has access.\n{}", section("These tokens work:", valid.map(token::named)))
        }
        UserCommand::List | UserCommand::Show { .. } => {
            let tokens =
                (!access.tokens.is_empty()).then(|| format!("\n{}", token::table(&access.tokens, *output)));
            let user = users(std::slice::from_ref(&access.user), *output);
            format!("{user}{}{}", tokens.unwrap_or_default(), left_behind(&access, client).await?)
        }
    };
    output.print(&text)
}

async fn list(client: &Client, output: Output) -> Result<(), Failure> {
    let all = client.users().await?;
    if output.json { output.document(&SnakeCase(&all), false) } else { output.print(&users(&all, output)) }
}

fn users(all: &[UserStatus], output: Output) -> String {
    let mut table = Table::new(["USER", "STATUS", "LAST ACTIVE", "TEAMS"]);
    for user in all {
        let status =
            user.suspended_by.as_ref().map_or_else(|| "active".to_owned(), |by| format!("suspended by {by}"));
        let cells = [&user.name, &status, &token::last_use(user.last_used_at), &user.teams.join(", ")];
        table.row(cells.map(|text| terminal::line(text).into()));
    }
    table.render(output.width, output.paint)
}

/// What depends on the user, each with the command that deals with it.
async fn left_behind(access: &UserAccess, client: &Client) -> Result<String, Failure> {
    let name = &access.user.name;
    let current = if access.locks.is_empty() { "" } else { client.organization().await? };
    let locks = access.locks.iter().map(|lock| removable(lock, current, client.address().as_str()));
    let runs = access.runs.iter().map(token::stoppable);
    let rules = access.rules.iter().map(wire::ShortRule::describe);
    Ok([
        section(&format!("Locks that {name} holds:"), locks),
        section(&format!("Unfinished runs that {name} queued or confirmed:"), runs),
        section(&format!("Approval rules that lack approvers without {name}:"), rules),
    ]
    .concat())
}

/// A lock, and how to remove it. Commands find workspaces only in the `current` organization.
fn removable(
    UserLock { organization, workspace, reason, .. }: &UserLock,
    current: &str,
    address: &str,
) -> String {
    let reason = if reason.is_empty() { String::new() } else { format!(" ({reason})") };
    if organization == current {
        format!("{workspace}{reason}: signalbox workspace unlock {workspace} --force")
    } else {
        let address = address.trim_end_matches('/');
        format!("{workspace}{reason}: unlock it at {address}/app/{organization}/workspaces/{workspace}")
    }
}

fn shared_tokens(access: &UserAccess) -> String {
    let shared = access.tokens.iter().filter(|token| token.is_shared() && token.status == "valid");
    let shared = shared.map(|one| format!("{}: signalbox token revoke {}", token::named(one), one.id));
    section(&format!("Shared tokens that {} created, and may still know:", access.user.name), shared)
}

fn next_steps(user: &UserStatus) -> String {
    let remove = user.defined_at.as_ref().map(|place| {
        format!("To remove {} for good, delete the block at {place}, and the name from its teams.", user.name)
    });
    let resume = format!("To let them back in: signalbox user resume {}", text::shell_word(&user.name));
    format!(
        "\n{}",
        String::from_iter(remove.into_iter().chain([resume]).map(|line| terminal::line(&line) + "\n"))
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lock_in_another_organization_is_removed_on_its_page() {
        let lock =
            UserLock { organization: "labs".to_owned(), workspace: "db".to_owned(), reason: String::new() };

        assert_eq!(removable(&lock, "labs", "https://host/"), "db: signalbox workspace unlock db --force");
        assert_eq!(
            removable(&lock, "acme", "https://host/"),
            "db: unlock it at https://host/app/labs/workspaces/db"
        );
    }
}
