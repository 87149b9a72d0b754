//! View models for a plan's changes, most destructive first.

use review::{Action, Change, OutputAction, OutputChange, Review, Values};
use text::terminal;

use crate::values::ValueRows;

/// The number of changes shown by default.
const DEFAULT_ROW_LIMIT: usize = 500;
/// The number of rows whose values are preloaded. The others are fetched when expanded.
pub(crate) const PRELOADED_ROWS: usize = 25;

/// A list of changes.
pub(crate) struct Changes {
    pub(crate) rows: Vec<Row>,
    /// The number of omitted changes.
    pub(crate) more: usize,
}

/// One resource or output that changes.
pub(crate) struct Row {
    /// The change's index in the review.
    pub(crate) place: usize,
    pub(crate) mark: &'static str,
    pub(crate) class: &'static str,
    pub(crate) words: String,
    pub(crate) address: String,
    pub(crate) note: String,
    /// The changed values, if preloaded.
    pub(crate) values: Option<ValueRows>,
    /// Whether the row starts expanded.
    pub(crate) is_open: bool,
}

impl Changes {
    /// Builds the rows for resource changes. `values` belong to the leading changes.
    pub(crate) fn of(changes: &[Change], values: Vec<Values>, all: bool) -> Self {
        Self::of_rows(changes, values, all, Row::new)
    }

    /// Builds the rows for output changes.
    pub(crate) fn of_outputs(outputs: &[OutputChange], values: Vec<Values>, all: bool) -> Self {
        Self::of_rows(outputs, values, all, Row::of_output)
    }

    fn of_rows<T>(
        changes: &[T],
        values: Vec<Values>,
        all: bool,
        row: fn(usize, &T, Option<Values>) -> Row,
    ) -> Self {
        let max = if all { usize::MAX } else { DEFAULT_ROW_LIMIT };
        let mut values = values.into_iter();
        let rows =
            changes.iter().enumerate().take(max).map(|(place, change)| row(place, change, values.next()));
        Self { rows: rows.collect(), more: changes.len().saturating_sub(max) }
    }
}

impl Row {
    pub(crate) fn new(place: usize, change: &Change, values: Option<Values>) -> Self {
        let values = values.map(ValueRows::of);
        let is_modified = !matches!(change.action, Action::Destroy | Action::Forget);
        Self {
            place,
            mark: change.action.mark(),
            class: class(&change.action),
            words: change.action.words().into_owned(),
            address: terminal::line(&change.address),
            note: terminal::line(&change.note()),
            is_open: is_modified && values.as_ref().is_some_and(|values| values.has_before),
            values,
        }
    }

    pub(crate) fn of_output(place: usize, output: &OutputChange, values: Option<Values>) -> Self {
        let (class, words) = match output.action {
            OutputAction::Create => ("create", "added"),
            OutputAction::Update => ("update", "changed"),
            OutputAction::Destroy => ("destroy", "removed"),
        };
        Self {
            place,
            mark: output.action.mark(),
            class,
            words: words.to_owned(),
            address: terminal::line(&output.name),
            note: String::new(),
            is_open: values.is_some(),
            values: values.map(ValueRows::of),
        }
    }
}

/// The CSS class for an action.
pub(crate) const fn class(action: &Action) -> &'static str {
    match action {
        Action::Destroy => "destroy",
        Action::Replace | Action::CreateThenDestroy | Action::CreateThenForget | Action::Other(_) => {
            "replace"
        }
        Action::Forget | Action::Update => "update",
        Action::Create => "create",
        Action::Import | Action::Move | Action::Read => "other",
    }
}

/// Returns up to `max` addresses of destroyed resources, and the number omitted.
pub(crate) fn destroyed(review: &Review, max: usize) -> (Vec<String>, usize) {
    let all = review.changes.iter().filter(|change| change.action.destroys());
    let named = all.clone().take(max).map(|change| terminal::line(&change.address)).collect();
    (named, all.count().saturating_sub(max))
}
