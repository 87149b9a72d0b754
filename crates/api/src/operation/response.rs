//! Handler return types. Each type determines the response's status, media type and schema.

use std::marker::PhantomData;

use axum::http::{HeaderMap, HeaderName, HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use futures::future::BoxFuture;
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::Serialize;
use serde_json::Value;
use store::Digest;
use wire::{Attributes, Document, Included, Many, Meta, PageLinks, Pagination, Primary, Resource};

use crate::ApiState;
use crate::jsonapi::{MEDIA_TYPE, Result};
use crate::range::RequestedRange;
use crate::spool::{self, Json, Spooled};

/// A function that builds a schema and registers the schemas it references with the generator.
pub type SchemaOf = fn(&mut SchemaGenerator) -> Schema;

/// A successful response of an operation.
pub struct Success {
    /// The HTTP status code.
    pub status: StatusCode,
    /// The response body, if any.
    pub content: Option<Content>,
}

/// The OpenAPI description of a response body.
pub struct Content {
    /// The body's media type.
    pub media_type: &'static str,
    /// The JSON schema, or `None` for opaque content.
    pub schema: Option<SchemaOf>,
}

/// A handler's return value.
pub(crate) trait IntoReply: Sized + Send {
    /// Whether the response is paginated.
    const PAGED: bool = false;

    /// Lists the possible success responses. Empty if the operation always fails.
    fn successes() -> Vec<Success>;

    fn into_reply(self) -> Reply;
}

/// A type-erased [`IntoReply`].
pub(crate) enum Reply {
    Ready(Response),
    Json { status: StatusCode, media_type: HeaderValue, document: Box<dyn Json> },
}

impl Reply {
    fn json(media_type: HeaderValue, document: Box<dyn Json>) -> Self {
        Self::Json { status: StatusCode::OK, media_type, document }
    }

    fn with_status(mut self, new: StatusCode) -> Self {
        match &mut self {
            Self::Ready(response) => *response.status_mut() = new,
            Self::Json { status, .. } => *status = new,
        }
        self
    }
}

fn success(status: StatusCode) -> Vec<Success> {
    vec![Success { status, content: None }]
}

fn content(media_type: &'static str, schema: Option<SchemaOf>) -> Vec<Success> {
    vec![Success { status: StatusCode::OK, content: Some(Content { media_type, schema }) }]
}

fn document<D: JsonSchema>() -> Vec<Success> {
    content(
        "application/vnd.api+json",
        Some(|generator| document_schema(generator.subschema_for::<D>(), generator)),
    )
}

/// The schema of a [`Document`] with this data, without compiling its derived schema for each type.
fn document_schema(mut data: Schema, generator: &mut SchemaGenerator) -> Schema {
    let mut document = generator.subschema_for::<Document<Value>>();
    if let Some(Value::Object(any)) = document.pointer_mut("/properties/data") {
        any.append(data.ensure_object());
    }
    document
}

/// Builds a response with `Content-Type` and `Content-Length`.
fn of(media_type: HeaderValue, Spooled { body, length }: Spooled) -> impl IntoResponse {
    ([(header::CONTENT_TYPE, media_type), (header::CONTENT_LENGTH, length.into())], body)
}

/// A single resource.
impl<A: Attributes> IntoReply for Document<Resource<A>> {
    fn successes() -> Vec<Success> {
        document::<Resource<A>>()
    }

    fn into_reply(self) -> Reply {
        Reply::json(MEDIA_TYPE, Box::new(self))
    }
}

/// An unpaginated list.
impl<A: Attributes> IntoReply for Document<Vec<Resource<A>>> {
    fn successes() -> Vec<Success> {
        document::<Vec<Resource<A>>>()
    }

    fn into_reply(self) -> Reply {
        Reply::json(MEDIA_TYPE, Box::new(self))
    }
}

/// A page of a list.
pub(crate) struct Page<A: Attributes>(Many<A>);

impl<A: Attributes> Page<A> {
    pub(crate) fn new(resources: Vec<Resource<A>>, links: PageLinks, pagination: Pagination) -> Self {
        let meta = Some(Meta { pagination: Some(pagination) });
        Self(Document { links: Some(links), meta, ..resources.into() })
    }

    pub(crate) fn including(self, included: Included) -> Self
    where
        Vec<Resource<A>>: Primary,
    {
        Self(self.0.including(included))
    }
}

impl<A: Attributes> IntoReply for Page<A> {
    const PAGED: bool = true;

    fn successes() -> Vec<Success> {
        document::<Vec<Resource<A>>>()
    }

    fn into_reply(self) -> Reply {
        Reply::json(MEDIA_TYPE, Box::new(self.0))
    }
}

/// `201 Created` with the new resource.
pub(crate) struct Created<T>(pub(crate) T);

impl<T: IntoReply + Send> IntoReply for Created<T> {
    fn successes() -> Vec<Success> {
        let created = |success| Success { status: StatusCode::CREATED, ..success };
        T::successes().into_iter().map(created).collect()
    }

    fn into_reply(self) -> Reply {
        self.0.into_reply().with_status(StatusCode::CREATED)
    }
}

/// `202 Accepted`: the request is recorded and will be processed asynchronously.
pub(crate) struct Accepted;

impl IntoReply for Accepted {
    fn successes() -> Vec<Success> {
        success(StatusCode::ACCEPTED)
    }

    fn into_reply(self) -> Reply {
        Reply::Ready(StatusCode::ACCEPTED.into_response())
    }
}

/// An empty `200 OK`, which clients expect after an upload.
pub(crate) struct EmptyOk;

impl IntoReply for EmptyOk {
    fn successes() -> Vec<Success> {
        success(StatusCode::OK)
    }

    fn into_reply(self) -> Reply {
        Reply::Ready(StatusCode::OK.into_response())
    }
}

/// `204 No Content`.
pub(crate) struct NoContent;

impl IntoReply for NoContent {
    fn successes() -> Vec<Success> {
        success(StatusCode::NO_CONTENT)
    }

    fn into_reply(self) -> Reply {
        Reply::Ready(StatusCode::NO_CONTENT.into_response())
    }
}

/// The URL from which Terraform downloads a module.
pub(crate) struct ModuleLocation(pub(crate) String);

impl IntoReply for ModuleLocation {
    fn successes() -> Vec<Success> {
        NoContent::successes()
    }

    fn into_reply(self) -> Reply {
        Reply::Ready((StatusCode::NO_CONTENT, [("x-terraform-get", self.0)]).into_response())
    }
}

/// Plain JSON, without a JSON:API envelope.
pub(crate) struct Plain<T>(pub(crate) T);

impl<T: Serialize + JsonSchema + Send + 'static> IntoReply for Plain<T> {
    fn successes() -> Vec<Success> {
        content("application/json", Some(SchemaGenerator::subschema_for::<T>))
    }

    fn into_reply(self) -> Reply {
        Reply::json(HeaderValue::from_static("application/json"), Box::new(self.0))
    }
}

