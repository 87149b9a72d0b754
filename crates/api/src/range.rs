//! Range requests for downloads and logs (RFC 9110, section 14; docs/reference/api.md, "Ranges").

use std::ops::Range;

use axum::body::Body;
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse as _, Response};
use http_range_header::{RangeUnsatisfiableError, parse_range_header};

use crate::jsonapi::{ApiError, Result};

/// The byte range to serve for a request.
pub(crate) struct RequestedRange {
    /// `None` for the whole content.
    part: Option<Range<u64>>,
    length: u64,
    tag: Option<String>,
}

impl RequestedRange {
    /// Resolves the `Range` header against `length`. `tag` is the `ETag` of immutable content. Selects the whole
    /// content if there are several ranges, the header is malformed, or `If-Range` does not match.
    ///
    /// # Errors
    /// 416 for a range that begins past the end.
    pub(crate) fn of(request: &HeaderMap, length: u64, tag: Option<String>) -> Result<Self> {
        let is_same =
            request.get(header::IF_RANGE).is_none_or(|known| tag.as_ref().is_some_and(|tag| known == tag));
        let asked = request.get(header::RANGE).and_then(|range| range.to_str().ok()).filter(|_| is_same);
        let part = match asked.map(|asked| parse_range_header(asked)?.validate(length)) {
            Some(Ok(ref ranges)) if let [range] = &ranges[..] => Some(*range.start()..range.end() + 1),
            Some(Err(RangeUnsatisfiableError::Unsatisfiable)) => {
                return Err(ApiError::range_not_satisfiable(length));
            }
            _ => None,
        };
        Ok(Self { part, length, tag })
    }

    pub(crate) fn bytes(&self) -> Range<u64> {
        self.part.clone().unwrap_or(0..self.length)
    }

    /// Builds the response. `body` must contain exactly [`bytes`](Self::bytes).
    pub(crate) fn respond(self, body: Body) -> Response {
        let Range { start, end } = self.bytes();
        let status = if self.part.is_some() { StatusCode::PARTIAL_CONTENT } else { StatusCode::OK };
        let range = self
            .part
            .map(|_| [(header::CONTENT_RANGE, format!("bytes {start}-{}/{}", end - 1, self.length))]);
        let tag = self.tag.map(|tag| [(header::ETAG, tag)]);
        let always = [
            (header::ACCEPT_RANGES, "bytes".to_owned()),
            (header::CONTENT_LENGTH, (end - start).to_string()),
        ];
        (status, always, range, tag, body).into_response()
    }
}
