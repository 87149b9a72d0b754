//! A machine: its disk, its current fault, and its executions, which outlive the daemon or the agent.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Mutex;
use std::time::Duration;
use std::{fs, io};

use executor::{
    BoxFuture, Delivery, Error, ExecutionResult, Executor, Launched, Lost, Observation, Outcome, Running,
    Salvaged, SalvagedFile, Spec, Step, StepEnd, StepResult,
};
use lifecycle::id::RunId;
use tokio::sync::watch;

use super::outside::{Outside, Shared};
use super::terraform::{APPLY, Terraform, backend_file};
use crate::process::now;
use crate::settings::Workspace;

/// A machine fault, which lasts until it is healed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fault {
    Partition,
    /// Every other reply to each kind of request is lost; of downloads, only the first.
    LostReplies,
    /// Every reply to an apply's launch request is lost.
    LostLaunchReplies,
    DuplicatedRequests,
    /// A proxy answers an apply's uploads with 413.
    BodyLimit,
    /// Executors are suspended, while Terraform continues.
    Suspended,
    /// The records of executions cannot be read.
    IoErrors,
    /// Like `IoErrors`, and the marker that retains a state cannot be written.
    BrokenDisk,
    DiskFull,
}

pub struct Machine {
    pub number: usize,
    pub directory: PathBuf,
    pub outside: Shared,
    /// Also signals the end of an execution.
    fault: watch::Sender<Option<Fault>>,
    executions: Mutex<BTreeMap<PathBuf, Execution>>,
}

struct Execution {
    terraform: Terraform,
    steps: Vec<StepResult>,
    is_interrupted: bool,
    end: Option<Observation>,
}

/// Marks a directory as claimed, as the real executor does. Deleting it allows another launch.
const CLAIM: &str = "claim.json";
const REVOKED: &str = "result.json";

impl Execution {
    fn step(&self) -> Option<&Step> {
        self.terraform.spec.steps.get(self.steps.len()).filter(|_| self.end.is_none())
    }

    fn is_applying(&self) -> bool {
        self.step().is_some_and(|step| step.name == APPLY)
    }

    fn is_paused(&self, outside: &Outside) -> bool {
        self.step().is_some_and(|step| self.terraform.is_paused(step, outside))
    }

    /// Records the exit of the current step, if any, and continues up to a step that takes time, or the end.
    fn proceed(&mut self, mut exit: Option<i32>, is_disk_full: bool, outside: &mut Outside) {
        while let Some(step) = self.step().cloned() {
            let code = exit.take().or_else(|| self.terraform.execute(&step, is_disk_full, outside));
            let Some(code) = code else { return };
            self.steps.push(exited(&step, code));
            if !step.continue_on.contains(&code) && !step.optional {
                let why = format!("{} exited with {code}", step.name);
                return self.finish(Outcome::Failed { step: step.name, why });
            }
        }
        self.finish(Outcome::Succeeded);
    }

    /// A paused step stops at once, and an apply after its next resource.
    fn interrupt(&mut self, outside: &Outside) {
        self.is_interrupted = true;
        if self.is_paused(outside) {
            self.steps.extend(self.step().map(|step| exited(step, 1)));
            self.finish(Outcome::Interrupted);
        }
    }

    fn finish(&mut self, outcome: Outcome) {
        let result = ExecutionResult {
            outcome,
            steps: self.steps.clone(),
            salvaged: salvaged(&self.terraform.spec),
            interrupted: self.is_interrupted,
            ..not_started()
        };
        self.end = Some(Observation::Finished(Box::new(result)));
    }

    fn lose(&mut self) {
        let lost = Lost {
            reason: "the executor died".to_owned(),
            step: None,
            interrupted: false,
            swept: 0,
            salvaged: salvaged(&self.terraform.spec),
        };
        self.end.get_or_insert(Observation::Lost(lost));
    }
}

/// Signalbox reads the files themselves, whatever the executor found.
fn salvaged(spec: &Spec) -> Vec<Salvaged> {
    spec.salvage.iter().map(|path| Salvaged { path: path.clone(), file: SalvagedFile::Absent }).collect()
}

