//! Runs the steps of a claimed execution, one after the other.

use std::collections::HashSet;
use std::fs::File;
use std::io;
use std::os::unix::process::ExitStatusExt;
use std::process::ExitStatus;
use std::time::{Duration, Instant};

use async_util::Backoff;
use diagnostics::mark;
use jiff::Timestamp;
use rustix::fs::{FlockOperation, flock};
use rustix::process::{Signal, kill_process, kill_process_group};
use wait4::{ResourceUsage, try_wait4_pid};

use crate::control::{Reply, Request, Status};
use crate::directory::{Directory, lock_file, replace};
use crate::procfs::{self, Process};
use crate::record::{Claim, CurrentStep, State};
use crate::result::{ExecutionResult, Outcome, StepEnd, StepResult};
use crate::run::Completion;
use crate::run::child::{self, Started};
use crate::run::diagnostics::write_diagnostic;
use crate::run::events::{Events, Responder, Woken};
use crate::run::log::Log;
use crate::run::log_limit;
use crate::run::preserve::Preserved;
use crate::run::space::SpaceMonitor;
use crate::run::stop::StopRequest;
use crate::run::{messages, sweep};
use crate::salvage::salvage;
use crate::spec::{FORMAT, Spec, Step, to_milliseconds};

/// The grace period after the executor receives SIGTERM. A system shutdown usually allows less than two minutes.
const TERMINATION_GRACE: Duration = Duration::from_secs(60);

/// The pause while waiting for killed descendants to exit.
const SWEEP_BACKOFF: Backoff = Backoff { first: Duration::from_millis(1), max: Duration::from_millis(100) };

/// The poll interval for a step's exclusive lock.
const TURN_PAUSE: Duration = Duration::from_millis(50);

/// Killed descendants that are still alive after this long are logged.
const SLOW_EXIT_THRESHOLD: Duration = Duration::from_secs(10);

/// The executor's state for a claimed execution.
pub(crate) struct Execution {
    pub(crate) directory: Directory,
    pub(crate) spec: Spec,
    pub(crate) claim: Claim,
    pub(crate) events: Events,
    pub(crate) log: Log,
    pub(crate) space: SpaceMonitor,
    pub(crate) stop: StopRequest,
    pub(crate) state: State,
    /// Processes that outlived their step.
    pub(crate) swept: HashSet<procfs::Identity>,
    /// Clients waiting for the execution to finish.
    pub(crate) waiting: Vec<Responder>,
}

/// How a step ended, and what that means for the execution.
struct StepOutcome {
    result: StepResult,
    /// `None` if the next step may start.
    failure: Option<Failure>,
}

const STOPPED: &str = "the execution was asked to stop";

struct Failure {
    why: String,
    /// Whether a stop was requested before the step ended.
    asked: bool,
}

impl Execution {
    /// Runs the steps. All their processes have exited when this returns.
    pub(crate) fn run(&mut self) -> Completion {
        self.log.write(&self.spec.preamble.clone());
        let mut results = Vec::new();
        let (mut outcome, mut output_start) = (Outcome::Succeeded, 0);
        for step in self.spec.steps.clone() {
            self.handle_events_until(Instant::now());
            if outcome == Outcome::Succeeded && self.stop.stopping() && !step.optional {
                self.log.write_message(&mark::not_started(&step.name, STOPPED));
                outcome = Outcome::Interrupted;
            }
            let is_due = match (&step.on_failure, &outcome) {
                (Some(after), Outcome::Failed { step, .. }) => after.of == *step,
                (after, outcome) => after.is_none() && *outcome == Outcome::Succeeded,
            };
            if !is_due || self.stop.stopping() {
                results.push(StepResult::not_started(&step.name, "the execution ended before it"));
                continue;
            }
            let exists = |path: &Option<std::path::PathBuf>| {
                path.as_ref().map(|path| self.spec.resolve(path).exists())
            };
            if exists(&step.skip_if_exists) == Some(true) || exists(&step.skip_unless_exists) == Some(false) {
                results.push(StepResult::not_started(&step.name, "it was not needed"));
                continue;
            }
            match &step.on_failure {
                Some(after) => self.log.copy_end(output_start, &after.output),
                None => output_start = self.log.length(),
            }
            let StepOutcome { result, failure } = self.run_step(&step);
            if let Some(Failure { why, asked }) = failure {
                self.log.write_message(&why);
                if !step.optional {
                    outcome =
                        if asked { Outcome::Interrupted } else { Outcome::Failed { step: step.name, why } };
                }
            }
            self.stop.forget_time_limit();
            self.state.interrupt_sent = self.stop.interrupt_sent();
            self.state.killed &= !step.optional;
            results.push(result);
        }
        self.conclude(results, outcome)
    }

