//! JSON:API infrastructure shared by all operations: errors, queries, authentication and signed URLs.

mod auth;
mod error;
mod etag;
mod layers;
mod path;
mod query;
mod secret;

use axum::http::HeaderValue;

pub(crate) use auth::{User, bearer};
pub(crate) use error::{ApiError, Fault, Result};
pub(crate) use layers::layered;
pub(crate) use path::{Identity, identity};
pub use query::Parameter;
pub(crate) use query::{Include, Query, cut, pagination, uncounted};
pub use secret::AddressKeyError;
pub(crate) use secret::{AddressKey, Secret, Subject};

/// The media type of every document.
pub(crate) const MEDIA_TYPE: HeaderValue = HeaderValue::from_static("application/vnd.api+json");
