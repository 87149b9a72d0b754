//! The wording of blocks, for pages, terminals and comments. `names` are the workspaces of the plans, by index.

use std::collections::{BTreeMap, BTreeSet};

use super::{Block, SharedLine, SharedWarning, Target};
use crate::seen::has_placeholder;
use crate::{Action, Line, LineKind, Step, StepKind, printable};

/// More variants of unchanged lines are folded.
const MAX_CONTEXT_VARIANTS: usize = 3;
/// More workspaces or addresses are counted, if they are all the remaining ones.
const MAX_NAMED: usize = 5;

/// A line to display.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Row {
    /// The line.
    pub line: Line,
    /// Where the line applies, if not everywhere: `in staging, prod`.
    pub scope: String,
}

impl From<Line> for Row {
    fn from(line: Line) -> Self {
        Self { line, scope: String::new() }
    }
}

/// The targets of a block that have one address.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Listed<'b> {
    /// The first of them.
    pub target: &'b Target,
    /// Their workspaces, unless those are all of the block's.
    pub scope: String,
    /// What identifies each of them, if they are few.
    pub identities: Vec<String>,
}

fn name<'n>(names: &[&'n str], plan: usize) -> &'n str {
    names.get(plan).copied().unwrap_or_default()
}

fn within(plans: impl IntoIterator<Item = usize>, names: &[&str]) -> String {
    format!("in {}", plans.into_iter().map(|plan| name(names, plan)).collect::<Vec<_>>().join(", "))
}

/// Names a few workspaces, and counts the others.
fn within_few(plans: &[usize], names: &[&str]) -> String {
    let named = within(plans.iter().copied().take(MAX_NAMED), names);
    match plans.len().saturating_sub(MAX_NAMED) {
        0 => named,
        more => format!("{named} and {more} more"),
    }
}

impl SharedWarning {
    /// Where the warning applies, such as `aws_s3_bucket.logs, in dev, prod`.
    #[must_use]
    pub fn scope(&self, names: &[&str]) -> String {
        let workspaces = (names.len() > 1).then(|| within_few(&self.plans, names));
        printable(&self.warning.places.iter().cloned().chain(workspaces).collect::<Vec<_>>().join(", "))
    }
}

impl Block {
    /// A verb phrase: `replaces aws_db_instance.main`, or `update tags_all.Team on 57 resources`.
    pub(super) fn phrase(&self, is_plural: bool) -> String {
        let address = match self.address() {
            Some(address) => address.to_owned(),
            None => format!("{} on {}", self.note, text::count(self.targets.len(), "resource")),
        };
        Step { kind: self.kind, action: self.action.clone(), address, note: String::new() }.phrase(is_plural)
    }

    /// The address, or a sentence such as `tags_all.Team changes on 57 resources in 3 workspaces`.
    #[must_use]
    pub fn title(&self) -> String {
        if let Some(address) = self.address() {
            return printable(address);
        }
        let verb = if self.note.contains(", ") { "change" } else { "changes" };
        let workspaces = match self.plans().len() {
            1 => String::new(),
            many => format!(" in {many} workspaces"),
        };
        printable(&format!("{} {verb} on {} resources{workspaces}", self.note, self.targets.len()))
    }

    /// The word before an address, with a space: `replace `.
    #[must_use]
    pub fn verb(&self) -> String {
        match (self.address(), self.kind, &self.action) {
            (None, ..) => String::new(),
            (_, StepKind::Drift, Action::Destroy) => "deleted ".to_owned(),
            (_, StepKind::Drift, Action::Move) => "moved ".to_owned(),
            (_, StepKind::Drift, _) => "changed ".to_owned(),
            (_, kind, action) => printable(
                &Step { kind, action: action.clone(), address: String::new(), note: String::new() }
                    .phrase(true),
            ),
        }
    }

    /// Names up to `max` of the distinct addresses, and counts the others.
    #[must_use]
    pub fn addresses(&self, max: usize) -> String {
        let all: BTreeSet<_> = self.targets.iter().map(|target| target.address.as_str()).collect();
        let named = printable(&all.iter().copied().take(max).collect::<Vec<_>>().join(", "));
        match all.len().saturating_sub(max) {
            0 => named,
            more => format!("{named} and {more} more"),
        }
    }

    /// The note, unless the title has it.
    #[must_use]
    pub fn remark(&self) -> String {
        self.address().map(|_| printable(&self.note)).unwrap_or_default()
    }

    /// The workspaces of a block that is in no section, if there are several.
    #[must_use]
    pub fn scope(&self, names: &[&str]) -> String {
        if names.len() > 1 { within_few(&self.plans(), names) } else { String::new() }
    }

