//! Masks plans and runs before they are written to mock files.
//!
//! Values marked sensitive are always masked. Unmarked copies are masked if they are too long to be ordinary words.
//! Names, numbers, addresses and other structural fields are preserved, because policies depend on them. They form an
//! allowlist, so fields added by future Terraform versions are masked by default.

mod format;
mod hidden;
#[cfg(test)]
mod tests;

use std::collections::HashSet;

use self::hidden::Placeholders;
use crate::data::Data;
use crate::redact::Secrets;
use crate::terraform::build::{named, str_of};
use crate::terraform::config_v1::is_expression;
use crate::terraform::secrets::{is_sensitive, marked_values, sensitive_names, sensitive_variables};
use crate::terraform::strip_index;

/// Shorter strings are masked only where the plan marks them.
const MIN_SECRET_LENGTH: usize = 8;

/// Masks a plan and its run metadata.
pub(super) struct Masking {
    secrets: Secrets,
    /// The address and name of each resource or action attribute that is sensitive in any instance.
    attributes: HashSet<(String, String)>,
    hidden: Placeholders,
    /// The number of unmarked strings masked.
    pub(super) elsewhere: usize,
}

impl Masking {
    /// Collects the plan's secrets and sensitive attributes.
    pub(super) fn of(plan: &Data) -> Masking {
        let texts = super::secrets(plan).into_iter().filter(|text| text.chars().count() >= MIN_SECRET_LENGTH);
        Masking {
            secrets: Secrets::new(texts),
            attributes: attributes(plan),
            hidden: Placeholders::default(),
            elsewhere: 0,
        }
    }

    /// Returns the plan with sensitive values masked.
    pub(super) fn plan(&mut self, plan: &Data) -> Data {
        // A variable's sensitivity comes from its declaration.
        let sensitive: HashSet<&str> = sensitive_variables(plan).collect();
        members(plan, |name, value| match name {
            "variables" => members(value, |name, variable| {
                let mark = Data::Bool(sensitive.contains(name));
                members(variable, |_, value| self.values(value, Some(&mark)))
            }),
            "configuration" => members(value, |name, value| match name {
                "root_module" => self.module(value, ""),
                _ => self.member(plan, name, value),
            }),
            _ => self.member(plan, name, value),
        })
    }

    /// Masks the plan's secrets in the run's free-text fields, preserving identifiers.
    pub(super) fn run(&mut self, run: &Data) -> Data {
        members(run, |name, value| match name {
            "message" => self.text(value),
            "workspace" => members(value, |name, value| match name {
                "description" => self.text(value),
                _ => value.clone(),
            }),
            _ => value.clone(),
        })
    }

    /// Masks a module's configuration.
    fn module(&mut self, module: &Data, address: &str) -> Data {
        let within =
            |inner: &str| if address.is_empty() { inner.to_owned() } else { format!("{address}.{inner}") };
        members(module, |name, value| match name {
            "resources" | "actions" => Data::list(value.items().iter().map(|resource| {
                let address = within(str_of(resource, "address"));
                members(resource, |name, value| match name {
                    "expressions" => members(value, |name, expression| {
                        let hide = self.attributes.contains(&(address.clone(), name.to_owned()));
                        self.expression(expression, hide)
                    }),
                    _ => self.member(resource, name, value),
                })
            })),
            "outputs" => members(value, |_, output| {
                members(output, |name, value| match name {
                    "expression" => self.expression(value, is_sensitive(output)),
                    _ => self.member(output, name, value),
                })
            }),
            "module_calls" => members(value, |name, call| {
                let inner = call.get("module");
                let sensitive: HashSet<&str> =
                    inner.into_iter().flat_map(|inner| sensitive_names(inner, "variables")).collect();
                members(call, |member, value| match member {
                    "expressions" => {
                        members(value, |name, given| self.expression(given, sensitive.contains(name)))
                    }
                    "module" => self.module(value, &within(&format!("module.{name}"))),
                    _ => self.member(call, member, value),
                })
            }),
            _ => self.member(module, name, value),
        })
    }

