//! The legacy `tfplan` import.
//!
//! Its `diff` uses the flatmap format, with string values: `tags.%` is a map's size, `ingress.#` a list's length, and
//! `ingress.0.from_port` an element's attribute. Current plans have no such diff, so it is derived from `before` and
//! `after`. Unchanged resources are omitted; changed ones include all their attributes.
//!
//! `config` and `state` are the legacy `tfconfig` and `tfstate`, with their `module` functions.

use std::collections::BTreeMap;

use super::build::{ByType, empty, index_key, module_path, named, null, str_of, text, with_modules};
use super::{config_v1, state_v1};
use crate::data::{Data, Key, show};

pub(super) fn derive(plan: &Data, schemas: Option<&Data>) -> Data {
    let mut modules: BTreeMap<Vec<String>, (ByType, ByType)> = BTreeMap::new();
    for change in plan.get("resource_changes").map(Data::items).unwrap_or_default() {
        if !str_of(change, "deposed").is_empty() || actions(change) == ["no-op"] {
            continue;
        }
        let path = match str_of(change, "module_address") {
            "" => Vec::new(),
            address => module_path(address),
        };
        let (resources, data) = modules.entry(path).or_default();
        let (kind, name) = (str_of(change, "type"), str_of(change, "name"));
        let is_data = str_of(change, "mode") == "data";
        let instance = instance(change, is_data, attribute_types(schemas, change));
        let by_type = if is_data { data } else { resources };
        by_type.add(kind, name, index_key(change), instance);
    }
    let modules: Vec<(Vec<String>, Data)> = modules
        .into_iter()
        .map(|(path, (resources, data))| {
            let namespace = Data::map([
                ("path", Data::list(path.iter().map(|name| name.as_str().into()))),
                ("data", data.data()),
                ("resources", resources.data()),
            ]);
            (path, namespace)
        })
        .collect();
    let root = match modules.first() {
        Some((path, namespace)) if path.is_empty() => namespace.clone(),
        _ => Data::map([("path", Data::list([])), ("data", empty()), ("resources", empty())]),
    };
    let members = vec![
        ("terraform_version", text(plan, "terraform_version")),
        ("variables", variables(plan)),
        ("config", config_v1::derive(plan)),
        ("state", state_v1::derive(plan)),
    ];
    with_modules(modules, members, root)
}

/// Returns the root module's variable values, with scalars converted to strings.
fn variables(plan: &Data) -> Data {
    let entries = named(plan.get("variables")).map(|(name, variable)| {
        let value = match null(variable, "value") {
            scalar @ (Data::Bool(_) | Data::Int(_) | Data::Float(_)) => show::show_data(&scalar).into(),
            other => other,
        };
        (name, value)
    });
    Data::map(entries.collect::<Vec<_>>())
}

fn actions(resource: &Data) -> Vec<&str> {
    let actions = resource.get("change").and_then(|change| change.get("actions"));
    actions.map(Data::items).unwrap_or_default().iter().filter_map(Data::as_str).collect()
}

fn instance(resource: &Data, is_data: bool, types: Types<'_>) -> Data {
    let nothing = empty();
    let change = resource.get("change").unwrap_or(&nothing);
    let actions = actions(resource);
    let has = |action: &str| actions.contains(&action);
    let before = change.get("before").unwrap_or(&Data::Null);
    let after = change.get("after").unwrap_or(&Data::Null);
    let unknown = change.get("after_unknown").unwrap_or(&Data::Null);
    let mut diff = BTreeMap::new();
    if !actions.is_empty() {
        object_diff("", before, after, unknown, types, &mut diff);
    }
    let mut members = vec![("diff", Data::map(diff))];
    // A resource that is destroyed without replacement has no applied value.
    if actions != ["delete"] {
        members.push(("applied", known(after, unknown)));
    }
    if !is_data {
        members.push(("destroy", Data::Bool(has("delete"))));
        members.push(("requires_new", Data::Bool(has("delete") && has("create"))));
    }
    Data::map(members)
}

/// Strips unknown attributes and elements, so that they read as `undefined`.
fn known(value: &Data, unknown: &Data) -> Data {
    match (value, unknown) {
        (Data::Map(map), Data::Map(_)) => Data::map(map.entries().iter().filter_map(|(key, value)| {
            let mark = key.as_str().and_then(|name| unknown.get(name)).unwrap_or(&Data::Null);
            (!is_unknown(mark)).then(|| (key.clone(), known(value, mark)))
        })),
        (Data::List(items), Data::List(marks)) => {
            Data::list(items.iter().enumerate().map(
                |(at, item)| match marks.get(at).unwrap_or(&Data::Null) {
                    mark if is_unknown(mark) => Data::Undefined,
                    mark => known(item, mark),
                },
            ))
        }
        (value, _) => value.clone(),
    }
}

fn is_unknown(mark: &Data) -> bool {
    matches!(mark, Data::Bool(true))
}

/// Whether any nested value is unknown.
fn has_unknown(mark: &Data) -> bool {
    match mark {
        Data::Bool(mark) => *mark,
        Data::List(items) => items.iter().any(has_unknown),
        Data::Map(map) => map.entries().iter().any(|(_, mark)| has_unknown(mark)),
        _ => false,
    }
}

