//! Bounds the steps, depth, memory and time of untrusted policies. A policy that exceeds a limit ends with an error,
//! and never passes.

use std::cell::Cell;
use std::time::{Duration, Instant};

use crate::data::{Key, STRING_OVERHEAD};
use crate::error::{Error, Limit};
use crate::memory::{self, Counted};
use crate::stack;

/// Resource limits for one policy evaluation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct Limits {
    /// The maximum number of steps: about one per operator, call or visited element.
    pub steps: u64,
    /// The maximum call depth of functions and rules.
    pub depth: u32,
    /// The maximum live memory in bytes, including values, print output, and call and loop overhead.
    pub memory: u64,
    /// The maximum wall-clock time.
    pub time: Duration,
    /// An absolute deadline, which lets several evaluations share a time budget.
    pub until: Option<Instant>,
}

impl Default for Limits {
    fn default() -> Self {
        Limits {
            steps: 200_000_000,
            depth: 2_000,
            memory: 256 << 20,
            time: Duration::from_secs(60),
            until: None,
        }
    }
}

impl Limits {
    /// Sets the step limit.
    #[must_use]
    pub const fn with_steps(self, steps: u64) -> Self {
        Self { steps, ..self }
    }

    /// Sets the call depth limit.
    #[must_use]
    pub const fn with_depth(self, depth: u32) -> Self {
        Self { depth, ..self }
    }

    /// Sets the memory limit in bytes.
    #[must_use]
    pub const fn with_memory(self, memory: u64) -> Self {
        Self { memory, ..self }
    }

    /// Sets the time limit.
    #[must_use]
    pub const fn with_time(self, time: Duration) -> Self {
        Self { time, ..self }
    }

    /// Sets the absolute deadline.
    #[must_use]
    pub const fn with_deadline(self, until: Option<Instant>) -> Self {
        Self { until, ..self }
    }
}

/// The number of bytes compared, searched or copied per step.
const SCAN_BYTES_PER_STEP: usize = 64;
const READ_BYTES_PER_STEP: usize = 16;

/// The assumed number of key comparisons per map lookup.
const COMPARISONS_PER_LOOKUP: usize = 16;

/// The number of steps between deadline checks.
const CHUNK: u64 = 4096;

/// Tracks one evaluation's resource usage.
pub(crate) struct Meter {
    /// Steps remaining until the next deadline check.
    chunk: Cell<u64>,
    steps_left: Cell<u64>,
    depth: Cell<u32>,
    deadline: Option<Instant>,
    /// The baseline of live bytes, which is not charged to the policy.
    before: Cell<usize>,
    limits: Limits,
}

impl Meter {
    pub(crate) fn new(limits: Limits) -> Meter {
        let now = Instant::now();
        let deadline = now.checked_add(limits.time).into_iter().chain(limits.until).min();
        // If the deadline has already passed, fail on the first step.
        let chunk =
            if deadline.is_some_and(|deadline| deadline <= now) { 0 } else { CHUNK.min(limits.steps) };
        Meter {
            chunk: Cell::new(chunk),
            steps_left: Cell::new(limits.steps - chunk),
            depth: Cell::new(0),
            deadline,
            before: Cell::new(memory::live()),
            limits,
        }
    }

    /// Counts one step.
    #[inline]
    pub(crate) fn step(&self) -> Result<(), Error> {
        match self.chunk.get() {
            0 => self.next_chunk(1),
            left => {
                self.chunk.set(left - 1);
                Ok(())
            }
        }
    }

    /// Charges `count` steps.
    pub(crate) fn steps(&self, count: usize) -> Result<(), Error> {
        let count = count as u64;
        match self.chunk.get().checked_sub(count) {
            Some(left) => {
                self.chunk.set(left);
                Ok(())
            }
            None => self.next_chunk(count),
        }
    }

    #[cold]
    fn next_chunk(&self, need: u64) -> Result<(), Error> {
        let available = self.chunk.get() + self.steps_left.get();
        let Some(rest) = available.checked_sub(need) else {
            self.chunk.set(0);
            self.steps_left.set(0);
            return Err(Error::limit(
                Limit::Steps,
                format!("the policy took more than {} steps", self.limits.steps),
            ));
        };
        let chunk = CHUNK.min(rest);
        self.chunk.set(chunk);
        self.steps_left.set(rest - chunk);
        if self.deadline.is_some_and(|deadline| Instant::now() >= deadline) {
            let message = match self.limits.until == self.deadline {
                true => "there was no time left for the policy".to_owned(),
                false => format!("the policy ran longer than {} seconds", self.limits.time.as_secs_f64()),
            };
            return Err(Error::limit(Limit::Time, message));
        }
        self.check_memory(0)
    }

