//! Caches the key of stored stamps.

use ring::hmac;

use crate::context::Context;
use crate::stamp_key;

pub(super) async fn of(context: &Context) -> Result<&hmac::Key, store::Error> {
    context.readiness.key.get_or_try_init(|| load_or_create(context)).await
}

async fn load_or_create(context: &Context) -> Result<hmac::Key, store::Error> {
    let secret = match stamp_key::load(&context.store).await? {
        Some(secret) => secret,
        None => stamp_key::create(&context.store, context.now()).await?,
    };
    Ok(hmac::Key::new(hmac::HMAC_SHA256, secret.as_bytes()))
}
