//! What operations answer with: the status, the media type and the schema follow from the type.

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
use crate::range::Wanted;
use crate::spool::{self, Json, Spooled};

/// What makes a schema, and puts those that it refers to into the generator.
pub type SchemaOf = fn(&mut SchemaGenerator) -> Schema;

/// One way in which an operation succeeds.
pub struct Success {
    /// The status.
    pub status: StatusCode,
    /// What its body is, if there is one.
    pub content: Option<Content>,
}

/// What a body is.
pub struct Content {
    /// Its media type.
    pub media_type: &'static str,
    /// Its schema; none for what is not JSON of ours.
    pub schema: Option<SchemaOf>,
}

/// What a handler gives back.
pub(crate) trait Answer: Sized + Send {
    /// Whether it is a page of a list, so that the request may choose which.
    const PAGED: bool = false;

    /// The ways in which it succeeds; none for what is always refused.
    fn successes() -> Vec<Success>;

    fn into_reply(self) -> Reply;
}

/// An [`Answer`] of any type.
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

/// A body, with headers that say what it is and how long.
fn of(media_type: HeaderValue, Spooled { body, length }: Spooled) -> impl IntoResponse {
    ([(header::CONTENT_TYPE, media_type), (header::CONTENT_LENGTH, length.into())], body)
}

/// A resource.
impl<A: Attributes> Answer for Document<Resource<A>> {
    fn successes() -> Vec<Success> {
        document::<Resource<A>>()
    }

    fn into_reply(self) -> Reply {
        Reply::json(MEDIA_TYPE, Box::new(self))
    }
}

/// A list as a whole.
impl<A: Attributes> Answer for Document<Vec<Resource<A>>> {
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

impl<A: Attributes> Answer for Page<A> {
    const PAGED: bool = true;

    fn successes() -> Vec<Success> {
        document::<Vec<Resource<A>>>()
    }

    fn into_reply(self) -> Reply {
        Reply::json(MEDIA_TYPE, Box::new(self.0))
    }
}

/// What was made.
pub(crate) struct Created<T>(pub(crate) T);

impl<T: Answer + Send> Answer for Created<T> {
    fn successes() -> Vec<Success> {
        let created = |success| Success { status: StatusCode::CREATED, ..success };
        T::successes().into_iter().map(created).collect()
    }

    fn into_reply(self) -> Reply {
        self.0.into_reply().with_status(StatusCode::CREATED)
    }
}

/// It is recorded; the rest happens by itself.
pub(crate) struct Accepted;

impl Answer for Accepted {
    fn successes() -> Vec<Success> {
        success(StatusCode::ACCEPTED)
    }

    fn into_reply(self) -> Reply {
        Reply::Ready(StatusCode::ACCEPTED.into_response())
    }
}

/// It is done, and there is nothing to say: 200, which clients expect of an upload.
pub(crate) struct Nothing;

impl Answer for Nothing {
    fn successes() -> Vec<Success> {
        success(StatusCode::OK)
    }

    fn into_reply(self) -> Reply {
        Reply::Ready(StatusCode::OK.into_response())
    }
}

/// There is nothing to say.
pub(crate) struct NoContent;

impl Answer for NoContent {
    fn successes() -> Vec<Success> {
        success(StatusCode::NO_CONTENT)
    }

    fn into_reply(self) -> Reply {
        Reply::Ready(StatusCode::NO_CONTENT.into_response())
    }
}

/// The URL from which Terraform downloads a module.
pub(crate) struct ModuleLocation(pub(crate) String);

impl Answer for ModuleLocation {
    fn successes() -> Vec<Success> {
        NoContent::successes()
    }

    fn into_reply(self) -> Reply {
        Reply::Ready((StatusCode::NO_CONTENT, [("x-terraform-get", self.0)]).into_response())
    }
}

/// JSON that is not a document.
pub(crate) struct Plain<T>(pub(crate) T);

impl<T: Serialize + JsonSchema + Send + 'static> Answer for Plain<T> {
    fn successes() -> Vec<Success> {
        content("application/json", Some(SchemaGenerator::subschema_for::<T>))
    }

    fn into_reply(self) -> Reply {
        Reply::json(HeaderValue::from_static("application/json"), Box::new(self.0))
    }
}

/// Nothing, while it may still come.
impl<T> Answer for Option<Plain<T>>
where
    Plain<T>: Answer,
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

/// A body of that media type, passed on as it is.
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
    /// Whether a request may ask for a part.
    const RANGED: bool = false;

    /// Of what is not passed on blindly.
    fn schema() -> Option<SchemaOf> {
        None
    }
}

/// JSON that terraform wrote.
pub(crate) enum TerraformJson {}
/// A tar.gz.
pub(crate) enum Archive {}
/// Bytes of any kind.
pub(crate) enum Binary {}
/// Text.
pub(crate) enum PlainText {}
/// Events, as they happen. The schema is that of their data.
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

/// A content of which a request may ask for a part.
pub(crate) type Download<M> = Raw<Ranged<M>>;
pub(crate) struct Ranged<M>(PhantomData<fn() -> M>);

impl<M: Media> Media for Ranged<M> {
    const TYPE: &'static str = M::TYPE;
    const RANGED: bool = true;
}

impl<M: Media> Download<M> {
    /// A blob, passed on piece by piece after all of it was verified: somebody may bring it back.
    pub(crate) async fn blob(api: &ApiState, request: &HeaderMap, digest: Digest) -> Result<Self> {
        let blob = api.store().blobs().open_verified(digest).await?;
        let wanted = Wanted::of(request, blob.len(), Some(format!("\"{digest}\"")))?;
        let body = spool::blob(blob, wanted.bytes());
        Ok(Self::with(wanted.answer(body), []))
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

impl<M: Media> Answer for Raw<M> {
    fn successes() -> Vec<Success> {
        let whole = || content(M::TYPE, M::schema()).into_iter();
        let part = whole().map(|whole| Success { status: StatusCode::PARTIAL_CONTENT, ..whole });
        whole().chain(part.filter(|_| M::RANGED)).collect()
    }

    fn into_reply(self) -> Reply {
        Reply::Ready(self.response)
    }
}

/// Nothing, while it may still come.
impl<M: Media> Answer for Option<Raw<M>> {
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
pub(super) type Replying = BoxFuture<'static, Result<Reply>>;

pub(super) fn erase<A: Answer + 'static>(answer: BoxFuture<'static, Result<A>>) -> Replying {
    Box::pin(async move { Ok(answer.await?.into_reply()) })
}

/// The response to a request that came as far as its handler.
pub(super) async fn respond(api: &ApiState, reply: Replying) -> Result<Response> {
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
    fn a_document_has_its_derived_schema() {
        fn check<D: JsonSchema>() {
            let generator = &mut SchemaGenerator::default();
            let schema = document_schema(generator.subschema_for::<D>(), generator);
            assert_eq!(schema, generator.subschema_for::<Document<D>>());
        }
        check::<Resource<RunAttributes>>();
        check::<Vec<Resource<RunAttributes>>>();
    }
}
