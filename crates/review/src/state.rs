//! Shows and compares Terraform states as plans are, without the values that they mark as sensitive.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use serde::Deserialize;
use serde_json::value::RawValue;

use crate::finder::Finder;
use crate::marked::Marked;
use crate::secrets::MIN_OWN_LEN;
use crate::state_marks::{mark_path, mark_suspects, without_types};
use crate::tree::{Node, plain};
use crate::{Json, Line, LineKind, Seen, ValueChange, compare, complete_marks, layout};

/// The paths under which changes of an instance's status and provider are listed.
pub const METADATA: [&str; 2] = ["(status)", "(provider)"];

/// A state cannot be read.
#[derive(Debug, thiserror::Error)]
#[error("the state is encrypted or invalid")]
pub struct Unreadable;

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
    provider: Option<String>,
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

impl Instance<'_> {
    fn object(&self) -> Object {
        let value =
            without_types(&self.attributes.or(self.attributes_flat).map(Json::of).unwrap_or_default());
        let mut marks = Json::Null;
        for path in self.sensitive_attributes.items() {
            mark_path(&value, &mut marks, path.items());
        }
        let metadata = [self.status.as_text().map(str::to_owned), self.provider.clone()];
        Object { kind: self.kind.clone(), value, marks, metadata }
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
        for Resource { module, mode, kind, name, provider, instances } in file.resources.unwrap_or_default() {
            let module =
                module.filter(|module| !module.is_empty()).map(|module| module + ".").unwrap_or_default();
            let mode = if mode == "data" { "data." } else { "" };
            for instance in instances.unwrap_or_default() {
                let mut address = format!("{module}{mode}{kind}.{name}");
                if let key @ (Json::Number(_) | Json::Text(_)) = &instance.index_key {
                    address += &format!("[{key}]");
                }
                if let Json::Text(key) = &instance.deposed {
                    address += &format!(" (deposed {key})");
                }
                let instance = Instance { kind: kind.clone(), provider: provider.clone(), ..instance };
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

    /// The instance with this address. `has_secret` finds the secrets that the state may not mark.
    #[must_use]
    pub fn resource(&self, address: &str, has_secret: &dyn Fn(&str) -> bool) -> Option<Attributes> {
        let deposed = format!("{address} (deposed ");
        let is_deposed = |(other, _): &(&String, _)| other.starts_with(&deposed);
        let instance =
            self.instances.get(address).or_else(|| Some(self.instances.iter().find(is_deposed)?.1))?;
        let (mut object, secrets) = (instance.object(), secrets(&[self]));
        mark_suspects(&object.value, &mut object.marks, "", &|text| {
            has_secret(text) || !secrets.matches(text).is_empty()
        });
        let [status, provider] = object.metadata.clone();
        // Compared with itself, each attribute is unchanged and redacted.
        let members = match tree(object.clone(), object, &secrets) {
            Node::Object(_, members) => members,
            _ => Vec::new(),
        };
        let set = members.into_iter().filter_map(|(name, node)| match node {
            Node::Same(value) if value != Json::Null => Some((name, value)),
            _ => None,
        });
        let values = Json::Object(set.collect());
        let lines =
            layout::edits(&compare::redacted(None, Some(&values))).into_iter().flat_map(|edit| edit.lines);
        let lines = lines.map(|line| Line { kind: LineKind::Unchanged, ..line }).collect();
        Some(Attributes { status, provider, values: plain(&values), lines })
    }

    /// What differs from an earlier state: each address with `added`, `removed` or `changed`, and the values.
    #[must_use]
    pub fn changes_since(&self, earlier: &Self) -> Vec<(String, &'static str, Vec<ValueChange>)> {
        let (secrets, before, after) = (secrets(&[earlier, self]), earlier.objects(), self.objects());
        let mut changes = Vec::new();
        for address in before.keys().chain(after.keys()).collect::<BTreeSet<_>>() {
            let sides = [before.get(address), after.get(address)];
            let action = match sides {
                [Some(old), Some(new)] if old.value == new.value && old.metadata == new.metadata => continue,
                [None, _] => "added",
                [_, None] => "removed",
                _ => "changed",
            };
            let [old, new] = sides.map(|side| {
                let mut object = side.cloned().unwrap_or_default();
                mark_suspects(&object.value, &mut object.marks, "", &|text| {
                    !secrets.matches(text).is_empty()
                });
                object
            });
            let values = [metadata_changes(&old, &new), tree(old, new, &secrets).values()].concat();
            if action != "changed" || !values.is_empty() {
                changes.push((address.clone(), action, values));
            }
        }
        changes
    }

    pub(crate) fn addresses(&self) -> impl Iterator<Item = &String> {
        self.instances.keys()
    }

    /// The sensitive values.
    pub(crate) fn marked(&self) -> BTreeSet<String> {
        let mut marked = Marked::default();
        for instance in self.instances.values().filter(|one| !one.sensitive_attributes.is_empty()) {
            let Object { value, marks, .. } = instance.object();
            marked.add(&value, &marks);
        }
        self.outputs
            .values()
            .for_each(|output| marked.add_named(output.member("value"), output.member("sensitive")));
        marked.whole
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

fn secrets(states: &[&State<'_>]) -> Finder {
    let texts = Vec::from_iter(states.iter().flat_map(|state| state.marked()));
    Finder::new(texts.iter().filter(|text| text.len() >= MIN_OWN_LEN))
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
fn tree(old: Object, new: Object, secrets: &Finder) -> Node {
    let sides = [
        ("before", old.value),
        ("before_sensitive", old.marks),
        ("after", new.value),
        ("after_sensitive", new.marks),
    ];
    let mut change = Json::Object(sides.map(|(name, side)| (name.to_owned(), side)).into());
    complete_marks(&mut change, &old.kind.max(new.kind));
    compare::change(&change, None, secrets)
}
