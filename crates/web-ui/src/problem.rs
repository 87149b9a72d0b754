//! Error pages.

use askama::Template;
use axum::Extension;
use axum::http::StatusCode;
use axum::response::{Html, IntoResponse, Redirect, Response};
use client::ClientError;

use crate::assets;
use crate::bidi::neutralized;
use crate::outcome::{Notice, Outcome};

/// The result of a page handler.
pub(crate) type Result<T, E = Problem> = std::result::Result<T, E>;

/// An error. It is a page of its own, or after a form, a notice on the form's page.
#[derive(Debug, Template)]
#[template(path = "problem.html")]
pub(crate) struct Problem {
    status: StatusCode,
    words: String,
    /// Whether the session token is invalid, which redirects to the sign-in page.
    is_signed_out: bool,
}

impl Problem {
    pub(crate) fn new(status: StatusCode, words: impl Into<String>) -> Self {
        Self { status, words: words.into(), is_signed_out: false }
    }

    pub(crate) fn not_found(words: impl Into<String>) -> Self {
        Self::new(StatusCode::NOT_FOUND, words)
    }

    /// A form's effect is no longer the one that its page showed.
    pub(crate) fn changed(what: &str) -> Self {
        Self::new(StatusCode::CONFLICT, format!("{what} since the page was loaded. Check it again."))
    }

    fn title(&self) -> &'static str {
        match self.status {
            StatusCode::NOT_FOUND => "Not found",
            StatusCode::CONFLICT => "Conflict",
            status if status.is_client_error() => "Request refused",
            _ => "Internal error",
        }
    }
}

/// Maps a 404, which the API also returns for missing permissions, to `None`.
pub(crate) fn unless_hidden<T>(read: Result<T, ClientError>) -> Result<Option<T>, ClientError> {
    match read {
        Ok(read) => Ok(Some(read)),
        Err(ClientError::NotFound(_)) => Ok(None),
        Err(error) => Err(error),
    }
}

impl From<getrandom::Error> for Problem {
    fn from(_: getrandom::Error) -> Self {
        Self::new(StatusCode::INTERNAL_SERVER_ERROR, "The system's random number generator failed.")
    }
}

impl From<ClientError> for Problem {
    fn from(error: ClientError) -> Self {
        let status = match &error {
            ClientError::Unauthorized { .. } => StatusCode::UNAUTHORIZED,
            ClientError::Forbidden(_) => StatusCode::FORBIDDEN,
            ClientError::NotFound(_) => StatusCode::NOT_FOUND,
            ClientError::Conflict(_) => StatusCode::CONFLICT,
            ClientError::Invalid(_) => StatusCode::UNPROCESSABLE_ENTITY,
            ClientError::Server { status, .. } => {
                StatusCode::from_u16(*status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR)
            }
            _ => StatusCode::INTERNAL_SERVER_ERROR,
        };
        let is_signed_out = matches!(error, ClientError::Unauthorized { .. });
        Self { status, words: error.to_string(), is_signed_out }
    }
}

impl From<askama::Error> for Problem {
    fn from(error: askama::Error) -> Self {
        tracing::error!(%error, "can't render a page");
        Self::new(StatusCode::INTERNAL_SERVER_ERROR, "This page cannot be shown. See the daemon's log.")
    }
}

impl IntoResponse for Problem {
    fn into_response(self) -> Response {
        if self.is_signed_out {
            return Redirect::to("/app/sign-in").into_response();
        }
        let status = self.status;
        let page = self.render().unwrap_or_else(|_| self.words.clone());
        // After a server's error, a part may have been done.
        let lead = if status.is_client_error() { "Not done" } else { "That failed" };
        let notice = Notice::bad(format!("{lead}: {}.", self.words.trim_end_matches('.')));
        (status, Extension(Outcome::of(vec![notice])), Html(neutralized(page))).into_response()
    }
}
