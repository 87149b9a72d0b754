//! Reads an apply log, and assigns its lines to the planned resources.

use std::cmp::Reverse;
use std::collections::HashMap;

use jiff::Timestamp;
use review::Change;

use crate::diagnostic::Diagnostic;
use crate::line::{Event, MASK, Milestone, ProgressLine, split_address, without_mask_numbers};
use crate::report::{ApplyProgress, Outcome, Status, StatusCounts};
use crate::resource::{Error, Moment, Phase, Resource};

/// The number of bytes after which the rest of a line is ignored.
const MAX_LINE: usize = 16 * 1024;
/// The start of each line about a resource, unless Terraform runs with `-no-color`.
const BOLD: &str = "\x1b[0m\x1b[1m";
/// The first line of an error's frame, which `-no-color` omits.
const ERROR_FRAME: &str = "\x1b[31m╷";

/// Follows one apply.
#[derive(Debug, Clone)]
pub struct Tracker {
    resources: Vec<Resource>,
    /// The indexes at each logged address. Deposed objects share one, as do keys that are masked alike.
    by_address: HashMap<String, Vec<usize>>,
    /// The number of bytes read.
    offset: u64,
    /// The number of lines read.
    lines: u64,
    /// The start of an incomplete line.
    partial: Vec<u8>,
    /// Whether Terraform uses colors, so that plain lines about resources are not its own.
    is_colored: bool,
    is_interrupted: bool,
    /// Whether Terraform has succeeded, and only hooks follow.
    is_over: bool,
    seen: Seen,
}

/// What the log reports about the apply as a whole.
#[derive(Debug, Clone, Default)]
struct Seen {
    has_operations: bool,
    has_errors: bool,
    has_summary: bool,
    /// Whether the executor reported the end.
    has_exit: bool,
    /// Whether an operation started at a masked address that the plan lacks.
    has_unmatched: bool,
    /// See [`Resource::status`].
    silent_before: u64,
    error: Option<Diagnostic>,
}

/// The resources at a logged address. A log masks a secret even in a resource's name, which a review shows.
fn indexes<'i>(by_address: &'i HashMap<String, Vec<usize>>, logged: &str) -> Option<&'i Vec<usize>> {
    let logged = without_mask_numbers(logged);
    let fits = |planned: &str| {
        planned.len() == logged.len()
            && planned.bytes().zip(logged.bytes()).all(|(own, shown)| own == shown || shown == b'*')
    };
    by_address.get(&*logged).or_else(|| {
        let mut all =
            logged.contains(MASK).then(|| by_address.iter().filter(|(planned, _)| fits(planned)))?;
        all.next().filter(|_| all.next().is_none()).map(|(_, indexes)| indexes)
    })
}

impl Tracker {
    /// Creates a tracker for the changes of a review.
    #[must_use]
    pub fn new(changes: &[Change]) -> Self {
        let mut by_address = HashMap::<_, Vec<_>>::new();
        for (index, change) in changes.iter().enumerate() {
            by_address.entry(without_mask_numbers(&change.address).into_owned()).or_default().push(index);
        }
        Self {
            resources: changes.iter().map(Resource::new).collect(),
            by_address,
            offset: 0,
            lines: 0,
            partial: Vec::new(),
            is_colored: false,
            is_interrupted: false,
            is_over: false,
            seen: Seen::default(),
        }
    }

    /// The offset in the log at which the next chunk starts.
    #[must_use]
    pub const fn offset(&self) -> u64 {
        self.offset
    }

    /// Reads the next chunk of the log. Logs have no timestamps, so elapsed times continue from `now`.
    pub fn push(&mut self, chunk: &[u8], now: Timestamp) {
        self.offset += chunk.len() as u64;
        for part in chunk.split_inclusive(|byte| *byte == b'\n') {
            self.partial.extend_from_slice(&part[..part.len().min(MAX_LINE - self.partial.len())]);
            if part.ends_with(b"\n") {
                self.end_line(now);
            }
        }
    }

