//! Holds the config file's tokens after a restore or an adoption, because the database may have lost their revocation.

use cli::args::Global;
use cli::output::Output;
use cli::paint;
use config::{Config, TokenDigest};
use store::{ACCOUNTS, HeldConfiguredToken, Store, Tracked as _};

/// Holds all of them but the one that this command was given, for which its user vouches.
pub(super) async fn hold(store: &Store, config: &Config, global: &Global) -> Result<(), store::Error> {
    let own = own_token(global);
    let record = |token: &TokenDigest| {
        let held = HeldConfiguredToken(authz::stored_digest(token));
        if Some(*token) == own { held.removed(ACCOUNTS) } else { held.saved(ACCOUNTS) }
    };
    store.track(config.users.values().flat_map(|user| &user.tokens).map(record).collect()).await
}

fn own_token(global: &Global) -> Option<TokenDigest> {
    let token = global.token().or_else(|| Some(cli::context::daemon(global).ok()?.1))?;
    Some(TokenDigest::of(&token))
}

/// Says how to let the tokens work again.
pub(super) fn explain(config: &Config, global: &Global, output: Output) {
    let except = match own_token(global).and_then(|token| config.user_by_token(&token)) {
        Some(user) => format!(", except yours as {}", cli::terminal::line(&user.name)),
        None => ". Add a new one for an owner to the config file, from `signalbox token new USER`".to_owned(),
    };
    output.note(&format!(
        "{} sessions are over, and all tokens are held{except}. As an owner, repeat each later `signalbox user suspend`, \
         `signalbox token revoke` and `signalbox identity rotate-key --revoke`; then run `signalbox token resume`",
        output.notes.with(paint::ATTENTION, "note:")
    ));
}
