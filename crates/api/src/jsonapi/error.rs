//! JSON:API error responses (docs/reference/api.md, "Errors"). They describe the problem and its location without
//! exposing internals.

use axum::Json;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use engine::Refusal;
use hyper::ext::ReasonPhrase;
use store::Outage;
use wire::{ErrorEntry, ErrorSource, Errors, Misfit};

use super::MEDIA_TYPE;

/// The result of an endpoint.
pub(crate) type Result<T, E = ApiError> = std::result::Result<T, E>;

/// One entry in an error response.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Fault {
    detail: String,
    source: Option<ErrorSource>,
}

impl Fault {
    /// Creates an entry with a JSON pointer into the request body.
    pub(crate) fn at(pointer: impl Into<String>, detail: impl Into<String>) -> Self {
        Self { detail: detail.into(), source: Some(ErrorSource::Pointer(pointer.into())) }
    }
}

/// An error response.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ApiError {
    status: StatusCode,
    faults: Vec<Fault>,
    /// Whether the message is also sent as the HTTP reason phrase.
    in_status_line: bool,
    /// The content length for the `Content-Range` header of a 416.
    length: Option<u64>,
}

impl ApiError {
    fn new(status: StatusCode, detail: impl Into<String>) -> Self {
        Self::with(status, vec![Fault { detail: detail.into(), source: None }])
    }

    fn with(status: StatusCode, faults: Vec<Fault>) -> Self {
        Self { status, faults, in_status_line: false, length: None }
    }

    /// Also sends the message as the HTTP reason phrase, which is all that go-tfe shows for a failed upload.
    pub(crate) fn in_status_line(self) -> Self {
        Self { in_status_line: true, ..self }
    }

    /// 400: the request is malformed.
    pub(crate) fn bad_request(detail: impl Into<String>) -> Self {
        Self::new(StatusCode::BAD_REQUEST, detail)
    }

    /// 400: a query parameter is invalid.
    pub(crate) fn bad_parameter(parameter: &str, detail: impl Into<String>) -> Self {
        let source = Some(ErrorSource::Parameter(parameter.to_owned()));
        Self::with(StatusCode::BAD_REQUEST, vec![Fault { detail: detail.into(), source }])
    }

    /// 401: used only for a missing or unknown token.
    pub(crate) fn unauthorized() -> Self {
        Self::new(StatusCode::UNAUTHORIZED, runner::protocol::UNAUTHORIZED)
    }

    /// 404: the resource is missing or hidden, without revealing which. `what` is its identifier in the request.
    pub(crate) fn not_found(what: impl std::fmt::Display) -> Self {
        Refusal::not_found(what).into()
    }

    /// 404: the token was issued for another purpose.
    pub(crate) fn other_purpose(purpose: &str) -> Self {
        Self::new(StatusCode::NOT_FOUND, format!("{purpose}; for other requests, use a team or user token"))
    }

    /// 404: a signed log URL has expired.
    pub(crate) fn expired() -> Self {
        let detail = "this URL has expired; read the plan or the apply again for a new one";
        Self::new(StatusCode::NOT_FOUND, detail)
    }

    /// 404: a signed upload URL has expired.
    pub(crate) fn upload_expired(what: &str) -> Self {
        let detail = format!("this URL has expired; create the {what} again for a new one");
        Self::new(StatusCode::NOT_FOUND, detail)
    }

    /// 404: no such endpoint.
    pub(crate) fn no_such_endpoint() -> Self {
        Self::new(StatusCode::NOT_FOUND, "there is no such endpoint")
    }

    /// 404 with a custom message.
    pub(crate) fn absent(why: &str) -> Self {
        Self::new(StatusCode::NOT_FOUND, why)
    }

    /// 416: the range starts past the end of the content.
    pub(crate) fn range_not_satisfiable(length: u64) -> Self {
        let words = format!("the range begins past the end: there are {length} bytes");
        Self { length: Some(length), ..Self::new(StatusCode::RANGE_NOT_SATISFIABLE, words) }
    }

