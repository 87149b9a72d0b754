//! The requests of `signalbox agent` (docs/internals/agents.md). Their bodies are the JSON of [`runner::protocol`].

use std::io::{self, Read as _};
use std::time::Duration;

use axum::body::Body;
use engine::{AgentError, JobInput};
use runner::protocol::{MAX_MESSAGE_BYTES, PollResponse, Ticket};
use runner::run_files::blocking;
use runner::transfer::{FileId, MAX_FILE_BYTES};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::jsonapi::{ApiError, Parameter, Result};
use crate::operation::{
    AuthorizedRequest, Binary, NoContent, OnAgent, Operation, PoolToken, Raw, TerraformJson, Upload, get,
    post, put,
};
use crate::spool::{self, Limits};

const JOB: Parameter = Parameter::new("job", "The claimed job, as RUN.STAGE.EPOCH.");
const EXECUTION: Parameter = Parameter::new("execution", "A random ID for this execution of the job.");
const SHA256: Parameter = Parameter::new("sha256", "The digest of the file.");
const OFFSET: Parameter = Parameter::new("offset", "The position of the chunk in the job's output.");

const MESSAGE: Limits = Limits { size: MAX_MESSAGE_BYTES, time: Duration::from_secs(45) };
const FILE: Limits = Limits { size: MAX_FILE_BYTES, time: Duration::from_secs(3600) };

const UNAUDITED_REASON: &str = "is part of a run, which has its own history";

type Json = Raw<TerraformJson>;

pub(super) fn operations() -> Vec<Operation> {
    const FILES: &str = "/api/signalbox/v1/agent/file";
    vec![
        post("/api/signalbox/v1/agent/poll", PoolToken)
            .summary("Renews an agent's leases, and long-polls for jobs and instructions.")
            .conflicts()
            .unaudited(UNAUDITED_REASON)
            .to(poll),
        post("/api/signalbox/v1/agent/start", PoolToken)
            .summary("Starts a claimed job.")
            .parameters(&[JOB])
            .conflicts()
            .refuses()
            .unaudited(UNAUDITED_REASON)
            .to(start),
        post("/api/signalbox/v1/agent/launch", PoolToken)
            .summary("Authorizes a single execution of a started job.")
            .parameters(&[JOB, EXECUTION])
            .conflicts()
            .refuses()
            .unaudited(UNAUDITED_REASON)
            .to(launch),
        put("/api/signalbox/v1/agent/checkpoint", PoolToken)
            .summary("Uploads the state of a running apply.")
            .parameters(&[JOB])
            .conflicts()
            .unaudited(UNAUDITED_REASON)
            .to(checkpoint),
        get(FILES, PoolToken)
            .summary("Downloads a job's input file.")
            .parameters(&[JOB, SHA256])
            .conflicts()
            .refuses()
            .to(download),
        put(FILES, PoolToken)
            .summary("Uploads a job's output file.")
            .parameters(&[JOB])
            .conflicts()
            .unaudited(UNAUDITED_REASON)
            .to(upload),
        put("/api/signalbox/v1/agent/log", PoolToken)
            .summary("Appends to a job's log.")
            .parameters(&[JOB, OFFSET])
            .conflicts()
            .unaudited(UNAUDITED_REASON)
            .to(log),
        post("/api/signalbox/v1/agent/end", PoolToken)
            .summary("Stores a job's result.")
            .parameters(&[JOB])
            .conflicts()
            .unaudited(UNAUDITED_REASON)
            .to(end),
    ]
}

fn ticket<B>(request: &AuthorizedRequest<B>) -> Result<Ticket> {
    request
        .query
        .get("job")
        .unwrap_or_default()
        .parse()
        .map_err(|why: &str| ApiError::bad_parameter("job", why))
}

async fn message<T: DeserializeOwned>(request: AuthorizedRequest<Upload>) -> Result<T> {
    let bytes = spool::receive(&request.headers, request.body.0, MESSAGE, Vec::new()).await?;
    serde_json::from_slice(&bytes)
        .map_err(|error| ApiError::bad_request(format!("the body is not an agent's message: {error}")))
}