    /// Salvages files and builds the result.
    pub(crate) fn conclude(&self, steps: Vec<StepResult>, outcome: Outcome) -> Completion {
        let (salvaged, mut to_sync) = salvage(&self.spec.working_dir, &self.spec.salvage);
        if self.spec.reserve.is_some() {
            self.log.release_reserve();
        }
        // If the descriptor cannot be cloned, rely on normal writeback.
        to_sync.extend(self.log.file().try_clone());
        let result = ExecutionResult {
            format: FORMAT,
            label: self.spec.label.clone(),
            outcome,
            exit_code: steps
                .iter()
                .zip(&self.spec.steps)
                .rev()
                .filter(|(_, step)| !step.optional)
                .find_map(|(result, _)| result.exit_code()),
            steps,
            interrupted: self.stop.asked(),
            killed: self.state.killed,
            swept: u32::try_from(self.swept.len()).unwrap_or(u32::MAX),
            salvaged,
            started_at: self.claim.claimed_at,
            ended_at: Timestamp::now(),
        };
        Completion { result, to_sync: (!self.spec.repeatable).then_some(to_sync) }
    }

    fn run_step(&mut self, step: &Step) -> StepOutcome {
        let _turn = match self.wait_for_turn(step) {
            Ok(turn) => turn,
            Err(why) => {
                let result = StepResult::not_started(&step.name, &why);
                return StepOutcome { result, failure: Some(Failure { why, asked: self.stop.asked() }) };
            }
        };
        let started_at = Timestamp::now();
        let clock = Instant::now();
        self.state.step = Some(CurrentStep { name: step.name.clone(), child: None });
        self.record();
        if step.announce {
            self.log.write_message(&mark::running(&step.name));
        }
        let start = |preserved| Ok((preserved, child::start(&self.spec, &self.claim, &self.log, step)?));
        let (preserved, started) = match Preserved::record(&self.spec, step).and_then(start) {
            Ok(started) => started,
            Err(why) => {
                self.state.step = None;
                let result = StepResult::not_started(&step.name, &why);
                return StepOutcome { result, failure: Some(Failure { why, asked: self.stop.asked() }) };
            }
        };
        let child = Process::read(started.pid).map(|process| process.identity);
        self.state.step = Some(CurrentStep { name: step.name.clone(), child });
        self.record();
        let (status, rusage, timed_out) = self.watch(step, started.pid, clock);
        let duration = clock.elapsed();
        let asked = self.stop.asked();
        let mut used = vec![rusage];
        self.sweep(&mut used);
        self.state.step = None;
        if let Err(error) = log_limit::remove_middle(self.log.file(), self.reserved_for_log()) {
            write_diagnostic(format_args!("cannot shorten the log: {error}"));
        }

        let natural = end_of(status);
        // The last required step still counts as successful if it exits cleanly after its timeout.
        let is_done = matches!(natural, StepEnd::Exited { code } if step.continue_on.contains(&code))
            && self.spec.steps.iter().rfind(|step| !step.optional).is_some_and(|last| last.name == step.name);
        let ended = if timed_out && !is_done { StepEnd::TimeLimit } else { natural };
        let peak_memory_bytes = used.iter().map(|used| used.maxrss).max().unwrap_or_default();
        let failure = preserved
            .and_then(|preserved| preserved.verify(step))
            .or_else(|| messages::failure(step, &ended, self.state.killed, peak_memory_bytes))
            .or_else(|| self.check_outputs(step, &started));
        StepOutcome {
            failure: failure.map(|why| Failure { why, asked }),
            result: StepResult {
                name: step.name.clone(),
                ended,
                started_at: Some(started_at),
                duration_ms: to_milliseconds(duration),
                user_cpu_ms: to_milliseconds(used.iter().map(|used| used.utime).sum()),
                system_cpu_ms: to_milliseconds(used.iter().map(|used| used.stime).sum()),
                peak_memory_bytes,
            },
        }
    }

