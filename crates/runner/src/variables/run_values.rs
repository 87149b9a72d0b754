//! Combines a workspace's variables with a run's own.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use hcl_reader::{Expression, Kind};
use lifecycle::RunVariable;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::literal::{MAX_BYTES, literal};
use super::unevaluated::{Unevaluated, undeclared};

/// The variables of a run. No name is in two maps.
#[derive(Clone, Serialize, Deserialize)]
pub struct Values {
    /// Values for the JSON file. It is the last `-var-file`, so the `.tfvars` file cannot override a fixed variable.
    pub(crate) known: BTreeMap<String, Value>,
    /// Expressions for the `.tfvars` file.
    pub(crate) unevaluated: BTreeMap<String, Unevaluated>,
    /// Values for a file that precedes the workspace's variable files.
    #[serde(default)]
    pub(crate) beneath_files: BTreeMap<String, Value>,
}

impl Values {
    /// Merges variables. The run's `own` values override the workspace's `plain` and `sensitive` ones, except for
    /// `fixed` variables. Those named in `command_line` follow `terraform -var` parsing.
    ///
    /// # Errors
    /// A sensitive variable has a value that could not be masked.
    pub fn combine(
        plain: &BTreeMap<String, Value>,
        sensitive: &BTreeMap<String, Value>,
        fixed: &BTreeSet<String>,
        own: &[RunVariable],
        command_line: &[String],
    ) -> Result<Self, String> {
        let mut values =
            Self { known: plain.clone(), unevaluated: BTreeMap::new(), beneath_files: BTreeMap::new() };
        values.known.extend(sensitive.clone());
        let command_line: HashSet<_> = command_line.iter().collect();
        for RunVariable { key, value } in own.iter().filter(|own| !fixed.contains(&own.key)) {
            let is_allowed = |text: &str| !sensitive.contains_key(key) || is_literal(text);
            if !is_allowed(value) {
                return Err(format!(
                    "the value of {key} is an expression, and its result could not be masked in logs; give this sensitive variable a \
                 literal value"
                ));
            }
            let known = literal(value);
            let must_be_declared = command_line.contains(key);
            let argument = must_be_declared.then(|| match &known {
                Ok(Value::String(text)) => text.clone(),
                _ => value.clone(),
            });
            values.known.remove(key);
            values.unevaluated.remove(key);
            match (known, argument.filter(|text| text.starts_with(['[', '{']) && is_allowed(text))) {
                _ if must_be_declared && !hcl_reader::is_identifier(key) => {
                    return Err(undeclared(key, [].into_iter()));
                }
                (Ok(known), None) if !must_be_declared => drop(values.known.insert(key.clone(), known)),
                // No configuration can declare this name, and it would make the file invalid.
                _ if !hcl_reader::is_identifier(key) => {}
                (_, argument) => {
                    values.unevaluated.insert(
                        key.clone(),
                        Unevaluated { expression: value.clone(), argument, must_be_declared },
                    );
                }
            }
        }
        Ok(values)
    }

    /// Lets the workspace's variable files override the values of these names.
    pub fn yield_to_files<'n>(&mut self, names: impl IntoIterator<Item = &'n String>) {
        self.beneath_files.extend(names.into_iter().filter_map(|name| self.known.remove_entry(name)));
    }
}

/// Returns the strings to mask for a sensitive run variable, in every form that Terraform may print.
pub fn secret_texts(value: &str) -> Vec<String> {
    let mut texts = Vec::new();
    let source = match literal(value) {
        Ok(Value::String(text)) => text,
        _ => value.to_owned(),
    };
    if let Ok(expression) = hcl_reader::expression(&source, MAX_BYTES) {
        collect_leaves(&expression, &source, &mut texts);
    }
    // The mask splits a JSON text itself, and so restores a public value that is also a secret.
    if let Ok(document) = serde_json::from_str(&source) {
        let public = mask::public_leaves(&document);
        texts.retain(|text| !public.contains(text));
    }
    texts.push(source);
    texts
}

fn is_literal(text: &str) -> bool {
    hcl_reader::expression(text, MAX_BYTES)
        .is_ok_and(|expression| collect_leaves(&expression, text, &mut Vec::new()))
}

/// Collects the strings and numbers, and returns whether nothing has to be evaluated.
fn collect_leaves(expression: &Expression<'_>, source: &str, texts: &mut Vec<String>) -> bool {
    let parts: Vec<_> = match &expression.kind {
        Kind::Null | Kind::Bool(_) => Vec::new(),
        Kind::Number(number) => {
            texts.extend(
                number.to_text().into_iter().chain(source.get(expression.span.clone()).map(str::to_owned)),
            );
            Vec::new()
        }
        Kind::String(text) => {
            texts.push(text.to_string());
            Vec::new()
        }
        Kind::List(items) => items.iter().collect(),
        Kind::Map(entries) => entries.iter().map(|entry| &entry.value).collect(),
        Kind::Template(_) | Kind::Call(_) | Kind::Variable(_) | Kind::Computed(_) | Kind::Operation(_) => {
            return false;
        }
    };
    parts.into_iter().filter(|part| !collect_leaves(part, source, texts)).count() == 0
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn public_fields_of_a_credential_are_no_secrets() {
        let key = serde_json::json!({ "type": "service_account", "project_id": "acme-prod", "private_key": "0123abcd" });
        let mask = mask::Mask::of(&secret_texts(&Value::from(key.to_string()).to_string())).unwrap();
        assert!(mask.is_in("0123abcd") && !mask.is_in("acme-prod"));
    }
}
