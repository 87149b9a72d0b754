//! Limits: policies are tenants' code, so their steps, depth, memory and time are bounded. A policy
//! that meets a limit ends as an error, never as passed.

use std::cell::Cell;
use std::time::{Duration, Instant};

use crate::error::{Error, Limit};
use crate::stack;
use crate::value::cell::{self, Counted};
use crate::value::{Key, STRING};

/// How much one evaluation of one policy may use.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct Limits {
    /// Evaluation steps: about one for each operator, call or element looked at.
    pub steps: u64,
    /// Nested calls of functions and rules.
    pub depth: u32,
    /// Bytes that the policy holds at one time: its values, what it printed, what calls and loops need for
    /// themselves. What is gone again does not count.
    pub memory: u64,
    /// Time from start to end.
    pub time: Duration,
    /// The moment after which nothing goes on or begins: for several evaluations that have a time together.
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
    /// The same with so many steps.
    #[must_use]
    pub const fn with_steps(self, steps: u64) -> Self {
        Self { steps, ..self }
    }

    /// The same with so many nested calls.
    #[must_use]
    pub const fn with_depth(self, depth: u32) -> Self {
        Self { depth, ..self }
    }

    /// The same with so many bytes.
    #[must_use]
    pub const fn with_memory(self, memory: u64) -> Self {
        Self { memory, ..self }
    }

    /// The same with so much time.
    #[must_use]
    pub const fn with_time(self, time: Duration) -> Self {
        Self { time, ..self }
    }

    /// The same with this last moment.
    #[must_use]
    pub const fn with_until(self, until: Option<Instant>) -> Self {
        Self { until, ..self }
    }
}

/// Bytes that are compared, searched or copied in a step, and those that are read in one.
const SCANNED: usize = 64;
const READ: usize = 16;

/// How many keys a key is compared with until it is found.
const COMPARED: usize = 16;

/// Steps between two looks at the clock.
const CHUNK: u64 = 4096;

/// What one evaluation has used so far.
pub(crate) struct Meter {
    /// Steps left until the clock is looked at.
    chunk: Cell<u64>,
    steps_left: Cell<u64>,
    depth: Cell<u32>,
    deadline: Option<Instant>,
    /// The bytes of values that were there before.
    before: Cell<usize>,
    limits: Limits,
}

impl Meter {
    pub(crate) fn new(limits: Limits) -> Meter {
        let now = Instant::now();
        let deadline = now.checked_add(limits.time).into_iter().chain(limits.until).min();
        // whoever comes too late looks at the clock first
        let chunk =
            if deadline.is_some_and(|deadline| deadline <= now) { 0 } else { CHUNK.min(limits.steps) };
        Meter {
            chunk: Cell::new(chunk),
            steps_left: Cell::new(limits.steps - chunk),
            depth: Cell::new(0),
            deadline,
            before: Cell::new(cell::live()),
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

    /// Counts the steps of work whose size is known.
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
        self.room(0)
    }

    /// Counts a look at bytes as fast as memory gives them: comparing, searching, copying.
    #[inline]
    pub(crate) fn scan(&self, bytes: usize) -> Result<(), Error> {
        match bytes / SCANNED {
            0 => Ok(()),
            steps => self.steps(steps),
        }
    }

    /// Counts a look at text character by character.
    pub(crate) fn read(&self, bytes: usize) -> Result<(), Error> {
        self.steps(bytes / READ)
    }

    /// Counts a look for a key in a map: it is compared with the keys on the way to its place.
    #[inline]
    pub(crate) fn look_up(&self, key: &Key) -> Result<(), Error> {
        match key {
            Key::Str(name) => self.scan(name.len().saturating_mul(COMPARED)),
            _ => Ok(()),
        }
    }

    /// Counts a string that is about to be made.
    pub(crate) fn text(&self, length: usize) -> Result<(), Error> {
        self.texts(1, length)
    }

    /// Counts strings that are about to be made, with their length together.
    pub(crate) fn texts(&self, count: usize, length: usize) -> Result<(), Error> {
        self.scan(length)?;
        self.room(count.saturating_mul(STRING).saturating_add(length))
    }

    /// Counts elements that are about to be made, each of so many bytes.
    pub(crate) fn items(&self, count: usize, size: usize) -> Result<(), Error> {
        self.steps(count)?;
        self.room(count.saturating_mul(size))
    }

    /// Whether so many bytes more may be held. What is made of them counts by itself, as long as it is there.
    #[inline]
    pub(crate) fn room(&self, bytes: usize) -> Result<(), Error> {
        // more may be gone than was made, since others may drop here what they made
        let held = cell::live().wrapping_sub(self.before.get()) as isize;
        match (held.max(0) as u64).saturating_add(bytes as u64) <= self.limits.memory {
            true => Ok(()),
            false => Err(self.out_of_memory()),
        }
    }

    /// Counts what is no value as held, as long as the result is there.
    pub(crate) fn hold(&self, bytes: usize) -> Result<Counted, Error> {
        self.room(bytes)?;
        Ok(Counted::new(bytes))
    }

    /// Asks the application for what belongs to it: values that it makes meanwhile are not the policy's.
    pub(crate) fn apart<T>(&self, ask: impl FnOnce() -> T) -> T {
        let before = cell::live();
        let given = ask();
        self.before.set(self.before.get().wrapping_add(cell::live().wrapping_sub(before)));
        given
    }

    /// Goes a level deeper on the stack, which counts as memory while it has to be made larger.
    pub(crate) fn deeper<T>(&self, run: impl FnOnce() -> Result<T, Error>) -> Result<T, Error> {
        if !stack::is_short() {
            return run();
        }
        let _held = self.hold(stack::SEGMENT)?;
        stack::grow(run)
    }

    #[cold]
    fn out_of_memory(&self) -> Error {
        let most = text::bytes(self.limits.memory);
        Error::limit(Limit::Memory, format!("the policy holds more than {most} of values at one time"))
            .note("keep only the values to report, and not the data that contains them")
    }

    /// Goes one call deeper.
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

    /// Comes back from a call.
    pub(crate) fn leave(&self) {
        self.depth.set(self.depth.get() - 1);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exactly_the_allowed_steps_may_be_taken() {
        let meter = Meter::new(Limits { steps: 10_000, ..Limits::default() });
        for _ in 0..10_000 {
            meter.step().unwrap();
        }
        assert!(meter.step().is_err());
    }

    #[test]
    fn what_begins_when_the_time_of_all_is_over_takes_no_step() {
        let meter = Meter::new(Limits { until: Some(Instant::now()), ..Limits::default() });
        assert_eq!(meter.step().unwrap_err().message(), "there was no time left for the policy");
    }

    #[test]
    fn work_of_known_size_counts_as_that_many_steps() {
        let meter = Meter::new(Limits { steps: 10_000, ..Limits::default() });
        meter.steps(9_999).unwrap();
        meter.step().unwrap();
        assert!(meter.steps(1).is_err());
    }
}