fn exited(step: &Step, code: i32) -> StepResult {
    StepResult {
        name: step.name.clone(),
        ended: StepEnd::Exited { code },
        started_at: Some(now()),
        duration_ms: 0,
        user_cpu_ms: 0,
        system_cpu_ms: 0,
        peak_memory_bytes: 0,
    }
}

fn not_started() -> ExecutionResult {
    runner::Ended::never_started(now()).result().unwrap().clone()
}

impl Machine {
    pub fn new(number: usize, root: &Path, outside: Shared) -> Self {
        let directory = root.join(format!("machine-{number}"));
        fs::create_dir_all(directory.join("data")).unwrap();
        Self { number, directory, outside, fault: watch::Sender::new(None), executions: Mutex::default() }
    }

    pub fn data_dir(&self) -> PathBuf {
        self.directory.join("data")
    }

    pub fn fault(&self) -> Option<Fault> {
        *self.fault.borrow()
    }

    pub fn loses_replies(&self) -> bool {
        matches!(self.fault(), Some(Fault::LostReplies | Fault::LostLaunchReplies))
    }

    pub fn set_fault(&self, fault: Option<Fault>) {
        // A directory in its place fails the agent's test of its disk, even for root.
        let probe = self.data_dir().join("write-test");
        if matches!(fault, Some(Fault::DiskFull | Fault::BrokenDisk)) {
            fs::create_dir_all(probe)
        } else {
            files::remove_tree(&probe)
        }
        .unwrap();
        // Likewise, nothing can be written through a link into a missing directory.
        for run in fs::read_dir(self.data_dir().join("runs")).into_iter().flatten() {
            let mark = run.unwrap().path().join("state-not-kept");
            if fault == Some(Fault::BrokenDisk) {
                // It fails if the mark exists already.
                let _ = std::os::unix::fs::symlink("missing/mark", mark);
            } else if mark.is_symlink() {
                fs::remove_file(mark).unwrap();
            }
        }
        self.fault.send_replace(fault);
    }

    fn is_disk_full(&self) -> bool {
        self.fault() == Some(Fault::DiskFull)
    }

    pub fn backend_file(&self, workspace: Workspace) -> PathBuf {
        backend_file(&self.directory, workspace)
    }

    /// The runs whose `terraform apply` is alive.
    pub fn applying(&self) -> Vec<RunId> {
        let executions = self.executions.lock().unwrap();
        executions.values().filter(|one| one.is_applying()).map(|one| one.terraform.run).collect()
    }

    fn for_running(
        &self,
        directory: Option<&Path>,
        change: impl Fn(&mut Execution, &mut Outside),
    ) -> Delivery {
        let mut delivery = Delivery::NotRunning;
        for (path, execution) in self.executions.lock().unwrap().iter_mut() {
            if execution.end.is_none() && directory.is_none_or(|directory| directory == path) {
                change(execution, &mut self.outside.lock());
                self.fault.send_modify(|_| {});
                delivery = Delivery::Accepted;
            }
        }
        delivery
    }

    /// Each apply changes one resource. An interrupted one then stops.
    pub fn work(&self) {
        self.for_running(None, |execution, outside| {
            if execution.is_applying() && !execution.is_paused(outside) {
                let exit = execution.terraform.apply_next(self.is_disk_full(), outside);
                if let Some(code) = exit.or(execution.is_interrupted.then_some(1)) {
                    execution.proceed(Some(code), self.is_disk_full(), outside);
                }
            }
        });
    }

    /// Continues the steps that are no longer slow.
    pub fn resume(&self) {
        self.for_running(None, |execution, outside| execution.proceed(None, self.is_disk_full(), outside));
    }

    pub fn fail_applies(&self) {
        self.for_running(None, |execution, outside| {
            if execution.is_applying() {
                execution.proceed(Some(1), false, outside);
            }
        });
    }

    pub fn lose_power(&self) {
        self.for_running(None, |execution, _| execution.lose());
    }

