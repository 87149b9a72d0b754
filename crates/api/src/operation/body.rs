//! Request body parsing. Malformed JSON is a 400; a type mismatch is a 422 with a JSON pointer.

use std::io::{self, BufReader};
use std::time::Duration;

use axum::extract::Request;
use axum::http::{HeaderMap, header};
use schemars::{JsonSchema, SchemaGenerator};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use store::Blob;
use wire::{CreateRun, NewStateVersion};

use super::outline::Outline;
use super::response::SchemaOf;
use crate::ApiState;
use crate::budget::Share;
use crate::json_values::{Counted, ValueCounter, too_many};
use crate::jsonapi::{ApiError, Result};
use crate::spool::{self, Limits};

/// The maximum size of a JSON body.
const LIMIT: u64 = 1024 * 1024;

/// The maximum size of a body with inline base64 state, enough for a 48 MiB state. Larger states use an upload URL.
const STATE_LIMIT: u64 = 64 * 1024 * 1024;

/// The maximum size of a run task's callback, whose outcomes can be whole reports. One of unknown length must fit the budget.
const CALLBACK_LIMIT: u64 = 3 * 1024 * 1024;

/// The maximum size of a working tree's edits in base64, with their paths.
const EDITS_LIMIT: u64 = 12 * 1024 * 1024;

/// Edits are mostly long strings, of which there are this many copies at most.
const EDITS_MEMORY_FACTOR: u64 = 5;

/// JSON bodies up to this size do not count against the [`budget`](crate::budget).
const MAX_UNBUDGETED_BYTES: u64 = 16 * 1024;

/// The worst-case ratio of parsed size to encoded size (see [`json_values`](crate::json_values)).
const MEMORY_FACTOR: u64 = 16;

/// The timeout for receiving a JSON body.
const READ_TIMEOUT: Duration = Duration::from_secs(60);

/// The OpenAPI description of a request body.
pub struct BodyInfo {
    /// Whether the body is required.
    pub required: bool,
    /// The JSON schema, or `None` for a binary body.
    pub schema: Option<SchemaOf>,
}

/// A type that can be extracted from a request body.
pub(crate) trait Body: Sized + Send + 'static {
    /// Describes the body. `None` if the body is ignored.
    fn info() -> Option<BodyInfo>;

    /// Reads the body, and returns it with a summary for the audit log.
    fn read(api: &ApiState, request: Request) -> impl Future<Output = Result<(Self, Outline)>> + Send;
}

/// Ignores the request body.
impl Body for () {
    fn info() -> Option<BodyInfo> {
        None
    }

    async fn read(_: &ApiState, _: Request) -> Result<(Self, Outline)> {
        Ok(((), Outline::default()))
    }
}

/// A raw body that the handler streams itself.
pub(crate) struct Upload(pub(crate) axum::body::Body);

impl Body for Upload {
    fn info() -> Option<BodyInfo> {
        Some(BodyInfo { required: true, schema: None })
    }

    async fn read(_: &ApiState, request: Request) -> Result<(Self, Outline)> {
        Ok((Self(request.into_body()), Outline::default()))
    }
}

/// A body sent as `application/json` or `application/vnd.api+json`.
pub(crate) trait JsonBody: Sized + Send + 'static {
    fn info() -> BodyInfo;

    fn parse(bytes: &[u8]) -> Result<Self>;
}

impl<B: JsonBody> Body for B {
    fn info() -> Option<BodyInfo> {
        Some(B::info())
    }

    async fn read(api: &ApiState, request: Request) -> Result<(Self, Outline)> {
        let Received { bytes, outline, _share } = receive_json(api, request, LIMIT).await?;
        Ok((B::parse(&bytes)?, outline))
    }
}

/// A JSON body, with the memory budget for parsing it.
struct Received {
    bytes: Vec<u8>,
    outline: Outline,
    _share: Option<Share>,
}

async fn receive_json(api: &ApiState, request: Request, limit: u64) -> Result<Received> {
    receive_scaled(api, request, limit, MEMORY_FACTOR).await
}

