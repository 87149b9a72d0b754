//! Provides a custom import: `cargo run -p sentinel --example custom_import`.

#![allow(clippy::print_stdout, reason = "an example shows what came of it")]

use std::sync::Arc;

use sentinel::{Data, Evaluator, HostError, Import, compile};

/// An import with release data and an `is_frozen` function.
struct Release {
    data: Data,
}

impl Import for Release {
    fn data(&self) -> &Data {
        &self.data
    }

    fn has_function(&self, name: &str) -> bool {
        name == "is_frozen"
    }

    fn call(&self, function: &str, args: &[Data]) -> Result<Data, HostError> {
        match (function, args) {
            ("is_frozen", [day]) => Ok(Data::Bool(day.as_str() == Some("friday"))),
            _ => Err(format!("there is no function {function} of {} arguments", args.len()).into()),
        }
    }
}

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let text = "import \"release\"\n\nmain = release.approved and not release.is_frozen(\"monday\")\n";
    let policy = compile("release.sentinel", text)?;
    let release = Release { data: serde_json::from_str(r#"{"approved": true}"#)? };
    let result = Evaluator::new().import("release", Arc::new(release)).evaluate(&policy);
    println!("passed: {}", result.outcome.passed());
    Ok(())
}
