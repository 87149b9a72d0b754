//! `signalbox token`.

use cli::context::Context;
use cli::failure::Failure;
use cli::output::Output;
use cli::paint;
use config::TokenDigest;

/// Prints a new token and its config file block. The token is not stored.
pub(crate) fn new(name: &str, is_pool: bool, output: Output) -> Result<(), Failure> {
    let token = generate()?;
    let digest = TokenDigest::of(&token);
    let block = if is_pool { "agent_pool" } else { "user" };
    if output.json {
        let document = serde_json::json!({ block: name, "token": token, "token_sha256": digest.to_string() });
        return output.document(&document, false);
    }
    let heading = |text: &str| output.paint.with(paint::HEADING, text);
    let steps = format!(
        "\n{}\n\n  team \"developers\" {{ members = [\"{name}\"] }}\n\n{}\n\n  access = {{ developers = \"write\" }} # or read, plan or admin\n\n\
         {}\n\n  signalbox login ADDRESS\n",
        heading("Add the user to a team, such as:"),
        heading("Give that team access, in a workspace block or in workspace_defaults:"),
        heading(&format!("Then {name} runs this with the daemon's address, and enters the token:")),
    );
    let steps = if is_pool { "" } else { &steps };
    output.print(&format!(
        "{}\n\n  {token}\n\n{}\n\n  {block} \"{name}\" {{\n    token_sha256 = \"{digest}\"\n  }}\n{steps}",
        heading(&format!("Token for {name}, shown only this once:")),
        heading("Add this to the daemon's config file:"),
    ))
}

/// Revokes a token that is named by its ID or by its secret. A secret must not reach a URL, so its digest stands for it.
pub(crate) async fn revoke(token: &str, only: bool, context: &Context) -> Result<(), Failure> {
    let is_id = token.starts_with("sha256:") || token.starts_with("at-");
    let id = if is_id { token.to_owned() } else { format!("sha256:{}", TokenDigest::of(token.trim())) };
    cli::token::revoke(&id, only, context).await
}

/// See [`authz::new_token`].
pub(crate) fn generate() -> Result<String, Failure> {
    authz::new_token().map_err(Failure::Local)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn client_accepts_generated_token() {
        assert!(client::Client::new("http://127.0.0.1:1", &generate().unwrap()).is_ok());
    }
}
