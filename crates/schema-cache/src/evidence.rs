//! Recognizes the errors that an engine reports when it lacks a schema.
//!
//! A repeated plan reads its data sources again, and those can have side effects. So only the engine's own words count, and
//! not what a provider or a condition says.

use crate::types::{self, Types};

/// The summary when the stub did not start, or did not answer.
const NOT_LOADED: &str = "Failed to load plugin schemas";

/// The summaries for a block of an unknown type. The engine reports them before it reads anything.
const INVALID_TYPE: [&str; 4] =
    ["Invalid resource type", "Invalid data source", "Invalid ephemeral resource", "Invalid list resource"];

/// How the summaries begin that name an unknown type of a state, an import or a plan.
const UNKNOWN_TYPE: [&str; 6] = [
    "no schema available for ",
    "provider does not support resource type ",
    "unknown resource type ",
    "unknown data source ",
    "unsupported resource type ",
    "Failed to marshal ",
];

/// Whether a failed command's standard error says that a schema was missing. The stub had all but the `omitted` types.
pub(crate) fn lacked_schema(errors: &[u8], omitted: &Types) -> bool {
    diagnostics::errors(&String::from_utf8_lossy(errors)).iter().any(|error| {
        let summary = error.summary.as_str();
        summary == NOT_LOADED
            // Even for a misspelled type, the engine needs the others for its "Did you mean".
            || INVALID_TYPE.contains(&summary) && !named(&error.detail.join("\n")).is_empty()
            || UNKNOWN_TYPE.iter().any(|start| summary.starts_with(start)) && !named(summary).is_disjoint(omitted)
    })
}

fn named(text: &str) -> Types {
    let mut named = Types::new();
    // Reading from memory cannot fail.
    let _ = types::scan(text.as_bytes(), &mut named);
    named
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The verdict, which must be the same with and without colours.
    fn lacked(diagnostic: &str) -> bool {
        let omitted = Types::from([b"aws_vpc".to_vec()]);
        let plain = format!("\nError: Other\n\nDetail.\n\nError: {diagnostic}\n");
        let framed = format!(
            "╷\n│ Error: Other\n╵\n\u{1b}[31m╷\u{1b}[0m\n│ Error: {}\n╵\n",
            diagnostic.replace('\n', "\n│ ")
        );
        let [plain, framed] = [plain, framed].map(|errors| lacked_schema(errors.as_bytes(), &omitted));
        assert_eq!(plain, framed, "{diagnostic}");
        plain
    }

    #[test]
    fn the_engines_own_diagnostics_are_evidence() {
        assert!(lacked(
            "Failed to load plugin schemas\n\nError while loading schemas for plugin components."
        ));
        assert!(lacked(
            "Invalid resource type\n\nThe provider hashicorp/aws does not\nsupport resource type \"aws_vpcc\"."
        ));
        assert!(lacked("no schema available for aws_vpc.main while reading state; this is a bug"));
        let of_show = "Failed to marshal plan to json: no schema found for aws_vpc.main\n";
        assert!(lacked_schema(of_show.as_bytes(), &Types::from([b"aws_vpc".to_vec()])));
    }

    #[test]
    fn other_errors_are_not() {
        for diagnostic in [
            "Resource postcondition failed\n\nThis region is not supported",
            "Resource precondition failed\n\nInvalid resource type\n\nUse aws_vpc, which has another schema.",
            "creating Glue Schema: unknown resource type aws_vpc",
            "Invalid resource type\n\nThe provider hashicorp/random does not support resource type \"random_pett\".",
            "Failed to marshal plan to json: error marshaling prior state: unsupported attribute \"vpc\"",
            "no schema available for aws_subnet.main while reading state; this is a bug",
        ] {
            assert!(!lacked(diagnostic), "{diagnostic}");
        }
    }
}