    /// 409: the request conflicts with the current state.
    pub(crate) fn conflict(detail: impl Into<String>) -> Self {
        Self::new(StatusCode::CONFLICT, detail)
    }

    /// 409: a stored state cannot be read.
    pub(crate) fn invalid_state() -> Self {
        Self::conflict(
            "the stored state is not a valid terraform state; roll back to an earlier one, or pull, correct and push it",
        )
    }

    /// 413: the body exceeds `limit` bytes.
    pub(crate) fn too_large(limit: u64) -> Self {
        Self::new(StatusCode::PAYLOAD_TOO_LARGE, format!("the body is larger than {limit} bytes"))
    }

    /// Names the server setting that holds the limit, if this is a 413.
    pub(crate) fn limited_by(mut self, setting: &str) -> Self {
        if let (StatusCode::PAYLOAD_TOO_LARGE, Some(fault)) = (self.status, self.faults.first_mut()) {
            fault.detail = format!("{}; make it smaller, or raise {setting}", fault.detail);
        }
        self
    }

    /// Why the content of a request was rejected, if this is a 413 or a 422.
    pub(crate) fn rejected_content(&self) -> Option<&str> {
        let is_rejected =
            [StatusCode::PAYLOAD_TOO_LARGE, StatusCode::UNPROCESSABLE_ENTITY].contains(&self.status);
        self.faults.first().filter(|_| is_rejected).map(|fault| fault.detail.as_str())
    }

    /// 408: the body did not arrive in time.
    pub(crate) fn request_timeout(limit: std::time::Duration) -> Self {
        let detail = format!("the body did not arrive within {} seconds", limit.as_secs());
        Self::new(StatusCode::REQUEST_TIMEOUT, detail)
    }

    /// 429: the token exceeded its rate limit, which resets within a second.
    pub(crate) fn rate_limited(limit: u32) -> Self {
        let detail = format!(
            "this token is limited to {limit} requests per second; wait for X-RateLimit-Reset seconds, or raise \
             max_requests_per_second"
        );
        Self::new(StatusCode::TOO_MANY_REQUESTS, detail)
    }

    /// 503: another daemon may have become the leader.
    pub(crate) fn not_leader(cause: Option<Outage>) -> Self {
        let advice = cause.map_or_else(|| "try again".to_owned(), |cause| cause.to_string());
        Self::new(
            StatusCode::SERVICE_UNAVAILABLE,
            format!("the daemon cannot confirm that it is the leader; {advice}"),
        )
    }

    /// 503: the memory budget is exhausted.
    pub(crate) fn busy() -> Self {
        Self::new(
            StatusCode::SERVICE_UNAVAILABLE,
            "the daemon is handling too many large requests; try again later",
        )
    }

    /// 415: the content type is not supported.
    pub(crate) fn media_type(given: &str) -> Self {
        let detail = format!(
            "the body has the content type {given:?}; use application/vnd.api+json or application/json"
        );
        Self::new(StatusCode::UNSUPPORTED_MEDIA_TYPE, detail)
    }

    /// 422: validation failed.
    pub(crate) fn invalid(faults: Vec<Fault>) -> Self {
        Self::with(StatusCode::UNPROCESSABLE_ENTITY, faults)
    }

    /// 422: the feature is not supported.
    pub(crate) fn not_supported(what: impl Into<String>) -> Self {
        Self::new(StatusCode::UNPROCESSABLE_ENTITY, what)
    }

    /// 503 with the cause if it is an outage of the storage, and otherwise 500. Only the daemon's log gets `error`.
    pub(crate) fn failure(outage: Option<Outage>, error: &dyn std::fmt::Display) -> Self {
        tracing::error!(%error, "the storage failed");
        outage.map_or_else(Self::internal, Self::from)
    }

    /// 500: the details are only in the daemon's log.
    pub(crate) fn internal() -> Self {
        Self::new(StatusCode::INTERNAL_SERVER_ERROR, "internal error; see the daemon's log")
    }

