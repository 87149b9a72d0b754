//! Forms that create or edit one object, each on its own page.
//!
//! An edit form also submits the original value of each field. Only the fields that the user changed are sent to the API, so
//! a form that was open for a while does not undo someone else's change.

use std::collections::HashMap;

use askama::Template;
use axum::http::StatusCode;
use axum::response::{Html, IntoResponse as _, Redirect, Response};
use client::ClientError;
use serde::Deserialize;
use wire::Patch;

use crate::bidi::neutralized;
use crate::frame::Layout;
use crate::problem::{Problem, Result};

/// The fields of a submitted form.
#[derive(Deserialize)]
#[serde(transparent)]
pub(crate) struct Submitted(HashMap<String, String>);

impl Submitted {
    /// Browsers submit every line break as CRLF.
    fn get(&self, name: &str) -> Option<String> {
        self.0.get(name).map(|text| text.replace("\r\n", "\n"))
    }

    fn original(&self, name: &str) -> Option<String> {
        self.get(&format!("was.{name}"))
    }

    pub(crate) fn text(&self, name: &str) -> String {
        self.get(name).unwrap_or_default()
    }

    pub(crate) fn is_checked(&self, name: &str) -> bool {
        !self.text(name).is_empty()
    }

    pub(crate) fn changed(&self, name: &str) -> Patch<String> {
        self.get(name)
            .filter(|text| Some(text) != self.original(name).as_ref())
            .map_or(Patch::Keep, Patch::Set)
    }

    pub(crate) fn toggled(&self, name: &str) -> Patch<bool> {
        let (is, was) = (self.is_checked(name), self.original(name).is_some_and(|was| !was.is_empty()));
        if is == was { Patch::Keep } else { Patch::Set(is) }
    }

    /// An empty secret field keeps the stored secret.
    pub(crate) fn secret(&self, name: &str) -> Patch<String> {
        self.get(name).filter(|text| !text.is_empty()).map_or(Patch::Keep, Patch::Set)
    }
}

/// The lines of a text area that are not blank.
pub(crate) fn lines(text: &str) -> Vec<String> {
    text.lines().map(str::trim).filter(|line| !line.is_empty()).map(str::to_owned).collect()
}

enum Control {
    Line,
    Area,
    Checkbox,
    /// Pairs of a value and its label.
    Select(Vec<(String, String)>),
}

pub(crate) struct Field {
    name: &'static str,
    label: &'static str,
    control: Control,
    value: String,
    original: String,
    help: &'static str,
    is_required: bool,
    is_secret: bool,
}

impl Field {
    pub(crate) fn line(name: &'static str, label: &'static str, value: &str) -> Self {
        let (value, original) = (value.to_owned(), value.to_owned());
        Self {
            name,
            label,
            control: Control::Line,
            value,
            original,
            help: "",
            is_required: false,
            is_secret: false,
        }
    }

    pub(crate) fn area(name: &'static str, label: &'static str, value: &str) -> Self {
        Self { control: Control::Area, ..Self::line(name, label, value) }
    }

    pub(crate) fn checkbox(name: &'static str, label: &'static str, is_checked: bool) -> Self {
        Self { control: Control::Checkbox, ..Self::line(name, label, if is_checked { "on" } else { "" }) }
    }

    pub(crate) fn select<'o>(
        name: &'static str,
        label: &'static str,
        value: &str,
        options: impl IntoIterator<Item = (&'o str, &'o str)>,
    ) -> Self {
        let mut options: Vec<_> = options
            .into_iter()
            .map(|(value, label)| (value.to_owned(), neutralized(label.to_owned())))
            .collect();
        // Otherwise the browser would select the first option, and saving would change the setting.
        if !value.is_empty() && options.iter().all(|(known, _)| known != value) {
            options.push((value.to_owned(), value.to_owned()));
        }
        Self { control: Control::Select(options), ..Self::line(name, label, value) }
    }

    pub(crate) fn help(self, help: &'static str) -> Self {
        Self { help, ..self }
    }

    pub(crate) fn required(self, is_required: bool) -> Self {
        Self { is_required, ..self }
    }

    /// The page never contains the value of a secret field.
    pub(crate) fn secret(self, is_secret: bool) -> Self {
        if is_secret {
            Self { is_secret, value: String::new(), original: String::new(), ..self }
        } else {
            self
        }
    }
}

/// A second form below the first, which posts to the same path plus `/delete`.
pub(crate) struct Deletion {
    pub(crate) path: String,
    pub(crate) label: &'static str,
    pub(crate) warning: &'static str,
}

