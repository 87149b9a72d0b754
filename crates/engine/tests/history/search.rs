//! Runs random histories, and shrinks the first one that shows each violation.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::panic::{self, AssertUnwindSafe};
use std::sync::Once;

use crate::generate::{self, History};
use crate::oracle::facts::{Counts, Oracle};
use crate::switches::Switch;
use crate::world::World;

/// How many smaller histories are tried for one violation.
const SHRINK_ATTEMPTS: u64 = 200;

/// In this many histories, every pair of features must meet.
const LONG_SEARCH: u64 = 2500;

/// A long search reports this often, so that it can be continued after an interruption.
const PROGRESS_EVERY: u64 = 100;

fn setting(name: &str) -> Option<u64> {
    std::env::var(name).ok().map(|value| value.parse().unwrap())
}

pub fn run(default_count: u64) {
    let count = setting("SIGNALBOX_HISTORIES").unwrap_or(default_count);
    let first = setting("SIGNALBOX_FIRST_HISTORY").unwrap_or(1);
    let seed = setting("PROPTEST_RNG_SEED").unwrap_or(1);
    let names = std::env::var("SIGNALBOX_HISTORY_FEATURES").unwrap_or_default();
    let required = Vec::from_iter(names.split_terminator(',').map(|name| {
        let mut all = Switch::ODDS.into_iter().map(|(switch, _)| switch);
        all.find(|switch| format!("{switch:?}").eq_ignore_ascii_case(name)).expect("not a feature")
    }));
    let (mut totals, mut failures) = (Counts::new(), BTreeMap::<String, Vec<u64>>::new());
    let mut pairs = BTreeMap::from_iter(Switch::pairs().map(|pair| (pair, 0)));
    for number in first..first + count {
        let history = generate::history(seed, number, &required);
        *totals.entry("histories").or_default() += 1;
        match verify(&history) {
            Ok(Oracle { counts, seen, .. }) => {
                counts.into_iter().for_each(|(name, count)| *totals.entry(name).or_default() += count);
                for ((one, other), count) in &mut pairs {
                    *count += seen
                        .iter()
                        .filter(|run| run.switches.contains(one) && run.switches.contains(other))
                        .count();
                }
            }
            Err(report) => {
                let numbers = failures.entry(violation(&report)).or_default();
                if numbers.is_empty() {
                    let (History { setup, actions }, report) = shrink(history, report);
                    eprintln!("History {number} of seed {seed} fails:\n{setup:?}\n{actions:?}\n{report}\n");
                }
                numbers.push(number);
            }
        }
        if number % PROGRESS_EVERY == 0 {
            eprintln!("Histories {first} to {number} are done. The failing ones, by violation: {failures:?}");
        }
    }
    for (situation, count) in totals {
        eprintln!("{count:>8} {situation}");
    }
    for ((one, other), runs) in pairs.iter().filter(|_| count > default_count) {
        eprintln!("{runs:>8} runs with {one:?} and {other:?}");
    }
    assert!(failures.is_empty(), "the failing histories of seed {seed}, by violation: {failures:?}");
    pairs.retain(|_, count| *count == 0);
    assert!(count < LONG_SEARCH || pairs.is_empty(), "these features never acted on the same run: {pairs:?}");
}

/// The error is the panic's message.
fn verify(history: &History) -> Result<Oracle, String> {
    thread_local!(static IS_SEARCHING: Cell<bool> = const { Cell::new(false) });
    static SILENCE: Once = Once::new();
    SILENCE.call_once(|| {
        let print = panic::take_hook();
        panic::set_hook(Box::new(move |info| {
            // `World::fail` reports violations, which the search prints once they are shrunk.
            if !(IS_SEARCHING.get()
                && info.location().is_some_and(|at| at.file().ends_with("history/world.rs")))
            {
                print(info);
            }
        }));
    });
    IS_SEARCHING.set(true);
    let result = panic::catch_unwind(AssertUnwindSafe(|| {
        let mut world = World::new(history.setup.clone());
        world.perform(&history.actions).recover_and_verify();
        std::mem::take(&mut world.oracle)
    }));
    IS_SEARCHING.set(false);
    result.map_err(|payload| text::panic_message(&*payload).to_owned())
}

/// The report's first line, without the words that differ between histories.
fn violation(report: &str) -> String {
    let words = report.lines().next().unwrap_or_default().split(' ');
    Vec::from_iter(words.filter(|word| word.chars().all(|c| c.is_ascii_lowercase() || ",'".contains(c))))
        .join(" ")
}

/// Removes actions, features and agents for as long as the violation remains.
fn shrink(history: History, report: String) -> (History, String) {
    let mut attempts = 0..setting("SIGNALBOX_SHRINK_ATTEMPTS").unwrap_or(SHRINK_ATTEMPTS);
    let mut best = (history, report);
    let mut adopt = |best: &mut (History, String), change: &dyn Fn(&mut History)| {
        let mut candidate = best.0.clone();
        change(&mut candidate);
        let report = attempts.next().and_then(|_| verify(&candidate).err());
        let same = report.filter(|report| violation(report) == violation(&best.1));
        same.map(|report| *best = (candidate, report)).is_some()
    };
    if best.0.setup.agents > 0 {
        adopt(&mut best, &|history| history.setup.agents = 0);
    }
    for length in [8, 3, 1] {
        let mut end = best.0.actions.len();
        while end >= length {
            adopt(&mut best, &|history| drop(history.actions.drain(end - length..end)));
            end -= length;
        }
    }
    for feature in best.0.setup.features.clone() {
        adopt(&mut best, &|history| history.setup.features.retain(|other| *other != feature));
    }
    best
}
