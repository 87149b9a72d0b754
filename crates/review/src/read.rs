//! A streaming reader for plan JSON. Each resource is summarized before the next is read.

use std::collections::BTreeSet;
use std::fmt;

use serde::de::{Error as _, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};
use serde_json::value::RawValue;

use crate::Counts;
use crate::change::{Action, Change, OutputAction, OutputChange};
use crate::check::Check;
use crate::invocation::{Deferred, RawInvocation};
use crate::notation::path_text;
use crate::relevance::{Reference, Relevance, drifted_attributes};
use crate::{Json, Review, complete_marks};

/// The mode of resources that OpenTofu lists in a plan, although they exist only during a run.
pub(crate) const EPHEMERAL: &str = "ephemeral";

/// With `VALUES`, the source of each change is retained instead of parsed. The caller must then [`describe`] the planned
/// changes, and gets only the relevant drift.
#[derive(Deserialize)]
pub(crate) struct Plan<const VALUES: bool> {
    terraform_version: String,
    #[serde(default)]
    errored: bool,
    #[serde(default, rename = "resource_changes")]
    changes: Changes<VALUES, false>,
    #[serde(default, rename = "resource_drift")]
    drift: Changes<VALUES, true>,
    #[serde(default, rename = "output_changes")]
    outputs: Outputs<VALUES>,
    relevant_attributes: Option<Vec<Reference>>,
    #[serde(default)]
    checks: Vec<Check>,
    #[serde(default, rename = "action_invocations")]
    invoked: Vec<RawInvocation>,
    #[serde(default, rename = "deferred_action_invocations")]
    deferred: Vec<Deferred>,
}

/// The `change` object of a resource or an output.
pub(crate) struct Source {
    /// Empty for an output.
    pub(crate) resource_type: String,
    pub(crate) change: Box<RawValue>,
}

/// The sources of a review's changes, drift and outputs, in its order.
#[derive(Default)]
pub(crate) struct Sources {
    pub(crate) changes: Vec<Source>,
    pub(crate) drift: Vec<Source>,
    pub(crate) outputs: Vec<Source>,
}

impl<const VALUES: bool> Plan<VALUES> {
    pub(crate) fn into_review(self) -> (Review, Sources) {
        let Self {
            terraform_version, errored, changes, mut drift, outputs, checks, invoked, deferred, ..
        } = self;
        // A refresh-only plan lists no resource, not even as unchanged.
        let references = match changes.listed {
            0 => Relevance::All,
            _ => Relevance::of(self.relevant_attributes.unwrap_or_default()),
        };
        drift.list.retain_mut(|(change, source)| {
            match source {
                Some(_) if !references.mentions(&change.address) => return false,
                Some(source) => describe(change, &source.parse(), true),
                None => {}
            }
            references.resolve(change)
        });
        let counts = changes.counts;
        let ((changes, change_sources), (drift, drift_sources)) = (changes.sorted(), drift.sorted());
        let review = Review {
            terraform_version,
            errored,
            counts,
            changes,
            drift,
            invocations: invoked
                .into_iter()
                .map(Into::into)
                .chain(deferred.into_iter().map(Into::into))
                .collect(),
            outputs: outputs.list,
            failed_checks: checks.into_iter().filter_map(Check::failed).collect(),
        };
        (review, Sources { changes: change_sources, drift: drift_sources, outputs: outputs.sources })
    }
}

/// A list of changes with counts by action.
#[derive(Default)]
struct Changes<const VALUES: bool, const DRIFT: bool> {
    list: Vec<(Change, Option<Source>)>,
    counts: Counts,
    /// The number of managed resources, including unchanged ones.
    listed: usize,
}

impl<const VALUES: bool, const DRIFT: bool> Changes<VALUES, DRIFT> {
    /// Sorts the most destructive changes first. Ties stay in plan order, which is by address. Relevant drift precedes
    /// other drift, so that its indexes are the same without that.
    fn sorted(mut self) -> (Vec<Change>, Vec<Source>) {
        self.list.sort_by_key(|(change, _)| (change.relevant_attributes.is_none(), change.action.clone()));
        let (changes, sources): (_, Vec<_>) = self.list.into_iter().unzip();
        (changes, sources.into_iter().flatten().collect())
    }
}

