//! The log viewer: shows the tail of a stage's log, loads earlier lines on demand, and searches it.

use askama::Template;
use axum::body::Body;
use axum::extract::{Path, Query};
use axum::http::{HeaderValue, header};
use axum::response::{Html, IntoResponse as _, Response};
use client::{Client, ClientError, LogPosition, Stage};
use futures::stream;
use serde::Deserialize;

use crate::layout::{Layout, page};
use crate::log_lines::{Line, Lines, markup};
use crate::problem::{Problem, Result};
use crate::run_path::RunPath;
use crate::session::CurrentUser;

/// The number of bytes shown at once, which is the API's chunk size.
const CHUNK_BYTES: u64 = 64 * 1024;
/// The maximum number of search results.
const MAX_MATCHES: usize = 500;

#[derive(Deserialize)]
pub(crate) struct LogPath {
    organization: String,
    workspace: String,
    pub(crate) run: String,
    pub(crate) stage: String,
}

pub(crate) fn stage_of(name: &str) -> Result<Stage> {
    let stage = Stage::EXECUTED.into_iter().find(|stage| stage.as_str() == name);
    stage.ok_or_else(|| Problem::not_found("A run has no such stage."))
}

/// An excerpt of a log.
pub(crate) struct Excerpt {
    pub(crate) lines: Vec<Line>,
    /// The byte offset of the first line.
    pub(crate) start: u64,
    /// The byte offset after the last line.
    pub(crate) end: u64,
    /// The length of the whole log, in bytes.
    pub(crate) length: u64,
    pub(crate) complete: bool,
}

impl Excerpt {
    /// Renders the lines as HTML.
    pub(crate) fn markup(&self) -> String {
        markup(&self.lines)
    }

    /// Reads whole lines.
    pub(crate) async fn read(
        client: &Client,
        run: &str,
        stage: Stage,
        place: LogPosition,
    ) -> Result<Self, ClientError> {
        let view = client.log_part(run, stage, place).await?;
        let (mut offset, mut bytes) = (view.chunk.offset, &*view.chunk.bytes);
        if offset > 0 && !matches!(place, LogPosition::At(_)) {
            // Skip the partial first line.
            let cut = bytes.iter().position(|byte| *byte == b'\n').map_or(0, |end| end + 1);
            (offset, bytes) = (offset + cut as u64, &bytes[cut..]);
        }
        let mut lines = Lines::at(offset);
        let mut all = lines.push(bytes);
        let is_end = view.chunk.offset + view.chunk.bytes.len() as u64 >= view.length;
        if view.complete && is_end || all.is_empty() {
            all.extend(lines.finish());
        }
        Ok(Self {
            lines: all,
            start: offset,
            end: lines.offset(),
            length: view.length,
            complete: view.complete,
        })
    }

    /// Reads the lines before `end`, which must be the start of a line.
    async fn before(client: &Client, run: &str, stage: Stage, end: u64) -> Result<Self, ClientError> {
        let from = end.saturating_sub(CHUNK_BYTES);
        let view = client.log_part(run, stage, LogPosition::At(from)).await?;
        let max = usize::try_from(end - from).unwrap_or(usize::MAX);
        let bytes = &view.chunk.bytes[..view.chunk.bytes.len().min(max)];
        let cut =
            if from == 0 { 0 } else { bytes.iter().position(|byte| *byte == b'\n').map_or(0, |end| end + 1) };
        let mut lines = Lines::at(from + cut as u64);
        let mut all = lines.push(&bytes[cut..]);
        all.extend(lines.finish());
        Ok(Self {
            lines: all,
            start: from + cut as u64,
            end: lines.offset(),
            length: view.length,
            complete: view.complete,
        })
    }
}

#[derive(Template)]
#[template(path = "log.html")]
struct LogPage {
    layout: Layout,
    path: RunPath,
    stage: Stage,
    part: Excerpt,
    /// The search text; empty when not searching.
    find: String,
    is_cut: bool,
}

#[derive(Deserialize)]
pub(crate) struct LogQuery {
    at: Option<u64>,
    before: Option<u64>,
    #[serde(default)]
    find: String,
}

