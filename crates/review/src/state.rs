//! Shows and compares Terraform states as plans are, without the values that they mark as sensitive.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use mask::Mask;
use serde::Deserialize;
use serde_json::value::RawValue;

use crate::credential::Name;
use crate::marked::{Marked, name_of_resource};
use crate::placeholder::Placeholders;
use crate::plan_marks::Paths;
use crate::secrets::{Numbers, Secrets};
use crate::state_marks::{has_unmarked_secret, mark_names, mark_path, stores_schema_marks, without_types};
use crate::tree::Node;
use crate::{Json, Line, LineKind, PlanMarks, Seen, ValueChange, compare, complete_marks, layout};

/// The paths under which changes of an instance's status and provider are listed.
pub const METADATA: [&str; 2] = ["(status)", "(provider)"];

/// A state cannot be read.
#[derive(Debug, thiserror::Error)]
#[error("the state is encrypted or invalid")]
pub struct Unreadable;

/// Why a resource's attributes are not shown.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum NotShown {
    /// The state has no such instance.
    #[error("it is not in the current state")]
    Absent,
    /// Several instances have this address once their keys are masked.
    #[error("its key is a secret, and other instances look the same")]
    Ambiguous,
    /// Neither the state nor a plan has its marks.
    #[error(
        "the state does not say which of them are sensitive; they appear after the workspace's next plan"
    )]
    Unmarked,
}

/// The resource instances and outputs of a state. Attributes are parsed when they are needed.
#[derive(Debug, Default)]
pub struct State<'s> {
    instances: BTreeMap<String, Instance<'s>>,
    outputs: BTreeMap<String, Json>,
}

/// One resource instance, with placeholders for its secrets.
#[derive(Debug)]
pub struct Attributes {
    /// Such as `tainted`.
    pub status: Option<String>,
    /// The provider's address.
    pub provider: Option<String>,
    /// The attributes that are set.
    pub values: serde_json::Value,
    /// The same, laid out as in a plan.
    pub lines: Vec<Line>,
}

#[derive(Deserialize)]
struct File<'s> {
    /// Absent from encrypted states, so that they fail to parse.
    #[serde(rename = "version")]
    _version: u64,
    terraform_version: Option<String>,
    outputs: Option<BTreeMap<String, Json>>,
    #[serde(borrow)]
    resources: Option<Vec<Resource<'s>>>,
}

#[derive(Deserialize)]
struct Resource<'s> {
    module: Option<String>,
    mode: String,
    #[serde(rename = "type")]
    kind: String,
    name: String,
    provider: Option<String>,
    #[serde(borrow)]
    instances: Option<Vec<Instance<'s>>>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Instance<'s> {
    #[serde(skip)]
    kind: String,
    #[serde(skip)]
    name: String,
    #[serde(skip)]
    provider: Option<String>,
    /// Whether its engine also stores the marks that come from a provider's schema.
    #[serde(skip)]
    has_schema_marks: bool,
    #[serde(skip)]
    is_data_source: bool,
    /// The marks that a plan has added.
    #[serde(skip)]
    planned_marks: Option<Paths>,
    index_key: Json,
    deposed: Json,
    status: Json,
    #[serde(borrow)]
    attributes: Option<&'s RawValue>,
    #[serde(borrow)]
    attributes_flat: Option<&'s RawValue>,
    sensitive_attributes: Json,
}

/// An instance's attributes, with a parallel tree in which `true` marks sensitive values.
#[derive(Clone, Default)]
struct Object {
    kind: String,
    value: Json,
    marks: Json,
    /// See [`METADATA`].
    metadata: [Option<String>; 2],
}

impl Object {
    /// Marks each attribute, so that only its name is shown.
    fn mark_all(&mut self) {
        let names = self.value.as_object().into_iter().flat_map(BTreeMap::keys);
        self.marks = Json::Object(names.map(|name| (name.clone(), Json::Bool(true))).collect());
    }
}

impl Instance<'_> {
    fn object(&self) -> Object {
        let value =
            without_types(&self.attributes.or(self.attributes_flat).map(Json::of).unwrap_or_default());
        let mut marks = Json::Null;
        for path in self.sensitive_attributes.items() {
            mark_path(&value, &mut marks, path.items());
        }
        for path in self.planned_marks.iter().flatten() {
            mark_names(&value, &mut marks, path);
        }
        let metadata = [self.status.as_text().map(str::to_owned), self.provider.clone()];
        Object { kind: self.kind.clone(), value, marks, metadata }
    }

    fn lacks_marks(&self) -> bool {
        // A newer engine that only copies a state, as `state push` does, writes its own version but adds no marks.
        let looks_unmarked = || {
            self.sensitive_attributes.is_empty()
                && has_unmarked_secret(Name::of(&self.kind), &self.object().value)
        };
        // The schemas of the built-in provider declare nothing sensitive.
        let is_built_in =
            self.provider.as_ref().is_some_and(|name| name.contains("terraform.io/builtin/terraform"));
        self.planned_marks.is_none() && !is_built_in && (!self.has_schema_marks || looks_unmarked())
    }
}