fn reply(message: &impl Serialize) -> Result<Json> {
    Ok(Raw::with(serde_json::to_vec(message).map_err(io::Error::from)?, []))
}

async fn poll(on: OnAgent, request: AuthorizedRequest<Upload>) -> Result<Json> {
    let poll = message(request).await?;
    tokio::select! {
        news = on.api.engine().poll_for_agent(on.caller, poll) => reply(&news?),
        () = on.api.shutdown().cancelled() => reply(&PollResponse::default()),
    }
}

async fn start(on: OnAgent, request: AuthorizedRequest) -> Result<Json> {
    let ticket = ticket(&request)?;
    reply(&run_to_completion(async move { on.api.engine().start_job(on.caller, ticket).await }).await?)
}

async fn launch(on: OnAgent, request: AuthorizedRequest) -> Result<Json> {
    let (ticket, execution) =
        (ticket(&request)?, request.query.get("execution").unwrap_or_default().to_owned());
    run_to_completion(async move { on.api.engine().launch_job(on.caller, ticket, execution).await }).await?;
    // A body, so that a proxy's own success page is not taken for permission.
    reply(&ticket)
}

async fn checkpoint(on: OnAgent, request: AuthorizedRequest<Upload>) -> Result<NoContent> {
    let ticket = ticket(&request)?;
    let file = on.api.engine().begin_job_file(on.caller, ticket).await?.ok_or(AgentError::Withdrawn)?;
    let file = spool::receive(&request.headers, request.body.0, FILE, file).await?;
    run_to_completion(async move { on.api.engine().store_checkpoint(on.caller, ticket, file).await }).await?;
    Ok(NoContent)
}

async fn download(on: OnAgent, request: AuthorizedRequest) -> Result<Raw<Binary>> {
    let id = FileId::try_from(request.query.get("sha256").unwrap_or_default().to_owned());
    let id = id.map_err(|why| ApiError::bad_parameter("sha256", why))?;
    let body = match on.api.engine().job_input(on.caller, ticket(&request)?, &id).await? {
        JobInput::Blob(blob) => {
            let length = blob.len();
            spool::blob(blob, 0..length)
        }
        JobInput::File(file) => Body::from_stream(futures::stream::try_unfold(file, |file| async {
            let read = move || {
                let mut piece = Vec::new();
                (&file).take(256 << 10).read_to_end(&mut piece)?;
                Ok::<_, io::Error>((!piece.is_empty()).then_some((piece, file)))
            };
            async_util::spawn_blocking(read).await.map_err(io::Error::other)?
        })),
    };
    Ok(Raw::with(body, []))
}

async fn upload(on: OnAgent, request: AuthorizedRequest<Upload>) -> Result<NoContent> {
    match on.api.engine().begin_job_file(on.caller, ticket(&request)?).await? {
        Some(file) => {
            let file = spool::receive(&request.headers, request.body.0, FILE, file).await?;
            blocking(move || file.finish(true)).await.map_err(AgentError::from)?;
        }
        None => drop(spool::receive(&request.headers, request.body.0, FILE, io::sink()).await?),
    }
    Ok(NoContent)
}

async fn log(on: OnAgent, request: AuthorizedRequest<Upload>) -> Result<Json> {
    let (ticket, offset) = (ticket(&request)?, request.query.number("offset")?.unwrap_or_default());
    let chunk = spool::receive(&request.headers, request.body.0, MESSAGE, Vec::new()).await?;
    reply(
        &run_to_completion(
            async move { on.api.engine().append_job_log(on.caller, ticket, offset, chunk).await },
        )
        .await?,
    )
}

async fn end(on: OnAgent, request: AuthorizedRequest<Upload>) -> Result<Json> {
    let ticket = ticket(&request)?;
    let report = message(request).await?;
    reply(&run_to_completion(async move { on.api.engine().end_job(on.caller, ticket, report).await }).await?)
}

/// Continues if the agent disconnects, so that its next request does not overlap with writes of this one.
async fn run_to_completion<T: Send + 'static>(
    work: impl Future<Output = Result<T, AgentError>> + Send + 'static,
) -> Result<T> {
    Ok(async_util::spawn(work).await.map_err(io::Error::other)??)
}
