//! The diff of a whole plan, in a form that can be cached, filtered and grouped.

use std::cell::LazyCell;
use std::collections::BTreeSet;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::io::Read;

use serde::{Deserialize, Serialize};

use crate::computed::Configured;
use crate::ignore::is_ignored;
use crate::layout::Edit;
use crate::placeholder::Placeholders;
use crate::read::{Plan, describe};
use crate::resource_diff::ResourceDiff;
use crate::secrets::Secrets;
use crate::seen::{SENSITIVE, has_placeholder};
use crate::{
    Action, Change, Error, FailedCheck, Filter, Line, LineKind, MaskedPlan, PlanSecrets, PlanSteps, Review,
    Step, StepKind, ValueChange, Warning,
};

/// Everything that a plan does.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct PlanDiff {
    pub(crate) entries: Vec<Entry>,
    /// The failed checks. The caller adds Terraform's warnings, which are only in its log.
    pub warnings: Vec<Warning>,
}

/// One step of a plan, with its diff.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct Entry {
    pub(crate) step: Step,
    /// The index in the review's list of this kind.
    pub(crate) place: usize,
    /// An import or a move that comes with the step's action.
    pub(crate) also: Vec<Action>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    previous_address: Option<String>,
    /// Whether this is drift from `null` to an empty value.
    is_only_normalized: bool,
    pub(crate) identity: String,
    /// `None` if the plan is too large.
    pub(crate) edits: Option<Vec<Edit>>,
    values: Vec<ValueChange>,
}

impl Entry {
    fn new(kind: StepKind, place: usize, action: Action, address: &str, note: String) -> Self {
        let edits = matches!(kind, StepKind::Invocation | StepKind::Check).then(Vec::new);
        let step = Step { kind, action, address: address.to_owned(), note };
        Self {
            step,
            place,
            also: Vec::new(),
            previous_address: None,
            is_only_normalized: false,
            identity: String::new(),
            edits,
            values: Vec::new(),
        }
    }

    fn of_change(kind: StepKind, place: usize, change: &Change) -> Self {
        let is_real = |name: &String| change.attributes.contains(name);
        Self {
            also: [(&change.import_id, Action::Import), (&change.previous_address, Action::Move)]
                .into_iter()
                .filter_map(|(origin, action)| origin.as_ref().map(|_| action))
                .collect(),
            previous_address: change.previous_address.clone(),
            is_only_normalized: change.action == Action::Update
                && change.relevant_attributes.as_ref().is_some_and(|names| !names.iter().any(is_real)),
            ..Self::new(kind, place, change.action.clone(), &change.address, change.note())
        }
    }

    /// Whether each edit may be shown with the same edit of other resources.
    pub(crate) fn is_divisible(&self) -> bool {
        matches!(self.step.kind, StepKind::Resource | StepKind::Drift)
            && self.step.action == Action::Update
            && self.also.is_empty()
            && self.edits.as_ref().is_some_and(|edits| !edits.is_empty())
    }
}

impl PlanDiff {
    /// A larger plan is not read into memory, and gets only its steps, without their diffs.
    pub const MAX_PLAN_BYTES: u64 = 64 << 20;
    /// The limit on the diffs of one plan.
    pub const MAX_DIFF_BYTES: usize = 4 << 20;

    /// Reads `terraform show -json`. Once the diffs take `max_bytes`, the less destructive changes get none.
    ///
    /// # Errors
    /// If the input is not a plan.
    pub fn read(json: &[u8], max_bytes: usize) -> Result<Self, Error> {
        let (mut review, sources) = serde_json::from_slice::<Plan<true>>(json)?.into_review();
        let secrets = PlanSecrets::scan(&mut serde_json::Deserializer::from_slice(json), &mut |_, _, _| {})?;
        secrets.hide(review.free_texts_mut());
        let (mut diffs, mut bytes) = (Vec::new(), 0);
        let mut placeholders = Placeholders::default();
        let mut add = |diff: &mut dyn FnMut(Secrets<'_>, &mut Placeholders) -> ResourceDiff| {
            if bytes <= max_bytes {
                let diff = secrets.with(|secrets| diff(secrets, &mut placeholders));
                bytes += diff.bytes();
                diffs.extend((bytes <= max_bytes).then_some(diff));
            }
        };
        let configured = LazyCell::new(|| Configured::read(json));
        for (change, source) in review.changes.iter_mut().zip(&sources.changes) {
            let mut json = source.parse();
            describe(change, &json, false);
            add(&mut |secrets, shown| {
                let is_unset = |attribute: &str| configured.omits(&change.address, attribute);
                ResourceDiff::of_resource(change, std::mem::take(&mut json), &is_unset, secrets, shown)
            });
        }
        for (at, change) in review.relevant_drift() {
            add(&mut |secrets, shown| {
                ResourceDiff::of_resource(change, sources.drift[at].parse(), &|_| false, secrets, shown)
            });
        }
        for (output, source) in review.outputs.iter().zip(&sources.outputs) {
            add(&mut |secrets, shown| ResourceDiff::of_output(&output.name, &source.parse(), secrets, shown));
        }
        let mut plan = Self::outline(&review, &mut placeholders);
        for (entry, ResourceDiff { identity, edits, values }) in plan.entries.iter_mut().zip(diffs) {
            (entry.identity, entry.edits, entry.values) = (identity, Some(edits), values);
        }
        Ok(plan)
    }

