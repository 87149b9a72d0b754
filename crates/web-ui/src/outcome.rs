//! What has come of a form. The page that follows the redirect shows it.

use axum::Extension;
use axum::response::{IntoResponse, Redirect, Response};

use crate::fields::Submitted;

/// The ID of [`Outcome::of_ended_session`].
pub(crate) const ENDED: &str = "ended";

#[derive(Debug, Clone)]
pub(crate) struct Notice {
    pub(crate) is_error: bool,
    pub(crate) text: String,
}

impl Notice {
    pub(crate) fn good(text: impl Into<String>) -> Self {
        Self { is_error: false, text: text.into() }
    }

    pub(crate) fn bad(text: impl Into<String>) -> Self {
        Self { is_error: true, text: text.into() }
    }
}

#[derive(Debug, Clone, Default)]
pub(crate) struct Outcome {
    pub(crate) notices: Vec<Notice>,
    /// The path and the fields of a form that was refused, at least in part.
    pub(crate) refused: Option<(String, Submitted)>,
    /// A token that the form has created.
    pub(crate) secret: Option<String>,
}

impl Outcome {
    pub(crate) fn of(notices: Vec<Notice>) -> Self {
        Self { notices, ..Self::default() }
    }

    pub(crate) fn of_ended_session() -> Self {
        Self::of(vec![Notice::bad(
            "Not done: your session had ended. Check the page, and send the form again.",
        )])
    }

    /// Redirects to the page that shows it.
    pub(crate) fn shown_at(self, address: &str) -> Response {
        (Extension(self), Redirect::to(address)).into_response()
    }

    /// The fields of the refused form, if its path ends with this segment.
    pub(crate) fn fields_of(&self, action: &str) -> Option<&Submitted> {
        let (path, fields) = self.refused.as_ref()?;
        (path.rsplit('/').next() == Some(action)).then_some(fields)
    }

    /// What the user had typed in a field of that form.
    pub(crate) fn typed(&self, action: &str, field: &str) -> String {
        self.fields_of(action).map(|fields| fields.text(field)).unwrap_or_default()
    }

    /// The attribute that opens that form's panel again.
    pub(crate) fn open(&self, action: &str) -> &'static str {
        if self.fields_of(action).is_some() { " open" } else { "" }
    }
}
