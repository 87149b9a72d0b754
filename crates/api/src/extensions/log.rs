//! Log streaming. Offsets refer to the raw file, without STX and ETX markers.

use std::sync::Arc;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use engine::{Log, LogTail};
use lifecycle::Stage;
use lifecycle::id::RunId;
use store::Run;
use tokio::time::sleep;
use wire::{LogEndEvent, LogEvent, LogPart};

use super::sse::{self, EventSender, POLL_INTERVAL, StreamAborted};
use crate::ApiState;
use crate::changes::{changed, grown};
use crate::document::stage::is_stage_finished;
use crate::jsonapi::{Parameter, Result, User};
use crate::log;
use crate::operation::{AuthorizedRequest, EventStream, OnStage, Plain, Raw};
use crate::reader::Reader;

/// Streams `log` events, then one `end` event with the total length. `id` is the offset after the chunk; `data` has the
/// chunk's `offset` and its bytes in base64.
pub(super) async fn stream(on: OnStage, request: AuthorizedRequest) -> Result<Raw<EventStream<LogEvent>>> {
    let offset = sse::resume(&request.headers, &request.query, "offset")?.unwrap_or(0);
    let (run, stage, Reader { api, user }) = (on.run, on.stage, on.reader);
    let follower = Follower { api: api.clone(), user, run, stage, file: None, tail: None, offset };
    Ok(sse::response(&api, |outlet| follower.follow(outlet)))
}

pub(super) const PART_PARAMETERS: [Parameter; 3] = [
    Parameter::new("offset", "The offset of the first byte."),
    Parameter::new("last", "The number of bytes from the end, instead of an offset."),
    Parameter::new("limit", "The maximum number of bytes. The default and the limit are 65536."),
];

/// Returns part of the log without waiting for more output.
pub(super) async fn part(on: OnStage, request: AuthorizedRequest) -> Result<Plain<LogPart>> {
    let OnStage { reader, run, stage, .. } = on;
    let limit = request.query.number::<u64>("limit")?.unwrap_or(log::MAX_LIMIT).min(log::MAX_LIMIT);
    let last = request.query.number::<u64>("last")?;
    let offset = request.query.number::<u64>("offset")?;
    // Read the run before the file: if the stage has finished, the file is complete.
    let (run, workspace) = reader.run(run).await?;
    let complete = is_stage_finished(&run, stage, reader.user.policies(&workspace));
    let file = reader.api.engine().open_log(&run, stage).await?.map(Arc::new);
    let length = log::length(file.as_ref(), complete).await?;
    let offset = match last {
        Some(last) => length.saturating_sub(last),
        None => offset.unwrap_or(0).min(length),
    };
    let mut bytes = match &file {
        Some(file) if limit > 0 => log::read(file, offset, limit).await?.to_vec(),
        _ => Vec::new(),
    };
    // Bytes appended after `length` was read belong to the next part.
    bytes.truncate(usize::try_from(length - offset).unwrap_or(usize::MAX));
    Ok(Plain(LogPart { data: BASE64_STANDARD.encode(bytes), offset, length, complete }))
}

struct Follower {
    api: ApiState,
    user: User,
    run: RunId,
    stage: Stage,
    /// Held open once the log exists, so that a rename does not affect the stream.
    file: Option<Arc<Log>>,
    /// Set while the stage is running.
    tail: Option<LogTail>,
    offset: u64,
}

impl Follower {
    async fn follow(mut self, outlet: EventSender) -> Result<(), StreamAborted> {
        let mut changes = self.api.store().changes();
        let following = self.api.followers().join();
        loop {
            // Read the run before the file: if the stage has finished, the file is complete.
            let user = self.user.reauthenticate(self.api.engine()).ok_or(StreamAborted)?;
            let reader = Reader { api: self.api.clone(), user };
            let (run, workspace) = reader.run(self.run).await?;
            let over = is_stage_finished(&run, self.stage, reader.user.policies(&workspace));
            // Start tailing before reading the file, so that no write is missed.
            let works = run.state.execution().is_some_and(|(stage, _)| stage == self.stage);
            self.tail = works.then(|| self.tail.take().unwrap_or_else(|| self.tail_log()));
            let length = self.send_new_output(&run, over, &outlet).await?;
            if over {
                return outlet.send("end", None, &LogEndEvent { offset: length }).await;
            }
            let mut reread = std::pin::pin!(sleep(POLL_INTERVAL));
            loop {
                let more = async {
                    following.next_batch().await;
                    grown(&mut self.tail).await;
                };
                tokio::select! {
                    changed = changed(&mut changes, self.run, None) => break changed?,
                    () = &mut reread => break,
                    () = more => {}
                }
                self.send_new_output(&run, false, &outlet).await?;
            }
        }
    }

    fn tail_log(&self) -> LogTail {
        self.api.engine().tail_log(self.run, self.stage)
    }

    /// Sends the output after `self.offset` and returns the file's length.
    async fn send_new_output(
        &mut self,
        run: &Run,
        over: bool,
        outlet: &EventSender,
    ) -> Result<u64, StreamAborted> {
        // The stored log of a finished stage can end with a message that the file lacks.
        if self.file.is_none() || over {
            self.file = self.api.engine().open_log(run, self.stage).await?.map(Arc::new).or(self.file.take());
        }
        let Some(file) = &self.file else { return Ok(0) };
        let length = log::length(Some(file), over).await?;
        while self.offset < length {
            // What follows `length` is held back.
            let bytes = log::read(file, self.offset, log::MAX_LIMIT.min(length - self.offset)).await?;
            if bytes.is_empty() {
                return Err(StreamAborted);
            }
            let data = LogEvent { offset: self.offset, data: BASE64_STANDARD.encode(&bytes) };
            self.offset += bytes.len() as u64;
            outlet.send("log", Some(self.offset.to_string()), &data).await?;
        }
        Ok(length)
    }
}