    /// Like [`Self::read`], for a plan that has a `masked` copy if it contains secrets.
    ///
    /// # Errors
    /// If the input is not a plan.
    pub fn read_masked(original: &[u8], masked: Option<&[u8]>, max_bytes: usize) -> Result<Self, Error> {
        let Some(masked) = masked else { return Self::read(original, max_bytes) };
        let mut json = Vec::new();
        MaskedPlan::new(original, masked).for_diff().read_to_end(&mut json).map_err(serde_json::Error::io)?;
        Self::read(&json, max_bytes)
    }

    /// Reads a plan of `size` bytes, which `open` streams from its start. One that is too large gets only an outline.
    ///
    /// # Errors
    /// If the input is not a plan, or cannot be read.
    pub fn of_stream<R: Read>(open: impl Fn() -> R, size: u64) -> Result<Self, Error> {
        if size <= Self::MAX_PLAN_BYTES {
            let mut json = Vec::with_capacity(usize::try_from(size).unwrap_or_default());
            open().read_to_end(&mut json).map_err(serde_json::Error::io)?;
            return Self::read(&json, Self::MAX_DIFF_BYTES);
        }
        let mut review = Review::read(open())?;
        if review.free_texts_mut().next().is_some() {
            PlanSecrets::read(open())?.hide(review.free_texts_mut());
        }
        Ok(Self::outline(&review, &mut Placeholders::default()))
    }

    /// The steps of a plan, without their diffs.
    fn outline(review: &Review, placeholders: &mut Placeholders) -> Self {
        let changes = review.changes.iter().enumerate();
        let mut entries: Vec<_> =
            changes.map(|(at, change)| Entry::of_change(StepKind::Resource, at, change)).collect();
        entries.extend(
            review.relevant_drift().map(|(at, change)| Entry::of_change(StepKind::Drift, at, change)),
        );
        entries.extend(review.outputs.iter().enumerate().map(|(at, output)| {
            Entry::new(
                StepKind::Output,
                at,
                output.action.action(),
                &format!("output.{}", output.name),
                String::new(),
            )
        }));
        entries.extend(review.invocations.iter().enumerate().map(|(at, invoked)| {
            let (action, when) =
                (Action::Other("invoke".to_owned()), invoked.when.clone().unwrap_or_default());
            Entry::new(StepKind::Invocation, at, action, &invoked.address, when)
        }));
        entries.extend(review.failed_checks.iter().enumerate().map(|(at, check)| {
            Entry::new(
                StepKind::Check,
                at,
                Action::Other("fail".to_owned()),
                &check.address,
                check.messages.join("; "),
            )
        }));
        let mut plan =
            Self { entries, warnings: review.failed_checks.iter().flat_map(FailedCheck::warnings).collect() };
        plan.replace_masks(placeholders);
        plan
    }

    /// Whether the plan has no steps.
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// Whether every step has its diff.
    #[must_use]
    pub fn is_complete(&self) -> bool {
        self.entries.iter().all(|entry| entry.edits.is_some())
    }

    /// Whether an apply destroys or forgets a resource.
    #[must_use]
    pub fn is_destructive(&self) -> bool {
        self.entries.iter().any(|entry| entry.step.is_destructive())
    }

    /// The steps by which whole plans are grouped.
    #[must_use]
    pub fn steps(&self) -> PlanSteps {
        let entries = self.entries.iter().filter(|entry| !entry.is_only_normalized);
        PlanSteps(entries.map(|entry| (entry.step.clone(), entry.values.clone())).collect())
    }

    /// Removes the steps that the filter does not match. Failed checks and warnings stay.
    pub fn retain(&mut self, filter: &Filter) {
        self.entries.retain(|entry| filter.matches(&entry.step, &entry.also));
    }

