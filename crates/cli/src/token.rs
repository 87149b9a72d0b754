//! `signalbox token list` and `signalbox token revoke`.

use jiff::Timestamp;
use wire::{TokenRevocation, TokenStatus};

use super::context::Context;
use super::failure::Failure;
use super::json_output::SnakeCase;
use super::output::Output;
use super::table::Table;
use super::terminal;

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

/// Revokes a token and, unless `only` is set, those that were made with it.
pub async fn revoke(id: &str, only: bool, Context { client, output }: &Context) -> Result<(), Failure> {
    let mut how = TokenRevocation::default();
    how.only = only;
    let revoked = client.revoke_token(id, &how).await?;
    if output.json {
        return output.document(&SnakeCase(&revoked), false);
    }
    let Some((token, others)) = revoked.split_first() else { return Ok(()) };
    let mut text = format!("Revoked {}.\n", named(token));
    if !others.is_empty() {
        text += "Also revoked, because they were made with it:\n";
        text.extend(others.iter().map(|other| format!("  {}\n", named(other))));
    }
    output.print(&text)?;
    if token.kind == "config-file" {
        let user = terminal::line(&token.holder);
        output.note(&format!(
            "replace its digest in the config file with a new one from: signalbox token new {user}"
        ));
    }
    Ok(())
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
        // The nearest ancestor has the fewest descendants.
        let ancestors = tokens.iter().filter(|other| other.descendants.contains(&token.id));
        let made_with =
            ancestors.rev().min_by_key(|other| other.descendants.len()).map_or("-", |other| &other.id);
        let day = token.created_at.map_or_else(|| "-".to_owned(), |at| at.strftime("%F").to_string());
        let by = token.created_by.as_ref().filter(|_| token.is_shared()).map(|by| format!(" by {by}"));
        let status = if token.is_current { "in use here" } else { &token.status };
        let (created, used) = (day + &by.unwrap_or_default(), last_use(token.last_used_at));
        let cells = [&token.id, &token.acts_as(), status, &used, &created, made_with, token.purpose()];
        table.row(cells.map(|text| terminal::line(text).into()));
    }
    table.render(output.width, output.paint)
}
