//! Extracts the parts of a run's error that are safe to post to a forge. Terraform's messages can quote values, so only
//! a comment with values has them.

use checks::{Check, Source, Verdict};
use lifecycle::hook::HookPoint;

/// Prefixes of errors that no upstream apply can resolve.
const STATIC_ERRORS: [&str; 10] = [
    "Call to unknown function",
    "Cycle",
    "Invalid data source",
    "Invalid reference",
    "Invalid resource type",
    "Missing required argument",
    "No value for required variable",
    "Reference to undeclared",
    "Unsupported argument",
    "Unsupported block type",
];

/// Whether `terraform plan` itself failed, in a way that other inputs could change.
pub(crate) fn depends_on_inputs(error: &str) -> bool {
    let (step, summary) = error.split_once(": ").unwrap_or((error, ""));
    step.ends_with(" plan exited with 1") && !is_static(summary)
}

pub(crate) fn is_static(summary: &str) -> bool {
    STATIC_ERRORS.iter().any(|known| summary.starts_with(known))
}

/// The name of the hook whose failure has ended a run. One that follows the apply ends nothing.
pub(crate) fn fatal_hook(checks: &[Check]) -> Option<&str> {
    let is_fatal = |check: &&Check| {
        check.source == Source::Hook
            && check.result == Verdict::Failed
            && check.when.as_deref() != Some(HookPoint::AfterApply.as_str())
    };
    checks.iter().find(is_fatal).map(|check| check.name.as_str())
}

/// The file and line of the error, such as `main.tf line 3`.
pub fn location(error: &str) -> Option<String> {
    let (_, place) = error.lines().next()?.rsplit_once(", on ")?;
    let (file, rest) = place.split_once(" line ")?;
    let line: u32 = rest.split([',', ' ']).next()?.parse().ok()?;
    let is_path = file.chars().all(|char| char.is_alphanumeric() || "._-/".contains(char));
    (is_path && (change_impact::is_configuration_file(file) || file.ends_with(".tfvars")))
        .then(|| format!("{file} line {line}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn locations_contain_no_values() {
        let error = "terraform plan exited with 1: bad key s3cret, with a.b[\"s3cret\"], on ../m/main.tf line 3, in resource\ns3cret";
        assert_eq!(location(error).as_deref(), Some("../m/main.tf line 3"));
        assert_eq!(location("terraform plan exited with 1: failed, on s3cret line 3"), None);
    }

    #[test]
    fn only_a_failed_hook_before_the_apply_ends_a_run() {
        for (source, when, result, is_fatal) in [
            (Source::Hook, HookPoint::AfterPlan, Verdict::Failed, true),
            (Source::Hook, HookPoint::AfterPlan, Verdict::Warned, false),
            (Source::Hook, HookPoint::AfterApply, Verdict::Failed, false),
            (Source::Policy, HookPoint::AfterPlan, Verdict::Failed, false),
        ] {
            let when = Some(when.as_str().to_owned());
            let name = "tests".to_owned();
            let check = Check { source, name, when, result, enforcement: None, report: Default::default() };
            assert_eq!(fatal_hook(&[check]), is_fatal.then_some("tests"));
        }
    }

    #[test]
    fn static_errors_do_not_depend_on_inputs() {
        assert!(depends_on_inputs("terraform plan exited with 1: Unsupported attribute, on main.tf line 3"));
        assert!(!depends_on_inputs("terraform plan exited with 1: Unsupported argument, on main.tf line 3"));
        assert!(!depends_on_inputs("terraform init exited with 1: Invalid expression"));
    }
}
