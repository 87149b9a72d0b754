//! The filters of a list of runs.

use client::{Run, RunFilter, RunSearch};
use lifecycle::State;
use lifecycle::wire::run_status;
use serde::Deserialize;

use crate::sorting::Heading;

/// The query parameters of the run list.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(crate) struct RunQuery {
    pub(crate) status: String,
    pub(crate) operation: String,
    pub(crate) user: String,
    pub(crate) q: String,
    pub(crate) page: String,
    pub(crate) sort: String,
}

/// An option of a `<select>` element.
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
    pub(crate) fn for_page(&self, page: u32, sort: &str) -> String {
        let mut query = url::form_urlencoded::Serializer::new(String::new());
        query.extend_pairs(self.pairs()).extend_pairs((!sort.is_empty()).then_some(("sort", sort)));
        query.append_pair("page", &page.to_string()).finish()
    }

    pub(crate) fn page_number(&self) -> u32 {
        self.page.parse().unwrap_or(1).max(1)
    }

    fn order(&self) -> &str {
        if self.sort.is_empty() { "-time" } else { &self.sort }
    }

    pub(crate) fn heading<'a>(&self, label: &'a str, order: &str) -> Heading<'a> {
        Heading::new(label, order, self.order(), |sort| {
            format!("?{}", self.for_page(self.page_number(), &sort))
        })
    }

    /// Sorts the runs of one page.
    pub(crate) fn sort(&self, runs: &mut [Run]) {
        runs.sort_by(|one, other| {
            let order = match self.order().trim_start_matches('-') {
                "state" => one.status_label().cmp(other.status_label()),
                "plan" => one.plan_counts().cmp(&other.plan_counts()),
                "user" => one.initiator().cmp(other.initiator()),
                _ => one.created_at.cmp(&other.created_at),
            };
            if self.order().starts_with('-') { order.reverse() } else { order }
        });
    }

    pub(crate) fn criteria(&self, workspace_id: Option<&str>) -> RunFilter {
        let list = |text: &String| Some(text.clone()).filter(|text| !text.is_empty()).into_iter().collect();
        let search = RunSearch {
            operations: list(&self.operation),
            user: self.user.trim().to_owned(),
            text: self.q.trim().to_owned(),
            ..RunSearch::default()
        };
        RunFilter { workspace_id: workspace_id.map(str::to_owned), statuses: list(&self.status), search }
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
