//! Forge request errors.

use jiff::Timestamp;

/// Why a request to a forge failed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// No response arrived.
    #[error("cannot reach the forge: {0}")]
    Unreachable(String),
    /// Requests are rate-limited until this time.
    #[error("the forge's rate limit is exhausted until {}", text::time::exact(*.0))]
    RateLimited(Timestamp),
    /// The forge returned an error status.
    #[error("{request} returned {status}: {message}{}", advice(*status))]
    Status {
        /// The method and path.
        request: String,
        /// The HTTP status.
        status: u16,
        /// The forge's explanation.
        message: String,
    },
    /// The forge answered a GraphQL query with errors, or without what it asked for.
    #[error("the forge did not answer a GraphQL query: {message}")]
    Query {
        /// The forge's explanation.
        message: String,
        /// Whether the same query will fail again until a setting changes.
        is_permanent: bool,
    },
    /// The response does not match the forge's API.
    #[error("unexpected response from the forge: {0}; check the connection's kind and URL")]
    Unexpected(String),
}

impl Error {
    /// Whether the forge returned this status.
    pub fn has_status(&self, expected: u16) -> bool {
        matches!(self, Self::Status { status, .. } if *status == expected)
    }

    /// Whether the forge refused the request, and will do so again until a setting changes.
    pub const fn is_permanent(&self) -> bool {
        matches!(self, Self::Status { status: status @ 300..=499, .. } if !matches!(status, 408 | 409 | 429))
            || matches!(self, Self::Query { is_permanent: true, .. })
    }

    /// Whether the forge accepted the credentials and the repository's name, and refused what was asked.
    pub const fn is_refusal(&self) -> bool {
        self.is_permanent() && !matches!(self, Self::Status { status: 300..=399 | 401 | 405, .. })
    }
}

/// Reads status 404 as an absent or empty result.
pub(crate) fn or_absent<T: Default>(result: Result<T, Error>) -> Result<T, Error> {
    result.or_else(|error| if error.has_status(404) { Ok(T::default()) } else { Err(error) })
}

const fn advice(status: u16) -> &'static str {
    match status {
        300..=399 | 405 => "; if the repository was renamed, update its URL",
        401 => "; the credentials are invalid or have expired",
        403 | 404 => "; check the repository's name and the permissions of the credentials",
        _ => "",
    }
}