    #[cfg(test)]
    pub(crate) fn status(&self) -> StatusCode {
        self.status
    }

    #[cfg(test)]
    pub(crate) fn pointers(&self) -> Vec<&str> {
        let pointer = |fault: &Fault| match fault.source.as_ref()? {
            ErrorSource::Pointer(place) | ErrorSource::Parameter(place) => Some(place.clone()),
        };
        self.faults.iter().filter_map(pointer).map(|place| &*Box::leak(place.into_boxed_str())).collect()
    }
}

impl From<Misfit> for ApiError {
    fn from(Misfit { pointer, detail }: Misfit) -> Self {
        Self::invalid(vec![Fault::at(pointer, detail)])
    }
}

impl From<store::Error> for ApiError {
    fn from(error: store::Error) -> Self {
        match error {
            store::Error::NotFound(what) => Self::not_found(what),
            store::Error::Damaged { ref id, .. } => {
                tracing::error!(%error, "a record can't be read");
                let detail = format!(
                    "the record of {id} can't be read; see the daemon's log. Try the release that wrote it, or \
                     force-cancel the run to discard the unreadable data and end it"
                );
                Self::new(StatusCode::INTERNAL_SERVER_ERROR, detail)
            }
            error => Self::failure(Outage::of(&error), &error),
        }
    }
}

impl From<store::ReadStateError> for ApiError {
    fn from(error: store::ReadStateError) -> Self {
        match error {
            store::ReadStateError::Store(error) => error.into(),
            store::ReadStateError::Invalid(store::InvalidState::Encrypted) => {
                Self::not_found("the resources of a state that OpenTofu encrypted")
            }
            store::ReadStateError::Invalid(invalid) => {
                // The cause may quote the state, which this user may not be allowed to read.
                tracing::error!(error = %invalid, "a stored state can't be read");
                Self::invalid_state()
            }
        }
    }
}

impl From<Refusal> for ApiError {
    fn from(refusal: Refusal) -> Self {
        match refusal {
            // The Terraform Enterprise API uses 404 for forbidden actions too.
            Refusal::NotFound { .. } | Refusal::NotAuthorized { .. } | Refusal::Forbidden { .. } => {
                Self::new(StatusCode::NOT_FOUND, refusal.to_string())
            }
            Refusal::Illegal(illegal) => Self::conflict(illegal.to_string()),
            Refusal::Conflict(reason) => Self::conflict(reason),
            Refusal::Undeliverable(reason) => Self::bad_request(reason),
            Refusal::Invalid { pointer: "", detail } => Self::invalid(vec![Fault { detail, source: None }]),
            Refusal::Invalid { pointer, detail } => Self::invalid(vec![Fault::at(pointer, detail)]),
            Refusal::Failed(error) => error.into(),
        }
    }
}

impl From<std::io::Error> for ApiError {
    fn from(error: std::io::Error) -> Self {
        Self::failure(Outage::of_file(&error), &error)
    }
}

impl From<Outage> for ApiError {
    fn from(outage: Outage) -> Self {
        Self::new(StatusCode::SERVICE_UNAVAILABLE, outage.to_string())
    }
}

fn title(status: StatusCode) -> &'static str {
    match status {
        StatusCode::BAD_REQUEST => "bad request",
        StatusCode::UNAUTHORIZED => "unauthorized",
        StatusCode::NOT_FOUND => "not found",
        StatusCode::REQUEST_TIMEOUT => "request timeout",
        StatusCode::CONFLICT => "conflict",
        StatusCode::PAYLOAD_TOO_LARGE => "payload too large",
        StatusCode::UNSUPPORTED_MEDIA_TYPE => "unsupported media type",
        StatusCode::RANGE_NOT_SATISFIABLE => "range not satisfiable",
        StatusCode::UNPROCESSABLE_ENTITY => "invalid attribute",
        StatusCode::TOO_MANY_REQUESTS => "too many requests",
        StatusCode::SERVICE_UNAVAILABLE => "unavailable",
        _ => "internal error",
    }
}

