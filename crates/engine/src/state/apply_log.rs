//! Parses per-resource progress from an apply's log. It can flag a discrepancy, but never decides the run's outcome.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{BufRead as _, BufReader, Read};

/// A provisioner can write a log of any length.
const MAX_BYTES: u64 = 256 << 20;
const MAX_LINE: u64 = 16 << 10;

/// How far terraform got with a resource.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Progress {
    /// An update, destroy or import has started.
    Started,
    /// Creation has started, with no reported end.
    Creating,
    /// Creation is complete.
    Created {
        /// The new ID, if the log shows it verbatim.
        id: Option<String>,
    },
}

/// The resource progress in an apply's log, by address.
#[derive(Debug, Default)]
pub(crate) struct ApplyLog {
    pub(crate) progress: BTreeMap<String, Progress>,
    /// The addresses whose last change has no reported end.
    unfinished: BTreeSet<String>,
}

impl ApplyLog {
    pub(crate) fn describe_unfinished(&self) -> Option<String> {
        // Ten times Terraform's default parallelism.
        const MAX_LISTED: usize = 100;
        let listed = Vec::from_iter(self.unfinished.iter().take(MAX_LISTED).map(String::as_str)).join(", ");
        let more = if self.unfinished.len() > MAX_LISTED { ", and others in the log" } else { "" };
        (!listed.is_empty()).then(|| format!("in progress when the log ended: {listed}{more}"))
    }
}

/// Reads the progress of the planned addresses. Other lines, such as those of a terraform in a provisioner, are ignored.
pub(crate) fn read(log: impl Read, is_planned: impl Fn(&str) -> bool) -> ApplyLog {
    const ENDS: [&str; 4] =
        [": Creation complete", ": Modifications complete", ": Destruction complete", ": Import complete"];
    let mut log = BufReader::new(log.take(MAX_BYTES));
    let (mut found, mut line) = (ApplyLog::default(), Vec::new());
    while log.by_ref().take(MAX_LINE).read_until(b'\n', &mut line).is_ok_and(|length| length > 0) {
        let plain = text::without_colours(&String::from_utf8_lossy(&line));
        if let Some((address, progress)) =
            parse(plain.trim()).filter(|(address, _)| is_planned(address) || is_masked(address))
        {
            found.unfinished.insert(address.to_owned());
            if progress != Progress::Started || !found.progress.contains_key(address) {
                found.progress.insert(address.to_owned(), progress);
            }
        }
        if let Some((address, _)) = ENDS.iter().find_map(|end| plain.trim().split_once(end)) {
            found.unfinished.remove(address);
        }
        line.clear();
    }
    found
}

/// Whether a secret in the address's key is masked, so that the address cannot be looked up.
fn is_masked(address: &str) -> bool {
    address.contains("***") && !address.contains("): ")
}

fn parse(line: &str) -> Option<(&str, Progress)> {
    if let Some((address, rest)) = line.split_once(": Creation complete after") {
        let id = rest.split_once(" [id=").and_then(|(_, id)| id.strip_suffix(']'));
        // Anything else may have been masked, escaped or cut.
        let verbatim = |id: &&str| id.chars().all(|c| c.is_ascii_alphanumeric() || "-_:/".contains(c));
        return Some((address, Progress::Created { id: id.filter(verbatim).map(str::to_owned) }));
    }
    if let Some((address, _)) = line.split_once(": Creating...") {
        return Some((address, Progress::Creating));
    }
    let (address, _) = [": Modifying...", ": Destroying...", ": Importing..."]
        .iter()
        .find_map(|verb| line.split_once(verb))?;
    Some((address, Progress::Started))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn progress_is_read_for_planned_addresses() {
        let expected = BTreeMap::from(
            [
                ("module.a[\"b: c\"].t.x", Progress::Creating),
                ("t.z", Progress::Started),
                ("t.w", Progress::Created { id: Some("2".into()) }),
                ("t.masked", Progress::Created { id: None }),
            ]
            .map(|(address, progress)| (address.to_owned(), progress)),
        );
        let log = [
            "\u{1b}[0m\u{1b}[1mmodule.a[\"b: c\"].t.x: Creating...\u{1b}[0m",
            "t.z: Destroying... [id=1]",
            "t.w: Creating...",
            "t.w (local-exec): t.nested: Creating...",
            "t.w: Creation complete after 0s [id=2]",
            "t.w: Destroying... [id=1]",
            "t.masked: Creation complete after 0s [id=******]",
        ];
        let found = read(log.join("\n").as_bytes(), |address| expected.contains_key(address));
        assert_eq!(found.progress, expected);
        assert_eq!(Vec::from_iter(found.unfinished), ["module.a[\"b: c\"].t.x", "t.w", "t.z"]);
    }
}
