//! Fuzzes the evaluator.

#![no_main]

use std::time::Duration;

use libfuzzer_sys::fuzz_target;
use sentinel::{Data, Environment, Evaluator, FixedHost, Limits, compile};

fuzz_target!(|text: &str| {
    let Ok(policy) = compile("fuzz", text) else { return };
    let mut environment = Environment::default();
    environment.set_data("data", Data::map([("list", Data::list([Data::Int(1), "a".into(), Data::Null]))]));
    let limits = Limits::default()
        .with_steps(200_000)
        .with_depth(200)
        .with_memory(8 << 20)
        .with_time(Duration::from_secs(5));
    let host = FixedHost { now: 0 };
    let evaluator = Evaluator::new().environment(environment).limits(limits).host(&host);
    drop(evaluator.evaluate(&policy).text());
});
