//! Parsing of resource IDs in paths.

use std::str::FromStr;

use lifecycle::id::Kind;

use super::ApiError;

/// A typed resource ID.
pub(crate) trait Identity: FromStr {
    /// The human-readable resource type, such as `run`.
    const NAME: &'static str;
}

impl<K: Kind> Identity for lifecycle::id::Id<K> {
    const NAME: &'static str = K::NAME;
}

/// Parses an ID. A malformed ID is a 404.
pub(crate) fn identity<T: Identity>(text: &str) -> Result<T, ApiError> {
    text.parse().map_err(|_| ApiError::not_found(format_args!("{} {text:.64}", T::NAME)))
}
