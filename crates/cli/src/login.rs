//! `signalbox login`, `logout` and `whoami`.

use client::Client;
use serde_json::json;

use super::args::Global;
use super::context::Context;
use super::credentials::Credentials;
use super::failure::Failure;
use super::output::Output;
use super::{secret, terminal};

/// Verifies and stores a token. By default it is read from stdin, because other users can see arguments.
pub(crate) async fn login(address: &str, global: &Global, output: Output) -> Result<(), Failure> {
    let mut credentials = Credentials::read()?;
    let token = match global.token() {
        Some(token) => token,
        None => read_token(address, output)?,
    };
    let client = Client::new(address, &token)?;
    // Verify the token before storing it.
    let account = client.account().await?;
    credentials.insert(address, &token);
    let path = credentials.write()?;
    if output.json {
        return output
            .document(&json!({ "address": address, "user": account.username, "file": path }), false);
    }
    output.print(&format!(
        "logged in to {} as {}; the token is saved in {}\n",
        terminal::line(address),
        terminal::line(&account.username),
        path.display()
    ))
}

pub(crate) fn logout(address: &str, output: Output) -> Result<(), Failure> {
    let mut credentials = Credentials::read()?;
    if !credentials.remove(address) {
        return Err(Failure::refused(
            format!("no token is saved for {}", terminal::line(address)),
            "for another daemon: `signalbox logout ADDRESS`",
        ));
    }
    credentials.write()?;
    if output.json {
        return output.document(&json!({ "address": address }), false);
    }
    output.print(&format!(
        "logged out of {}; the token stays valid until you end it with `signalbox token revoke --only ID`\n",
        terminal::line(address)
    ))
}

pub(crate) async fn whoami(Context { client, output }: &Context) -> Result<(), Failure> {
    let (user, address) =
        (client.account().await?.attributes.username, client.address().as_str().trim_end_matches('/'));
    // A token that is no user's may not list members.
    let listed = tokio::try_join!(client.members(), client.teams()).ok();
    let teams = listed.iter().flat_map(|(members, teams)| {
        let own = members.items.iter().find(|member| member.name == user);
        teams.items.iter().filter(move |team| own.is_some_and(|own| own.teams.contains(&team.id)))
    });
    let teams = Vec::from_iter(teams.map(|team| team.name.as_str()));
    if output.json {
        return output.document(&json!({ "user": user, "teams": teams, "address": address }), false);
    }
    let teams = if teams.is_empty() { String::new() } else { format!(" (teams: {})", teams.join(", ")) };
    output.print(&(terminal::line(&format!("{user} at {address}{teams}")) + "\n"))
}

/// Reads the token from stdin without echo.
fn read_token(address: &str, output: Output) -> Result<String, Failure> {
    let line = secret::line(&format!("Your token for {}: ", terminal::line(address)), output)?;
    let token = files::text::decode(&line)
        .map_err(|error| Failure::usage(format!("can't read the token: {}", error.problem()), error.fix()))?
        .trim();
    if token.is_empty() {
        return Err(Failure::usage(
            "no token was given",
            "paste it, or pipe it in; the daemon's operator creates one with `signalbox token new USER`",
        ));
    }
    Ok(token.to_owned())
}
