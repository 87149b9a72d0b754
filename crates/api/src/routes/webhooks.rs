//! Incoming VCS webhooks. A verified webhook only triggers an immediate fetch.

use std::io::{self, Read as _};
use std::time::Duration;

use vcs_types::webhook::{MAX_BYTES, Signature, hint};

use crate::jsonapi::{ApiError, Result};
use crate::operation::{Accepted, AuthorizedRequest, OnConnection, Operation, Signed, Upload, post};
use crate::spool::{self, Limits};

/// Forges give up after ten seconds.
const LIMITS: Limits = Limits { size: MAX_BYTES, time: Duration::from_secs(10) };

pub(super) fn operations() -> Vec<Operation> {
    vec![
        post("/webhooks/vcs/{connection}", Signed)
            .summary("Receives a webhook from a VCS provider.")
            .unaudited("only brings the next poll forward")
            .to(receive),
    ]
}

async fn receive(on: OnConnection, request: AuthorizedRequest<Upload>) -> Result<Accepted> {
    let OnConnection { api, connection } = on;
    let AuthorizedRequest { headers, body: Upload(body), .. } = request;
    let header = |name: &str| headers.get(name)?.to_str().ok();
    let signatures = Signature::read(connection.site.kind, header);
    let refused = |why: &str| {
        metrics::counter!("signalbox_vcs_webhooks_total", "result" => "refused").increment(1);
        ApiError::bad_request(why)
    };
    if connection.webhook_secrets.is_empty() {
        return Err(refused("this connection accepts no webhooks; set its webhook secret"));
    }
    // The sender is unauthenticated until the whole body arrives, so spool large bodies to disk.
    let scratch = spool::receive(&headers, body, LIMITS, api.store().blobs().scratch()).await?;
    let blob = async_util::spawn_blocking(|| scratch.finish()).await.map_err(io::Error::other)??;
    let _share = api.budget().take(2 * blob.len()).await?;
    let secrets = connection.clone();
    let verify = move || {
        let mut body = Vec::new();
        blob.reader().read_to_end(&mut body)?;
        let is_genuine = signatures
            .iter()
            .any(|signature| secrets.webhook_secrets.iter().any(|secret| signature.verify(secret, &body)));
        Ok::<_, io::Error>(
            is_genuine.then(|| hint(secrets.site.kind, |name| headers.get(name)?.to_str().ok(), &body)),
        )
    };
    let hint = async_util::spawn_blocking(verify).await.map_err(io::Error::other)??;
    let hint = hint.ok_or_else(|| {
        refused("the signature is missing or wrong; give the webhook the connection's secret")
    })?;
    metrics::counter!("signalbox_vcs_webhooks_total", "result" => "accepted").increment(1);
    api.watcher().handle_webhook_hint(&connection, &hint);
    Ok(Accepted)
}