    /// Acquires the step's exclusive lock, which is held until the returned file is dropped.
    fn wait_for_turn(&mut self, step: &Step) -> Result<Option<File>, String> {
        let Some(path) = &step.exclusive else { return Ok(None) };
        let path = self.spec.resolve(path);
        let cannot = |what: &str, error: io::Error| {
            mark::failed(&step.name, &format!("cannot {what} {path:?}: {error}"))
        };
        let file = lock_file(&path).map_err(|error| cannot("open", error))?;
        let mut mentioned = false;
        loop {
            match flock(&file, FlockOperation::NonBlockingLockExclusive) {
                Ok(()) => return Ok(Some(file)),
                Err(rustix::io::Errno::WOULDBLOCK) => {}
                Err(error) => return Err(cannot("lock", error.into())),
            }
            if self.stop.stopping() {
                return Err(mark::not_started(&step.name, STOPPED));
            }
            if !mentioned {
                mentioned = true;
                self.log.write_message(&format!("{} is waiting for another one to finish", step.name));
            }
            self.handle_events_until(Instant::now() + TURN_PAUSE);
        }
    }

    /// Waits for the step's process to exit, enforcing its time limit and any stop request.
    fn watch(&mut self, step: &Step, pid: u32, started: Instant) -> (ExitStatus, ResourceUsage, bool) {
        let time_limit = step.time_limit.and_then(|limit| started.checked_add(limit));
        let mut timed_out = false;
        let mut tree_killed = false;
        loop {
            match try_wait4_pid(pid) {
                Ok(Some(end)) => return (end.status, end.rusage, timed_out),
                Ok(None) => {}
                // This should be unreachable, because nothing else reaps the child.
                Err(error) => {
                    write_diagnostic(format_args!("cannot get the exit status of process {pid}: {error}"));
                    let unknown = ResourceUsage { utime: Duration::ZERO, stime: Duration::ZERO, maxrss: 0 };
                    return (ExitStatus::from_raw(255 << 8), unknown, timed_out);
                }
            }
            let now = Instant::now();
            if !timed_out && time_limit.is_some_and(|limit| limit <= now) {
                timed_out = true;
                self.stop.time_out(now, step.time_limit_grace);
            }
            if self.stop.take_interrupt(now) {
                self.interrupt(pid, step.interrupts_group);
            }
            if !tree_killed && self.stop.kill_is_due(now) {
                tree_killed = true;
                self.kill_tree();
            }
            if let Some(words) = self.space.check(now, &self.spec.working_dir) {
                self.log.write_message(&words);
            }
            // Where the file system cannot do this, the space is freed when the step ends.
            let _ = log_limit::free_middle(self.log.file(), self.reserved_for_log());
            let limit = time_limit.filter(|_| !timed_out);
            let kill = self.stop.kill_at().filter(|_| !tree_killed);
            let woken = self.wait(limit.into_iter().chain(kill).chain([now + log_limit::INTERVAL]).min());
            if woken.child_ended {
                sweep::reap(Some(pid));
            }
            self.handle_events(woken);
        }
    }

    fn reserved_for_log(&self) -> u64 {
        self.spec.reserve.as_ref().map_or(0, |reserve| reserve.log)
    }

    /// Sends the step's single SIGINT. It normally targets only `pid`, because providers in the same group must outlive
    /// Terraform.
    fn interrupt(&mut self, pid: u32, whole_group: bool) {
        self.state.interrupt_sent = self.stop.interrupt_sent();
        self.record();
        if let Some(pid) = procfs::raw_pid(pid) {
            // The child is unreaped, so its PID cannot have been reused.
            let _ = if whole_group {
                kill_process_group(pid, Signal::INT)
            } else {
                kill_process(pid, Signal::INT)
            };
        }
    }

    fn kill_tree(&mut self) {
        self.state.killed = true;
        self.record();
        sweep::kill_descendants(&mut HashSet::new());
    }

