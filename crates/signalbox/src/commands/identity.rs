//! `signalbox identity`.

use cli::context::Context;
use cli::failure::{Exit, Failure};
use jiff::Timestamp;
use serde_json::json;
use wire::KeyRotation;

pub(super) async fn rotate_key(revoke: bool, context: &Context) -> Result<Exit, Failure> {
    let keys = context.client.rotate_identity_key(&KeyRotation { revoke }).await?;
    if context.output.json {
        context.output.document(&json!(keys), false)?;
        return Ok(Exit::Success);
    }
    let time = |time: Timestamp| time.strftime("%F %R UTC");
    let lines = keys.iter().rev().map(|key| match key.published_until {
        Some(until) => format!("The earlier key {} stays published until {}.\n", key.id, time(until)),
        None if revoke => {
            format!("The new key {} signs from now on. All earlier keys are withdrawn.\n", key.id)
        }
        None => format!("The new key {} is published, and signs from {}.\n", key.id, time(key.signs_from)),
    });
    let next = "If a cloud has a copy of the keys, upload those of /.well-known/jwks to it now.\n";
    context.output.print(&(String::from_iter(lines) + next))?;
    Ok(Exit::Success)
}