async fn receive_scaled(
    api: &ApiState,
    request: Request,
    limit: u64,
    memory_factor: u64,
) -> Result<Received> {
    let (head, body) = request.into_parts();
    let announced = head.headers.get(header::CONTENT_LENGTH);
    let announced = announced.and_then(|length| length.to_str().ok()?.parse::<u64>().ok());
    // Reserve memory before reading, so that no request waits for budget while holding a partial body.
    let share = match announced {
        Some(length) if length <= MAX_UNBUDGETED_BYTES => None,
        length => Some(api.budget().take(memory_factor * length.unwrap_or(limit).min(limit)).await?),
    };
    let limits = Limits { size: limit, time: READ_TIMEOUT };
    let bytes = spool::receive(&head.headers, body, limits, Vec::new()).await?;
    if !bytes.is_empty() {
        check_media_type(&head.headers)?;
    }
    let outline = json(&bytes)?.as_ref().map(Outline::of).unwrap_or_default();
    Ok(Received { bytes, outline, _share: share })
}

impl JsonBody for CreateRun {
    fn info() -> BodyInfo {
        BodyInfo { required: true, schema: Some(SchemaGenerator::subschema_for::<Self>) }
    }

    fn parse(bytes: &[u8]) -> Result<Self> {
        Ok(Self::read(&required(bytes)?)?)
    }
}

/// HCP Terraform's documented samples omit `attributes` when all have defaults.
impl<A: DeserializeOwned + Serialize + Default + JsonSchema + Send + 'static> JsonBody for wire::Body<A> {
    fn info() -> BodyInfo {
        BodyInfo { required: true, schema: Some(SchemaGenerator::subschema_for::<Self>) }
    }

    fn parse(bytes: &[u8]) -> Result<Self> {
        Ok(wire::read(&without_null_members(required(bytes)?))?)
    }
}

fn without_null_members(mut document: Value) -> Value {
    if let Some(data) = document.get_mut("data").and_then(Value::as_object_mut) {
        data.retain(|_, member| !member.is_null());
    }
    document
}

/// A document that may be omitted because every attribute has a default.
impl<A: DeserializeOwned + Serialize + Default + JsonSchema + Send + 'static> JsonBody
    for Option<wire::Body<A>>
{
    fn info() -> BodyInfo {
        BodyInfo { required: false, ..<wire::Body<A> as JsonBody>::info() }
    }

    fn parse(bytes: &[u8]) -> Result<Self> {
        // Some clients send `null` or `{}` for an empty body.
        if matches!(bytes.trim_ascii(), b"" | b"null" | b"{}") {
            return Ok(None);
        }
        <wire::Body<A> as JsonBody>::parse(bytes).map(Some)
    }
}

/// The resources to add to or remove from a relationship.
impl JsonBody for wire::RelatedTo {
    fn info() -> BodyInfo {
        BodyInfo { required: true, schema: Some(SchemaGenerator::subschema_for::<Self>) }
    }

    fn parse(bytes: &[u8]) -> Result<Self> {
        Ok(wire::read(&required(bytes)?)?)
    }
}

/// The result of a run task.
pub(crate) struct CallbackBody(pub(crate) wire::Body<wire::TaskCallback>);

impl Body for CallbackBody {
    fn info() -> Option<BodyInfo> {
        <wire::Body<wire::TaskCallback> as Body>::info()
    }

    async fn read(api: &ApiState, request: Request) -> Result<(Self, Outline)> {
        let Received { bytes, outline, _share } = receive_json(api, request, CALLBACK_LIMIT).await?;
        Ok((Self(JsonBody::parse(&bytes)?), outline))
    }
}

/// The edits in a working tree.
pub(crate) struct WorkingTreeBody(pub(crate) wire::WorkingTreePlan);

impl Body for WorkingTreeBody {
    fn info() -> Option<BodyInfo> {
        Some(BodyInfo {
            required: true,
            schema: Some(SchemaGenerator::subschema_for::<wire::WorkingTreePlan>),
        })
    }

    async fn read(api: &ApiState, request: Request) -> Result<(Self, Outline)> {
        let Received { bytes, outline, _share: share } =
            receive_scaled(api, request, EDITS_LIMIT, EDITS_MEMORY_FACTOR).await?;
        let edits = wire::read(&required(&bytes)?)?;
        // The handler has the decoded files, their commit, and its copy for the store.
        if let Some(share) = share {
            share.hold(3 * bytes.len() as u64);
        }
        Ok((Self(edits), outline))
    }
}

/// A new state version. Inline state can be large, so the body is spooled to disk until memory is available.
pub(crate) struct StateBody(pub(crate) NewStateVersion);

