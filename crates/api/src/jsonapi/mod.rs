//! JSON:API infrastructure shared by all operations: errors, queries, authentication and signed URLs.

mod auth;
mod error;
mod etag;
mod layers;
mod path;
mod query;
mod signed_url;

use axum::http::HeaderValue;

pub(crate) use auth::{User, bearer};
pub(crate) use error::{ApiError, Fault, Result};
pub(crate) use layers::layered;
pub(crate) use path::{Identity, identity};
pub use query::Parameter;
pub(crate) use query::{Include, Query, paginate, pagination, uncounted};
pub use signed_url::UrlSigningKeyError;
pub(crate) use signed_url::{SignatureStatus, Subject, UrlSigningKey};

/// The media type of every document.
pub(crate) const MEDIA_TYPE: HeaderValue = HeaderValue::from_static("application/vnd.api+json");