/// `None` becomes a 204, meaning that the content is not available yet.
impl<T> IntoReply for Option<Plain<T>>
where
    Plain<T>: IntoReply,
{
    fn successes() -> Vec<Success> {
        Plain::<T>::successes().into_iter().chain(NoContent::successes()).collect()
    }

    fn into_reply(self) -> Reply {
        match self {
            Some(plain) => plain.into_reply(),
            None => NoContent.into_reply(),
        }
    }
}

/// A prebuilt response with media type `M`.
pub(crate) struct Raw<M> {
    response: Response,
    media: PhantomData<fn() -> M>,
}

impl<M> From<Response> for Raw<M> {
    fn from(response: Response) -> Self {
        Self { response, media: PhantomData }
    }
}

/// The media type of a [`Raw`].
pub(crate) trait Media: 'static {
    const TYPE: &'static str;
    /// Whether range requests are supported.
    const RANGED: bool = false;

    /// The content's schema, or `None` if it is opaque.
    fn schema() -> Option<SchemaOf> {
        None
    }
}

/// JSON that terraform wrote.
pub(crate) enum TerraformJson {}
/// A tar.gz.
pub(crate) enum Archive {}
/// Arbitrary bytes.
pub(crate) enum Binary {}
/// UTF-8 text.
pub(crate) enum PlainText {}
/// Server-sent events whose data has type `D`.
pub(crate) struct EventStream<D>(PhantomData<fn() -> D>);

/// One JSON document per line. The schema is that of a line.
pub(crate) struct JsonLines<D>(PhantomData<fn() -> D>);

impl<D: JsonSchema + 'static> Media for JsonLines<D> {
    const TYPE: &'static str = "application/x-ndjson";

    fn schema() -> Option<SchemaOf> {
        Some(SchemaGenerator::subschema_for::<D>)
    }
}

