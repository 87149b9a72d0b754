//! Logs without a token: the secret is in the path (docs/reference/api.md, "Signed URLs").

use std::time::Duration;

use axum::http::{HeaderValue, header};
use jiff::Timestamp;
use lifecycle::Stage;
use tokio::time::sleep;

use crate::changes::{changed, grown};
use crate::document::stage;
use crate::jsonapi::{Parameter, Result};
use crate::operation::{Ask, Download, OnLogAddress, Operation, PlainText, SecretInPath, get};
use crate::range::Wanted;
use crate::{ApiState, log};

const PARAMETERS: [Parameter; 2] = [
    Parameter::new("offset", "The offset of the first byte, including the start marker."),
    Parameter::new("limit", "The maximum number of bytes."),
];

pub(super) fn operations() -> Vec<Operation> {
    vec![
        get("/logs/{run}/{stage}/{secret}", SecretInPath)
            .says("Reads a log, or a part of it.")
            .parameters(&PARAMETERS)
            .to(read),
    ]
}

/// How long who has read all there is waits for more, before the answer says that there is nothing: proxies close what is
/// silent for a minute, and some clients what is for half of one.
const PATIENCE: Duration = Duration::from_secs(15);
/// For how long what is written comes together in one answer.
const GATHERED: Duration = Duration::from_millis(50);

/// At the end of a log that goes on, the answer waits until there is more. So a client that polls sees what terraform prints as it
/// is printed, and the end of a plan before its apply has gone far: terraform shows no log of an apply that has failed before it
/// asked.
async fn read(on: OnLogAddress, ask: Ask) -> Result<Download<PlainText>> {
    let OnLogAddress { api, mut run, stage, .. } = on;
    let offset = ask.query.number("offset")?.unwrap_or(0);
    let limit = ask.query.number::<u64>("limit")?.map(|limit| limit.min(log::MAX_LIMIT));
    let mut changes = api.store().changes();
    let mut patience = std::pin::pin!(sleep(PATIENCE));
    let (file, framed) = loop {
        // the record was read before the file: when it says that the stage is over, the file is complete
        let policies = stage == Stage::PolicyCheck && policies(&api, &run).await?;
        let over = stage::is_over(&run, stage, policies);
        // and the tail before the file, so that nothing is written unseen in between
        let works = run.state.execution().is_some_and(|(working, _)| working == stage);
        let mut tail = works.then(|| api.engine().tail_log(run.id, stage));
        let file = api.engine().open_log(&run, stage).await?;
        let framed = log::Framed::new(file.as_ref().map_or(Ok(0), |log| log.len(over))?, over);
        if over || patience.is_elapsed() || !framed.ends_at(offset) {
            break (file, framed);
        }
        tokio::select! {
            () = &mut patience => {}
            () = api.shutdown().cancelled() => break (file, framed),
            changed = changed(&mut changes, run.id, None) => changed.map_err(|_| store::Error::Closed)?,
            () = grown(&mut tail) => sleep(GATHERED).await,
        }
        run = api.store().run(run.id).await?;
    };
    // a range is one of what the query names
    let wanted = Wanted::of(&ask.headers, framed.part(offset, limit).len(), None)?;
    let bytes = wanted.bytes();
    let part = framed.part(offset + bytes.start, Some(bytes.end - bytes.start));
    if part.has_end() {
        api.applies_read().note(&run, stage, Timestamp::now());
    }
    let not_kept = [(header::CACHE_CONTROL, HeaderValue::from_static("no-store"))];
    Ok(Download::with(wanted.answer(log::body(file, part).await?), not_kept))
}

async fn policies(api: &ApiState, run: &store::Run) -> Result<bool> {
    let workspace = api.store().workspace(run.workspace).await?;
    Ok(api.engine().directory().has_policies(&workspace))
}
