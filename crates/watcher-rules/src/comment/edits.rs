//! Fits the grouped edits into a comment. Destructions and errors get room first, and the values of common edits last.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use super::Row;
use super::groups::{self, Group, Item, Kind};
use crate::markdown::code;

/// The most items of one group, apart from its destructions.
const MAX_ITEMS: usize = 100;
/// Further lines of values in one group are folded.
const OPEN_LINES: usize = 40;
/// The most workspaces that a heading names: for an ordinary edit, and for one that a reader must find for each workspace.
const FEW_NAMES: usize = 20;
const MANY_NAMES: usize = 200;
/// The markup around a group's lines, with the count of those that are left out.
const FRAME_BYTES: usize = 40;
const FOLD_BYTES: usize = 100;
const NOTE_BYTES: usize = 200;

/// How much of an item is shown.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Shown {
    Nothing,
    Outline,
    Values,
}

struct Placed {
    group: Group,
    heading: String,
    /// For each item.
    shown: Vec<Shown>,
}

/// The edits of a comment's plans.
pub(super) struct Layout {
    groups: Vec<Placed>,
    /// Whether a command can confirm what is listed, so that every outline is worth more than any value.
    is_for_decision: bool,
}

impl Layout {
    pub(super) fn of(rows: &[Row<'_>], is_for_decision: bool) -> Self {
        let mut has_first = false;
        let place = |group: Group| {
            let most = if is_for_decision || group.is_destructive() { MANY_NAMES } else { FEW_NAMES };
            let names = Vec::from_iter(group.rows.iter().map(|index| code(rows[*index].workspace())));
            let listed =
                if names.len() > most { text::some_listed(&names, most, "and") } else { names.join(", ") };
            let heading = match names.len() {
                _ if group.is_destructive() => format!("**Destructive:** {listed}"),
                _ if group.is_rare && !std::mem::replace(&mut has_first, true) => {
                    format!("**Look at this first:** only {listed}")
                }
                _ if group.is_rare => format!("**Only** {listed}"),
                1 => format!("**{listed}**"),
                many => format!("**{many} workspaces:** {listed}"),
            };
            Placed { shown: vec![Shown::Nothing; group.items.len()], group, heading }
        };
        Self { groups: groups::of(rows).into_iter().map(place).collect(), is_for_decision }
    }

    /// The room that naming every destruction takes.
    pub(super) fn bytes_of_destructions(&self) -> usize {
        let of_group = |placed: &Placed| {
            let items = placed.group.items.iter().filter(|item| item.kind == Kind::Destruction);
            placed.heading.len() + FRAME_BYTES + items.map(|item| item.outline.len()).sum::<usize>()
        };
        NOTE_BYTES
            + self.groups.iter().filter(|placed| placed.group.is_destructive()).map(of_group).sum::<usize>()
    }

    /// Returns the text, and the rows of which something had no room. `review` is a link to the rest.
    pub(super) fn render(mut self, room: usize, review: &str) -> (String, BTreeSet<usize>) {
        let mut room = room.saturating_sub(NOTE_BYTES + review.len());
        let is_urgent = |group: &Group| group.is_rare || group.is_destructive();
        self.admit(&mut room, Shown::Outline, |_, item| item.kind == Kind::Destruction);
        self.admit(&mut room, Shown::Outline, |_, item| item.kind == Kind::Remark);
        self.admit(&mut room, Shown::Outline, |group, _| is_urgent(group));
        if !self.is_for_decision {
            self.admit(&mut room, Shown::Values, |group, item| {
                is_urgent(group) && item.kind != Kind::Creation
            });
        }
        self.admit(&mut room, Shown::Outline, |_, _| true);
        self.admit(&mut room, Shown::Values, |_, item| item.kind != Kind::Creation);
        self.admit(&mut room, Shown::Values, |_, _| true);

        let mut text = String::new();
        let mut incomplete = BTreeSet::new();
        let mut destructions = 0;
        let mut lacks_any = false;
        for placed in &self.groups {
            placed.write(&mut text);
            for (index, (item, shown)) in placed.items().enumerate() {
                lacks_any |= shown == Shown::Nothing || shown == Shown::Outline && !item.values.is_empty();
                if shown == Shown::Nothing && is_listable(index, item) {
                    incomplete.extend(&placed.group.rows);
                    destructions += usize::from(item.kind == Kind::Destruction) * placed.group.rows.len();
                }
            }
        }
        if destructions > 0 {
            let more = text::count(destructions, "more destruction");
            let _ = writeln!(text, "\n:warning: **This comment has no room for {more}.** See {review}.");
        } else if lacks_any {
            let _ = writeln!(text, "\nThe rest is in {review}.");
        }
        (text, incomplete)
    }

    /// Shows more of each wanted item for which there is room.
    fn admit(&mut self, room: &mut usize, wanted: Shown, is_wanted: impl Fn(&Group, &Item) -> bool) {
        for Placed { group, heading, shown } in &mut self.groups {
            for (index, item) in group.items.iter().enumerate().filter(|(_, item)| is_wanted(group, item)) {
                let bytes = match (shown[index], wanted) {
                    (Shown::Nothing, Shown::Outline) if is_listable(index, item) => {
                        let is_new = shown.iter().all(|one| *one == Shown::Nothing);
                        item.outline.len() + if is_new { heading.len() + FRAME_BYTES } else { 0 }
                    }
                    // Folded values repeat their outline.
                    (Shown::Outline, Shown::Values) if !item.values.is_empty() => {
                        let fold = if shown.contains(&Shown::Values) { 0 } else { FOLD_BYTES };
                        item.outline.len() + item.values.len() + fold
                    }
                    _ => continue,
                };
                if let Some(rest) = room.checked_sub(bytes) {
                    *room = rest;
                    shown[index] = wanted;
                }
            }
        }
    }
}

fn is_listable(index: usize, item: &Item) -> bool {
    index < MAX_ITEMS || item.kind == Kind::Destruction
}

impl Placed {
    fn items(&self) -> impl Iterator<Item = (&Item, Shown)> {
        self.group.items.iter().zip(self.shown.iter().copied())
    }

    fn write(&self, text: &mut String) {
        let listed = Vec::from_iter(self.items().filter(|(_, shown)| *shown != Shown::Nothing));
        if listed.is_empty() {
            return;
        }
        let mut open_lines = 0;
        let mut folded = Vec::new();
        let _ = writeln!(text, "\n{}\n\n```diff", self.heading);
        for (item, shown) in &listed {
            *text += &item.outline;
            let lines = item.values.lines().count();
            match shown {
                Shown::Values if open_lines + lines <= OPEN_LINES => {
                    open_lines += lines;
                    *text += &item.values;
                }
                Shown::Values => folded.push(item.outline.clone() + &item.values),
                Shown::Nothing | Shown::Outline => {}
            }
        }
        if listed.len() < self.shown.len() {
            let _ = writeln!(text, "# and {} more", self.shown.len() - listed.len());
        }
        *text += "```\n";
        if !folded.is_empty() {
            let count = text::count(folded.len(), "change");
            let _ = writeln!(
                text,
                "\n<details><summary>The values of {count}</summary>\n\n```diff\n{}```\n\n</details>",
                folded.concat()
            );
        }
    }
}