    /// Masks one field of an object in the plan.
    fn member(&mut self, parent: &Data, name: &str, value: &Data) -> Data {
        match name {
            "before" => self.values(value, parent.get("before_sensitive")),
            "after" => self.values(value, parent.get("after_sensitive")),
            // Unknown markers repeat the value's keys.
            "after_unknown" => self.marked(value, parent.get("after_sensitive"), Placeholders::keys),
            "config_unknown" => self.marked(value, parent.get("config_sensitive"), Placeholders::keys),
            // An output's type also repeats its keys.
            "type" if is_sensitive(parent) => self.hidden.keys(value),
            // The state also has a `values` field, but no address.
            "values" if parent.get("address").is_some() => self.values(value, parent.get("sensitive_values")),
            "config_values" => self.values(value, parent.get("config_sensitive")),
            "value" | "default" => self.values(value, parent.get("sensitive")),
            "expressions" => self.block(value, false),
            "expression" | "count_expression" | "for_each_expression" => self.expression(value, false),
            // These maps have user-defined keys.
            "variables" | "outputs" | "output_changes" | "module_calls" | "provider_config" => {
                members(value, |_, one| self.format(one))
            }
            // These maps have provider-defined keys.
            "before_identity" | "after_identity" | "importing" => self.values(value, None),
            _ if format::is_structural(name) => self.structural(value),
            _ => self.format(value),
        }
    }

    fn format(&mut self, data: &Data) -> Data {
        match data {
            Data::List(items) => Data::list(items.iter().map(|item| self.format(item))),
            Data::Map(_) => members(data, |name, value| self.member(data, name, value)),
            other => self.text(other),
        }
    }

    /// Preserves strings and lists of strings. Nested objects are still masked field by field.
    fn structural(&mut self, data: &Data) -> Data {
        match data {
            Data::List(items) => Data::list(items.iter().map(|item| self.structural(item))),
            Data::Map(_) => self.format(data),
            other => other.clone(),
        }
    }

    /// Masks an expression or a block of expressions.
    fn expression(&mut self, expression: &Data, hide: bool) -> Data {
        match expression {
            Data::List(blocks) => Data::list(blocks.iter().map(|block| self.block(block, hide))),
            data if is_expression(data) => members(data, |name, value| match name {
                "constant_value" => self.values(value, Some(&Data::Bool(hide))),
                _ => value.clone(),
            }),
            Data::Map(_) => self.block(expression, hide),
            other => self.values(other, Some(&Data::Bool(hide))),
        }
    }

    /// Masks a block. Its attributes may have any name, including `constant_value` and `references`.
    fn block(&mut self, block: &Data, hide: bool) -> Data {
        members(block, |_, inner| self.expression(inner, hide))
    }

    /// Masks a value according to its sensitivity marks.
    fn values(&mut self, value: &Data, mark: Option<&Data>) -> Data {
        self.marked(value, mark, Placeholders::value)
    }

    /// Applies `hide` to each subtree marked `true`.
    fn marked(
        &mut self,
        value: &Data,
        mark: Option<&Data>,
        hide: fn(&mut Placeholders, &Data) -> Data,
    ) -> Data {
        match (value, mark) {
            (value, Some(Data::Bool(true))) => hide(&mut self.hidden, value),
            (Data::Map(_), Some(marks @ Data::Map(_))) => {
                members(value, |name, value| self.marked(value, marks.get(name), hide))
            }
            (Data::List(items), Some(Data::List(marks))) => {
                let marked = items.iter().enumerate();
                Data::list(marked.map(|(at, item)| self.marked(item, marks.get(at), hide)))
            }
            (value, _) => self.text(value),
        }
    }

    /// Masks known secrets in unmarked data.
    fn text(&mut self, value: &Data) -> Data {
        match value {
            Data::Str(text) => {
                let text = text.to_text();
                let masked = self.secrets.mask(&text);
                if masked == *text {
                    return value.clone();
                }
                self.elsewhere += 1;
                masked.into()
            }
            Data::List(items) => Data::list(items.iter().map(|item| self.text(item))),
            value => members(value, |_, value| self.text(value)),
        }
    }
}

/// Transforms a map's values. Other types are returned unchanged.
fn members(data: &Data, mut change: impl FnMut(&str, &Data) -> Data) -> Data {
    let Data::Map(map) = data else { return data.clone() };
    Data::map(map.entries().iter().map(|(key, value)| {
        let changed = key.as_str().map_or_else(|| value.clone(), |name| change(name, value));
        (key.clone(), changed)
    }))
}

fn attributes(plan: &Data) -> HashSet<(String, String)> {
    let mut found = HashSet::new();
    for marked in marked_values(plan) {
        let names = named(Some(marked.marks)).filter(|(_, mark)| has_mark(mark)).map(|(name, _)| name);
        let address = strip_index(marked.address);
        found.extend(names.map(|name| (address.clone(), name.to_owned())));
    }
    found
}

fn has_mark(mark: &Data) -> bool {
    matches!(mark, Data::Bool(true))
        || mark.items().iter().any(has_mark)
        || mark.entries().iter().any(|(_, mark)| has_mark(mark))
}