#[derive(Template)]
#[template(path = "form.html")]
pub(crate) struct FormPage {
    frame: Layout,
    title: String,
    /// The label and path of the page that the form was opened from.
    parent: (String, String),
    fields: Vec<Field>,
    button: &'static str,
    is_dangerous: bool,
    deletion: Option<Deletion>,
    error: Option<String>,
    dropped_secret: bool,
}

impl FormPage {
    pub(crate) fn new(
        frame: Layout,
        title: impl Into<String>,
        parent: (String, String),
        fields: Vec<Field>,
    ) -> Self {
        let (title, parent) = (neutralized(title.into()), (neutralized(parent.0), parent.1));
        Self {
            frame,
            title,
            parent,
            fields,
            button: "Save",
            is_dangerous: false,
            deletion: None,
            error: None,
            dropped_secret: false,
        }
    }

    pub(crate) fn button(self, button: &'static str) -> Self {
        Self { button, ..self }
    }

    pub(crate) fn dangerous(self) -> Self {
        Self { is_dangerous: true, ..self }
    }

    pub(crate) fn deletion(self, deletion: Option<Deletion>) -> Self {
        Self { deletion, ..self }
    }

    /// Unlike on other pages, values are not [`neutralized`], because they are submitted again.
    pub(crate) fn show(&self) -> Result<Response> {
        Ok(Html(self.render()?).into_response())
    }

    /// Redirects to the path in `saved`, or shows the form again with the error.
    pub(crate) fn finish(
        self,
        submitted: &Submitted,
        saved: Result<String, ClientError>,
    ) -> Result<Response> {
        match saved {
            Ok(path) => Ok(Redirect::to(&path).into_response()),
            Err(
                ClientError::Invalid(problems)
                | ClientError::Conflict(problems)
                | ClientError::NotFound(problems)
                | ClientError::Forbidden(problems),
            ) => {
                let described: Vec<_> = problems.0.iter().map(|problem| self.described(problem)).collect();
                self.refuse(submitted, described.join("; "))
            }
            Err(error @ ClientError::Server { .. }) => self.refuse(submitted, error.to_string()),
            Err(error) => Err(Problem::from(error)),
        }
    }

    /// Fields are named after API attributes, so an error's pointer gives its field.
    fn described(&self, problem: &client::Problem) -> String {
        let attribute = problem.place.as_deref().and_then(|place| place.rsplit('/').next());
        match self.fields.iter().find(|field| Some(field.name) == attribute) {
            Some(field) => format!("{}: {}", field.label, problem.detail),
            None => problem.detail.clone(),
        }
    }

    /// Shows the form again with an error and the submitted values, except for secrets.
    pub(crate) fn refuse(mut self, submitted: &Submitted, error: impl Into<String>) -> Result<Response> {
        for field in &mut self.fields {
            if field.is_secret {
                self.dropped_secret |= !submitted.text(field.name).is_empty();
            } else {
                field.value = submitted.text(field.name);
                if let Some(original) = submitted.original(field.name) {
                    field.original = original;
                }
            }
        }
        self.error = Some(neutralized(error.into()));
        Ok((StatusCode::UNPROCESSABLE_ENTITY, self.show()?).into_response())
    }
}

/// Returns 403 unless `is_allowed`. The API checks the permission again.
pub(crate) fn require(is_allowed: bool, action: &str) -> Result<()> {
    if is_allowed {
        Ok(())
    } else {
        Err(Problem::new(StatusCode::FORBIDDEN, format!("You do not have permission to {action}.")))
    }
}

/// The error for editing an object that the config file defines at `place`.
pub(crate) fn defined_in(noun: &str, place: &str) -> Problem {
    Problem::new(StatusCode::FORBIDDEN, format!("This {noun} is defined in {place}. Change it there."))
}

/// Fails if the object is defined in the config file.
pub(crate) fn require_editable(noun: &str, definition: Option<&wire::FileDefinition>) -> Result<()> {
    definition.map_or(Ok(()), |file| Err(defined_in(noun, &file.defined_at)))
}

/// The placeholder ID in the path of a creation form.
pub(crate) const NEW: &str = "new";

/// The object that a form's path names; `None` for [`NEW`].
pub(crate) fn edited<T>(all: Vec<T>, id: &str, id_of: impl Fn(&T) -> &String) -> Result<Option<T>> {
    match all.into_iter().find(|item| id_of(item) == id) {
        None if id != NEW => Err(Problem::not_found("It does not exist. It may have been deleted.")),
        found => Ok(found),
    }
}
