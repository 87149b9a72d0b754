//! What went wrong in a run. Decisions read its members, and only people read its sentence.

use std::fmt;

use diagnostics::Diagnostic;
use serde::{Deserialize, Serialize};

/// The name of the step that creates the plan, with any engine.
pub const PLAN_STEP: &str = "terraform plan";

/// Why a run has errored, or what needs attention after its apply. Secrets in it are masked.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
pub struct Failure {
    /// The step that failed. `None` if none did, as when the daemon refuses a plan.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub step: Option<Box<FailedStep>>,
    /// What the daemon says: a refusal, advice, or what became of the state.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub messages: Vec<String>,
    /// The step of the `after_apply` hook that failed after a successful apply.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub failed_hook: Option<String>,
    /// The digests of the state files that became no state version. Each blob may be the only copy.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub saved_states: Vec<String>,
}

/// A step that has ended its stage.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct FailedStep {
    /// Such as [`PLAN_STEP`].
    pub name: String,
    /// `None` if it was killed, or never started.
    pub exit_code: Option<i32>,
    /// How it ended, such as `terraform plan exited with 1`.
    pub message: String,
    /// The first errors in its log.
    pub diagnostics: Vec<Diagnostic>,
    /// The number of further errors.
    pub omitted: usize,
}

impl Failure {
    /// `None` if it says nothing.
    pub fn unless_empty(self) -> Option<Self> {
        (self != Self::default()).then_some(self)
    }

    /// The errors of the step that failed.
    pub fn diagnostics(&self) -> &[Diagnostic] {
        self.step.as_ref().map_or(&[], |step| &step.diagnostics)
    }

    /// Whether the engine's `plan` has reported errors, rather than crashed or not started.
    pub fn is_of_evaluation(&self) -> bool {
        self.step.as_ref().is_some_and(|step| step.name == PLAN_STEP && step.exit_code == Some(1))
    }

    /// What a user must fix: the diagnostics, or else one error with everything that it says.
    pub fn errors(&self) -> Vec<Diagnostic> {
        if !self.diagnostics().is_empty() {
            return self.diagnostics().to_vec();
        }
        let mut parts = self.parts().into_iter();
        let Some(summary) = parts.next() else { return Vec::new() };
        let detail = parts.reduce(|first, second| format!("{first}\n{second}"));
        vec![Diagnostic { detail, ..Diagnostic::error(summary) }]
    }

    fn parts(&self) -> Vec<String> {
        let mut parts = Vec::from_iter(self.step.as_ref().map(ToString::to_string));
        parts.extend_from_slice(&self.messages);
        if let Some(hook) = &self.failed_hook {
            parts.push(format!("the apply succeeded, but {hook} did not; see the log"));
        }
        parts
    }
}

/// A failure of no step.
impl From<String> for Failure {
    fn from(message: String) -> Self {
        Self { messages: vec![message], ..Self::default() }
    }
}

impl From<FailedStep> for Failure {
    fn from(step: FailedStep) -> Self {
        Self { step: Some(Box::new(step)), ..Self::default() }
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.parts().join("\n"))
    }
}

/// How it ended and its first error, with that error's detail on further lines.
impl fmt::Display for FailedStep {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)?;
        let Some((first, others)) = self.diagnostics.split_first() else { return Ok(()) };
        write!(f, ": {first}")?;
        let others = others.len() + self.omitted;
        if others > 0 {
            write!(f, " (and {} in the log)", text::count(others, "more error"))?;
        }
        first.detail.as_ref().map_or(Ok(()), |detail| write!(f, "\n{detail}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn step(name: &str, exit_code: Option<i32>, diagnostics: Vec<Diagnostic>) -> Failure {
        FailedStep { name: name.into(), exit_code, message: "it ended".into(), diagnostics, omitted: 0 }
            .into()
    }

    #[test]
    fn sentence_has_the_first_error_and_counts_the_others() {
        let first = Diagnostic { detail: Some("Why.".into()), ..Diagnostic::error("First") };
        let mut failure = step(PLAN_STEP, Some(1), vec![first, Diagnostic::error("Second")]);
        failure.messages.push("Try this.".into());
        assert_eq!(failure.to_string(), "it ended: First (and 1 more error in the log)\nWhy.\nTry this.");
        assert_eq!(failure.errors().len(), 2);
    }

    #[test]
    fn failure_without_diagnostics_is_one_error() {
        let failure = Failure { messages: vec!["Try this.".into()], ..step("lint", Some(3), vec![]) };
        let expected = Diagnostic { detail: Some("Try this.".into()), ..Diagnostic::error("it ended") };
        assert_eq!(failure.errors(), [expected]);
    }

    #[test]
    fn only_an_error_of_the_plan_itself_is_one_of_evaluation() {
        assert!(step(PLAN_STEP, Some(1), vec![]).is_of_evaluation());
        for (name, code) in [(PLAN_STEP, Some(11)), (PLAN_STEP, None), ("before_plan hook plan", Some(1))] {
            assert!(!step(name, code, vec![]).is_of_evaluation(), "{name} {code:?}");
        }
    }
}
