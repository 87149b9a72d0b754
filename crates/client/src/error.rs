use std::fmt;

use reqwest::StatusCode;
use url::Url;

/// One thing that an answer finds fault with.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Problem {
    /// What is wrong, in the daemon's words.
    pub detail: String,
    /// Where: a JSON pointer into the document that was sent (`/data/attributes/variables`), or the name of a query
    /// parameter.
    pub place: Option<String>,
}

impl Problem {
    /// For a response without an error document, which the daemon never sends.
    pub(crate) fn of_status(status: StatusCode) -> Self {
        let fix = match status {
            StatusCode::PAYLOAD_TOO_LARGE => "the request is too large, so raise its request size limit",
            StatusCode::REQUEST_TIMEOUT | StatusCode::GATEWAY_TIMEOUT => "check its timeouts",
            _ => "see its log",
        };
        Self {
            detail: format!("a proxy or other server in front of the daemon answered {status}; {fix}"),
            place: None,
        }
    }
}

/// All that an answer finds fault with. `Display` joins them in one line.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Problems(pub Vec<Problem>);

impl Problems {
    /// One problem that the client found itself.
    pub(crate) fn of(detail: String) -> Self {
        Self(vec![Problem { detail, place: None }])
    }
}

impl fmt::Display for Problems {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.0.is_empty() {
            return f.write_str("the daemon gave no reason");
        }
        for (index, Problem { detail, place }) in self.0.iter().enumerate() {
            f.write_str(if index == 0 { "" } else { "; " })?;
            f.write_str(detail)?;
            if let Some(place) = place {
                write!(f, " (at {place})")?;
            }
        }
        Ok(())
    }
}

/// Why a request did not do what it was for.
#[derive(Debug, Clone, thiserror::Error)]
#[non_exhaustive]
pub enum ClientError {
    /// 401: the token is not that of a user.
    #[error("the daemon at {address} does not accept the token")]
    Unauthorized {
        /// The daemon's address.
        address: String,
    },
    /// 403: something else has to be done first.
    #[error("{0}")]
    Forbidden(Problems),
    /// 404: there is no such thing, or the user may not see it, or may not do this. Which of these is not told.
    #[error("{0}")]
    NotFound(Problems),
    /// 409: not possible in the state that it is in. Nothing was changed.
    #[error("{0}")]
    Conflict(Problems),
    /// 400, 408, 413, 415, 422: the request is not right.
    #[error("{0}")]
    Invalid(Problems),
    /// A file of this machine can't be read.
    #[error("can't read {}: {why}", path.display())]
    File {
        /// Which.
        path: std::path::PathBuf,
        /// In the words of the operating system.
        why: String,
    },
    /// No answer.
    #[error("can't reach the daemon at {address}: {why}")]
    Unreachable {
        /// The daemon's address.
        address: String,
        /// What happened instead of an answer.
        why: String,
    },
    /// 5xx, 429: the daemon can't do it, perhaps only for now.
    #[error("the daemon failed ({status}): {problems}")]
    Server {
        /// The HTTP status.
        status: u16,
        /// Its words.
        problems: Problems,
    },
    /// An answer that is not one of this API.
    #[error("{url} does not respond as a signalbox daemon: {why}")]
    Unexpected {
        /// What was asked.
        url: Url,
        /// What is wrong with the answer.
        why: String,
    },
    /// The address can't be one.
    #[error("{address:?} is not a valid daemon address: {why}")]
    BadAddress {
        /// As it was given.
        address: String,
        /// Why not.
        why: String,
    },
    /// The token has characters that no token has.
    #[error("the token has invalid characters; it must be printable ASCII without spaces")]
    BadToken,
}

impl ClientError {
    pub(crate) fn invalid(detail: String) -> Self {
        Self::Invalid(Problems::of(detail))
    }

    /// What a person can do about it, if that is known.
    pub fn help(&self) -> Option<&'static str> {
        match self {
            Self::Unauthorized { .. } => Some(
                "tokens are listed as `token_sha256` in the daemon's config file; `signalbox token new USER` creates one",
            ),
            Self::Unreachable { .. } => Some(
                "is `signalbox serve` running there? --address or SIGNALBOX_ADDRESS names another address",
            ),
            Self::BadAddress { .. } => Some("an address looks like http://127.0.0.1:8080"),
            Self::Server { .. } => Some("see the daemon's log"),
            Self::Unexpected { .. } => {
                Some("does something else listen at this address, or a much older release?")
            }
            Self::Forbidden(_)
            | Self::NotFound(_)
            | Self::Conflict(_)
            | Self::Invalid(_)
            | Self::File { .. }
            | Self::BadToken => None,
        }
    }

    /// Whether asking again later may work.
    pub(crate) fn is_passing(&self) -> bool {
        matches!(self, Self::Unreachable { .. } | Self::Server { .. })
    }
}