pub(crate) async fn show(
    user: CurrentUser,
    Path(of): Path<LogPath>,
    Query(wanted): Query<LogQuery>,
) -> Result<Html<String>> {
    let stage = stage_of(&of.stage)?;
    let client = &user.client;
    let mut is_cut = false;
    let part = match wanted {
        LogQuery { ref find, .. } if !find.is_empty() => {
            let found = find_lines(client, &of.run, stage, find).await?;
            is_cut = found.lines.len() >= MAX_MATCHES;
            found
        }
        LogQuery { before: Some(end), .. } => Excerpt::before(client, &of.run, stage, end).await?,
        LogQuery { at: Some(start), .. } => {
            Excerpt::read(client, &of.run, stage, LogPosition::At(start)).await?
        }
        LogQuery { .. } => Excerpt::read(client, &of.run, stage, LogPosition::Last(CHUNK_BYTES)).await?,
    };
    let layout = Layout::new(&user, &of.organization, "workspaces");
    let path = RunPath { organization: of.organization, workspace: of.workspace, run: of.run };
    page(&LogPage { layout, path, stage, part, find: wanted.find, is_cut })
}

/// Returns the lines before an offset, as an HTML fragment for the script.
pub(crate) async fn part(
    user: CurrentUser,
    Path(of): Path<LogPath>,
    Query(wanted): Query<LogQuery>,
) -> Result<Html<String>> {
    let end = wanted.before.unwrap_or_default();
    let part = Excerpt::before(&user.client, &of.run, stage_of(&of.stage)?, end).await?;
    Ok(Html(part.markup()))
}

/// Finds the lines that contain `text`, ignoring case.
async fn find_lines(client: &Client, run: &str, stage: Stage, text: &str) -> Result<Excerpt, ClientError> {
    let wanted = text.to_lowercase();
    let mut lines = Lines::at(0);
    let mut found = Vec::new();
    let mut at = 0;
    loop {
        let view = client.log_part(run, stage, LogPosition::At(at)).await?;
        at += view.chunk.bytes.len() as u64;
        let is_end = view.chunk.bytes.is_empty() || at >= view.length;
        let new = lines.push(&view.chunk.bytes);
        let last = if is_end { lines.finish() } else { None };
        found.extend(new.into_iter().chain(last).filter(|line| line.contains(&wanted)));
        if is_end || found.len() >= MAX_MATCHES {
            found.truncate(MAX_MATCHES);
            return Ok(Excerpt {
                lines: found,
                start: 0,
                end: at,
                length: view.length,
                complete: view.complete,
            });
        }
    }
}

#[derive(Deserialize)]
pub(crate) struct DownloadQuery {
    #[serde(default)]
    colors: bool,
}

/// Downloads the log as plain text, or with `colors`, as it was written.
pub(crate) async fn raw(
    user: CurrentUser,
    Path(of): Path<LogPath>,
    Query(DownloadQuery { colors }): Query<DownloadQuery>,
) -> Result<Response> {
    let stage = stage_of(&of.stage)?;
    // Read the first chunk before sending headers, so that an error gets the right status.
    let first = user.client.log_part(&of.run, stage, LogPosition::At(0)).await?;
    let name = format!("attachment; filename=\"{}-{stage}.log\"", file_name_prefix(&of.run));
    let (client, run) = (user.client, of.run);
    let filter = (!colors).then(|| text::terminal::Filter::new(false));
    let pieces = stream::try_unfold((Some(first), filter), move |(part, mut filter)| {
        let (client, run) = (client.clone(), run.clone());
        async move {
            let Some(part) = part else { return Ok::<_, ClientError>(None) };
            let end = part.chunk.offset + part.chunk.bytes.len() as u64;
            let next = if end < part.length && !part.chunk.bytes.is_empty() {
                Some(client.log_part(&run, stage, LogPosition::At(end)).await?)
            } else {
                None
            };
            let piece = match &mut filter {
                Some(filter) if next.is_some() => filter.push(&part.chunk.bytes).into(),
                Some(filter) => (filter.push(&part.chunk.bytes) + &filter.finish()).into(),
                None => part.chunk.bytes,
            };
            Ok(Some((piece, (next, filter))))
        }
    });
    let headers = [
        (header::CONTENT_TYPE, HeaderValue::from_static("text/plain; charset=utf-8")),
        (
            header::CONTENT_DISPOSITION,
            HeaderValue::try_from(name).unwrap_or(HeaderValue::from_static("attachment")),
        ),
    ];
    Ok((headers, Body::from_stream(pieces)).into_response())
}

/// Returns the prefix of `id` that is safe in a file name.
fn file_name_prefix(id: &str) -> String {
    id.chars().take_while(|char| char.is_ascii_alphanumeric() || *char == '-').collect()
}
