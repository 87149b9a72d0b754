//! Evaluating one policy.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::error::{Error, ErrorKind};
use crate::host::{Host, Import, SystemHost};
use crate::language::compile::Policy;
use crate::language::eval::{Environment, Interpreter, Trace};
use crate::limits::Limits;
use crate::redact::Secrets;
use crate::value::{Data, show};

/// How a policy ended.
#[derive(Debug, Clone)]
pub enum Outcome {
    /// `main` is true, or a value that means that nothing is wrong: 0, an empty string, list or map.
    Passed(Data),
    /// `main` is false, or a value that says what is wrong.
    Failed(Data),
    /// `main` is undefined: a failure. The error has the place where the undefined came into being, and why it did if
    /// that is not to be seen there.
    Undefined(Error),
    /// The evaluation could not come to an end, or a limit was met: a failure.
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

    /// What to tell when the policy neither passed nor failed by its own decision.
    pub fn error(&self) -> Option<&Error> {
        match self {
            Outcome::Errored(error) | Outcome::Undefined(error) => Some(error),
            Outcome::Passed(_) | Outcome::Failed(_) => None,
        }
    }
}

/// An evaluation of a policy: its outcome, and what it left behind.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Evaluation {
    /// How it ended.
    pub outcome: Outcome,
    /// Rules with their values, prints, the description.
    pub trace: Trace,
    /// How long it took.
    pub duration: Duration,
}

/// Evaluates policies: what they import and see, the values of their parameters, and what they may use.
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
    /// With the standard imports, the usual limits and the system's clock, and without a network.
    pub fn new() -> Self {
        Self::default()
    }

    /// What policies can import and see, instead of all that was said before.
    pub fn environment(mut self, environment: Environment) -> Self {
        self.environment = environment;
        self
    }

    /// An import.
    pub fn import(mut self, name: impl Into<String>, import: Arc<dyn Import>) -> Self {
        self.environment.set_import(name, import);
        self
    }

    /// Several imports, such as [`crate::terraform::imports`].
    pub fn imports(self, imports: impl IntoIterator<Item = (String, Arc<dyn Import>)>) -> Self {
        imports.into_iter().fold(self, |evaluator, (name, import)| evaluator.import(name, import))
    }

    /// The value of a parameter.
    pub fn param(mut self, name: impl Into<String>, value: impl Into<Data>) -> Self {
        self.params.insert(name.into(), value.into());
        self
    }

    /// The values of several parameters.
    pub fn params(mut self, params: impl IntoIterator<Item = (String, Data)>) -> Self {
        self.params.extend(params);
        self
    }

    /// How much one evaluation may use.
    pub fn limits(mut self, limits: Limits) -> Self {
        self.limits = limits;
        self
    }

    /// The clock, and the network.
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
            Some(true) => Outcome::Passed(shown(value)),
            Some(false) => Outcome::Failed(shown(value)),
            None => Outcome::Errored(
                Error::new(ErrorKind::Runtime, "`main` is null, which is not a result")
                    .note("the result of a policy is a bool, a number, a string, a list or a map"),
            ),
        },
    };
    let evaluation = Evaluation { outcome, trace: evaluated.trace, duration: start.elapsed() };
    evaluation.masked(&Secrets::new(evaluated.credentials))
}

/// A value of `main` as the log and the JSON carry it.
fn shown(value: Data) -> Data {
    match show::size(&value, show::SHOWABLE) {
        Some(_) => value,
        None => Data::from(show::TOO_LARGE),
    }
}

/// Whether a value of `main` lets a policy pass; `None` for one that is not a result.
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
