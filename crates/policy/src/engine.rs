//! The interface between the policy stage and the policy engines.

use std::{sync::Arc, time::Duration};

use ::sentinel::RuleTrace;
use serde::{Deserialize, Serialize};

use crate::{EnforcementLevel, Input, LoadError, SetFolder, SetSettings, Verdict};

/// The supported policy engines.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum EngineKind {
    /// Rego, the language of OPA.
    Rego,
    /// Sentinel, HashiCorp's language.
    Sentinel,
}

impl EngineKind {
    /// Returns the engine's display name.
    pub const fn title(self) -> &'static str {
        match self {
            Self::Rego => "Rego",
            Self::Sentinel => "Sentinel",
        }
    }
}

/// A policy's definition in its set.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Policy {
    /// The policy's name, unique in the set.
    pub name: String,
    /// The enforcement level.
    pub level: EnforcementLevel,
    /// The policy's description.
    pub description: Option<String>,
    /// The query of a Rego policy, as written in the manifest.
    pub query: Option<String>,
}

/// The limits for evaluating one policy.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Limits {
    /// The wall-clock limit. If the engine cannot stop in time, its thread is abandoned and the policy counts as
    /// errored.
    pub time: Duration,
}

impl Default for Limits {
    fn default() -> Self {
        Self { time: Duration::from_secs(10) }
    }
}

/// Returns the verdict for a policy that timed out.
pub(crate) fn out_of_time(limits: Limits) -> Verdict {
    Verdict::Errored { error: format!("did not end within its time limit of {:?}", limits.time) }
}

/// An engine's output for one policy.
#[derive(Debug, Clone, PartialEq)]
pub struct Evaluation {
    /// The policy's verdict.
    pub verdict: Verdict,
    /// Printed lines. Rego prefixes each with its source location.
    pub prints: Vec<String>,
    /// The policy's trace notes. May be empty.
    pub trace: String,
    /// The evaluated rules and their values. Empty if the engine does not report them.
    pub rules: Vec<RuleTrace>,
}

impl Evaluation {
    /// An evaluation that failed before the policy could print anything.
    pub fn errored(error: impl Into<String>) -> Self {
        Self::of(Verdict::Errored { error: error.into() })
    }

    /// Creates an evaluation with a verdict and no other output.
    pub const fn of(verdict: Verdict) -> Self {
        Self { verdict, prints: Vec::new(), trace: String::new(), rules: Vec::new() }
    }
}

/// Compiles a directory into a policy set. Implemented once per policy language.
pub trait PolicyEngine: Sync {
    /// Returns the engine's kind.
    fn kind(&self) -> EngineKind;

    /// Returns the name of the manifest file that selects this engine.
    fn manifest(&self) -> &'static str;

    /// Reads and compiles the set in `folder`, which must contain the manifest.
    ///
    /// # Errors
    ///
    /// Returns every error that can be detected without a plan.
    fn load(&self, folder: &SetFolder, settings: &SetSettings) -> Result<Arc<dyn CompiledSet>, LoadError>;
}

/// A set that is ready to be evaluated any number of times.
pub trait CompiledSet: Send + Sync {
    /// The policies in the order in which they are evaluated and shown.
    fn policies(&self) -> &[Policy];

    /// Returns warnings about files and settings that have no effect.
    fn warnings(&self) -> &[String] {
        &[]
    }

    /// Converts the input to the engine's format in advance, so that this does not count against a policy's time limit.
    fn prepare(&self, input: &Input);

    /// Evaluates the policy at `index` in [`Self::policies`]. The caller must handle panics and timeouts.
    fn evaluate(&self, index: usize, input: &Input, limits: Limits) -> Evaluation;
}
