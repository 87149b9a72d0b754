//! `signalbox token bot`, `list`, `revoke` and `resume`.

use jiff::Timestamp;
use wire::{NewBotToken, TokenRevocation, TokenStatus, UserRun};

use super::context::Context;
use super::failure::{Exit, Failure};
use super::json_output::SnakeCase;
use super::output::Output;
use super::table::Table;
use super::terminal;

/// Creates a bot's token, and prints nothing but its secret, so that it can be piped.
pub async fn bot(new: &NewBotToken, Context { client, output }: &Context) -> Result<(), Failure> {
    let made = client.create_bot_token(new).await?;
    if output.json {
        return output.document(&SnakeCase(&made), false);
    }
    output.print(&format!("{}\n", made.token))?;
    let TokenStatus { id, reads, expires_at, .. } = made.status;
    let until = expires_at.map(|at| at.strftime(" until %F %R UTC").to_string()).unwrap_or_default();
    let reads = terminal::line(&reads.unwrap_or_default());
    output.note(&format!("it reads the runs, plans and logs of {reads}{until}, and is not shown again"));
    output.note(&format!("revoke it with: signalbox token revoke {id}"));
    Ok(())
}

/// Lists one user's tokens, or all that the caller may revoke.
pub async fn list(user: Option<&str>, Context { client, output }: &Context) -> Result<(), Failure> {
    let tokens = match user {
        Some(user) => client.tokens_of_user(user).await?,
        None => client.revocable_tokens().await?,
    };
    if output.json {
        return output.document(&SnakeCase(&tokens), false);
    }
    if tokens.is_empty() {
        output.note("there are no tokens");
        return Ok(());
    }
    output.print(&table(&tokens, *output))
}

/// Revokes a token. Unless `only` is set, it counts as stolen.
pub async fn revoke(id: &str, only: bool, Context { client, output }: &Context) -> Result<(), Failure> {
    let result = client.revoke_token(id, &TokenRevocation { only }).await?;
    if output.json {
        return output.document(&SnakeCase(&result), false);
    }
    let Some((token, others)) = result.revoked.split_first() else { return Ok(()) };
    let others = section("Also revoked, because they were made with it:", others.iter().map(named));
    let heading = "Unfinished runs, which need a new confirmation unless their apply has started:";
    let runs = section(heading, result.runs.iter().map(stoppable));
    output.print(&format!("Revoked {}.\n{others}{runs}", named(token)))?;
    if token.kind == "config-file" {
        let user = terminal::line(&token.holder);
        output.note(&format!(
            "replace its digest in the config file with a new one from: signalbox token new {user}"
        ));
    }
    Ok(())
}

/// Lists the tokens that a restore has held, and lets them work again.
pub async fn resume(yes: bool, Context { client, output }: &Context) -> Result<Exit, Failure> {
    let mut held = client.revocable_tokens().await?;
    held.retain(|token| token.status == "held");
    if !held.is_empty() && !output.json {
        output.print(&table(&held, *output))?;
    }
    if !held.is_empty() && !yes {
        let help = "revoke those that were revoked after the backup, and suspend again whoever was suspended";
        if !output.can_prompt {
            return Err(Failure::usage(
                "there is no terminal for the prompt",
                format!("{help}; then add --yes"),
            ));
        }
        output.note(&format!("first {help}"));
        if !output.confirm(&format!("Let {} work again?", text::count(held.len(), "token")))? {
            return Ok(Exit::Declined);
        }
    }
    let resumed = client.resume_tokens().await?;
    match output.json {
        true => output.document(&SnakeCase(&resumed), false)?,
        false => output.print(&format!("Resumed {}.\n", text::count(resumed.len(), "token")))?,
    }
    Ok(Exit::Success)
}

/// A heading and its lines, or nothing if there are none.
pub(crate) fn section(heading: &str, lines: impl Iterator<Item = String>) -> String {
    let lines = String::from_iter(lines.map(|line| format!("  {}\n", terminal::line(&line))));
    if lines.is_empty() { lines } else { format!("\n{}\n{lines}", terminal::line(heading)) }
}

/// A run, and the command that stops it.
pub(crate) fn stoppable(run: &UserRun) -> String {
    let stop = if run.is_discardable { "discard" } else { "cancel" };
    format!("{} ({}): signalbox run {stop} {}", run.workspace, run.state, run.run)
}

/// A token in one line, such as `at-… of team platform (CI)`.
pub(crate) fn named(token: &TokenStatus) -> String {
    terminal::line(&format!("{} of {} ({})", token.id, token.acts_as(), token.purpose()))
}

pub(crate) fn last_use(at: Option<Timestamp>) -> String {
    at.map_or_else(|| "-".to_owned(), |at| text::time::ago(at, Timestamp::now()))
}

pub(crate) fn table(tokens: &[TokenStatus], output: Output) -> String {
    let mut table =
        Table::new(["TOKEN", "ACTS AS", "STATUS", "LAST USED", "CREATED", "MADE WITH", "DESCRIPTION"]);
    for token in tokens {
        let ancestors = Vec::from_iter(tokens.iter().filter(|other| other.descendants.contains(&token.id)));
        // A token of an earlier release can have several.
        let parents =
            ancestors.iter().filter(|one| ancestors.iter().all(|other| !one.descendants.contains(&other.id)));
        let made_with = Vec::from_iter(parents.map(|parent| &*parent.id)).join(" or ");
        let day = token.created_at.map_or_else(|| "-".to_owned(), |at| at.strftime("%F").to_string());
        let by = token.created_by.as_ref().filter(|_| token.is_shared()).map(|by| format!(" by {by}"));
        let status = if token.is_current { "in use here" } else { &token.status };
        let (created, used) = (day + &by.unwrap_or_default(), last_use(token.last_used_at));
        let cells = [&token.id, &token.acts_as(), status, &used, &created, &made_with, token.purpose()];
        table.row(cells.map(|text| terminal::line(text).into()));
    }
    table.render(output.width, output.paint)
}
