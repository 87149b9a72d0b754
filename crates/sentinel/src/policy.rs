//! Evaluating one policy.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::data::{Data, show};
use crate::error::{Error, ErrorKind};
use crate::host::{Host, Import, SystemHost};
use crate::language::compile::Policy;
use crate::language::eval::{Environment, Interpreter, Trace};
use crate::limits::Limits;
use crate::redact::Secrets;

/// The result of a policy.
#[derive(Debug, Clone)]
pub enum Outcome {
    /// `main` is true, zero, or an empty string, list or map.
    Passed(Data),
    /// `main` is false, non-zero or non-empty.
    Failed(Data),
    /// `main` is undefined, which counts as a failure. The error gives the value's origin and, if not obvious, its
    /// cause.
    Undefined(Error),
    /// An error or exceeded limit stopped the evaluation, which counts as a failure.
    Errored(Error),
}

impl Outcome {
    /// Whether the policy passed; everything else is a failure.
    pub fn passed(&self) -> bool {
        matches!(self, Outcome::Passed(_))
    }

    /// The value of `main`, if it has one.
    pub fn value(&self) -> Option<&Data> {
        match self {
            Outcome::Passed(value) | Outcome::Failed(value) => Some(value),
            Outcome::Undefined(_) | Outcome::Errored(_) => None,
        }
    }

    /// Returns the error of an undefined or errored outcome.
    pub fn error(&self) -> Option<&Error> {
        match self {
            Outcome::Errored(error) | Outcome::Undefined(error) => Some(error),
            Outcome::Passed(_) | Outcome::Failed(_) => None,
        }
    }
}

/// The outcome and trace of a policy evaluation.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Evaluation {
    /// The policy's result.
    pub outcome: Outcome,
    /// The rule values, print output and description.
    pub trace: Trace,
    /// The elapsed time.
    pub duration: Duration,
}

/// Evaluates policies with the configured imports, parameters and resource limits.
///
/// ```
/// use sentinel::{Evaluator, compile};
///
/// let policy = compile("p.sentinel", "param limit\nmain = rule { 2 < limit }").unwrap();
/// assert!(Evaluator::new().param("limit", 3).evaluate(&policy).outcome.passed());
/// assert!(!Evaluator::new().param("limit", 1).evaluate(&policy).outcome.passed());
/// ```
#[derive(Clone)]
#[must_use]
pub struct Evaluator<'h> {
    environment: Environment,
    params: HashMap<String, Data>,
    limits: Limits,
    host: &'h dyn Host,
}

impl Default for Evaluator<'_> {
    fn default() -> Self {
        Evaluator {
            environment: Environment::default(),
            params: HashMap::new(),
            limits: Limits::default(),
            host: &SystemHost,
        }
    }
}

impl<'h> Evaluator<'h> {
    /// Creates an evaluator with the standard imports, default limits, the system clock and no network access.
    pub fn new() -> Self {
        Self::default()
    }

    /// Replaces the environment, including any imports added earlier.
    pub fn environment(mut self, environment: Environment) -> Self {
        self.environment = environment;
        self
    }

    /// Adds an import.
    pub fn import(mut self, name: impl Into<String>, import: Arc<dyn Import>) -> Self {
        self.environment.set_import(name, import);
        self
    }

    /// Adds several imports, such as [`crate::terraform::imports`].
    pub fn imports(self, imports: impl IntoIterator<Item = (String, Arc<dyn Import>)>) -> Self {
        imports.into_iter().fold(self, |evaluator, (name, import)| evaluator.import(name, import))
    }

    /// Sets a parameter.
    pub fn param(mut self, name: impl Into<String>, value: impl Into<Data>) -> Self {
        self.params.insert(name.into(), value.into());
        self
    }

    /// Sets several parameters.
    pub fn params(mut self, params: impl IntoIterator<Item = (String, Data)>) -> Self {
        self.params.extend(params);
        self
    }

    /// Sets the resource limits per evaluation.
    pub fn limits(mut self, limits: Limits) -> Self {
        self.limits = limits;
        self
    }

    /// Sets the host, which provides the clock and network.
    pub fn host(mut self, host: &'h dyn Host) -> Self {
        self.host = host;
        self
    }

    /// Evaluates a policy.
    pub fn evaluate(&self, policy: &Arc<Policy>) -> Evaluation {
        evaluate(policy, &self.environment, &self.params, self.limits, self.host)
    }
}

pub(crate) fn evaluate(
    policy: &Arc<Policy>,
    environment: &Environment,
    params: &HashMap<String, Data>,
    limits: Limits,
    host: &dyn Host,
) -> Evaluation {
    let start = Instant::now();
    let evaluated = Interpreter::new(host, environment, limits).run(policy, params);
    let outcome = match evaluated.main {
        Err(error) => Outcome::Errored(error),
        Ok(Data::Undefined) => Outcome::Undefined(
            evaluated.undefined.unwrap_or_else(|| Error::runtime("the result of `main` is undefined")),
        ),
        Ok(value) => match passes(&value) {
            Some(true) => Outcome::Passed(limit_size(value)),
            Some(false) => Outcome::Failed(limit_size(value)),
            None => Outcome::Errored(
                Error::new(ErrorKind::Runtime, "`main` is null, which is not a result")
                    .note("the result of a policy is a bool, a number, a string, a list or a map"),
            ),
        },
    };
    let evaluation = Evaluation { outcome, trace: evaluated.trace, duration: start.elapsed() };
    evaluation.masked(&Secrets::new(evaluated.credentials))
}

/// Replaces a value that is too large to report with a placeholder.
fn limit_size(value: Data) -> Data {
    match show::size(&value, show::MAX_DISPLAY_SIZE) {
        Some(_) => value,
        None => Data::from(show::TOO_LARGE),
    }
}

/// Whether this value of `main` passes, or `None` for null and undefined.
fn passes(value: &Data) -> Option<bool> {
    Some(match value {
        Data::Bool(value) => *value,
        Data::Str(text) => text.is_empty(),
        Data::Int(number) => *number == 0,
        Data::Float(number) => *number == 0.0,
        Data::List(items) => items.is_empty(),
        Data::Map(map) => map.is_empty(),
        Data::Null | Data::Undefined => return None,
    })
}
