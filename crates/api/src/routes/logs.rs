//! Log access through signed URLs, without a token (docs/reference/api.md, "Signed URLs").

use std::sync::Arc;
use std::time::Duration;

use axum::http::{HeaderValue, header};
use jiff::Timestamp;
use lifecycle::Stage;
use tokio::time::sleep;

use crate::changes::{changed, grown};
use crate::document::stage;
use crate::jsonapi::{Parameter, Result};
use crate::operation::{AuthorizedRequest, Download, OnLogUrl, Operation, PlainText, SecretInPath, get};
use crate::range::RequestedRange;
use crate::{ApiState, log};

const PARAMETERS: [Parameter; 2] = [
    Parameter::new("offset", "The offset of the first byte, including the start marker."),
    Parameter::new("limit", "The maximum number of bytes."),
];

pub(super) fn operations() -> Vec<Operation> {
    vec![
        get("/logs/{run}/{stage}/{secret}", SecretInPath)
            .summary("Reads a log, or a part of it.")
            .parameters(&PARAMETERS)
            .to(read),
    ]
}

/// The long-poll timeout. Proxies close idle requests after a minute, and some clients after 30 seconds.
const LONG_POLL_TIMEOUT: Duration = Duration::from_secs(15);
/// The delay for batching new output into one response.
const BATCH_DELAY: Duration = Duration::from_millis(50);

/// Reads a log, long-polling at the end of an unfinished one. Clients thus see output and the end of a plan promptly.
/// This matters because Terraform shows no log for an apply that failed before it first polled.
async fn read(on: OnLogUrl, request: AuthorizedRequest) -> Result<Download<PlainText>> {
    let OnLogUrl { api, mut run, stage, .. } = on;
    let offset = request.query.number("offset")?.unwrap_or(0);
    let limit = request.query.number::<u64>("limit")?.map(|limit| limit.min(log::MAX_LIMIT));
    let mut changes = api.store().changes();
    let mut timeout = std::pin::pin!(sleep(LONG_POLL_TIMEOUT));
    let (file, framed) = loop {
        // Read the run before the file: if the stage has finished, the file is complete.
        let policies = stage == Stage::PolicyCheck && policies(&api, &run).await?;
        let over = stage::is_stage_finished(&run, stage, policies);
        // Start tailing before reading the file, so that no write is missed.
        let works = run.state.execution().is_some_and(|(working, _)| working == stage);
        let mut tail = works.then(|| api.engine().tail_log(run.id, stage));
        let file = api.engine().open_log(&run, stage).await?.map(Arc::new);
        let framed = log::Framed::new(log::length(file.as_ref(), over).await?, over);
        if over || timeout.is_elapsed() || !framed.ends_at(offset) {
            break (file, framed);
        }
        tokio::select! {
            () = &mut timeout => {}
            () = api.shutdown().cancelled() => break (file, framed),
            changed = changed(&mut changes, run.id, None) => changed.map_err(|_| store::Error::Closed)?,
            () = grown(&mut tail) => sleep(BATCH_DELAY).await,
        }
        run = api.store().run(run.id).await?;
    };
    // `Range` is relative to the part selected by `offset` and `limit`.
    let wanted = RequestedRange::of(&request.headers, framed.part(offset, limit).len(), None)?;
    let bytes = wanted.bytes();
    let part = framed.part(offset + bytes.start, Some(bytes.end - bytes.start));
    if part.has_end() {
        api.applies_read().mark_read(&run, stage, Timestamp::now());
    }
    let not_kept = [(header::CACHE_CONTROL, HeaderValue::from_static("no-store"))];
    Ok(Download::with(wanted.respond(log::body(file, part).await?), not_kept))
}

async fn policies(api: &ApiState, run: &store::Run) -> Result<bool> {
    let workspace = api.store().workspace(run.workspace).await?;
    Ok(api.engine().authorizer().has_policies(&workspace))
}