impl<'de, const VALUES: bool, const DRIFT: bool> Deserialize<'de> for Changes<VALUES, DRIFT> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(Self::default())
    }
}

impl<'de, const VALUES: bool, const DRIFT: bool> Visitor<'de> for Changes<VALUES, DRIFT> {
    type Value = Self;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a list of changes")
    }

    fn visit_unit<E>(self) -> Result<Self, E> {
        Ok(self)
    }

    fn visit_seq<A: SeqAccess<'de>>(mut self, mut list: A) -> Result<Self, A::Error> {
        while let Some(resource) = list.next_element::<Resource>()? {
            if resource.mode == EPHEMERAL {
                continue;
            }
            let head: ChangeHead = serde_json::from_str(resource.change.get()).map_err(A::Error::custom)?;
            let is_move = resource.previous_address.as_ref().is_some_and(|old| *old != resource.address);
            self.counts.count(&head.actions, head.importing.is_some(), is_move);
            self.listed += usize::from(resource.mode != "data");
            let Some((mut change, source)) = resource.change(head) else { continue };
            if !VALUES && change.action.has_both_sides() {
                describe(&mut change, &source.parse(), DRIFT);
            }
            self.list.push((change, VALUES.then_some(source)));
        }
        Ok(self)
    }
}

#[derive(Deserialize)]
struct Resource {
    #[serde(default)]
    address: String,
    #[serde(default)]
    mode: String,
    previous_address: Option<String>,
    deposed: Option<String>,
    action_reason: Option<String>,
    #[serde(default, rename = "type")]
    kind: String,
    change: Box<RawValue>,
}

/// A change without its values, which most resources of a plan do not need.
#[derive(Deserialize)]
struct ChangeHead {
    #[serde(default)]
    actions: Vec<String>,
    importing: Option<Importing>,
}

#[derive(Deserialize)]
struct Importing {
    id: Option<String>,
    /// An alternative to the ID, since Terraform 1.12.
    identity: Option<Json>,
}

impl Importing {
    fn named(self) -> Option<String> {
        self.id.or_else(|| self.identity.map(|identity| identity.to_string()))
    }
}

impl Resource {
    /// The change, without what [`describe`] adds.
    fn change(self, head: ChangeHead) -> Option<(Change, Source)> {
        let Self { address, previous_address, deposed, action_reason, kind, change: source, .. } = self;
        let previous_address = previous_address.filter(|previous| *previous != address);
        let change = Change {
            address,
            action: Action::of(&head.actions, previous_address.is_some(), head.importing.is_some())?,
            previous_address,
            deposed,
            import_id: head.importing.and_then(Importing::named),
            reason: action_reason.as_deref().map(reason),
            replaced_by: Vec::new(),
            attributes: Vec::new(),
            also_changed: Vec::new(),
            relevant_attributes: None,
        };
        Some((change, Source { resource_type: kind, change: source }))
    }
}

impl Source {
    /// Parses the change, and completes its marks.
    pub(crate) fn parse(&self) -> Json {
        let mut change = Json::of(&self.change);
        complete_marks(&mut change, &self.resource_type);
        change
    }
}

/// Adds the names of the attributes that change.
pub(crate) fn describe(change: &mut Change, json: &Json, is_drift: bool) {
    // A create or destroy has nothing to compare.
    if !change.action.has_both_sides() {
        return;
    }
    (change.attributes, change.relevant_attributes) = match attributes(json) {
        attributes if is_drift => drifted_attributes(json, attributes),
        attributes => (attributes, None),
    };
    change.replaced_by =
        json.member("replace_paths").items().iter().map(|path| path_text(path.items())).collect();
    let has_cause = change.reason.is_some() || !change.replaced_by.is_empty();
    let is_other = |name: &&String| {
        has_cause
            && !change.replaced_by.contains(name)
            && !json.member("after_unknown").member(name).is_true()
    };
    change.also_changed = change.attributes.iter().filter(is_other).cloned().collect();
}