impl<'s> State<'s> {
    /// Parses a state file.
    ///
    /// # Errors
    /// If it is encrypted, or no state.
    pub fn parse(bytes: &'s [u8]) -> Result<Self, Unreadable> {
        let file: File<'s> = serde_json::from_slice(bytes).map_err(|_| Unreadable)?;
        let mut state = Self { instances: BTreeMap::new(), outputs: file.outputs.unwrap_or_default() };
        let version = file.terraform_version.unwrap_or_default();
        for Resource { module, mode, kind, name, provider, instances } in file.resources.unwrap_or_default() {
            let module =
                module.filter(|module| !module.is_empty()).map(|module| module + ".").unwrap_or_default();
            let is_data_source = mode == "data";
            let has_schema_marks =
                stores_schema_marks(&version, provider.as_deref().unwrap_or_default(), is_data_source);
            let mode = if is_data_source { "data." } else { "" };
            for instance in instances.unwrap_or_default() {
                let mut address = format!("{module}{mode}{kind}.{name}");
                if let key @ (Json::Number(_) | Json::Text(_)) = &instance.index_key {
                    address += &format!("[{}]", hcl_reader::literal_of(&key.to_plain()));
                }
                if let Json::Text(key) = &instance.deposed {
                    address += &format!(" (deposed {key})");
                }
                let (kind, name, provider) = (kind.clone(), name.clone(), provider.clone());
                let instance =
                    Instance { kind, name, provider, has_schema_marks, is_data_source, ..instance };
                state.instances.insert(address, instance);
            }
        }
        Ok(state)
    }

    /// A hash of each instance, by address. Hashes can be compared only within one process.
    #[must_use]
    pub fn hashes(&self) -> BTreeMap<String, u64> {
        let hash = |(address, instance): (&String, &Instance<'_>)| {
            let (value, mut hasher) =
                (instance.attributes.or(instance.attributes_flat), DefaultHasher::new());
            (value.map(Json::of), &instance.status, &instance.provider).hash(&mut hasher);
            (address.clone(), hasher.finish())
        };
        self.instances.iter().map(hash).collect()
    }

    /// Whether an instance may have sensitive attributes that are not marked. Its values are hidden until it gets
    /// [a plan's marks](Self::add_marks).
    #[must_use]
    pub fn lacks_marks(&self) -> bool {
        self.instances.values().any(Instance::lacks_marks)
    }

    /// Whether a managed resource lacks marks. Any other resource may then hold a copy of its credentials.
    fn has_unknown_credentials(&self) -> bool {
        self.instances.values().any(|instance| !instance.is_data_source && instance.lacks_marks())
    }

    /// Gives a plan's marks to the instances that may lack some.
    pub fn add_marks(&mut self, plan: &PlanMarks) {
        for (address, instance) in &mut self.instances {
            if !instance.has_schema_marks || instance.sensitive_attributes.is_empty() {
                let current = address.rsplit_once(" (deposed ").filter(|_| instance.deposed != Json::Null);
                instance.planned_marks = plan.of(current.map_or(address, |(current, _)| current)).cloned();
            }
        }
    }

    /// Shows the values of the instances that still lack marks.
    pub fn show_unmarked(&mut self) {
        for instance in self.instances.values_mut() {
            instance.planned_marks.get_or_insert_default();
        }
    }

