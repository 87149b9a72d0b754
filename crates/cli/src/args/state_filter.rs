//! The `--state` option of `signalbox run list`.

use std::sync::LazyLock;

use clap::builder::{PossibleValuesParser, TypedValueParser};
use client::Run;
use lifecycle::State;
use lifecycle::wire::run_status;

/// A `--state` filter, which holds a state's display name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct StateFilter(&'static str);

/// All filters by command-line value, such as `needs-confirmation`, in lifecycle order.
static STATES: LazyLock<Vec<(String, StateFilter)>> = LazyLock::new(|| {
    let mut names: Vec<_> = State::all().into_iter().map(State::name).collect();
    names.dedup();
    names.into_iter().map(|name| (name.to_lowercase().replace(' ', "-"), StateFilter(name))).collect()
});

impl StateFilter {
    pub(crate) fn parser() -> impl TypedValueParser<Value = Self> {
        PossibleValuesParser::new(STATES.iter().map(|(slug, _)| slug.as_str())).try_map(|given| {
            let found = STATES.iter().find(|(slug, _)| slug.eq_ignore_ascii_case(&given));
            found.map(|(_, state)| *state).ok_or("there is no such state")
        })
    }

    /// The API statuses that can correspond to this state.
    pub(crate) fn statuses(self) -> impl Iterator<Item = &'static str> {
        State::all().into_iter().filter(move |state| state.name() == self.0).map(run_status)
    }

    /// Compares by name, because two states may share an API status.
    pub(crate) fn matches(self, run: &Run) -> bool {
        self.0 == run.state_name()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;

    #[test]
    fn every_state_has_filter() {
        let parser = StateFilter::parser();
        let command = clap::Command::new("list");
        for state in State::all() {
            let slug = state.name().to_lowercase().replace(' ', "-");
            let filter = parser.parse_ref(&command, None, slug.as_ref()).unwrap();
            assert_eq!(filter, StateFilter(state.name()));
            assert!(filter.statuses().any(|status| status == run_status(state)), "{slug}");
        }
        assert!(parser.parse_ref(&command, None, "assessing".as_ref()).is_err());
        assert_eq!(STATES.len(), 20);
    }

    #[test]
    fn filter_distinguishes_states_with_same_status() {
        let run = sample::run(State::ApplyErrored, |_| {});
        assert!(StateFilter("Apply Errored").matches(&run) && !StateFilter("Plan Errored").matches(&run));
    }
}