    /// Reads the rest of a complete log.
    pub fn finish(&mut self, now: Timestamp) {
        self.end_line(now);
        self.end_error();
    }

    /// Reports the progress, with at most `limit` resources of each status.
    #[must_use]
    pub fn report(&self, outcome: Outcome, limit: usize, now: Timestamp) -> ApplyProgress {
        let Seen { has_errors, has_summary, has_exit, has_unmatched, silent_before, .. } = self.seen;
        let phase = match outcome {
            Outcome::Finished => Phase::Succeeded,
            // A run can still fail after Terraform succeeded, such as when its state cannot be stored.
            _ if has_summary || self.is_over => Phase::Succeeded,
            Outcome::Running => Phase::Running,
            _ if has_errors && !self.is_interrupted => Phase::Failed,
            _ => Phase::Stopped,
        };
        let mut all: Vec<_> =
            self.resources.iter().map(|resource| (resource.status(phase, silent_before), resource)).collect();
        all.sort_by_key(|(status, _)| *status);
        let mut counts = StatusCounts::default();
        let mut resources = Vec::new();
        for (status, resource) in all {
            *counts.of_mut(status) += 1;
            // The limit applies to running resources once they are sorted by duration.
            if counts.of(status) <= limit || status == Status::Running {
                resources.push(resource.report(status, now));
            }
        }
        let first = resources.partition_point(|resource| resource.status < Status::Running);
        let end = first + counts.running;
        resources[first..end].sort_by_key(|resource| Reverse(resource.elapsed_seconds));
        resources.drain(first + counts.running.min(limit)..end);
        let is_unsuccessful = matches!(phase, Phase::Failed | Phase::Stopped);
        let has_gaps = is_unsuccessful && (has_unmatched || !(has_errors || has_exit));
        ApplyProgress { outcome, total: self.resources.len(), counts, has_gaps, resources }
    }

    fn end_line(&mut self, at: Timestamp) {
        let mut bytes = std::mem::take(&mut self.partial);
        self.lines += 1;
        if !self.is_over {
            self.read(String::from_utf8_lossy(&bytes).trim_end(), Moment { line: self.lines, at });
        }
        bytes.clear();
        self.partial = bytes;
    }

    fn read(&mut self, raw: &str, now: Moment) {
        let raw = self.without_hook_output(raw);
        let line = text::without_colours(raw);
        if let Some(progress) = ProgressLine::parse(&line) {
            let is_bold = raw.starts_with(BOLD);
            if is_bold && indexes(&self.by_address, progress.address).is_some() {
                self.expect_colors();
            }
            // Without colors, nothing marks the text that errors and outputs quote.
            let is_quoted = self.seen.has_summary || (self.seen.has_errors && self.seen.has_operations);
            if is_bold || !(self.is_colored || is_quoted) {
                return self.progress(progress, now);
            }
        }
        if let Some(milestone) = Milestone::parse(&line) {
            return self.milestone(milestone);
        }
        if raw.starts_with(ERROR_FRAME) {
            self.expect_colors();
        }
        match (self.is_colored, diagnostics::unframed(&line)) {
            (true, Some(framed)) => self.error_line(framed),
            (true, None) => self.end_error(),
            (false, _) => self.error_line(&line),
        }
    }