/// The attributes whose value or sensitivity changes, or that are not known yet, in the order of the plan.
fn attributes(change: &Json) -> Vec<String> {
    let [before, after, unknown, was_sensitive, is_sensitive] =
        ["before", "after", "after_unknown", "before_sensitive", "after_sensitive"]
            .map(|key| change.member(key));
    let mut visited = BTreeSet::new();
    let names = [before, after, unknown].into_iter().filter_map(Json::as_object).flat_map(|all| all.keys());
    let differs = |name: &&String| {
        before.member(name) != after.member(name)
            || unknown.member(name).any_true()
            || marks_differ(before.member(name), was_sensitive.member(name), is_sensitive.member(name))
    };
    names.filter(|name| visited.insert(*name)).filter(differs).cloned().collect()
}

/// Whether a part of an unchanged value becomes or stops being sensitive.
fn marks_differ(value: &Json, old: &Json, new: &Json) -> bool {
    match value {
        Json::Null => false,
        _ if old.is_true() || new.is_true() => old != new,
        Json::Object(members) => {
            members.iter().any(|(key, member)| marks_differ(member, old.member(key), new.member(key)))
        }
        _ => {
            value.items().iter().enumerate().any(|(at, item)| marks_differ(item, old.item(at), new.item(at)))
        }
    }
}

/// Converts Terraform's `action_reason` to display text. Unknown reasons pass through, with spaces for underscores.
fn reason(name: &str) -> String {
    let words = match name {
        "replace_because_tainted" => "tainted",
        "replace_because_cannot_update" => "can't be updated in place",
        "replace_by_request" => "as requested",
        "replace_by_triggers" => "a resource in replace_triggered_by changes",
        "delete_because_no_resource_config" => "no longer in the configuration",
        "delete_because_no_module" => "its module is no longer in the configuration",
        "delete_because_wrong_repetition" => "count or for_each was added or removed",
        "delete_because_count_index" => "its index is out of range for count",
        "delete_because_each_key" => "its key is no longer in for_each",
        "delete_because_no_move_target" => "moved to an address that is not in the configuration",
        "read_because_config_unknown" => "depends on values that are not known yet",
        "read_because_dependency_pending" => "depends on resources that change",
        "read_because_check_nested" => "read for a check",
        other => return other.replace('_', " "),
    };
    words.to_owned()
}

/// The outputs that change, in the order of the plan.
#[derive(Default)]
struct Outputs<const VALUES: bool> {
    list: Vec<OutputChange>,
    sources: Vec<Source>,
}

impl<'de, const VALUES: bool> Deserialize<'de> for Outputs<VALUES> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(Self::default())
    }
}

impl<'de, const VALUES: bool> Visitor<'de> for Outputs<VALUES> {
    type Value = Self;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the changes of outputs by name")
    }

    fn visit_unit<E>(self) -> Result<Self, E> {
        Ok(self)
    }

    fn visit_map<A: MapAccess<'de>>(mut self, mut map: A) -> Result<Self, A::Error> {
        while let Some((name, change)) = map.next_entry::<String, Box<RawValue>>()? {
            let ChangeHead { actions, .. } = serde_json::from_str(change.get()).map_err(A::Error::custom)?;
            let action = match actions.first().map(String::as_str) {
                Some("create") if actions.len() == 1 => OutputAction::Create,
                Some("delete") if actions.len() == 1 => OutputAction::Destroy,
                None | Some("no-op") => continue,
                Some(_) => OutputAction::Update,
            };
            self.list.push(OutputChange { name, action });
            self.sources.extend(VALUES.then(|| Source { resource_type: String::new(), change }));
        }
        Ok(self)
    }
}