    /// Removes the steps that the `ignore` patterns of drift detection cover, and returns their addresses.
    pub fn remove_ignored(&mut self, patterns: &[String]) -> Vec<String> {
        let removed = self.entries.extract_if(.., |entry| is_ignored(patterns, &entry.step.address));
        BTreeSet::from_iter(removed.map(|entry| entry.step.address)).into_iter().collect()
    }

    /// Keeps at most `max` steps, the most destructive first, and no changes outside Terraform. Returns the number of omitted steps.
    pub fn truncate(&mut self, max: usize) -> usize {
        self.warnings.truncate(max);
        self.entries.retain(|entry| entry.step.kind != StepKind::Drift);
        let omitted = self.entries.len().saturating_sub(max);
        self.entries.truncate(max);
        omitted
    }

    /// Reduces the plan to what anyone may see: its steps with their addresses and attribute names. A hash stands for each edit,
    /// so that the plan is grouped as before.
    pub fn remove_values(&mut self) {
        self.warnings.retain(|warning| warning.summary == Warning::FAILED_CHECK);
        self.warnings.iter_mut().for_each(|warning| warning.detail.clear());
        for entry in &mut self.entries {
            let is_divisible = entry.is_divisible();
            let moved = entry.previous_address.take().map(|previous| format!("moved from {previous}"));
            let is_imported = entry.also.contains(&Action::Import) && entry.step.action != Action::Import;
            let notes = moved.into_iter().chain(is_imported.then(|| "with import".to_owned()));
            entry.step.note = Vec::from_iter(notes).join(", ");
            (entry.identity, entry.values) = Default::default();
            let edits = entry.edits.take().filter(|_| is_divisible).unwrap_or_default();
            entry.edits = Some(edits.into_iter().map(without_values).collect());
        }
    }

    /// The texts that contain addresses, for masking.
    pub fn addresses_mut(&mut self) -> impl Iterator<Item = &mut String> {
        let checks = self.warnings.iter_mut().flat_map(|warning| &mut warning.places);
        self.entries
            .iter_mut()
            .flat_map(|entry| [&mut entry.step.address, &mut entry.step.note])
            .chain(checks)
    }

    fn replace_masks(&mut self, placeholders: &mut Placeholders) {
        self.addresses_mut().for_each(|text| placeholders.replace(text));
        self.warnings.iter_mut().for_each(|warning| placeholders.replace(&mut warning.detail));
        self.entries
            .iter_mut()
            .filter_map(|entry| entry.previous_address.as_mut())
            .for_each(|text| placeholders.replace(text));
    }
}

/// The keys of a map are values too, so only the attribute's name remains.
fn without_values(Edit { mut path, shape, lines, .. }: Edit) -> Edit {
    path.truncate(path.find(['.', '[']).unwrap_or(path.len()));
    let (mut hasher, mut sensitive) = (DefaultHasher::new(), "");
    for line in lines.iter().filter(|line| line.kind.is_change()) {
        line.hash(&mut hasher);
        sensitive = if has_placeholder(&line.text) { SENSITIVE } else { sensitive };
    }
    Edit {
        path,
        shape,
        lines: vec![Line::new(LineKind::Changed, 0, format!("{:x}{sensitive}", hasher.finish()))],
        changes_secret: false,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn read(before: &str, after: &str, max_bytes: usize) -> PlanDiff {
        let change = json!({ "actions": ["update"], "before": { "url": before }, "after": { "url": after } });
        let plan = json!({ "terraform_version": "1.11.4", "resource_changes": [
            { "address": "a.kept", "change": { "actions": ["no-op"], "after": "x".repeat(2000) } },
            { "address": "a.new", "previous_address": "a.old", "change": { "actions": ["no-op"] } },
            { "address": "a.db", "change": change },
        ] });
        PlanDiff::read(plan.to_string().as_bytes(), max_bytes).unwrap()
    }

    #[test]
    fn masks_of_any_length_look_same() {
        let plan = read("****(1)@a", "****(2)@b", 1000);
        assert_eq!(plan, read("*********(1)@a", "******(1)@b", 1000));
        assert_ne!(plan, read("****(1)@a", "****(1)@b", 1000));
        assert!(plan.steps().0[0].1[0].has_sensitive_part());
    }

    #[test]
    fn only_changes_count_towards_limit() {
        let plan = read("a", "b", 1000);
        let phrases: Vec<_> = plan.steps().0.iter().map(|(step, _)| step.phrase(false)).collect();
        assert_eq!(phrases, ["updates a.db", "moves a.new"]);
        assert!(plan.is_complete() && !read("a", &"b".repeat(1000), 1000).is_complete());
    }
}