    fn observe(&self, directory: &Path) -> Result<Observation, Error> {
        if matches!(self.fault(), Some(Fault::IoErrors | Fault::BrokenDisk)) {
            return Err(Error::Io {
                what: "read",
                path: directory.to_owned(),
                source: io::Error::from(rustix::io::Errno::IO),
            });
        }
        Ok(match self.executions.lock().unwrap().get(directory).filter(|_| directory.join(CLAIM).exists()) {
            Some(Execution { end: Some(end), .. }) => end.clone(),
            Some(execution) => Observation::Running(Running {
                executor_pid: 1,
                step: None,
                child_pid: None,
                interrupted: execution.is_interrupted,
            }),
            None if directory.join(REVOKED).exists() => Observation::Finished(Box::new(not_started())),
            None => Observation::NotStarted,
        })
    }

    fn control(&self, directory: &Path, change: fn(&mut Execution, &mut Outside)) -> Result<Delivery, Error> {
        if self.fault() == Some(Fault::Suspended) {
            return Err(Error::Control { directory: directory.to_owned(), why: "timed out".to_owned() });
        }
        Ok(self.for_running(Some(directory), change))
    }
}

impl Executor for Machine {
    fn launch<'a>(&'a self, directory: &'a Path, spec: &'a Spec) -> BoxFuture<'a, Result<Launched, Error>> {
        Box::pin(async {
            if self.observe(directory)? != Observation::NotStarted {
                return Ok(Launched::Before);
            }
            let terraform = Terraform::new(directory, spec.clone(), self.number, self.directory.clone());
            fs::write(directory.join(CLAIM), "").unwrap();
            let mut execution = Execution { terraform, steps: Vec::new(), is_interrupted: false, end: None };
            execution.proceed(None, self.is_disk_full(), &mut self.outside.lock());
            self.executions.lock().unwrap().insert(directory.to_owned(), execution);
            Ok(Launched::Now)
        })
    }

    fn attach<'a>(&'a self, directory: &'a Path) -> BoxFuture<'a, Result<Observation, Error>> {
        Box::pin(async { self.observe(directory) })
    }

    fn is_alive<'a>(&'a self, directory: &'a Path) -> BoxFuture<'a, Result<bool, Error>> {
        Box::pin(async {
            Ok(self.executions.lock().unwrap().get(directory).is_some_and(|one| one.end.is_none()))
        })
    }

    fn interrupt<'a>(&'a self, directory: &'a Path, _: Duration) -> BoxFuture<'a, Result<Delivery, Error>> {
        Box::pin(async { self.control(directory, |execution, outside| execution.interrupt(outside)) })
    }

    fn kill<'a>(&'a self, directory: &'a Path) -> BoxFuture<'a, Result<Delivery, Error>> {
        Box::pin(async {
            self.control(directory, |execution, outside| execution.proceed(Some(137), false, outside))
        })
    }

    fn destroy<'a>(&'a self, directory: &'a Path) -> BoxFuture<'a, Result<(), Error>> {
        self.for_running(Some(directory), |execution, _| execution.lose());
        Box::pin(async { Ok(()) })
    }

    fn revoke<'a>(&'a self, directory: &'a Path) -> BoxFuture<'a, Result<bool, Error>> {
        Box::pin(async {
            let is_unclaimed = self.observe(directory)? == Observation::NotStarted;
            if is_unclaimed {
                runner::run_files::replace(&directory.join(REVOKED), b"").unwrap();
            }
            Ok(is_unclaimed)
        })
    }

    fn wait<'a>(&'a self, directory: &'a Path) -> BoxFuture<'a, Result<Observation, Error>> {
        Box::pin(async {
            let mut changes = self.fault.subscribe();
            loop {
                match self.observe(directory)? {
                    Observation::Running(_) => changes.changed().await.unwrap(),
                    ended => return Ok(ended),
                }
            }
        })
    }

    fn settle<'a>(&'a self, _: &'a Path) -> BoxFuture<'a, Result<(), Error>> {
        Box::pin(async { Ok(()) })
    }
}
