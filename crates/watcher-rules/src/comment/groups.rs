//! Groups the plans of a comment by edit, as the page of a change does.

use review::edits::{Block, Edits, Grouper, Listed, Outlier, Printer, SharedWarning};
use review::{Action, StepKind};

use super::Row;
use super::details::Line;
use crate::markdown::fenced;

/// The maximum number of addresses named for a repeated edit.
const MAX_ADDRESSES: usize = 2;
/// The most lines of values for one edit.
const MAX_VALUE_LINES: usize = 60;
const MAX_OUTLIERS: usize = 10;

/// Workspaces, and what they share.
pub(super) struct Group {
    /// Indexes into the rows.
    pub(super) rows: Vec<usize>,
    /// The most important first.
    pub(super) items: Vec<Item>,
    /// Whether most workspaces do something else.
    pub(super) is_rare: bool,
}

/// An edit or a remark. Both texts are whole lines of a code block.
pub(super) struct Item {
    pub(super) kind: Kind,
    /// The action and the address.
    pub(super) outline: String,
    /// Empty unless the workspaces show values.
    pub(super) values: String,
}

/// What an item is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Kind {
    Destruction,
    /// An error, a warning, or a difference from the reviewed plan.
    Remark,
    Edit,
    Creation,
}

impl Group {
    pub(super) fn is_destructive(&self) -> bool {
        self.items.iter().any(|item| item.kind == Kind::Destruction)
    }
}

impl Item {
    fn new(kind: Kind, outline: &[Line], values: Vec<String>) -> Self {
        let line = |Line { mark, action, address }: &Line| fenced(&format!("{mark} {action:<8} {address}"));
        let more = values.len().saturating_sub(MAX_VALUE_LINES);
        let more = (more > 0).then(|| format!("#   and {} in the review", text::count(more, "more line")));
        let values = values.into_iter().take(MAX_VALUE_LINES).chain(more);
        Self {
            kind,
            outline: outline.iter().map(line).collect(),
            values: values.map(|line| fenced(&line)).collect(),
        }
    }
}

/// Destructive groups come first, and then the smallest.
pub(super) fn of(rows: &[Row<'_>]) -> Vec<Group> {
    let names = Vec::from_iter(rows.iter().map(Row::workspace));
    let mut all = remarks(rows);
    // An edit with values must not be listed for a workspace that shows none.
    for has_values in [true, false] {
        let mut grouper = Grouper::default();
        for (index, row) in rows.iter().enumerate() {
            if let Some(details) = row.details.filter(|details| details.has_values == has_values) {
                grouper.add(index, details.plan.clone());
            }
        }
        let printer = Printer { names: &names, expands: false, paint: &|_, text| text.to_owned() };
        all.extend(items(&grouper.finish(), has_values.then_some(&printer)));
    }
    let mut groups: Vec<Group> = Vec::new();
    for (rows, item) in all {
        match groups.iter_mut().find(|group| group.rows == rows) {
            Some(group) => group.items.push(item),
            None => groups.push(Group { rows, items: vec![item], is_rare: false }),
        }
    }
    let largest = groups.iter().map(|group| group.rows.len()).max().unwrap_or_default();
    for group in &mut groups {
        group.items.sort_by_key(|item| item.kind);
        group.is_rare = group.rows.len() * 2 <= largest;
    }
    groups.sort_by_key(|group| (!group.is_destructive(), group.rows.len(), group.rows[0]));
    groups
}

/// The errors and differences of the runs, equal ones once.
fn remarks(rows: &[Row<'_>]) -> Vec<(Vec<usize>, Item)> {
    let mut all = Vec::<(Vec<usize>, Item)>::new();
    for (index, details) in rows.iter().enumerate().filter_map(|(index, row)| Some((index, row.details?))) {
        let more =
            (details.more > 0).then(|| Line::new('#', "", format!("{} more are not listed", details.more)));
        let lines = Vec::from_iter(details.lines.iter().cloned().chain(more));
        let item = Item::new(Kind::Remark, &lines, Vec::new());
        // What is not listed cannot be compared.
        match all.iter_mut().find(|(_, other)| other.outline == item.outline && details.more == 0) {
            Some((rows, _)) => rows.push(index),
            None if lines.is_empty() => {}
            None => all.push((vec![index], item)),
        }
    }
    all
}

/// `printer` is set if values are shown.
fn items(edits: &Edits, printer: Option<&Printer<'_>>) -> Vec<(Vec<usize>, Item)> {
    let mut all = Vec::from_iter(edits.warnings.iter().map(|one| (one.plans.clone(), of_warning(one))));
    if let Some(printer) = printer {
        let outliers = edits.outliers().into_iter().take(MAX_OUTLIERS);
        all.extend(outliers.map(|one| (one.plans.clone(), of_outlier(&one, printer))));
    }
    for section in &edits.sections {
        all.extend(section.blocks.iter().map(|block| (section.plans.clone(), of_block(block, printer))));
    }
    all
}

fn of_warning(SharedWarning { warning, .. }: &SharedWarning) -> Item {
    let mut lines = Vec::from_iter(
        warning.places.iter().map(|address| Line::new('!', "check", format!("{address} failed"))),
    );
    if warning.is_folded() {
        lines = vec![Line::new('!', "warning", warning.summary.clone())];
    }
    Item::new(Kind::Remark, &lines, warning.lines().map(|line| format!("!   {line}")).collect())
}

fn of_outlier(Outlier { block, line, usual, .. }: &Outlier<'_>, printer: &Printer<'_>) -> Item {
    let mut values = printer.diff_rows(&review::Line { depth: 0, ..(*line).clone() }.into());
    values.push(format!("#   most have {}", review::printable(&usual.text)));
    Item::new(Kind::Edit, &[Line::new('!', "differs", block.title())], values)
}

fn of_block(block: &Block, printer: Option<&Printer<'_>>) -> Item {
    let (kind, mark, action) = match (block.kind, &block.action) {
        (StepKind::Output, Action::Destroy) => (Kind::Edit, '!', "remove"),
        (_, Action::Create) => (Kind::Creation, '+', "create"),
        (_, action) if block.is_destructive() => (Kind::Destruction, '-', action.as_str()),
        (_, action) => (Kind::Edit, '!', action.as_str()),
    };
    let outline = match block.address() {
        Some(address) if block.note.is_empty() => vec![Line::new(mark, action, address.to_owned())],
        Some(address) => vec![Line::new(mark, action, format!("{address} ({})", block.note))],
        None => {
            vec![Line::new(mark, action, block.title()), Line::new('#', "", block.addresses(MAX_ADDRESSES))]
        }
    };
    Item::new(kind, &outline, printer.map(|printer| values(block, printer)).unwrap_or_default())
}

fn values(block: &Block, printer: &Printer<'_>) -> Vec<String> {
    // Its old values would push the other destructions out of view.
    if block.action == Action::Destroy {
        let listed = block.listed(printer.names).into_iter();
        return listed
            .flat_map(|Listed { identities, .. }| identities)
            .map(|one| format!("#   {one}"))
            .collect();
    }
    match block.lines {
        Some(_) => block.rows(printer.names).iter().flat_map(|row| printer.diff_rows(row)).collect(),
        None => vec!["#   the values are in the review".to_owned()],
    }
}