impl Media for TerraformJson {
    const TYPE: &'static str = "application/json";
}

impl Media for Archive {
    const TYPE: &'static str = "application/x-gzip";
}

impl Media for Binary {
    const TYPE: &'static str = "application/octet-stream";
}

impl Media for PlainText {
    const TYPE: &'static str = "text/plain; charset=utf-8";
}

impl<D: JsonSchema + 'static> Media for EventStream<D> {
    const TYPE: &'static str = "text/event-stream";

    fn schema() -> Option<SchemaOf> {
        Some(SchemaGenerator::subschema_for::<D>)
    }
}

/// A response that supports range requests.
pub(crate) type Download<M> = Raw<Ranged<M>>;
pub(crate) struct Ranged<M>(PhantomData<fn() -> M>);

impl<M: Media> Media for Ranged<M> {
    const TYPE: &'static str = M::TYPE;
    const RANGED: bool = true;
}

impl<M: Media> Download<M> {
    /// Streams a blob after verifying its checksum, because the download may later be used for a restore.
    pub(crate) async fn blob(api: &ApiState, request: &HeaderMap, digest: Digest) -> Result<Self> {
        Self::verified(api.store().blobs().open_verified(digest).await?, request, digest)
    }

    /// Streams content that `digest` identifies.
    pub(crate) fn verified(blob: store::Blob, request: &HeaderMap, digest: Digest) -> Result<Self> {
        let wanted = RequestedRange::of(request, blob.len(), Some(format!("\"{digest}\"")))?;
        let body = spool::blob(blob, wanted.bytes());
        Ok(Self::with(wanted.respond(body), []))
    }
}

impl<M: Media> Raw<M> {
    /// A body whose length is known.
    pub(crate) fn spooled(spooled: Spooled) -> Self {
        Self::from(of(HeaderValue::from_static(M::TYPE), spooled).into_response())
    }

    pub(crate) fn with<const N: usize>(
        body: impl IntoResponse,
        headers: [(HeaderName, HeaderValue); N],
    ) -> Self {
        let media_type = [(header::CONTENT_TYPE, HeaderValue::from_static(M::TYPE))];
        Self::from((media_type, headers, body).into_response())
    }
}

impl<M: Media> IntoReply for Raw<M> {
    fn successes() -> Vec<Success> {
        let whole = || content(M::TYPE, M::schema()).into_iter();
        let part = whole().map(|whole| Success { status: StatusCode::PARTIAL_CONTENT, ..whole });
        whole().chain(part.filter(|_| M::RANGED)).collect()
    }

    fn into_reply(self) -> Reply {
        Reply::Ready(self.response)
    }
}

/// `None` becomes a 204, meaning that the content is not available yet.
impl<M: Media> IntoReply for Option<Raw<M>> {
    fn successes() -> Vec<Success> {
        Raw::<M>::successes().into_iter().chain(NoContent::successes()).collect()
    }

    fn into_reply(self) -> Reply {
        match self {
            Some(raw) => Reply::Ready(raw.response),
            None => NoContent.into_reply(),
        }
    }
}

/// A running handler.
pub(super) type ReplyFuture = BoxFuture<'static, Result<Reply>>;

pub(super) fn erase<A: IntoReply + 'static>(answer: BoxFuture<'static, Result<A>>) -> ReplyFuture {
    Box::pin(async move { Ok(answer.await?.into_reply()) })
}

/// Awaits a handler and serializes its reply.
pub(super) async fn respond(api: &ApiState, reply: ReplyFuture) -> Result<Response> {
    Ok(match reply.await? {
        Reply::Ready(response) => response,
        Reply::Json { status, media_type, document } => {
            (status, of(media_type, spool::json(api.store().blobs(), document).await?)).into_response()
        }
    })
}

#[cfg(test)]
mod tests {
    use wire::RunAttributes;

    use super::*;

    #[test]
    fn document_schema_matches_derived_schema() {
        fn check<D: JsonSchema>() {
            let generator = &mut SchemaGenerator::default();
            let schema = document_schema(generator.subschema_for::<D>(), generator);
            assert_eq!(schema, generator.subschema_for::<Document<D>>());
        }
        check::<Resource<RunAttributes>>();
        check::<Vec<Resource<RunAttributes>>>();
    }
}
