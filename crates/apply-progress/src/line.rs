//! Recognizes single lines of an apply log, without their colors.

use std::borrow::Cow;

use diagnostics::mark::{self, Mark};

use crate::report::Operation;

/// The words with which each operation starts, continues and completes.
const MESSAGES: [(Operation, &str, &str, &str); 5] = [
    (Operation::Create, "Creating...", "Still creating...", "Creation complete"),
    (Operation::Update, "Modifying...", "Still modifying...", "Modifications complete"),
    (Operation::Destroy, "Destroying...", "Still destroying...", "Destruction complete"),
    (Operation::Read, "Reading...", "Still reading...", "Read complete"),
    (Operation::Import, "Importing...", "Still importing...", "Import complete"),
];

/// The mask of the shortest secret.
pub(crate) const MASK: &str = "****";

/// A line about an operation, such as `aws_vpc.main: Creating...`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ProgressLine<'a> {
    /// The resource instance, as the log shows it.
    pub address: &'a str,
    /// The key of a deposed object. Usually only the first line of its destruction has it.
    pub deposed: Option<&'a str>,
    /// The operation.
    pub operation: Operation,
    /// What happened to it.
    pub event: Event,
}

/// What happened to an operation, with its duration so far in seconds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Event {
    /// It began.
    Started,
    /// Printed every ten seconds.
    Heartbeat(u64),
    /// It succeeded.
    Completed(u64),
}

/// A line about the apply as a whole.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Milestone {
    /// Terraform has not started, so all earlier output is that of hooks.
    BeforeStart {
        /// Whether the stage ends here.
        is_last: bool,
    },
    Interrupted,
    /// Terraform printed its summary.
    Summary,
    /// The executor saw Terraform fail.
    Exited,
    /// A hook runs after Terraform succeeded.
    AfterSuccess,
}

impl<'a> ProgressLine<'a> {
    /// Reads a line without colors. `None` if it is about something else, or is a provisioner's output.
    pub fn parse(line: &'a str) -> Option<Self> {
        let (address, rest) = split_address(line)?;
        let (deposed, message) = match rest.strip_prefix(" (deposed object ") {
            Some(rest) => rest.split_once("): ").map(|(key, message)| (Some(key), message))?,
            // A provisioner's output has its name here, in parentheses.
            None => (None, rest.strip_prefix(": ")?),
        };
        MESSAGES.into_iter().find_map(|(operation, started, heartbeat, completed)| {
            let event = if message.starts_with(started) {
                Event::Started
            } else if let Some(rest) = message.strip_prefix(heartbeat) {
                let elapsed = rest.strip_suffix(" elapsed]").and_then(|rest| rest.rsplit([' ', '[']).next());
                Event::Heartbeat(elapsed.and_then(seconds).unwrap_or(0))
            } else {
                let took = message.strip_prefix(completed)?.strip_prefix(" after ");
                Event::Completed(took.and_then(|rest| seconds(rest.split(' ').next()?)).unwrap_or(0))
            };
            Some(Self { address, deposed, operation, event })
        })
    }
}

impl Milestone {
    pub(crate) fn parse(line: &str) -> Option<Self> {
        let of_executor = ["before_apply hook", "terraform apply", "after_apply hook"];
        match of_executor.map(|step| mark::about(step, line)) {
            [Some(mark), ..] => return Some(Self::BeforeStart { is_last: mark != Mark::Running }),
            [_, Some(Mark::NotStarted), _] => return Some(Self::BeforeStart { is_last: true }),
            [_, Some(Mark::Failed), _] => return Some(Self::Exited),
            [.., Some(Mark::Running)] => return Some(Self::AfterSuccess),
            _ => {}
        }
        let of_others = [
            (mark::NEVER_LAUNCHED, Self::BeforeStart { is_last: true }),
            ("Interrupt received.", Self::Interrupted),
            ("Apply complete! Resources: ", Self::Summary),
            ("Destroy complete! Resources: ", Self::Summary),
        ];
        of_others.into_iter().find(|(start, _)| line.starts_with(start)).map(|(_, milestone)| milestone)
    }
}

