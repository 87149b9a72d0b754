//! Runs random histories, and shrinks the first one that fails.

use std::cell::RefCell;
use std::collections::BTreeMap;

use proptest::strategy::Strategy;
use proptest::test_runner::{Config, TestError, TestRunner};

/// How often each situation occurred.
pub type Counts = BTreeMap<&'static str, usize>;

pub fn run<S: Strategy>(default_cases: u32, histories: &S, verify: impl Fn(S::Value) -> Counts) {
    let cases = std::env::var("SIGNALBOX_HISTORIES").map_or(default_cases, |cases| cases.parse().unwrap());
    let config = Config { cases, failure_persistence: None, ..Config::default() };
    let config = Config { max_shrink_iters: config.max_shrink_iters.min(200), ..config };
    let totals = RefCell::new(Counts::new());
    let result = TestRunner::new(config).run(histories, |history| {
        for (situation, count) in verify(history).into_iter().chain([("histories", 1)]) {
            *totals.borrow_mut().entry(situation).or_default() += count;
        }
        Ok(())
    });
    for (situation, count) in totals.into_inner() {
        eprintln!("{count:>8} {situation}");
    }
    match result {
        Err(TestError::Fail(why, history)) => panic!("{history:?}\n{why}"),
        other => other.unwrap(),
    }
}
