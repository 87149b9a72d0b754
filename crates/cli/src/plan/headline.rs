//! Sums up a rehearsal: which versions it tried, and what came of it.

use std::collections::BTreeMap;

use lifecycle::State;
use lifecycle::upgrade::{UpgradeReport, UpgradedProvider};
use wire::{ChangeReview, ChangeRun};

/// How many plans ended in each way.
#[derive(Debug, Default)]
pub(super) struct Tally {
    unchanged: usize,
    changed: usize,
    failed: usize,
    unfinished: usize,
    /// The number of distinct edits and of distinct errors.
    edits: usize,
    errors: usize,
}

impl Tally {
    pub(super) fn of(review: &ChangeReview) -> Self {
        let sections = review.edits.iter().flat_map(|edits| &edits.sections);
        let edits = sections.map(|section| section.blocks.len()).sum();
        let mut tally = Self { edits, errors: review.errors().len(), ..Self::default() };
        for run in &review.runs {
            *match &run.error {
                Some(_) => &mut tally.failed,
                _ if !has_succeeded(run) => &mut tally.unfinished,
                _ if run.state.known() == Some(State::NoChanges) => &mut tally.unchanged,
                _ => &mut tally.changed,
            } += 1;
        }
        tally
    }

    pub(super) fn sentence(&self) -> String {
        let edits = if self.edits == 1 { "this one edit" } else { "these edits" };
        let errors = if self.errors == 1 { "this error" } else { "these errors" };
        let clauses = [
            (self.unchanged, "has", "have", "no changes".to_owned()),
            (self.changed, "makes", "make", edits.to_owned()),
            (self.failed, "fails", "fail", format!("with {errors}")),
            (self.unfinished, "has", "have", "no plan".to_owned()),
        ];
        let clauses = clauses.into_iter().filter(|(count, ..)| *count > 0);
        let clauses = Vec::from_iter(clauses.map(|(count, one, many, rest)| {
            format!("{} {} {rest}", grouped(count), if count == 1 { one } else { many })
        }));
        match &clauses[..] {
            [first @ .., last] if !first.is_empty() => format!("{}, and {last}.", first.join(", ")),
            _ => format!("{}.", clauses.concat()),
        }
    }
}

pub(super) fn has_succeeded(run: &ChangeRun) -> bool {
    run.error.is_none() && run.counts.is_some()
}

/// One line for each pair of versions of a provider.
pub(super) fn versions<'a>(reports: impl IntoIterator<Item = &'a UpgradeReport>) -> Vec<String> {
    let mut counts = BTreeMap::<_, usize>::new();
    for provider in reports.into_iter().flat_map(|report| &report.providers) {
        *counts.entry(provider).or_default() += 1;
    }
    let line = |(UpgradedProvider { address, from, to }, count): (&UpgradedProvider, usize)| {
        let name = address.strip_prefix("registry.terraform.io/").unwrap_or(address);
        let workspaces =
            format!("{} {}", grouped(count), if count == 1 { "workspace" } else { "workspaces" });
        match from {
            Some(from) if from == to => {
                format!("{name} stays at {to} in {workspaces}, whose constraints allow nothing newer.")
            }
            Some(from) => format!("{name} goes from {from} to {to} in {workspaces}."),
            None => format!("{name} is not locked in {workspaces}, and gets {to}."),
        }
    };
    counts.into_iter().map(line).collect()
}

fn grouped(number: usize) -> String {
    if number < 1000 {
        number.to_string()
    } else {
        format!("{},{:03}", grouped(number / 1000), number % 1000)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_sentence_names_only_what_happened() {
        let all = Tally { unchanged: 1412, changed: 80, failed: 8, unfinished: 0, edits: 1, errors: 1 };
        assert_eq!(
            all.sentence(),
            "1,412 have no changes, 80 make this one edit, and 8 fail with this error."
        );
        assert_eq!(Tally { changed: 1, edits: 2, ..Tally::default() }.sentence(), "1 makes these edits.");
    }
}
