//! Saves when each token was last used.

use crate::context::Context;

pub(crate) async fn save(context: &Context) {
    let authorizer = context.authorizer();
    if let Err(error) = context.authz.uses().save(&authorizer, |writes| context.store.track(writes)).await {
        tracing::warn!(%error, "the last uses of tokens cannot be stored yet");
    }
}
