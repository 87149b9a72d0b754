//! Prints edits for a terminal, and their lines for a comment.

use super::{Block, Edits, Listed, Row, SharedWarning};
use crate::{Action, Line, LineKind, StepKind, printable};

/// More addresses of a repeated edit are counted.
const MAX_ADDRESSES: usize = 3;
/// The characters that are printed on each side of the changed part of a very long line.
const MARGIN: usize = 60;

/// The role of a piece of text.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Tone {
    /// A heading.
    Heading,
    /// A removal or a destruction.
    Removed,
    /// An addition.
    Added,
    /// A change, or something else that needs attention.
    Changed,
    /// Context.
    Faint,
}

/// Prints edits as lines of text.
pub struct Printer<'p> {
    /// The workspaces of the plans, by index. Empty for the plan of a single run, which needs no sections.
    pub names: &'p [&'p str],
    /// Whether to print folded lines and every address.
    pub expands: bool,
    /// Styles a piece of text.
    pub paint: &'p dyn Fn(Tone, &str) -> String,
}

impl Printer<'_> {
    /// Prints the destructions, the warnings, the other edits and the drift, each part followed by an empty line.
    #[must_use]
    pub fn lines(&self, edits: &Edits) -> Vec<String> {
        let mut parts: Vec<(String, Vec<String>)> = Vec::new();
        let heading = |text: &str| (self.paint)(Tone::Heading, text);
        let blocks = |is_wanted: &dyn Fn(&Block) -> bool| {
            edits.blocks().filter(|block| is_wanted(block)).flat_map(|block| self.block(block)).collect()
        };
        if self.names.is_empty() {
            let is_first = |block: &Block| block.is_destructive() && !edits.warnings.is_empty();
            parts.push((heading("Destructive changes"), blocks(&is_first)));
            parts.push((
                heading("Changes"),
                blocks(&|block| block.kind == StepKind::Resource && !is_first(block)),
            ));
            parts.push((heading("Actions to invoke"), blocks(&|block| block.kind == StepKind::Invocation)));
            parts.push((heading("Outputs"), blocks(&|block| block.kind == StepKind::Output)));
        }
        for section in edits.sections.iter().filter(|_| !self.names.is_empty()) {
            let summary = printable(&section.summary);
            let title = match section.destructive {
                true => (self.paint)(Tone::Removed, &format!("Destructive: {summary}")),
                false => heading(&summary),
            };
            let names: Vec<_> =
                section.plans.iter().filter_map(|plan| self.names.get(*plan).copied()).collect();
            let blocks = section.blocks.iter().flat_map(|block| self.block(block));
            parts.push((
                title,
                [format!("  {}", printable(&names.join(", ")))].into_iter().chain(blocks).collect(),
            ));
        }
        let destructive = edits.sections.iter().filter(|section| section.destructive).count();
        let position = if self.names.is_empty() { 1 } else { destructive };
        parts.insert(position, (heading("Warnings"), self.warnings(&edits.warnings)));
        parts.push((
            heading("Changed outside Terraform"),
            edits.drift.iter().flat_map(|block| self.block(block)).collect(),
        ));
        let parts = parts.into_iter().filter(|(_, lines)| !lines.is_empty());
        parts.flat_map(|(title, lines)| [title].into_iter().chain(lines).chain([String::new()])).collect()
    }

    fn warnings(&self, warnings: &[SharedWarning]) -> Vec<String> {
        let shown = if self.expands { usize::MAX } else { Edits::VISIBLE_WARNINGS };
        let mut lines = Vec::new();
        for one @ SharedWarning { warning, .. } in warnings.iter().take(shown) {
            let summary = (self.paint)(Tone::Changed, &printable(&warning.summary));
            lines.push(format!("  {summary}{}", self.aside(Tone::Faint, &one.scope(self.names))));
            match warning.lines().count() {
                count @ 1.. if warning.is_folded() && !self.expands => {
                    lines.push(format!(
                        "    {}",
                        (self.paint)(Tone::Faint, &format!("… {}", text::count(count, "line")))
                    ));
                }
                _ => lines.extend(warning.lines().map(|line| format!("    {line}").trim_end().to_owned())),
            }
        }
        let more = warnings.len().saturating_sub(shown);
        lines.extend((more > 0).then(|| format!("  … {}", text::count(more, "more warning"))));
        lines
    }

    fn aside(&self, tone: Tone, text: &str) -> String {
        if text.is_empty() {
            String::new()
        } else {
            format!("  {}", (self.paint)(tone, &format!("({text})")))
        }
    }

    /// The plan of a single run is under headings, and has no verbs.
    fn heading(&self, block: &Block) -> String {
        let (title, remark) = (block.title(), block.remark());
        if !self.names.is_empty() {
            return format!("{}{title}{}", block.verb(), self.aside(Tone::Faint, &remark));
        }
        if block.kind == StepKind::Output {
            return title.strip_prefix("output.").unwrap_or(&title).to_owned();
        }
        let forgotten = block.action.forgets().then(|| block.action.words().into_owned());
        let remarks: Vec<_> = forgotten.into_iter().chain([remark]).filter(|text| !text.is_empty()).collect();
        if remarks.is_empty() {
            title
        } else {
            format!("{title}  {}", (self.paint)(Tone::Faint, &remarks.join("; ")))
        }
    }

    fn block(&self, block: &Block) -> Vec<String> {
        let tone = match block.action {
            _ if block.kind == StepKind::Drift => Tone::Faint,
            _ if block.is_destructive() => Tone::Removed,
            Action::Destroy => Tone::Removed,
            Action::Create => Tone::Added,
            _ => Tone::Changed,
        };
        let mark = (self.paint)(tone, &format!("{:>3}", block.action.mark()));
        let scope = if block.kind == StepKind::Drift { block.scope(self.names) } else { String::new() };
        let mut lines = vec![format!("  {mark} {}{}", self.heading(block), self.aside(Tone::Faint, &scope))];
        let faint = |text: &str| format!("        {}", (self.paint)(Tone::Faint, text));
        let listed = block.listed(self.names);
        if let [Listed { identities, .. }] = &listed[..] {
            lines.extend(identities.iter().map(|identity| faint(identity)));
        }
        lines.extend(block.rows(self.names).iter().flat_map(|row| self.row(row)));
        lines.extend(
            block
                .lines
                .is_none()
                .then(|| faint("the plan is too large; the run's page and its log show these values")),
        );
        if listed.len() > 1 && self.expands {
            for Listed { target, scope, identities } in &listed {
                lines.push(faint(format!("on {} {scope}", printable(&target.address)).trim_end()));
                lines.extend(identities.iter().map(|identity| faint(&format!("  {identity}"))));
            }
        } else if listed.len() > 1 {
            lines.push(faint(&format!("on {}", block.addresses(MAX_ADDRESSES))));
        }
        lines
    }

    /// Prints one line of a diff, or the lines of a fold.
    #[must_use]
    pub fn row(&self, row: &Row) -> Vec<String> {
        self.marked(row, &" ".repeat(6 + 2 * row.line.depth), row.line.kind.mark())
    }

    /// Prints a line with its mark in the first column, where a forge colors it. A changed value has a line for each side.
    #[must_use]
    pub fn diff_rows(&self, Row { line, scope }: &Row) -> Vec<String> {
        let sides = line.sides().map_or_else(|| vec![line.clone()], Vec::from);
        let print = |line: Line| {
            let mark = if line.kind == LineKind::Changed { "!" } else { line.kind.mark() };
            let indent = format!("{mark} {}", "  ".repeat(line.depth));
            self.marked(&Row { line, scope: scope.clone() }, &indent, " ")
        };
        sides.into_iter().flat_map(print).collect()
    }

    fn marked(&self, Row { line, scope }: &Row, indent: &str, mark: &str) -> Vec<String> {
        let scope = self.aside(Tone::Changed, scope);
        let tone = match line.kind {
            LineKind::Removed => Tone::Removed,
            LineKind::Added => Tone::Added,
            LineKind::Changed => Tone::Changed,
            LineKind::Unchanged => Tone::Faint,
            LineKind::Folded => {
                let faint = |text: &str| format!("{indent}  {}", (self.paint)(Tone::Faint, text));
                let fold = faint(&format!("… {}", printable(&line.note))) + &scope;
                return [fold]
                    .into_iter()
                    .chain(line.folded().filter(|_| self.expands).map(|text| faint(&text)))
                    .collect();
            }
        };
        let [mut head, changed, mut tail] = line.parts();
        // The old side of `a -> b` is before the emphasis.
        if !self.expands && line.kind != LineKind::Changed && !line.emphasis.is_empty() {
            if let Some((start, _)) =
                head.char_indices().nth_back(MARGIN).filter(|(start, _)| *start > MARGIN)
            {
                head.replace_range(..start, "…");
            }
            if let Some((end, _)) = tail.char_indices().nth(MARGIN).filter(|_| tail.len() > 2 * MARGIN) {
                tail.replace_range(end.., "…");
            }
        }
        let text = match line.kind {
            LineKind::Changed => format!("{} {head}{changed}{tail}", (self.paint)(tone, mark)),
            _ => (self.paint)(tone, &format!("{mark} {head}{changed}{tail}")),
        };
        let note = if line.note.is_empty() {
            String::new()
        } else {
            (self.paint)(Tone::Faint, &format!("  # {}", printable(&line.note)))
        };
        vec![format!("{indent}{text}{note}{scope}")]
    }
}