impl Body for StateBody {
    fn info() -> Option<BodyInfo> {
        let schema: SchemaOf = SchemaGenerator::subschema_for::<wire::Body<NewStateVersion>>;
        Some(BodyInfo { required: true, schema: Some(schema) })
    }

    async fn read(api: &ApiState, request: Request) -> Result<(Self, Outline)> {
        let (head, body) = request.into_parts();
        let limits = Limits { size: STATE_LIMIT, time: api.engine().config().server.upload_time_limit };
        let scratch = api.store().blobs().scratch();
        let scratch = spool::receive(&head.headers, body, limits, scratch).await?;
        check_media_type(&head.headers)?;
        let blob = async_util::spawn_blocking(|| scratch.finish()).await.map_err(io::Error::other)??;
        // One copy for the parser's buffer and one for the parsed string.
        let share = api.budget().take(2 * blob.len()).await?;
        let (value, state) =
            async_util::spawn_blocking(move || split_state(&blob)).await.map_err(io::Error::other)??;
        share.hold(state.as_ref().map_or(0, |state| state.len() as u64));
        let body: wire::Body<NewStateVersion> = wire::read(&value)?;
        Ok((Self(NewStateVersion { state, ..body.data.attributes }), Outline::of(&value)))
    }
}

/// Parses the document and splits off its inline state. Drops the JSON state attributes, which are redundant.
fn split_state(body: &Blob) -> Result<(Value, Option<String>)> {
    let reader = Counted { inner: body.reader(), values: ValueCounter::default() };
    let mut value: Value = match serde_json::from_reader(BufReader::with_capacity(64 * 1024, reader)) {
        Ok(value) => value,
        Err(error) if error.io_error_kind() == Some(io::ErrorKind::InvalidData) => {
            return Err(ApiError::bad_request(too_many()));
        }
        Err(error) if error.is_io() => return Err(io::Error::from(error).into()),
        Err(_) if body.is_empty() => return Err(empty()),
        Err(error) => return Err(not_json(&error)),
    };
    let Some(attributes) = value.pointer_mut("/data/attributes").and_then(Value::as_object_mut) else {
        return Ok((value, None));
    };
    for copy in ["json-state", "json-state-outputs"] {
        attributes.remove(copy);
    }
    let state = match attributes.remove("state") {
        Some(Value::String(state)) => Some(state),
        Some(other) => {
            attributes.insert("state".to_owned(), other);
            None
        }
        None => None,
    };
    Ok((value, state))
}

/// Accepts `{"comment": "…"}`, `{}`, `null` or an empty body.
impl JsonBody for wire::Comment {
    fn info() -> BodyInfo {
        BodyInfo { required: false, schema: Some(SchemaGenerator::subschema_for::<Self>) }
    }

    fn parse(bytes: &[u8]) -> Result<Self> {
        let Self { comment } = optional(bytes)?;
        Ok(Self { comment: comment.filter(|comment| !comment.trim().is_empty()) })
    }
}

impl JsonBody for wire::LockReason {
    fn info() -> BodyInfo {
        BodyInfo { required: false, schema: Some(SchemaGenerator::subschema_for::<Self>) }
    }

    fn parse(bytes: &[u8]) -> Result<Self> {
        optional(bytes)
    }
}

impl JsonBody for wire::NewConfirmation {
    fn info() -> BodyInfo {
        BodyInfo { required: false, schema: Some(SchemaGenerator::subschema_for::<Self>) }
    }

    fn parse(bytes: &[u8]) -> Result<Self> {
        let mut body: Self = optional(bytes)?;
        body.comment.take_if(|comment| comment.trim().is_empty());
        Ok(body)
    }
}

/// A required body of plain JSON.
trait PlainBody: serde::de::DeserializeOwned + JsonSchema + Send + 'static {}

impl PlainBody for wire::PullRequestPlanRequest {}
impl PlainBody for wire::CommitQuery {}
impl PlainBody for wire::ChangeDecision {}
impl PlainBody for wire::PauseRequest {}
impl PlainBody for wire::UndoRequest {}
impl PlainBody for wire::StateEdit {}
impl PlainBody for wire::NewFreeze {}
impl PlainBody for wire::NewOverride {}
impl PlainBody for wire::EndedFreeze {}
impl PlainBody for wire::UnlinkedUser {}
impl PlainBody for wire::TokenRevocation {}

impl PlainBody for wire::NewBotToken {}
impl PlainBody for wire::KeyRotation {}

