//! Import errors.

/// A failed step. Its text contains no token and no signed URL.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// A URL, a token or an option is invalid.
    #[error("{0}")]
    Invalid(String),
    /// A request still failed after its retries.
    #[error("{0}")]
    Unavailable(String),
    /// The named server responded with 401.
    #[error("{0} rejected the token")]
    Unauthorized(String),
    /// A server refused a request.
    #[error("{message}")]
    Refused {
        /// The HTTP status.
        status: u16,
        /// The server, the request and the reason.
        message: String,
    },
    /// A response is malformed, or shows that it is unsafe to continue.
    #[error("{0}")]
    Check(String),
    /// I/O on a temporary file failed.
    #[error("cannot use a temporary file in TMPDIR: {0}")]
    File(#[from] std::io::Error),
}

pub(crate) type Result<T, E = Error> = std::result::Result<T, E>;

impl Error {
    /// Whether every other workspace would fail too.
    pub(crate) const fn is_fatal(&self) -> bool {
        matches!(self, Self::Unavailable(_) | Self::Unauthorized(_) | Self::File(_))
    }
}

/// `None` if the object is absent or the token may not read it: the API does not distinguish the two.
pub(crate) fn if_visible<T>(result: Result<T>) -> Result<Option<T>> {
    match result {
        Err(Error::Refused { status: 403 | 404, .. }) => Ok(None),
        other => other.map(Some),
    }
}

pub(crate) fn ensure(condition: bool, problem: &str) -> Result<()> {
    if condition { Ok(()) } else { Err(Error::Check(problem.to_owned())) }
}
