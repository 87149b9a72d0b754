//! Fuzzes the configuration parsers.

#![no_main]

use libfuzzer_sys::fuzz_target;
use sentinel::set::Config;

fuzz_target!(|text: &str| {
    for name in ["sentinel.hcl", "sentinel.json"] {
        if let Err(error) = Config::parse(name, text) {
            drop(error.render());
        }
    }
});
