//! Fault injection for executor calls.

use std::fmt;
use std::path::Path;
use std::sync::Arc;

use lifecycle::Stage;
use lifecycle::id::RunId;

use super::Scripted;

/// An injection point in an executor call.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Point {
    /// Before a launch claims the execution.
    Launch,
    /// After the claim, before the launch returns.
    Claimed,
    Attach,
    Wait,
    Settle,
    Revoke,
    Interrupt,
    /// After the interrupt is delivered, before the call returns.
    Interrupted,
    Kill,
    /// After the kill is delivered, before the call returns.
    Killed,
    Destroy,
}

/// The fault to inject.
#[derive(Clone)]
pub enum Action {
    /// Block the call forever.
    Hold,
    /// Fail this many times with a transient error.
    Fail(u32),
    /// Always fail with a permanent error.
    FailPermanently,
    /// Panic this many times.
    Panic(u32),
    /// Run a callback once, then continue.
    First(Arc<dyn Fn(&Scripted) + Send + Sync>),
}

impl fmt::Debug for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Hold => f.write_str("Hold"),
            Self::Fail(times) => write!(f, "Fail({times})"),
            Self::FailPermanently => f.write_str("FailPermanently"),
            Self::Panic(times) => write!(f, "Panic({times})"),
            Self::First(_) => f.write_str("First"),
        }
    }
}

/// A fault armed for the next call that reaches `point` in `stage`.
#[derive(Debug, Clone)]
pub struct Trap {
    pub point: Point,
    pub stage: Stage,
    pub action: Action,
}

/// A trap's effect on one call.
pub enum TrapEffect {
    Hold,
    Fail,
    FailPermanently,
    Panic,
    First(Arc<dyn Fn(&Scripted) + Send + Sync>),
}

impl Trap {
    /// Triggers the trap, and returns its effect and whether it is exhausted.
    pub fn trigger(&mut self) -> (TrapEffect, bool) {
        match &mut self.action {
            Action::Hold => (TrapEffect::Hold, true),
            Action::Fail(times) => {
                *times = times.saturating_sub(1);
                (TrapEffect::Fail, *times == 0)
            }
            Action::FailPermanently => (TrapEffect::FailPermanently, false),
            Action::Panic(times) => {
                *times = times.saturating_sub(1);
                (TrapEffect::Panic, *times == 0)
            }
            Action::First(act) => (TrapEffect::First(act.clone()), true),
        }
    }
}

/// The stage that stands for the configuration fetch.
pub const FETCH: Stage = Stage::Pending;

/// Returns the run and stage of an execution directory.
pub fn owner(directory: &Path) -> (RunId, Stage) {
    let name = |path: &Path| path.file_name().unwrap().to_str().unwrap().to_owned();
    let stage = name(directory);
    let run = name(directory.parent().unwrap()).parse().unwrap();
    if stage == "fetch" {
        return (run, FETCH);
    }
    (run, Stage::EXECUTED.into_iter().find(|known| known.as_str() == stage).unwrap())
}
