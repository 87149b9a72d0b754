//! Saves when each token was last used.

use crate::context::Context;

pub(crate) async fn save(context: &Context) {
    let existing = context.authorizer().all_tokens().iter().map(authz::KnownToken::digest).collect();
    if let Err(error) = context.authz.uses().save(&existing, |writes| context.store.track(writes)).await {
        tracing::warn!(%error, "the last uses of tokens cannot be stored yet");
    }
}