/// A resource's provider schema, if available.
#[derive(Clone, Copy)]
struct Types<'s>(Option<&'s Data>);

#[derive(Clone, Copy, PartialEq, Eq)]
enum Shape {
    Scalar,
    List,
    Map,
    /// The schema is missing or the type is dynamic.
    Unknown,
}

fn attribute_types<'s>(schemas: Option<&'s Data>, resource: &Data) -> Types<'s> {
    let find = || {
        let provider = schemas?.get("provider_schemas")?.get(str_of(resource, "provider_name"))?;
        let kinds = match str_of(resource, "mode") {
            "data" => provider.get("data_source_schemas")?,
            _ => provider.get("resource_schemas")?,
        };
        kinds.get(str_of(resource, "type"))?.get("block")
    };
    Types(find())
}

impl Types<'_> {
    fn shape(self, name: &str) -> Shape {
        let Some(block) = self.0 else { return Shape::Unknown };
        if let Some(attribute) = block.get("attributes").and_then(|attributes| attributes.get(name)) {
            let kind = match attribute.get("type") {
                Some(Data::List(parts)) => parts.first().and_then(Data::as_str),
                Some(kind) => kind.as_str(),
                None => None,
            };
            return match kind {
                Some("list" | "set" | "tuple") => Shape::List,
                Some("map" | "object") => Shape::Map,
                Some("dynamic") | None => Shape::Unknown,
                Some(_) => Shape::Scalar,
            };
        }
        match block.get("block_types").and_then(|blocks| blocks.get(name)) {
            Some(_) => Shape::List,
            None => Shape::Unknown,
        }
    }
}

type Diff = BTreeMap<Key, Data>;

fn entry(diff: &mut Diff, key: String, old: &str, new: &str, computed: bool) {
    let data = Data::map([("computed", Data::Bool(computed)), ("new", new.into()), ("old", old.into())]);
    diff.insert(Key::from(key), data);
}

/// Adds diff entries for each attribute of an object.
fn object_diff(prefix: &str, before: &Data, after: &Data, unknown: &Data, types: Types<'_>, diff: &mut Diff) {
    let mut names: Vec<&str> =
        [before, after, unknown].iter().flat_map(|data| named(Some(data)).map(|(name, _)| name)).collect();
    names.sort_unstable();
    names.dedup();
    for name in names {
        let of = |data: &Data| data.get(name).cloned().unwrap_or(Data::Null);
        let (old, new, mark) = (of(before), of(after), of(unknown));
        let shape = if prefix.is_empty() { types.shape(name) } else { Shape::Unknown };
        value_diff(&format!("{prefix}{name}"), &old, &new, &mark, shape, diff);
    }
}

fn value_diff(key: &str, old: &Data, new: &Data, mark: &Data, shape: Shape, diff: &mut Diff) {
    let shape = match (old, new) {
        (Data::List(_), _) | (_, Data::List(_)) => Shape::List,
        (Data::Map(_), _) | (_, Data::Map(_)) => Shape::Map,
        _ => shape,
    };
    let count = |data: &Data| match data {
        Data::List(items) => items.len().to_string(),
        Data::Map(map) => map.len().to_string(),
        _ => String::new(),
    };
    if is_unknown(mark) {
        let old_count = count(old);
        if matches!(shape, Shape::Scalar | Shape::Unknown) {
            entry(diff, key.to_owned(), &scalar(old), "", true);
        }
        // Without a schema, an unknown value may have any type, so emit the scalar, list and map keys.
        if matches!(shape, Shape::List | Shape::Unknown) {
            entry(diff, format!("{key}.#"), &old_count, "", true);
        }
        if matches!(shape, Shape::Map | Shape::Unknown) {
            entry(diff, format!("{key}.%"), &old_count, "", true);
        }
        return;
    }
    match (old, new) {
        (Data::List(_), _) | (_, Data::List(_)) => {
            entry(diff, format!("{key}.#"), &count(old), &count(new), false);
            let (olds, news, marks) = (old.items(), new.items(), mark.items());
            for at in 0..olds.len().max(news.len()) {
                let of = |items: &[Data]| items.get(at).cloned().unwrap_or(Data::Null);
                value_diff(&format!("{key}.{at}"), &of(olds), &of(news), &of(marks), Shape::Scalar, diff);
            }
        }
        // A partially unknown object is reported only as computed.
        (Data::Map(_), _) | (_, Data::Map(_)) if has_unknown(mark) => {
            entry(diff, format!("{key}.%"), &count(old), "", true);
        }
        (Data::Map(_), _) | (_, Data::Map(_)) => {
            entry(diff, format!("{key}.%"), &count(old), &count(new), false);
            object_diff(&format!("{key}."), old, new, mark, Types(None), diff);
        }
        _ => entry(diff, key.to_owned(), &scalar(old), &scalar(new), false),
    }
}

/// Formats a scalar. Null and collections become the empty string.
fn scalar(data: &Data) -> String {
    match data {
        Data::Str(text) => text.to_text().into_owned(),
        Data::Bool(_) | Data::Int(_) | Data::Float(_) => show::show_data(data),
        _ => String::new(),
    }
}
