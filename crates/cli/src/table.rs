//! Text tables with aligned columns.

use std::borrow::Cow;

use anstyle::Style;
use unicode_width::{UnicodeWidthChar as _, UnicodeWidthStr as _};

use super::paint::{self, Paint};

/// A styled table cell.
pub(crate) struct Cell {
    text: String,
    style: Style,
}

impl Cell {
    /// A plan's counts, highlighted if it destroys or forgets something.
    pub(crate) fn counts(counts: Option<wire::PlanCounts>) -> Self {
        let style =
            if counts.is_some_and(|counts| counts.is_destructive()) { paint::BAD } else { Style::new() };
        Self::styled(counts.map(|counts| counts.to_string()).unwrap_or_default(), style)
    }

    pub(crate) fn styled(text: impl Into<String>, style: Style) -> Self {
        Self { text: text.into(), style }
    }
}

impl<T: Into<String>> From<T> for Cell {
    fn from(text: T) -> Self {
        Self::styled(text, Style::new())
    }
}

/// A table with `N` columns. Cell text must be a single sanitized line.
pub(crate) struct Table<const N: usize> {
    headings: [&'static str; N],
    rows: Vec<[Cell; N]>,
}

impl<const N: usize> Table<N> {
    pub(crate) const fn new(headings: [&'static str; N]) -> Self {
        Self { headings, rows: Vec::new() }
    }

    pub(crate) fn row(&mut self, cells: [Cell; N]) {
        self.rows.push(cells);
    }

    /// Renders the table without trailing spaces. To fit `limit`, it truncates long cells and then drops the last
    /// columns. The first column is never truncated, because users copy it.
    pub(crate) fn render(&self, limit: Option<usize>, paint: Paint) -> String {
        let mut widths: [usize; N] = std::array::from_fn(|column| {
            let cells = self.rows.iter().map(|row| width(&row[column].text));
            cells.chain([width(self.headings[column])]).max().unwrap_or(0)
        });
        let mut shown = N;
        if let Some(limit) = limit {
            let min = self.headings.map(|heading| width(heading).max(MIN_COLUMN_WIDTH));
            while !fit(&mut widths[..shown], &min, limit) && shown > 2 {
                shown -= 1;
            }
        }
        let headings = self.headings.map(|heading| Cell::styled(heading, paint::HEADING));
        std::iter::once(&headings).chain(&self.rows).map(|row| line(row, &widths[..shown], paint)).collect()
    }
}

fn line(cells: &[Cell], widths: &[usize], paint: Paint) -> String {
    let mut line = String::new();
    let mut owed = 0;
    for (Cell { text, style }, full) in cells.iter().zip(widths) {
        let text = &truncate(text, *full);
        if !text.is_empty() {
            line.push_str(&" ".repeat(owed));
            line.push_str(&paint.with(*style, text));
            owed = 0;
        }
        owed += full - width(text) + 2;
    }
    line.push('\n');
    line
}

/// The minimum width of a truncated column.
const MIN_COLUMN_WIDTH: usize = 6;

/// Shrinks the widest columns until the table fits, and returns whether it does.
fn fit(widths: &mut [usize], min: &[usize], limit: usize) -> bool {
    let room = limit.saturating_sub(2 * widths.len().saturating_sub(1));
    while widths.iter().sum::<usize>() > room {
        let widest = (1..widths.len())
            .filter(|column| widths[*column] > min[*column])
            .max_by_key(|column| widths[*column]);
        let Some(widest) = widest else { return false };
        widths[widest] -= 1;
    }
    true
}

/// Truncates `text` to a display width of `columns`, with an ellipsis.
fn truncate(text: &str, columns: usize) -> Cow<'_, str> {
    if width(text) <= columns {
        return Cow::Borrowed(text);
    }
    let mut shown = String::new();
    let mut taken = 1;
    for char in text.chars() {
        taken += char.width().unwrap_or(0);
        if taken > columns {
            break;
        }
        shown.push(char);
    }
    Cow::Owned(format!("{}…", shown.trim_end()))
}

/// The display width of `text`.
fn width(text: &str) -> usize {
    text.width()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn columns_align_without_trailing_spaces() {
        let mut table = Table::new(["NAME", "STATE", "MESSAGE"]);
        table.row(["network-prod".into(), "Applied".into(), "größer".into()]);
        table.row(["a".into(), "".into(), "x".into()]);
        table.row(["b".into(), "Needs Confirmation".into(), "".into()]);
        let expected = "\
NAME          STATE               MESSAGE
network-prod  Applied             größer
a                                 x
b             Needs Confirmation
";
        assert_eq!(table.render(None, Paint::new(false)), expected);
    }

    #[test]
    fn narrow_table_preserves_first_column() {
        let mut table = Table::new(["NAME", "STATE", "MESSAGE"]);
        table.row(["network-prod-of-europe".into(), "Needs Confirmation".into(), "大きな変更をする".into()]);
        table.row(["a".into(), "Applied".into(), "a long message for a narrow terminal".into()]);
        for limit in [40, 50, 60, 80] {
            let shown = table.render(Some(limit), Paint::new(false));
            assert!(shown.lines().all(|line| width(line) <= limit), "{shown}");
            assert!(shown.contains("network-prod-of-europe"), "{shown}");
        }
        let wide = table.render(Some(200), Paint::new(false));
        assert_eq!(wide, table.render(None, Paint::new(false)));
        let narrow = table.render(Some(10), Paint::new(false));
        assert!(
            narrow.contains("network-prod-of-europe  Needs…\n") && !narrow.contains("MESSAGE"),
            "{narrow}"
        );
    }
}
