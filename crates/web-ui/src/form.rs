//! Forms that create or edit one object, each on its own page.
//!
//! An edit form also submits the original value of each field. Only the fields that the user changed are sent to the API, so
//! a form that was open for a while does not undo someone else's change. If both changed one field, the form is refused.

use askama::Template;
use axum::http::StatusCode;
use axum::response::{Html, IntoResponse as _, Redirect, Response};
use client::ClientError;

use crate::bidi::neutralized;
use crate::fields::Submitted;
use crate::form_key;
use crate::layout::Layout;
use crate::problem::{Problem, Result};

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
    is_private: bool,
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
            is_private: false,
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

    fn is_edited(&self, submitted: &Submitted) -> bool {
        submitted.original(self.name).is_some_and(|was| was != submitted.text(self.name))
    }

    /// Whether the user and someone else have changed the field, to different values.
    fn has_conflict(&self, submitted: &Submitted) -> bool {
        let current = self.original.replace("\r\n", "\n");
        !self.is_secret
            && self.is_edited(submitted)
            && submitted.original(self.name).is_some_and(|was| was != current)
            && submitted.text(self.name) != current
    }

    /// Keeps the script from storing what is typed, although the page may show the value.
    pub(crate) fn private(self) -> Self {
        Self { is_private: true, ..self }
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
    layout: Layout,
    title: String,
    /// The label and path of the page that the form was opened from.
    parent: (String, String),
    fields: Vec<Field>,
    button: &'static str,
    is_dangerous: bool,
    deletion: Option<Deletion>,
    dropped_secret: bool,
}

impl FormPage {
    pub(crate) fn new(
        layout: Layout,
        title: impl Into<String>,
        parent: (String, String),
        fields: Vec<Field>,
    ) -> Self {
        let (title, parent) = (neutralized(title.into()), (neutralized(parent.0), parent.1));
        Self {
            layout,
            title,
            parent,
            fields,
            button: "Save",
            is_dangerous: false,
            deletion: None,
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

    /// After a refusal, the fields that the user changed keep their values, except for secrets. Unlike on other pages, values are
    /// not [`neutralized`], because they are submitted again.
    pub(crate) fn show(mut self) -> Result<Response> {
        for notice in &mut self.layout.outcome.notices {
            notice.text = neutralized(std::mem::take(&mut notice.text));
        }
        if let Some((_, refused)) = &self.layout.outcome.refused {
            for field in self.fields.iter_mut().filter(|field| field.is_edited(refused)) {
                if field.is_secret {
                    self.dropped_secret = true;
                } else {
                    field.value = refused.text(field.name);
                }
            }
        }
        Ok(Html(form_key::added_to(&self.render()?)?).into_response())
    }

    /// Awaits `save` unless another user has changed an edited field, and redirects to the path that it returns.
    pub(crate) async fn finish(
        self,
        submitted: &Submitted,
        save: impl Future<Output = Result<String, ClientError>>,
    ) -> Result<Response> {
        if let Some(field) = self.fields.iter().find(|field| field.has_conflict(submitted)) {
            let now = match &field.control {
                Control::Checkbox if field.original.is_empty() => "off".to_owned(),
                _ => format!("{:?}", format!("{:.200}", field.original)),
            };
            return Err(invalid(format!(
                "{} was changed to {now} while this form was open. Save again to replace that.",
                field.label
            )));
        }
        match save.await {
            Ok(path) => Ok(Redirect::to(&path).into_response()),
            Err(ClientError::Invalid(problems)) => Err(invalid(
                Vec::from_iter(problems.0.iter().map(|problem| self.described(problem))).join("; "),
            )),
            Err(error) => Err(error.into()),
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
}

/// The refusal of a form's values.
pub(crate) fn invalid(words: impl Into<String>) -> Problem {
    Problem::new(StatusCode::UNPROCESSABLE_ENTITY, words)
}

/// Returns 403 unless `is_allowed`. The API checks the permission again.
pub(crate) fn require(is_allowed: bool, action: &str) -> Result<()> {
    if is_allowed { Ok(()) } else { Err(not_allowed(action)) }
}

/// The error for an action that the user lacks the permission for.
pub(crate) fn not_allowed(action: &str) -> Problem {
    Problem::new(StatusCode::FORBIDDEN, format!("You do not have permission to {action}."))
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
