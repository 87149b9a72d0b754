//! Loads, evaluates and tests an in-memory policy set: `cargo run -p sentinel --example in_memory_set`.

#![allow(clippy::print_stdout, reason = "an example shows what came of it")]

use std::collections::BTreeMap;
use std::io;

use sentinel::set::{Files, Inputs, PolicySet};
use sentinel::testing::{TestOptions, run_tests};
use sentinel::{Limits, SystemHost};

/// File contents by path.
struct Memory(BTreeMap<&'static str, &'static str>);

impl Files for Memory {
    fn read(&self, path: &str) -> io::Result<Vec<u8>> {
        let text = self.0.get(path).ok_or(io::ErrorKind::NotFound)?;
        Ok(text.as_bytes().to_vec())
    }

    fn list(&self, folder: &str) -> io::Result<Vec<String>> {
        let prefix = if folder.is_empty() { String::new() } else { format!("{folder}/") };
        let within = self.0.keys().filter_map(|path| path.strip_prefix(&prefix));
        let mut names: Vec<String> = within
            .map(|path| path.split_once('/').map_or_else(|| path.to_owned(), |(name, _)| format!("{name}/")))
            .collect();
        names.dedup();
        Ok(names)
    }
}

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let files = Memory(BTreeMap::from([
        ("sentinel.hcl", "policy \"small\" {\n  enforcement_level = \"hard-mandatory\"\n}\n"),
        ("small.sentinel", "param size default 1\n\nmain = size < 10\n"),
        (
            "test/small/large.hcl",
            "param \"size\" {\n  value = 11\n}\n\ntest {\n  rules = { main = false }\n}\n",
        ),
    ]));
    let set = PolicySet::load(&files, "")?;
    println!("{}", set.evaluate(&Inputs::default(), Limits::default(), &SystemHost).log());
    let report = run_tests(&files, &["small.sentinel".to_owned()], &TestOptions::default(), &SystemHost)?;
    println!("tests passed: {}", report.passed());
    Ok(())
}
