//! Finds where each diagnostic of a log starts and ends.

use crate::line::{heading, unframed};
use crate::{Printed, Severity, mark};

/// How `show -json` starts an error, which is one line without a heading.
const NO_JSON: &str = "Failed to marshal ";
/// The generic error that `terraform init` prints before the specific ones.
const PREAMBLE: &str = "Terraform encountered problems during initialisation";

/// Every diagnostic of a log, with or without colors.
pub fn read(log: &str) -> Vec<Printed> {
    let log = text::without_colours(log);
    let lines = Vec::from_iter(log.lines().map(str::trim_end));
    let mut found = Vec::new();
    let mut next = 0;
    while let Some(line) = lines.get(next) {
        let follows_gap = next == 0 || lines[next - 1].is_empty();
        next += 1;
        let rest = &lines[next..];
        let framed = unframed(line);
        let Some((severity, summary)) = heading(framed.unwrap_or(line)) else { continue };
        let body = match (framed, severity) {
            // A frame holds one diagnostic, which may quote others.
            (Some(_), _) => Vec::from_iter(rest.iter().map_while(|line| unframed(line))),
            (None, Severity::Error) => until_other_output(rest).to_vec(),
            // Terraform sets its heading apart. Signalbox's own warnings are single lines.
            (None, Severity::Warning) if follows_gap && rest.first() == Some(&"") => {
                until_first_paragraph_ends(until_other_output(rest)).to_vec()
            }
            (None, Severity::Warning) => continue,
        };
        next += body.len();
        found.push(Printed::of(severity, summary, &body));
    }
    found
}

/// The errors that say why a command failed.
pub fn errors(log: &str) -> Vec<Printed> {
    let mut errors = read(log);
    errors.retain(|printed| printed.severity == Severity::Error && !printed.summary.starts_with(PREAMBLE));
    if errors.is_empty()
        && let Some(line) = text::without_colours(log).lines().find(|line| line.starts_with(NO_JSON))
    {
        errors.push(Printed::of(Severity::Error, line.trim_end(), &[]));
    }
    errors
}

/// Without a frame, nothing marks the end of a diagnostic.
fn until_other_output<'a, 'b>(lines: &'a [&'b str]) -> &'a [&'b str] {
    let is_other =
        |line: &&str| heading(line).is_some() || mark::is_own(line) || line.starts_with(['╷', '│', '╵', '─']);
    &lines[..lines.iter().position(is_other).unwrap_or(lines.len())]
}

/// The command continues after a warning, so only the first paragraph of the detail is certainly part of it.
fn until_first_paragraph_ends<'a, 'b>(lines: &'a [&'b str]) -> &'a [&'b str] {
    let source = lines.iter().take_while(|line| line.is_empty() || line.starts_with(' ')).count();
    let paragraph = lines[source..].iter().take_while(|line| !line.is_empty()).count();
    &lines[..source + paragraph]
}
