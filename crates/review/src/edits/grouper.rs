//! Collects the edits of plans, one plan at a time.

use std::collections::{BTreeMap, HashMap};

use super::merge::{self, Forms};
use super::{Block, Edits, Section, SharedWarning, Target};
use crate::plan_diff::Entry;
use crate::resource_diff::OVERHEAD;
use crate::seen::UNKNOWN;
use crate::{Action, Line, LineKind, PlanDiff, Step, StepKind, Warning};

/// The maximum number of blocks that a section's summary names.
const MAX_SUMMARY_BLOCKS: usize = 2;
/// A block that changes more paths names only their attributes.
const MAX_NAMED_PATHS: usize = 3;
const MAX_WARNING_PLACES: usize = 10;

/// Builds [`Edits`].
#[derive(Debug, Default)]
pub struct Grouper {
    targets: Vec<Target>,
    /// The edits of updates.
    divided: HashMap<(StepKind, Shape), Variants>,
    /// The other steps, by how often their plan already had the step, and by whether their diff is included.
    whole: HashMap<(Step, usize, bool), Whole>,
    warnings: Vec<SharedWarning>,
    warning_indexes: HashMap<(String, Option<Vec<String>>, String), usize>,
    bytes: usize,
}

/// The shape of an edit, and how often the resource already had it.
type Shape = (u64, usize);

#[derive(Debug, Default)]
struct Whole {
    targets: Vec<usize>,
    edits: HashMap<Shape, Variants>,
}

#[derive(Debug, Default)]
struct Variants {
    path: String,
    /// The edit's index in the first resource that had it, and that target.
    order: (usize, usize),
    forms: HashMap<Vec<Line>, Vec<usize>>,
    changes_secret: bool,
}

struct Part {
    path: String,
    order: (usize, usize),
    forms: Forms,
    changes_secret: bool,
}

impl Part {
    /// Such an edit follows from the others, which therefore come first.
    fn only_becomes_unknown(&self) -> bool {
        let is_unknown = |line: &Line| {
            line.kind == LineKind::Changed && line.note.is_empty() && line.text.ends_with(UNKNOWN)
        };
        self.forms.iter().all(|(lines, _)| lines.first().is_some_and(is_unknown))
    }
}

impl From<Variants> for Part {
    fn from(Variants { path, order, forms, changes_secret }: Variants) -> Self {
        Self { path, order, forms: forms.into_iter().collect(), changes_secret }
    }
}

impl Grouper {
    /// The estimated memory of what has been added.
    #[must_use]
    pub const fn bytes(&self) -> usize {
        self.bytes
    }

    /// Adds a plan under an index.
    pub fn add(&mut self, plan: usize, PlanDiff { entries, warnings }: PlanDiff) {
        // Masks can make two addresses look the same.
        let mut repeats = HashMap::new();
        // Failed checks are among the warnings too.
        for entry in entries.into_iter().filter(|entry| entry.step.kind != StepKind::Check) {
            let repeat = *repeats.entry(entry.step.clone()).and_modify(|count| *count += 1).or_insert(0);
            self.add_entry(plan, entry, repeat);
        }
        warnings.into_iter().for_each(|warning| self.warn(plan, warning));
    }

    fn warn(&mut self, plan: usize, Warning { summary, detail, places }: Warning) {
        // Without a detail, a check's address is all that tells it from others.
        let address = detail.is_empty().then(|| places.clone());
        // Terraform wraps the same words in different places.
        let key = (summary, address, Vec::from_iter(detail.split_whitespace()).join(" "));
        let index = *self.warning_indexes.entry(key).or_insert_with_key(|(summary, ..)| {
            self.bytes += 2 * (OVERHEAD + summary.len() + detail.len());
            let warning = Warning { summary: summary.clone(), detail, places: Vec::new() };
            self.warnings.push(SharedWarning { warning, plans: Vec::new() });
            self.warnings.len() - 1
        });
        let SharedWarning { warning, plans } = &mut self.warnings[index];
        plans.extend((plans.last() != Some(&plan)).then_some(plan));
        for place in places {
            match warning.places.len() {
                _ if warning.places.contains(&place) => {}
                ..MAX_WARNING_PLACES => warning.places.push(place),
                MAX_WARNING_PLACES => warning.places.push("and others".to_owned()),
                _ => {}
            }
        }
    }

    fn add_entry(&mut self, plan: usize, entry: Entry, repeat: usize) {
        let (is_divisible, target) = (entry.is_divisible(), self.targets.len());
        let Entry { step, place, identity, edits, .. } = entry;
        self.bytes += OVERHEAD + step.address.len() + identity.len();
        self.targets.push(Target { plan, address: step.address.clone(), place, identity });
        let kind = step.kind;
        let mut whole =
            (!is_divisible).then(|| self.whole.entry((step, repeat, edits.is_some())).or_default());
        whole.iter_mut().for_each(|whole| whole.targets.push(target));
        let mut repeats = HashMap::new();
        for (index, edit) in edits.into_iter().flatten().enumerate() {
            let shape = (edit.shape, *repeats.entry(edit.shape).and_modify(|count| *count += 1).or_insert(0));
            let new = || Variants { path: edit.path, order: (index, target), ..Variants::default() };
            let variants = match &mut whole {
                Some(whole) => whole.edits.entry(shape).or_insert_with(new),
                None => self.divided.entry((kind, shape)).or_insert_with(new),
            };
            variants.changes_secret |= edit.changes_secret;
            let targets = variants.forms.entry(edit.lines).or_insert_with_key(|lines| {
                self.bytes += lines.iter().map(|line| OVERHEAD + line.text.len()).sum::<usize>();
                Vec::new()
            });
            targets.push(target);
            self.bytes += size_of::<usize>();
        }
    }