    fn with_masked_address(
        &self,
        address: &str,
        secrets: &BTreeSet<String>,
    ) -> Result<&Instance<'s>, NotShown> {
        let mask = address.contains('*').then(|| Mask::of(secrets)).flatten().ok_or(NotShown::Absent)?;
        let mut found =
            self.instances.iter().filter(|(own, _)| mask.masked_address((*own).clone()) == address);
        let (_, instance) = found.next().ok_or(NotShown::Absent)?;
        if found.next().is_none() { Ok(instance) } else { Err(NotShown::Ambiguous) }
    }

    /// The instance with this address, which may be masked. `secrets` are those of its workspace.
    ///
    /// # Errors
    /// If there is none, or it [lacks marks](Self::lacks_marks).
    pub fn resource(&self, address: &str, secrets: &BTreeSet<String>) -> Result<Attributes, NotShown> {
        let deposed = format!("{address} (deposed ");
        let is_deposed = |(other, _): &(&String, _)| other.starts_with(&deposed);
        let instance =
            self.instances.get(address).or_else(|| Some(self.instances.iter().find(is_deposed)?.1));
        let instance = instance.map_or_else(|| self.with_masked_address(address, secrets), Ok)?;
        if instance.lacks_marks() || self.has_unknown_credentials() {
            return Err(NotShown::Unmarked);
        }
        let object = instance.object();
        let mask = Mask::of(secrets.iter().chain(&self.credentials()));
        let [status, provider] = object.metadata.clone();
        // Compared with itself, each attribute is unchanged and redacted.
        let members = match tree(object.clone(), object, mask.as_ref()) {
            Node::Object(_, members) => members,
            _ => Vec::new(),
        };
        let set = members.into_iter().filter_map(|(name, node)| match node {
            Node::Same(value) if value != Json::Null => Some((name, value)),
            _ => None,
        });
        let values = Json::Object(set.collect());
        let mut placeholders = Placeholders::unnumbered();
        let lines = layout::edits(&compare::redacted(None, Some(&values)), &mut placeholders)
            .into_iter()
            .flat_map(|edit| edit.lines);
        let lines = lines.map(|line| Line { kind: LineKind::Unchanged, ..line }).collect();
        let mut values = values.to_plain();
        placeholders.value(&mut values);
        Ok(Attributes { status, provider, values, lines })
    }

    /// What differs from an earlier state: each address with `added`, `removed` or `changed`, and the values. `secrets` are those
    /// of both versions.
    #[must_use]
    pub fn changes_since(
        &self,
        earlier: &Self,
        secrets: &BTreeSet<String>,
    ) -> Vec<(String, &'static str, Vec<ValueChange>)> {
        let mask = Mask::of(secrets.iter().chain(&earlier.credentials()).chain(&self.credentials()));
        let known = Mask::of(secrets);
        let (before, after) = (earlier.objects(), self.objects());
        let hides_all = earlier.has_unknown_credentials() || self.has_unknown_credentials();
        let mut changes = Vec::new();
        for address in before.keys().chain(after.keys()).collect::<BTreeSet<_>>() {
            let sides = [before.get(address), after.get(address)];
            let action = match sides {
                [Some(old), Some(new)] if old.value == new.value && old.metadata == new.metadata => continue,
                [None, _] => "added",
                [_, None] => "removed",
                _ => "changed",
            };
            let [mut old, mut new] = sides.map(|side| side.cloned().unwrap_or_default());
            let lacks_marks = |state: &Self| state.instances.get(address).is_some_and(Instance::lacks_marks);
            if hides_all || lacks_marks(earlier) || lacks_marks(self) {
                old.mark_all();
                new.mark_all();
            }
            let values = [
                metadata_changes(&old, &new),
                tree(old, new, mask.as_ref()).values(&mut Placeholders::default()),
            ]
            .concat();
            if action != "changed" || !values.is_empty() {
                let address =
                    known.iter().fold(address.clone(), |address, mask| mask.masked_address(address));
                changes.push((address, action, values));
            }
        }
        changes
    }

    pub(crate) fn addresses(&self) -> impl Iterator<Item = &String> {
        self.instances.keys()
    }

    /// The credentials among the marked values.
    pub(crate) fn credentials(&self) -> BTreeSet<String> {
        let mut marked = Marked::default();
        let has_marks = |one: &&Instance<'_>| {
            !one.sensitive_attributes.is_empty()
                || one.planned_marks.as_ref().is_some_and(|paths| !paths.is_empty())
        };
        for instance in self.instances.values().filter(has_marks) {
            let Object { value, marks, .. } = instance.object();
            marked.add(name_of_resource(&instance.kind, &instance.name, &instance.index_key), &value, &marks);
        }
        for (name, output) in &self.outputs {
            marked.add(Name::of(name), output.member("value"), output.member("sensitive"));
        }
        marked.credentials
    }

    fn objects(&self) -> BTreeMap<String, Object> {
        let outputs = self.outputs.iter().map(|(name, output)| {
            let only = |member| Json::Object([("value".to_owned(), output.member(member).clone())].into());
            (
                format!("output.{name}"),
                Object { value: only("value"), marks: only("sensitive"), ..Object::default() },
            )
        });
        self.instances.iter().map(|(address, one)| (address.clone(), one.object())).chain(outputs).collect()
    }
}

fn metadata_changes(old: &Object, new: &Object) -> Vec<ValueChange> {
    let seen = |text: &Option<String>| text.clone().map_or(Seen::Unset, |text| Seen::Known(text.into()));
    // The provider of an added or removed instance is not a change.
    let compared = if old.kind == new.kind { &METADATA[..] } else { &METADATA[..1] };
    let pairs =
        compared.iter().zip(old.metadata.iter().zip(&new.metadata)).filter(|(_, (old, new))| old != new);
    pairs
        .map(|(path, (old, new))| ValueChange {
            path: (*path).to_owned(),
            before: seen(old),
            after: seen(new),
            forces_replacement: false,
            only_sensitivity: false,
        })
        .collect()
}

/// Compares both sides as a change in a plan.
fn tree(old: Object, new: Object, mask: Option<&Mask>) -> Node {
    let sides = [
        ("before", old.value),
        ("before_sensitive", old.marks),
        ("after", new.value),
        ("after_sensitive", new.marks),
    ];
    let mut change = Json::Object(sides.map(|(name, side)| (name.to_owned(), side)).into());
    complete_marks(&mut change, &old.kind.max(new.kind));
    compare::change(&change, None, Secrets::new(mask, &Numbers::default()))
}