    /// Kills and reaps the step's leftover processes, including those that left its group or session.
    fn sweep(&mut self, used: &mut Vec<ResourceUsage>) {
        let started = Instant::now();
        let mut sweeps = 0_u32;
        let mut mentioned = false;
        while sweep::has_children() {
            if self.state.killed {
                sweep::kill_descendants(&mut HashSet::new());
            } else {
                sweep::kill_descendants(&mut self.swept);
            }
            used.extend(sweep::reap(None));
            if !mentioned && started.elapsed() > SLOW_EXIT_THRESHOLD {
                mentioned = true;
                let alive = sweep::describe_descendants();
                self.log.write_message(&format!(
                    "waiting for processes that were killed and have not ended yet: {alive}"
                ));
            }
            let woken = self.wait(Instant::now().checked_add(SWEEP_BACKOFF.pause(sweeps)));
            self.handle_events(woken);
            sweeps = sweeps.saturating_add(1);
        }
    }

    fn wait(&mut self, deadline: Option<Instant>) -> Woken {
        self.events.wait(deadline).unwrap_or_else(|error| {
            write_diagnostic(format_args!("cannot wait for events: {error}"));
            std::thread::sleep(SWEEP_BACKOFF.max);
            Woken { child_ended: true, ..Woken::default() }
        })
    }

    /// Handles pending events, or waits for one until `deadline`.
    pub(crate) fn handle_events_until(&mut self, deadline: Instant) {
        let woken = self.wait(Some(deadline));
        self.handle_events(woken);
    }

    fn handle_events(&mut self, woken: Woken) {
        let now = Instant::now();
        let before = (self.stop.asked(), self.stop.kill_is_due(now));
        if woken.terminate {
            self.stop.interrupt(now, TERMINATION_GRACE);
        }
        let mut answers = Vec::new();
        for (request, answer) in woken.requests {
            match &request {
                Ok(Request::Wait) => {
                    self.waiting.push(answer);
                    continue;
                }
                Ok(Request::Interrupt { grace_ms }) => {
                    self.stop.interrupt(now, Duration::from_millis(*grace_ms))
                }
                Ok(Request::Kill) => self.stop.kill(),
                Ok(Request::Status) | Err(_) => {}
            }
            answers.push((request.err(), answer));
        }
        if before != (self.stop.asked(), self.stop.kill_is_due(now)) {
            self.state.interrupted = self.stop.asked();
            self.record();
        }
        for (refused, answer) in answers {
            answer.send(&match refused {
                None => Reply::Accepted(self.status()),
                Some(why) => Reply::Refused { why },
            });
        }
    }

    /// Notifies waiting clients that the result is readable.
    pub(crate) fn notify_waiters(&mut self) {
        // Pick up requests that arrived since the last poll.
        self.handle_events_until(Instant::now());
        for answer in std::mem::take(&mut self.waiting) {
            answer.send(&Reply::Accepted(self.status()));
        }
    }

    fn status(&self) -> Status {
        Status {
            format: FORMAT,
            label: self.spec.label.clone(),
            executor_pid: self.claim.executor.pid,
            step: self.state.step.as_ref().map(|step| step.name.clone()),
            child_pid: self.state.step.as_ref().and_then(|step| step.child).map(|child| child.pid),
            interrupted: self.stop.asked(),
            killed: self.state.killed,
        }
    }

    /// Writes `state.json` for observers. A failure does not stop the execution. The file is not synced, because it is
    /// not needed after a reboot.
    fn record(&self) {
        if let Err(error) = replace(&self.directory.state(), &self.state) {
            write_diagnostic(format_args!("cannot write the state: {error}"));
        }
    }

    /// Checks a successful step's outputs, returning a message if one is missing or cannot be synced.
    fn check_outputs(&self, step: &Step, started: &Started) -> Option<String> {
        // For repeatable executions, the launcher syncs the files that it stores.
        let output = started.output.as_ref().filter(|_| !self.spec.repeatable);
        if let Some(error) = output.and_then(|output| output.sync_all().err()) {
            return Some(format!("the output of {} cannot be made durable: {error}", step.name));
        }
        started.unwritten().map(|what| messages::with_limits(step, mark::failed(&step.name, &what)))
    }
}

fn end_of(status: ExitStatus) -> StepEnd {
    match (status.code(), status.signal()) {
        (Some(code), _) => StepEnd::Exited { code },
        (None, signal) => StepEnd::Signaled { signal: signal.unwrap_or_default() },
    }
}