    /// Charges for comparing, searching or copying bytes.
    #[inline]
    pub(crate) fn scan(&self, bytes: usize) -> Result<(), Error> {
        match bytes / SCAN_BYTES_PER_STEP {
            0 => Ok(()),
            steps => self.steps(steps),
        }
    }

    /// Charges for processing text character by character.
    pub(crate) fn read(&self, bytes: usize) -> Result<(), Error> {
        self.steps(bytes / READ_BYTES_PER_STEP)
    }

    /// Charges for the key comparisons of a map lookup.
    #[inline]
    pub(crate) fn look_up(&self, key: &Key) -> Result<(), Error> {
        match key {
            Key::Str(name) => self.scan(name.len().saturating_mul(COMPARISONS_PER_LOOKUP)),
            _ => Ok(()),
        }
    }

    /// Charges for a string before it is allocated.
    pub(crate) fn text(&self, length: usize) -> Result<(), Error> {
        self.texts(1, length)
    }

    /// Charges for `count` strings totalling `length` bytes before they are allocated.
    pub(crate) fn texts(&self, count: usize, length: usize) -> Result<(), Error> {
        self.scan(length)?;
        self.check_memory(count.saturating_mul(STRING_OVERHEAD).saturating_add(length))
    }

    /// Charges for `count` elements of `size` bytes before they are allocated.
    pub(crate) fn items(&self, count: usize, size: usize) -> Result<(), Error> {
        self.steps(count)?;
        self.check_memory(count.saturating_mul(size))
    }

    /// Checks that `bytes` more fit within the memory limit. Reserves nothing: values account for themselves once
    /// allocated.
    #[inline]
    pub(crate) fn check_memory(&self, bytes: usize) -> Result<(), Error> {
        // This can be negative if data from another thread is dropped here.
        let held = memory::live().wrapping_sub(self.before.get()) as isize;
        match (held.max(0) as u64).saturating_add(bytes as u64) <= self.limits.memory {
            true => Ok(()),
            false => Err(self.out_of_memory()),
        }
    }

    /// Reserves memory for a non-value allocation until the guard is dropped.
    pub(crate) fn reserve(&self, bytes: usize) -> Result<Counted, Error> {
        self.check_memory(bytes)?;
        Ok(Counted::new(bytes))
    }

    /// Calls into the host without charging its allocations to the policy.
    pub(crate) fn unmetered<T>(&self, ask: impl FnOnce() -> T) -> T {
        let before = memory::live();
        let given = ask();
        self.before.set(self.before.get().wrapping_add(memory::live().wrapping_sub(before)));
        given
    }

    /// Runs a closure, growing the stack if needed. A new segment counts against the memory limit.
    pub(crate) fn with_stack<T>(&self, run: impl FnOnce() -> Result<T, Error>) -> Result<T, Error> {
        if !stack::is_low() {
            return run();
        }
        let _held = self.reserve(stack::SEGMENT)?;
        stack::grow(run)
    }

    #[cold]
    fn out_of_memory(&self) -> Error {
        let max = text::bytes(self.limits.memory);
        Error::limit(Limit::Memory, format!("the policy holds more than {max} of values at one time"))
            .note("keep only the values to report, and not the data that contains them")
    }

    /// Increments the call depth, enforcing its limit.
    pub(crate) fn enter(&self) -> Result<(), Error> {
        let depth = self.depth.get() + 1;
        if depth > self.limits.depth {
            return Err(Error::limit(
                Limit::Depth,
                format!("calls are nested more than {} deep", self.limits.depth),
            ));
        }
        self.depth.set(depth);
        Ok(())
    }

    /// Decrements the call depth.
    pub(crate) fn leave(&self) {
        self.depth.set(self.depth.get() - 1);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn step_limit_is_exact() {
        let meter = Meter::new(Limits { steps: 10_000, ..Limits::default() });
        for _ in 0..10_000 {
            meter.step().unwrap();
        }
        assert!(meter.step().is_err());
    }

    #[test]
    fn expired_deadline_fails_first_step() {
        let meter = Meter::new(Limits { until: Some(Instant::now()), ..Limits::default() });
        assert_eq!(meter.step().unwrap_err().message(), "there was no time left for the policy");
    }

    #[test]
    fn bulk_steps_count_toward_limit() {
        let meter = Meter::new(Limits { steps: 10_000, ..Limits::default() });
        meter.steps(9_999).unwrap();
        meter.step().unwrap();
        assert!(meter.steps(1).is_err());
    }
}
