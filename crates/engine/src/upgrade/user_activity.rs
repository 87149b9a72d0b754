//! Step 11. Up to format 7, only tokens had a last use, so a user's last activity ended with their tokens.

use authz::Principal;

use crate::context::Context;

pub(super) async fn take_from_tokens(context: &Context) -> Result<(), store::Error> {
    let authorizer = context.authorizer();
    let uses = context.authz.uses();
    for token in authorizer.all_tokens() {
        if let (Principal::User(user), Some(at)) = (token.holder(), uses.last(token.digest())) {
            uses.note_user(user, at);
        }
    }
    uses.save(&authorizer, |writes| context.store.track(writes)).await
}