    /// Merges and sorts the edits.
    #[must_use]
    pub fn finish(self) -> Edits {
        let Self { targets, divided, whole, mut warnings, .. } = self;
        let mut updates = HashMap::<(StepKind, Vec<usize>), Vec<Part>>::new();
        for ((kind, _), variants) in divided {
            let Part { path, order, forms, changes_secret } = variants.into();
            for forms in merge::by_related_addresses(forms, |target| &targets[target].address) {
                let mut own: Vec<_> = forms.iter().flat_map(|(_, targets)| targets).copied().collect();
                own.sort_unstable();
                updates.entry((kind, own)).or_default().push(Part {
                    path: path.clone(),
                    order,
                    forms,
                    changes_secret,
                });
            }
        }
        let block = |kind, action, note: Option<String>, own: Vec<usize>, parts: Option<Vec<Part>>| {
            let is_included = parts.is_some();
            let mut parts = parts.unwrap_or_default();
            // The edits of an update come from different resources, whose indexes cannot be compared.
            parts.sort_by_cached_key(|part| {
                (part.only_becomes_unknown(), note.is_none().then(|| part.path.clone()), part.order)
            });
            let is_consequence = note.is_none() && parts.iter().all(Part::only_becomes_unknown);
            let block = Block {
                kind,
                action,
                note: note.unwrap_or_else(|| paths(&parts)),
                targets: own.iter().map(|target| targets[*target].clone()).collect(),
                lines: is_included.then(|| {
                    parts
                        .iter()
                        .flat_map(|part| merge::lines(&part.forms, &own, part.changes_secret))
                        .collect()
                }),
            };
            let repetition = if block.address().is_some() { 0 } else { own.len() };
            (
                (
                    kind,
                    block.action.clone(),
                    is_consequence,
                    repetition,
                    own,
                    parts.first().map(|part| part.order),
                ),
                block,
            )
        };
        let mut blocks: Vec<_> = updates
            .into_iter()
            .map(|((kind, own), parts)| block(kind, Action::Update, None, own, Some(parts)))
            .collect();
        blocks.extend(whole.into_iter().map(|((step, _, is_included), Whole { targets, edits })| {
            let parts = is_included.then(|| edits.into_values().map(Part::from).collect());
            block(step.kind, step.action, Some(step.note), targets, parts)
        }));
        blocks.sort_by(|(a, _), (b, _)| a.cmp(b));
        let (drift, planned) =
            blocks.into_iter().map(|(_, block)| block).partition(|block| block.kind == StepKind::Drift);
        warnings.iter_mut().for_each(|warning| warning.plans.sort_unstable());
        warnings.sort_by_key(|one| one.warning.summary != Warning::FAILED_CHECK);
        Edits { warnings, sections: sections(planned), drift }
    }
}

fn paths(parts: &[Part]) -> String {
    let distinct = |name: fn(&str) -> &str| {
        let mut seen = std::collections::HashSet::new();
        parts.iter().map(|part| name(&part.path)).filter(|name| seen.insert(*name)).collect::<Vec<_>>()
    };
    match distinct(|path| path) {
        paths if paths.len() <= MAX_NAMED_PATHS => paths.join(", "),
        _ => distinct(|path| path.split(['.', '[']).next().unwrap_or(path)).join(", "),
    }
}

fn sections(blocks: Vec<Block>) -> Vec<Section> {
    let mut by_plans = BTreeMap::<Vec<usize>, Vec<Block>>::new();
    for block in blocks {
        by_plans.entry(block.plans()).or_default().push(block);
    }
    let mut largest = HashMap::<usize, usize>::new();
    for plans in by_plans.keys() {
        for plan in plans {
            let size = largest.entry(*plan).or_default();
            *size = plans.len().max(*size);
        }
    }
    let section = |(plans, blocks): (Vec<usize>, Vec<Block>)| {
        let also = if plans.iter().all(|plan| largest[plan] > plans.len()) { "also " } else { "" };
        let named: Vec<_> =
            blocks.iter().take(MAX_SUMMARY_BLOCKS).map(|block| block.phrase(plans.len() > 1)).collect();
        let rest = match blocks.len() - named.len() {
            0 => String::new(),
            more => format!(", and {more} more"),
        };
        let summary = format!("{} {also}{}{rest}", text::count(plans.len(), "workspace"), named.join(", "));
        Section { summary, destructive: blocks.iter().any(Block::is_destructive), plans, blocks }
    };
    let mut sections: Vec<_> = by_plans.into_iter().map(section).collect();
    sections.sort_by_key(|section| (!section.destructive, section.plans.len()));
    sections
}
