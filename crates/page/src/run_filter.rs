//! The filters of a workspace's list of runs.

use client::{RunFilter, RunSearch};
use lifecycle::State;
use lifecycle::wire::run_status;
use serde::Deserialize;

/// The query of the page.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(crate) struct RunQuery {
    pub(crate) status: String,
    pub(crate) operation: String,
    pub(crate) user: String,
    pub(crate) q: String,
    pub(crate) page: String,
}

/// An option of a menu.
pub(crate) struct Choice {
    pub(crate) value: &'static str,
    pub(crate) label: String,
    pub(crate) is_selected: bool,
}

fn choice(value: &'static str, selected: &str) -> Choice {
    let label = if value == run_status(State::NeedsConfirmation) { "needs confirmation" } else { value };
    Choice { value, label: label.replace('_', " "), is_selected: value == selected }
}

impl RunQuery {
    fn pairs(&self) -> impl Iterator<Item = (&str, &String)> {
        let all =
            [("status", &self.status), ("operation", &self.operation), ("user", &self.user), ("q", &self.q)];
        all.into_iter().filter(|(_, value)| !value.is_empty())
    }

    pub(crate) fn is_filtered(&self) -> bool {
        self.pairs().next().is_some()
    }

    /// The query string of another page with the same filters.
    pub(crate) fn for_page(&self, page: u32) -> String {
        let mut query = url::form_urlencoded::Serializer::new(String::new());
        query.extend_pairs(self.pairs()).append_pair("page", &page.to_string()).finish()
    }

    pub(crate) fn criteria(&self, workspace_id: &str) -> (RunFilter, RunSearch) {
        let list = |text: &String| Some(text.clone()).filter(|text| !text.is_empty()).into_iter().collect();
        let search = RunSearch {
            operations: list(&self.operation),
            user: self.user.trim().to_owned(),
            text: self.q.trim().to_owned(),
            ..RunSearch::default()
        };
        (RunFilter { workspace_id: Some(workspace_id.to_owned()), statuses: list(&self.status) }, search)
    }

    pub(crate) fn statuses(&self) -> Vec<Choice> {
        let mut all: Vec<_> =
            State::all().into_iter().map(|state| choice(run_status(state), &self.status)).collect();
        all.sort_by(|a, b| a.label.cmp(&b.label));
        all.dedup_by_key(|choice| choice.value);
        all
    }

    pub(crate) fn operations(&self) -> Vec<Choice> {
        client::RUN_OPERATIONS.map(|operation| choice(operation, &self.operation)).into()
    }
}