impl<T: PlainBody> JsonBody for T {
    fn info() -> BodyInfo {
        BodyInfo { required: true, schema: Some(SchemaGenerator::subschema_for::<Self>) }
    }

    fn parse(bytes: &[u8]) -> Result<Self> {
        Ok(wire::read(&required(bytes)?)?)
    }
}

/// Rejects non-JSON bodies. A missing `Content-Type` is treated as JSON.
fn check_media_type(headers: &HeaderMap) -> Result<()> {
    let Some(given) = headers.get(header::CONTENT_TYPE) else { return Ok(()) };
    let given = String::from_utf8_lossy(given.as_bytes());
    let essence = given.split(';').next().unwrap_or_default().trim().to_ascii_lowercase();
    match essence.as_str() {
        "application/vnd.api+json" | "application/json" | "" => Ok(()),
        _ => Err(ApiError::media_type(&essence)),
    }
}

/// `None` for an empty body.
fn json(bytes: &[u8]) -> Result<Option<Value>> {
    if bytes.trim_ascii().is_empty() {
        return Ok(None);
    }
    if !ValueCounter::default().within_limit(bytes) {
        return Err(ApiError::bad_request(too_many()));
    }
    serde_json::from_slice(bytes).map(Some).map_err(|error| not_json(&error))
}

fn not_json(error: &serde_json::Error) -> ApiError {
    ApiError::bad_request(format!("the body is not JSON: {error}"))
}

fn empty() -> ApiError {
    ApiError::bad_request("the body is empty; send a JSON:API document")
}

fn required(bytes: &[u8]) -> Result<Value> {
    json(bytes)?.ok_or_else(empty)
}

fn optional<T: DeserializeOwned + Default>(bytes: &[u8]) -> Result<T> {
    match json(bytes)? {
        None | Some(Value::Null) => Ok(T::default()),
        Some(value) => Ok(wire::read(&value)?),
    }
}

#[cfg(test)]
mod tests {
    use wire::{Comment, LockReason};

    use super::*;

    fn refusal<B: JsonBody>(body: &'static str) -> Option<(u16, String)> {
        let error = B::parse(body.as_bytes()).err()?;
        Some((error.status().as_u16(), error.pointers().first().copied().unwrap_or("-").to_owned()))
    }

    #[test]
    fn type_mismatch_reports_json_pointer() {
        let table = [
            (r#"{"data":{"attributes":{"message":"a","unknown":{"x":1}}}}"#, None),
            (r#"{"data":{"attributes":{"message":["a"]}}}"#, Some((422, "/data/attributes/message"))),
            ("[]", Some((422, ""))),
            ("3", Some((422, ""))),
            ("null", Some((422, ""))),
            (r#"{"data""#, Some((400, "-"))),
            ("hello", Some((400, "-"))),
            (" ", Some((400, "-"))),
        ];
        for (body, expected) in table {
            let expected = expected.map(|(status, at)| (status, at.to_owned()));
            assert_eq!(refusal::<CreateRun>(body), expected, "{body}");
        }
    }

    #[test]
    fn optional_body_accepts_empty_forms() {
        for nothing in ["", "{}", "null", " \n", r#"{"comment":null}"#, r#"{"comment":" "}"#] {
            assert_eq!(refusal::<LockReason>(nothing), None, "{nothing:?}");
            let comment = Comment::parse(nothing.as_bytes());
            assert_eq!(comment, Ok(Comment::default()), "{nothing:?}");
        }
        assert_eq!(refusal::<Comment>("[]"), Some((422, String::new())));
        assert_eq!(refusal::<Comment>(r#"{"comment":1}"#), Some((422, "/comment".to_owned())));
    }

    #[test]
    fn rejects_deeply_nested_body() {
        let deep = "[".repeat(1024 * 1024);
        assert_eq!(CreateRun::parse(deep.as_bytes()).unwrap_err().status(), 400);
    }

    #[test]
    fn accepts_only_json_media_types() {
        let check = |given: &str| {
            check_media_type(&HeaderMap::from_iter([(header::CONTENT_TYPE, given.parse().unwrap())]))
        };
        for given in ["application/vnd.api+json", "application/json; charset=utf-8", "Application/JSON"] {
            assert!(check(given).is_ok(), "{given}");
        }
        assert_eq!(check("text/plain").unwrap_err().status(), 415);
        assert!(check_media_type(&HeaderMap::new()).is_ok());
    }
}
