//! Fuzzes the `matches` operator.

#![no_main]

use libfuzzer_sys::fuzz_target;
use sentinel::{Evaluator, FixedHost, compile};

fuzz_target!(|input: (String, String)| {
    let (pattern, text) = input;
    let policy = compile("fuzz", "param p\nparam t\nmain = t matches p").expect("it compiles");
    let host = FixedHost { now: 0 };
    Evaluator::new().param("p", pattern).param("t", text).host(&host).evaluate(&policy);
});