    /// Removes a hook's unterminated last line from the start of Terraform's first.
    fn without_hook_output<'a>(&self, raw: &'a str) -> &'a str {
        let is_of_provisioner = || {
            split_address(raw).is_some_and(|(address, rest)| {
                rest.starts_with(" (") && indexes(&self.by_address, address).is_some()
            })
        };
        match raw.find(BOLD) {
            Some(start) if !self.is_colored && !is_of_provisioner() => &raw[start..],
            _ => raw,
        }
    }

    fn expect_colors(&mut self) {
        if !std::mem::replace(&mut self.is_colored, true) {
            self.reset();
        }
    }

    fn reset(&mut self) {
        self.resources.iter_mut().for_each(Resource::reset);
        self.seen = Seen::default();
    }

    fn milestone(&mut self, milestone: Milestone) {
        match milestone {
            Milestone::BeforeStart { is_last } => {
                self.reset();
                (self.is_colored, self.is_interrupted, self.seen.has_exit) = (false, false, is_last);
            }
            Milestone::Interrupted => self.is_interrupted = true,
            Milestone::Summary => {
                self.seen.has_summary =
                    !self.seen.has_errors && !self.resources.iter().any(Resource::has_lines_to_come);
            }
            Milestone::Exited => {
                self.end_error();
                (self.seen.has_exit, self.seen.has_summary) = (true, false);
            }
            Milestone::AfterSuccess => self.is_over = !self.seen.has_errors,
        }
    }

    fn progress(&mut self, line: ProgressLine<'_>, now: Moment) {
        let ProgressLine { address, deposed, operation, event } = line;
        let Some(indexes) = indexes(&self.by_address, address) else {
            self.seen.has_unmatched |= address.contains(MASK);
            return;
        };
        // Terraform's errors and summary come last, so any so far were a hook's.
        if self.seen.has_errors {
            self.resources.iter_mut().for_each(|resource| resource.error = None);
        }
        let seen = &mut self.seen;
        (seen.has_operations, seen.has_errors, seen.has_summary, seen.error) = (true, false, false, None);

        let resources = &mut self.resources;
        let candidates = indexes.iter().copied();
        // A replacement deposes its old object under a key that the plan lacks.
        let key =
            deposed.filter(|key| indexes.iter().any(|at| resources[*at].deposed.as_deref() == Some(key)));
        let is_named = |index: &usize| resources[*index].deposed.as_deref() == key;
        let found = if event == Event::Started {
            let mut named = candidates.filter(is_named);
            named.clone().find(|index| resources[*index].awaits(operation)).or_else(|| named.next())
        } else {
            let active = candidates.filter(|index| key.is_none() || is_named(index)).filter_map(|index| {
                let active = resources[index].active.filter(|active| active.operation == operation)?;
                Some((active.last.line, index))
            });
            active.min().map(|(_, index)| index)
        };
        let Some(index) = found else { return };
        match event {
            Event::Started => {
                resources[index].start(operation, now);
                if indexes.iter().filter(|index| resources[**index].active.is_some()).count() > 1 {
                    for index in indexes {
                        resources[*index].is_ambiguous |= resources[*index].active.is_some();
                    }
                }
            }
            Event::Heartbeat(seconds) => {
                let line = resources[index].heartbeat(seconds, now);
                seen.silent_before = seen.silent_before.max(line.unwrap_or(0));
            }
            Event::Completed(seconds) => resources[index].complete(seconds),
        }
    }

    fn error_line(&mut self, line: &str) {
        // A frame holds one error, which may quote others.
        let is_quoted = self.is_colored && self.seen.error.is_some();
        if let Some(error) = Diagnostic::start(line).filter(|_| !is_quoted) {
            self.end_error();
            (self.seen.has_errors, self.seen.error) = (true, Some(error));
        } else if !self.is_colored && diagnostics::heading(line).is_some() {
            self.end_error();
        } else if let Some(error) = &mut self.seen.error {
            error.push(line);
        }
    }

    /// Assigns the error that was being read to the resource that it names.
    fn end_error(&mut self) {
        let Some(error) = self.seen.error.take() else { return };
        let Some(indexes) = error.address.as_deref().and_then(|address| indexes(&self.by_address, address))
        else {
            return;
        };
        let likeliest = indexes.iter().min_by_key(|index| {
            let resource = &self.resources[**index];
            (resource.active.is_none(), resource.error.is_some(), resource.deposed.is_some())
        });
        if let Some(index) = likeliest {
            let leaves_result_unknown = error.leaves_result_unknown();
            self.resources[*index]
                .error
                .get_or_insert(Error { summary: error.summary, leaves_result_unknown });
        }
    }
}
