//! Extracts the parts of a run's error that are safe to post to a forge. Terraform's messages can quote values, so only
//! a comment with values has them.

use checks::{Check, Source, Verdict};
use lifecycle::Failure;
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
pub(crate) fn depends_on_inputs(failure: &Failure) -> bool {
    failure.is_of_evaluation() && !failure.diagnostics().iter().any(|error| is_static(&error.summary))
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

/// The file and line of the first error, such as `main.tf line 3`. `None` if the name is a secret, or not that of a configuration file.
pub(crate) fn location(failure: &Failure, mask: impl Fn(String) -> String) -> Option<String> {
    let location = failure.diagnostics().first()?.location.as_ref()?;
    let file = mask(location.file.clone());
    let is_path = file.chars().all(|char| char.is_alphanumeric() || "._-/".contains(char));
    let is_code = change_impact::is_configuration_file(&file) || file.ends_with(".tfvars");
    (file == location.file && is_path && is_code).then(|| location.to_string())
}

#[cfg(test)]
pub(crate) mod tests {
    use diagnostics::{Diagnostic, Location};
    use lifecycle::{FailedStep, PLAN_STEP};

    use super::*;

    /// A step that exited with 1, after errors with these summaries in the third line of `file`.
    pub(crate) fn failure(step: &str, summaries: &[&str], file: &str) -> Failure {
        let location = Some(Location { file: file.into(), line: 3, block: None });
        let error = |summary: &&str| Diagnostic { location: location.clone(), ..Diagnostic::error(*summary) };
        let diagnostics = summaries.iter().map(error).collect();
        FailedStep {
            name: step.into(),
            exit_code: Some(1),
            message: "it ended".into(),
            diagnostics,
            omitted: 0,
        }
        .into()
    }

    #[test]
    fn locations_contain_no_values() {
        let place = |file| {
            location(&failure(PLAN_STEP, &["bad key s3cret"], file), |text| text.replace("hunter2", "****"))
        };
        assert_eq!(place("../m/main.tf").as_deref(), Some("../m/main.tf line 3"));
        assert_eq!(["s3cret", "hunter2.tf", "<value for var.a>.tf"].map(place), [None, None, None]);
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
        let depends = |step, summaries: &[&str]| depends_on_inputs(&failure(step, summaries, "main.tf"));
        assert!(depends(PLAN_STEP, &["Unsupported attribute"]));
        assert!(!depends(PLAN_STEP, &["Unsupported argument"]));
        assert!(!depends(PLAN_STEP, &["Unsupported attribute", "Unsupported argument"]));
        assert!(!depends("terraform init", &["Invalid expression"]));
        assert!(!depends("before_plan hook plan", &["Invalid expression"]));
    }
}
