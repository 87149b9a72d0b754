//! Merges a configuration into one that it includes.

use hcl_eval::{Map, Value};

/// Merges `child` over `parent`. `deep` corresponds to `merge_strategy = "deep"`.
pub(crate) fn configurations(mut parent: Map, child: Map, deep: bool) -> Map {
    parent.remove("locals");
    for (name, value) in child {
        let levels = match &*name {
            // Hooks and extra arguments replace those with the same label.
            "terraform" => 2,
            "dependencies" => usize::MAX,
            "dependency" | "feature" | "inputs" | "errors" | "exclude" | "engine" if deep => usize::MAX,
            "dependency" | "feature" | "inputs" | "generate" => 1,
            _ => 0,
        };
        let merged = values(parent.get(&name).unwrap_or(&Value::Null), &value, levels);
        parent.insert(name, merged);
    }
    parent
}

/// Merges collections up to `levels` deep. Below that, the child replaces the parent.
fn values(parent: &Value, child: &Value, levels: usize) -> Value {
    match (parent, child) {
        (_, Value::Null) => parent.clone(),
        _ if levels == 0 => child.clone(),
        (Value::Map(inherited, _), Value::Map(own, _)) => {
            let mut merged = Map::clone(inherited);
            for (key, value) in own.iter() {
                merged.insert(key.clone(), values(parent.setting(key), value, levels - 1));
            }
            Value::map(merged)
        }
        (Value::List(..), Value::List(..)) => Value::list(parent.children().chain(child.children()).cloned()),
        (
            Value::Unknown | Value::Error | Value::Open(..) | Value::OneOf(..),
            Value::Map(..) | Value::List(..),
        ) => Value::Unknown,
        _ => child.clone(),
    }
}