/// Whether the line reports that the stage ended before Terraform started, so that all earlier output is that of hooks.
pub fn ends_before_start(line: &str) -> bool {
    Milestone::parse(line) == Some(Milestone::BeforeStart { is_last: true })
}

/// Splits a line after its address, which ends at the first space or colon outside a quoted key.
pub(crate) fn split_address(line: &str) -> Option<(&str, &str)> {
    let (mut is_quoted, mut is_escaped) = (false, false);
    for (index, byte) in line.bytes().enumerate() {
        match byte {
            _ if is_escaped => is_escaped = false,
            b'\\' => is_escaped = true,
            b'"' => is_quoted = !is_quoted,
            b' ' | b':' if !is_quoted => return Some(line.split_at(index)),
            _ => {}
        }
    }
    None
}

/// Removes the numbers with which a review tells masked secrets apart, as in `****(2)`. A log has none.
pub(crate) fn without_mask_numbers(address: &str) -> Cow<'_, str> {
    if !address.contains(MASK) {
        return Cow::Borrowed(address);
    }
    let (mut plain, mut rest) = (String::new(), address);
    while let Some((before, after)) = rest.split_once("*(") {
        plain.extend([before, "*"]);
        rest = match after.split_once(')') {
            Some((number, after)) if number.parse::<usize>().is_ok() => after,
            _ => {
                plain.push('(');
                after
            }
        };
    }
    Cow::Owned(plain + rest)
}

/// Parses a duration such as `7s`, `01m10s` or `1h2m3s`.
fn seconds(duration: &str) -> Option<u64> {
    duration.split_inclusive(['h', 'm', 's']).try_fold(0_u64, |total, part| {
        let (number, unit) = [('h', 3600), ('m', 60), ('s', 1)]
            .into_iter()
            .find_map(|(suffix, unit)| Some((part.strip_suffix(suffix)?, unit)))?;
        total.checked_add(u64::from(number.parse::<u32>().ok()?) * unit)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_of_all_engines_are_read() {
        for (message, event) in [
            ("Still creating... [10s elapsed]", Event::Heartbeat(10)),
            ("Still creating... [61m10s elapsed]", Event::Heartbeat(3670)),
            ("Still modifying... [id=a, 9s elapsed], 00m20s elapsed]", Event::Heartbeat(20)),
            ("Still destroying... [id=first line", Event::Heartbeat(0)),
            ("Creation complete after 1h2m3s [id=after 5s]", Event::Completed(3723)),
            ("Read complete after 99999999999999999999s", Event::Completed(0)),
            ("Import complete [id=x]", Event::Completed(0)),
        ] {
            let line = format!("a.b: {message}");
            assert_eq!(ProgressLine::parse(&line).map(|line| line.event), Some(event), "{line}");
        }
    }

    #[test]
    fn other_lines_are_not_progress() {
        for line in [
            "",
            "a.b: Provisioning with 'local-exec'...",
            "a.b (local-exec): c.d: Creating...",
            "a.b (local-exec): Creating...",
            "a.b: Refreshing state... [id=x]",
            "ephemeral.a.b: Opening...",
            "a.b[\"unclosed: Creating...",
        ] {
            assert_eq!(ProgressLine::parse(line), None, "{line}");
        }
    }

    #[test]
    fn only_numbers_of_masks_are_removed() {
        assert_eq!(without_mask_numbers(r#"a.b["****(2)-*****(13)"]"#), r#"a.b["****-*****"]"#);
        assert_eq!(without_mask_numbers(r#"a.b["****(x)"]"#), r#"a.b["****(x)"]"#);
        assert_eq!(without_mask_numbers(r#"a.b["*(2)"]"#), r#"a.b["*(2)"]"#);
    }
}
