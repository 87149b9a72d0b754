//! The keys that sign workload identity tokens.

use lifecycle::identity::Rotation;
use wire::{IdentityKey, KeyRotation};

use crate::jsonapi::Result;
use crate::operation::{AuthorizedRequest, OnDaemon, Plain};

pub(super) async fn rotate(
    on: OnDaemon,
    request: AuthorizedRequest<KeyRotation>,
) -> Result<Plain<Vec<IdentityKey>>> {
    let rotation = if request.body.revoke { Rotation::Revoking } else { Rotation::Gradual };
    let published = on.reader.api.engine().rotate_identity_key(rotation).await?;
    let document = |key: engine::PublishedKey| IdentityKey {
        id: key.id,
        signs_from: key.term.signs_from,
        published_until: key.term.published_until,
    };
    Ok(Plain(published.into_iter().map(document).collect()))
}
