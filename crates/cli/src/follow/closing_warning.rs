//! Holds back the warning that ends the log of a first plan, or of one that a freeze holds.
//!
//! The daemon writes it for the Terraform CLI, which shows only the log. A follower gets it with the run's next step.

use client::Run;
use lifecycle::catalog::{BlockerKind, ReasonKind};

/// How every warning starts.
const START: &[u8] = b"Warning: ";
/// A longer line is not the daemon's.
const MAX_LINE_BYTES: usize = 16 * 1024;

/// Filters a plan's log, which arrives in chunks.
#[derive(Debug, Default)]
pub(super) struct ClosingWarning {
    /// The start of a line, for as long as it may be the warning.
    held: Vec<u8>,
    /// Whether the current line is another one.
    is_passing: bool,
}

impl ClosingWarning {
    /// Returns what to show now. Only the last line of a log stays held.
    pub(super) fn push(&mut self, chunk: &[u8]) -> Vec<u8> {
        let mut shown = Vec::with_capacity(chunk.len());
        for part in chunk.split_inclusive(|byte| *byte == b'\n') {
            if self.held.ends_with(b"\n") {
                shown.append(&mut self.held);
            }
            self.held.extend_from_slice(part);
            if self.is_passing || !may_be_warning(&self.held) {
                shown.append(&mut self.held);
                self.is_passing = !part.ends_with(b"\n");
            }
        }
        shown
    }

    /// Takes what is held.
    pub(super) fn take(&mut self) -> Vec<u8> {
        std::mem::take(&mut self.held)
    }

    /// At the end of the log, takes what is held unless that is the whole warning.
    pub(super) fn take_fragment(&mut self) -> Vec<u8> {
        if self.held.ends_with(b"\n") { Vec::new() } else { self.take() }
    }
}

/// Whether the run's log ends with a warning that its next step repeats.
pub(super) fn ends_log_of(run: &Run) -> bool {
    let codes = [ReasonKind::FirstPlan.description().code, BlockerKind::Freeze.description().code];
    run.signalbox.wait_reasons.iter().any(|reason| codes.contains(&reason.code.as_str()))
}

fn may_be_warning(line: &[u8]) -> bool {
    match line.strip_prefix(START) {
        Some(_) => line.len() <= MAX_LINE_BYTES,
        None => START.starts_with(line),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const WARNING: &str =
        "Warning: this plan needs confirmation, because this is the workspace's first plan. Check it.\n";

    /// What is shown and what stays held, which is the same for chunks of any size.
    fn filtered(log: &str) -> [String; 2] {
        let in_chunks = |size| {
            let mut notice = ClosingWarning::default();
            let mut shown = Vec::from_iter(log.as_bytes().chunks(size).flat_map(|chunk| notice.push(chunk)));
            shown.extend(notice.take_fragment());
            [shown, notice.take()].map(|bytes| String::from_utf8(bytes).unwrap())
        };
        let whole = in_chunks(log.len());
        (1..log.len()).for_each(|size| assert_eq!(in_chunks(size), whole, "{size}"));
        whole
    }

    #[test]
    fn warning_at_the_end_is_held() {
        assert_eq!(filtered(&format!("Plan: 1 to add\n\n{WARNING}")), ["Plan: 1 to add\n\n", WARNING]);
    }

    #[test]
    fn everything_else_is_shown() {
        for log in
            [&format!("{WARNING}more\n"), &format!("echo {WARNING}"), "Warning: deprecated\nWarning: this"]
        {
            assert_eq!(filtered(log), [log, ""]);
        }
    }
}
