//! Executions that outlive the daemon, on a machine without faults.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use executor::{
    BoxFuture, Delivery, Error, ExecutionResult, Executor, Launched, Observation, Outcome, Running, Spec,
    StepResult,
};
use tokio::sync::watch;

use super::outside::Shared;
use super::terraform;
use crate::machine::{exited, not_started, salvaged};

enum Execution {
    Running(Box<Spec>, Vec<StepResult>),
    Finished(Box<ExecutionResult>),
}

impl Execution {
    fn proceed(&mut self, outside: &Shared) {
        let Self::Running(spec, steps) = self else { return };
        while let Some(step) = spec.steps.get(steps.len()) {
            let Some(code) = terraform::execute(&mut outside.lock(), spec, step) else { return };
            steps.push(exited(step, code));
            if !step.continue_on.contains(&code) {
                let outcome = Outcome::Failed {
                    step: step.name.clone(),
                    why: format!("{} exited with {code}", step.name),
                };
                return self.finish(outcome);
            }
        }
        self.finish(Outcome::Succeeded);
    }

    fn finish(&mut self, outcome: Outcome) {
        let Self::Running(spec, steps) = self else { return };
        let interrupted = outcome == Outcome::Interrupted;
        if interrupted {
            steps.push(exited(&spec.steps[steps.len()], 1));
        }
        let result = ExecutionResult {
            outcome,
            interrupted,
            steps: steps.clone(),
            salvaged: salvaged(spec),
            ..not_started()
        };
        *self = Self::Finished(Box::new(result));
    }
}

pub struct Executions {
    outside: Shared,
    all: watch::Sender<BTreeMap<PathBuf, Execution>>,
}

impl Executions {
    pub fn new(outside: Shared) -> Self {
        Self { outside, all: watch::Sender::default() }
    }

    pub fn resume(&self) {
        self.outside.lock().slow.clear();
        self.all.send_modify(|all| all.values_mut().for_each(|execution| execution.proceed(&self.outside)));
    }

    fn observe(&self, directory: &Path) -> Observation {
        match self.all.borrow().get(directory) {
            None => Observation::NotStarted,
            Some(Execution::Finished(result)) => Observation::Finished(result.clone()),
            Some(Execution::Running(..)) => Observation::Running(Running {
                executor_pid: 1,
                step: None,
                child_pid: None,
                interrupted: false,
            }),
        }
    }

    fn claim(&self, directory: &Path, mut execution: Execution) -> bool {
        let is_free = self.observe(directory) == Observation::NotStarted;
        if is_free {
            std::fs::create_dir_all(directory).unwrap();
            execution.proceed(&self.outside);
            self.all.send_modify(|all| drop(all.insert(directory.to_owned(), execution)));
        }
        is_free
    }
}

impl Executor for Executions {
    fn launch<'a>(&'a self, directory: &'a Path, spec: &'a Spec) -> BoxFuture<'a, Result<Launched, Error>> {
        Box::pin(async {
            let log = spec.log.clone().or_else(|| Some(directory.join("log")));
            let execution = Execution::Running(Box::new(Spec { log, ..spec.clone() }), Vec::new());
            Ok(if self.claim(directory, execution) { Launched::Now } else { Launched::Before })
        })
    }

    fn attach<'a>(&'a self, directory: &'a Path) -> BoxFuture<'a, Result<Observation, Error>> {
        Box::pin(async { Ok(self.observe(directory)) })
    }

    fn is_alive<'a>(&'a self, directory: &'a Path) -> BoxFuture<'a, Result<bool, Error>> {
        Box::pin(async { Ok(matches!(self.observe(directory), Observation::Running(_))) })
    }

    fn interrupt<'a>(&'a self, directory: &'a Path, _: Duration) -> BoxFuture<'a, Result<Delivery, Error>> {
        self.kill(directory)
    }

    fn kill<'a>(&'a self, directory: &'a Path) -> BoxFuture<'a, Result<Delivery, Error>> {
        Box::pin(async {
            if !self.is_alive(directory).await? {
                return Ok(Delivery::NotRunning);
            }
            self.all.send_modify(|all| all.get_mut(directory).unwrap().finish(Outcome::Interrupted));
            Ok(Delivery::Accepted)
        })
    }

    fn destroy<'a>(&'a self, directory: &'a Path) -> BoxFuture<'a, Result<(), Error>> {
        Box::pin(async { self.kill(directory).await.map(drop) })
    }

    fn revoke<'a>(&'a self, directory: &'a Path) -> BoxFuture<'a, Result<bool, Error>> {
        Box::pin(async { Ok(self.claim(directory, Execution::Finished(Box::new(not_started())))) })
    }

    fn wait<'a>(&'a self, directory: &'a Path) -> BoxFuture<'a, Result<Observation, Error>> {
        Box::pin(async {
            let mut changes = self.all.subscribe();
            while self.is_alive(directory).await? {
                changes.changed().await.unwrap();
            }
            Ok(self.observe(directory))
        })
    }

    fn settle<'a>(&'a self, _: &'a Path) -> BoxFuture<'a, Result<(), Error>> {
        Box::pin(async { Ok(()) })
    }
}
