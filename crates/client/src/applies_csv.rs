//! Exports what was applied for a spreadsheet.

use std::fmt::Display;

use jiff::Timestamp;
use lifecycle::evidence::{Applied, AppliedCounts};

use crate::Evidence;

/// Without it, Excel does not read the file as UTF-8.
const BYTE_ORDER_MARK: &str = "\u{feff}";

/// A heading, and the cell of an apply.
type Column = (&'static str, fn(&Applied) -> String);

const COLUMNS: [Column; 24] = [
    ("started_at", |one| time(one.started_at)),
    ("ended_at", |one| one.ended_at.map(time).unwrap_or_default()),
    ("workspace", |one| one.workspace.clone()),
    ("kind", |one| one.kind.as_str().to_owned()),
    ("result", |one| one.result.as_str().to_owned()),
    ("add", |one| count(one, |counts| counts.add)),
    ("change", |one| count(one, |counts| counts.change)),
    ("destroy", |one| count(one, |counts| counts.destroy)),
    ("import", |one| count(one, |counts| counts.import)),
    ("forget", |one| count(one, |counts| counts.forget)),
    ("move", |one| count(one, |counts| counts.r#move)),
    ("commit", |one| one.commit.clone().unwrap_or_default()),
    ("pull_requests", |one| {
        lines(
            one.pull_requests.iter().map(|one| format!("#{} {}", one.number, one.url).trim_end().to_owned()),
        )
    }),
    ("message", |one| one.message.clone()),
    ("started_by", |one| one.started_by.clone()),
    ("authors", |one| one.authors.join(", ")),
    ("approvers", Applied::approval),
    ("uncounted_confirmers", |one| one.uncounted_confirmers.join(", ")),
    ("reviewers", |one| lines(&one.reviewers)),
    ("overrides", |one| lines(&one.overrides)),
    ("reviewed_plan", |one| one.reviewed_plan().to_owned()),
    ("id", |one| one.id.clone()),
    ("workspace_id", |one| one.workspace_id.clone()),
    ("notes", |one| lines(&one.notes)),
];

impl Evidence {
    /// A row for each apply, after a row of the kind `incomplete` for each gap.
    ///
    /// # Errors
    /// If the rows cannot be written.
    pub fn to_csv(&self) -> std::io::Result<String> {
        let mut writer = csv::Writer::from_writer(Vec::from(BYTE_ORDER_MARK));
        writer.write_record(COLUMNS.map(|(heading, _)| heading))?;
        for gap in &self.gaps {
            writer.write_record(COLUMNS.map(|(heading, _)| match heading {
                "kind" => "incomplete".to_owned(),
                "notes" => as_text(gap),
                _ => String::new(),
            }))?;
        }
        for applied in &self.applies {
            writer.write_record(COLUMNS.map(|(_, cell)| as_text(&cell(applied))))?;
        }
        let bytes = writer.into_inner().map_err(csv::IntoInnerError::into_error)?;
        String::from_utf8(bytes).map_err(std::io::Error::other)
    }
}

fn time(at: Timestamp) -> String {
    format!("{at:.0}")
}

fn count(applied: &Applied, pick: fn(AppliedCounts) -> u64) -> String {
    applied.counts.map(|counts| pick(counts).to_string()).unwrap_or_default()
}

fn lines(all: impl IntoIterator<Item: Display>) -> String {
    Vec::from_iter(all.into_iter().map(|one| one.to_string())).join("\n")
}

/// Keeps a spreadsheet from reading the cell as a formula, and a terminal from obeying it.
fn as_text(cell: &str) -> String {
    let is_formula = cell.starts_with(['\t', '\r', '\n'])
        || cell.trim_start().starts_with(['=', '+', '-', '@', '＝', '＋', '－', '＠']);
    let lines = cell.replace("\r\n", "\n").split('\n').map(text::escaped).collect::<Vec<_>>();
    format!("{}{}", if is_formula { "'" } else { "" }, lines.join("\n"))
}

#[cfg(test)]
mod tests {
    use lifecycle::evidence::AppliedOverride;

    use super::*;

    #[test]
    fn users_text_stays_text_in_its_own_cell() {
        for (written, read) in [
            ("=HYPERLINK(\"http://x\",\"y\")", "'=HYPERLINK(\"http://x\",\"y\")"),
            ("+1", "'+1"),
            ("-1", "'-1"),
            ("@SUM(A1)", "'@SUM(A1)"),
            ("  =1", "'  =1"),
            ("\t=1", "'\\t=1"),
            ("\r=1", "'\\r=1"),
            ("a,\"b\"\r\n=c", "a,\"b\"\n=c"),
            ("größe 大 \u{1b}[2J", "größe 大 \\u{1b}[2J"),
        ] {
            let overrides = vec![AppliedOverride {
                by: "ada".into(),
                what: "Overrode".into(),
                why: Some(written.into()),
            }];
            let applied = Applied {
                message: written.into(),
                authors: vec![written.into()],
                overrides,
                ..Applied::default()
            };
            let evidence =
                Evidence { applies: vec![applied], gaps: vec!["A gap.".into()], ..Evidence::default() };

            let text = evidence.to_csv().unwrap();

            let mut reader = csv::Reader::from_reader(text.strip_prefix(BYTE_ORDER_MARK).unwrap().as_bytes());
            let rows: Vec<std::collections::HashMap<String, String>> =
                reader.deserialize().map(Result::unwrap).collect();
            let [gap, row] = &rows[..] else { panic!("{text}") };
            assert_eq!([&gap["kind"], &gap["notes"]], ["incomplete", "A gap."]);
            assert_eq!([&row["message"], &row["authors"]], [read, read]);
            assert!(row["overrides"].starts_with("Overrode (ada: "), "{text}");
        }
    }
}