    /// The targets by address.
    #[must_use]
    pub fn listed(&self, names: &[&str]) -> Vec<Listed<'_>> {
        let (plans, mut by_address) = (self.plans().len(), BTreeMap::<&str, Vec<&Target>>::new());
        for target in &self.targets {
            by_address.entry(&target.address).or_default().push(target);
        }
        let mut listed = Vec::new();
        for targets in by_address.into_values() {
            let own: Vec<_> = targets.iter().map(|target| target.plan).collect();
            let identity = |target: &&Target| match own.len() {
                1 => printable(&target.identity),
                _ => printable(&format!("{}: {}", name(names, target.plan), target.identity)),
            };
            let identified =
                targets.iter().filter(|target| own.len() <= MAX_NAMED && !target.identity.is_empty());
            listed.push(Listed {
                target: targets[0],
                scope: if own.len() < plans { within_few(&own, names) } else { String::new() },
                identities: identified.map(identity).collect(),
            });
        }
        listed
    }

    /// The diff, with the scope of each line that differs between the targets.
    #[must_use]
    pub fn rows(&self, names: &[&str]) -> Vec<Row> {
        let (scopes, mut rows) = (Scopes::of(self, names), Vec::new());
        let mut enclosing: Vec<&SharedLine> = Vec::new();
        let is_varying_context = |one: &SharedLine| !one.line.kind.is_change() && one.targets.is_some();
        let lines = self.lines.as_deref().unwrap_or_default();
        for run in lines.chunk_by(|a, b| is_varying_context(a) && is_varying_context(b)) {
            enclosing.truncate(enclosing.partition_point(|outer| outer.line.depth < run[0].line.depth));
            let inherited = enclosing.last().map(|outer| &outer.targets);
            let scope = |one: &SharedLine| match &one.targets {
                Some(targets) if inherited != Some(&one.targets) => scopes.describe(targets, one.is_rest),
                _ => String::new(),
            };
            let has_fold = run.iter().any(|one| one.line.kind == LineKind::Folded);
            if run.len() > if has_fold { 1 } else { MAX_CONTEXT_VARIANTS }
                && run.iter().any(|one| !scope(one).is_empty())
            {
                let text: Vec<_> =
                    run.iter().map(|one| format!("# {}\n{}", scope(one), one.line.text)).collect();
                let line = Line::new(LineKind::Folded, run[0].line.depth, text.join("\n"));
                let is_one_fold = has_fold && run.iter().all(|one| one.line.note == run[0].line.note);
                let note = if is_one_fold { run[0].line.note.clone() } else { "unchanged lines".to_owned() };
                rows.push(Line { note, ..line }.into());
                continue;
            }
            for one in run {
                let is_shared = one.targets.as_ref().map_or(self.targets.len(), Vec::len) > 1;
                let is_hidden = is_shared && one.line.kind.is_change() && has_placeholder(&one.line.text);
                let parts =
                    [scope(one), if is_hidden { "sensitive values are not compared" } else { "" }.to_owned()];
                let parts: Vec<_> = parts.into_iter().filter(|part| !part.is_empty()).collect();
                rows.push(Row { line: one.line.clone(), scope: printable(&parts.join("; ")) });
                enclosing.extend(one.line.kind.is_change().then_some(one));
            }
        }
        fold_computed(rows)
    }
}

/// Replaces the rows of computed values with one fold at the end, unless there is only one.
fn fold_computed(rows: Vec<Row>) -> Vec<Row> {
    let (mut computed, mut rows): (Vec<_>, Vec<_>) = rows.into_iter().partition(|row| row.line.is_computed);
    if computed.len() == 1 {
        rows.append(&mut computed);
    }
    if !computed.is_empty() {
        let text = |Row { line, scope }: &Row| format!("~ {}  {scope}", line.text).trim_end().to_owned();
        let line = Line::new(LineKind::Folded, 0, Vec::from_iter(computed.iter().map(text)).join("\n"));
        rows.push(Line { note: format!("{} values known after apply", computed.len()), ..line }.into());
    }
    rows
}

/// Describes subsets of a block's targets.
struct Scopes<'b> {
    targets: &'b [Target],
    names: &'b [&'b str],
    per_plan: BTreeMap<usize, usize>,
    per_address: BTreeMap<&'b str, usize>,
}

impl<'b> Scopes<'b> {
    fn of(block: &'b Block, names: &'b [&'b str]) -> Self {
        let mut scopes =
            Self { targets: &block.targets, names, per_plan: BTreeMap::new(), per_address: BTreeMap::new() };
        for target in &block.targets {
            *scopes.per_plan.entry(target.plan).or_default() += 1;
            *scopes.per_address.entry(&target.address).or_default() += 1;
        }
        scopes
    }

    fn describe(&self, indexes: &[usize], is_rest: bool) -> String {
        let targets: Vec<_> = indexes.iter().filter_map(|index| self.targets.get(*index)).collect();
        let plans: BTreeSet<_> = targets.iter().map(|target| target.plan).collect();
        if plans.iter().map(|plan| self.per_plan[plan]).sum::<usize>() == targets.len() {
            return match plans.len() {
                many if is_rest && many > MAX_NAMED => format!("in the other {many} workspaces"),
                _ => within(plans, self.names),
            };
        }
        if is_rest && targets.len() > MAX_NAMED {
            return format!("on the other {} resources", targets.len());
        }
        let mut by_address = BTreeMap::<&str, Vec<usize>>::new();
        targets.iter().for_each(|target| by_address.entry(&target.address).or_default().push(target.plan));
        let part = |(address, plans): (&str, Vec<usize>)| match self.per_address[address] == plans.len() {
            true => address.to_owned(),
            false => format!("{address} {}", within(plans, self.names)),
        };
        format!("on {}", by_address.into_iter().map(part).collect::<Vec<_>>().join("; "))
    }
}