/// Converts the message to a valid HTTP reason phrase.
fn reason(fault: &Fault) -> Option<ReasonPhrase> {
    /// Short enough to read in a terminal.
    const MAX_LEN: usize = 500;
    let plain = |c: char| if c == ' ' || c.is_ascii_graphic() { c } else { '?' };
    let words: String = fault.detail.chars().map(plain).take(MAX_LEN).collect();
    ReasonPhrase::try_from(words).ok()
}

impl IntoResponse for ApiError {
    fn into_response(self) -> Response {
        let status = self.status;
        let reason = if self.in_status_line { self.faults.first().and_then(reason) } else { None };
        let entry = |Fault { detail, source }| ErrorEntry {
            status: status.as_str().to_owned(),
            title: title(status).to_owned(),
            detail,
            source,
        };
        let body = Errors { errors: self.faults.into_iter().map(entry).collect() };
        let range = self.length.map(|length| [(header::CONTENT_RANGE, format!("bytes */{length}"))]);
        let mut response = (status, [(header::CONTENT_TYPE, MEDIA_TYPE)], range, Json(body)).into_response();
        if status == StatusCode::SERVICE_UNAVAILABLE {
            response.headers_mut().insert(header::RETRY_AFTER, header::HeaderValue::from_static("1"));
        }
        if let Some(reason) = reason {
            response.extensions_mut().insert(reason);
        }
        response
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use lifecycle::{Event, Illegal, State};

    #[test]
    fn maps_errors_to_status_codes() {
        let illegal = Illegal { state: State::Applied, event: Event::Confirm };
        let full = |kind| store::Error::Database { kind, reason: "disk I/O error at 0x1".into() };
        let table = [
            (ApiError::from(Refusal::NotFound { what: "run run-1".into() }), 404),
            (
                Refusal::NotAuthorized {
                    workspace: "dns".into(),
                    needs: lifecycle::WorkspacePermissionSet::OWNER,
                }
                .into(),
                404,
            ),
            (
                Refusal::Forbidden { scope: "organization acme".into(), requires: "an owner".into() }.into(),
                404,
            ),
            (Refusal::Illegal(illegal).into(), 409),
            (Refusal::Conflict("locked".into()).into(), 409),
            (Refusal::Invalid { pointer: "/data", detail: "no".into() }.into(), 422),
            (Refusal::Failed(store::Error::Closed).into(), 500),
            (full(store::DatabaseFailure::Full).into(), 503),
            (full(store::DatabaseFailure::Busy).into(), 503),
            (full(store::DatabaseFailure::Corrupt).into(), 500),
            (store::Error::NotFound("run run-1".into()).into(), 404),
            (std::io::Error::other("/var/lib/secret").into(), 500),
            (std::io::Error::from(std::io::ErrorKind::StorageFull).into(), 503),
            (ApiError::unauthorized(), 401),
            (ApiError::bad_request("no"), 400),
            (ApiError::too_large(1), 413),
        ];
        for (error, status) in table {
            assert_eq!(error.status().as_u16(), status, "{error:?}");
        }
    }

    #[test]
    fn full_disk_error_is_actionable() {
        let database = store::Error::Database { kind: store::DatabaseFailure::Full, reason: "13".into() };
        let file = std::io::Error::from(std::io::ErrorKind::StorageFull);
        for error in [ApiError::from(database), file.into()] {
            let told = format!("{error:?}");
            assert!(told.contains("no space left") && told.contains("nothing was changed"), "{told}");
        }
    }

    #[test]
    fn internal_errors_hide_details() {
        for error in [ApiError::from(std::io::Error::other("/var/lib/secret")), store::Error::Closed.into()] {
            let told = format!("{error:?}");
            assert!(!told.contains("secret") && !told.contains("closed"), "{told}");
        }
    }
}
