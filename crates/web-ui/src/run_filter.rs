//! The filters of a list of runs.

use std::collections::BTreeSet;

use client::{Run, RunFilter, RunSearch};
use lifecycle::State;
use lifecycle::catalog::HELD;
use lifecycle::next_step::QUEUED;
use lifecycle::readiness::{CONFIRMED_FROZEN, CONFIRMED_WAITING, NEEDS_APPROVAL};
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

/// The value of `operation` that lists drift checks, which are otherwise left out.
const DRIFT_CHECK: &str = "drift_check";

/// An option of a `<select>` element.
pub(crate) struct Choice {
    pub(crate) value: String,
    pub(crate) label: String,
    pub(crate) is_selected: bool,
}

/// Every status that a run can display.
fn labels() -> BTreeSet<&'static str> {
    let others = [NEEDS_APPROVAL, CONFIRMED_FROZEN, CONFIRMED_WAITING, QUEUED, HELD];
    State::all().into_iter().map(State::name).chain(others).collect()
}

/// A status in a query, such as `needs_approval`.
fn slug(label: &str) -> String {
    label.to_lowercase().replace(' ', "_").replace(['(', ')', ','], "")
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
                "workspace" => one.workspace_name.cmp(&other.workspace_name),
                "state" => one.label().cmp(other.label()),
                "plan" => one.plan_counts().cmp(&other.plan_counts()),
                "user" => one.initiator().cmp(other.initiator()),
                _ => one.created_at.cmp(&other.created_at),
            };
            if self.order().starts_with('-') { order.reverse() } else { order }
        });
    }

    pub(crate) fn criteria(&self, workspace_id: Option<&str>) -> RunFilter {
        let label = labels().into_iter().find(|label| slug(label) == self.status).unwrap_or(&self.status);
        let search = RunSearch {
            operations: Vec::from_iter(
                client::RUN_OPERATIONS.into_iter().find(|one| *one == self.operation).map(str::to_owned),
            ),
            drift_checks: Some(self.operation == DRIFT_CHECK),
            label: label.to_owned(),
            user: self.user.trim().to_owned(),
            text: self.q.trim().to_owned(),
            ..RunSearch::default()
        };
        RunFilter { workspace_id: workspace_id.map(str::to_owned), statuses: Vec::new(), search }
    }

    pub(crate) fn statuses(&self) -> Vec<Choice> {
        let choice = |label: &str| Choice {
            value: slug(label),
            label: label.to_owned(),
            is_selected: slug(label) == self.status,
        };
        labels().into_iter().map(choice).collect()
    }

    pub(crate) fn operations(&self) -> Vec<Choice> {
        let choice = |value: &str| Choice {
            value: value.to_owned(),
            label: value.replace('_', " "),
            is_selected: value == self.operation,
        };
        client::RUN_OPERATIONS.into_iter().chain([DRIFT_CHECK]).map(choice).collect()
    }
}
