//! Attribute-level changes of resources and outputs.

use std::collections::{HashMap, HashSet};
use std::io::Read;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::masked::without_first_numbers;
use crate::placeholder::Placeholders;
use crate::plan_secrets::{CHANGES, DRIFT, Key, OUTPUTS, PlanSecrets};
use crate::read::Source;
use crate::resource_diff::ResourceDiff;
use crate::tree::Leaf;
use crate::{Change, Error, Line, OutputChange, ValueChange, layout};

/// The attribute changes of one resource or output.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct Values {
    /// The address of the resource, or the name of the output.
    pub address: String,
    /// The changed values, in plan order.
    pub changes: Vec<ValueChange>,
    /// The resource's unchanged `id`, `name` and `tags`.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub identity: String,
    /// The same changes as a diff, with their context.
    #[serde(default)]
    pub lines: Vec<Line>,
}

impl ValueChange {
    /// The change as a diff.
    #[must_use]
    pub fn lines(&self) -> Vec<Line> {
        layout::leaf_lines(&self.path, &Leaf::of(self))
    }
}

impl Values {
    fn new(address: &str, diff: Option<ResourceDiff>) -> Self {
        let address = address.to_owned();
        let Some(ResourceDiff { identity, edits, values }) = diff else {
            return Self { address, ..Self::default() };
        };
        Self {
            address,
            changes: values,
            identity,
            lines: edits.into_iter().flat_map(|edit| edit.lines).collect(),
        }
    }

    /// Reads the values of these resources from `terraform show -json` output, in the given order. With `of_drift`,
    /// reads changes made outside Terraform instead of planned ones.
    ///
    /// # Errors
    /// [`Error`] if the input is not a plan, or cannot be read.
    pub fn read(json: impl Read, of: &[Change], of_drift: bool) -> Result<Vec<Self>, Error> {
        let key = |change: &Change| (without_first_numbers(&change.address), change.deposed.clone());
        let (found, secrets) = find(json, if of_drift { DRIFT } else { CHANGES }, of.iter().map(key))?;
        let mut placeholders = Placeholders::default();
        let of_change = |change: &Change| {
            let diff = |source: &Source| {
                secrets.with(|secrets| {
                    ResourceDiff::of_resource(change, source.parse(), &|_| false, secrets, &mut placeholders)
                })
            };
            Self::new(&change.address, found.get(&key(change)).map(diff))
        };
        Ok(of.iter().map(of_change).collect())
    }

    /// Reads the values of these outputs, in the given order.
    ///
    /// # Errors
    /// [`Error`] when the input is not a plan, or can't be read.
    pub fn read_outputs(json: impl Read, of: &[OutputChange]) -> Result<Vec<Self>, Error> {
        let (found, secrets) = find(json, OUTPUTS, of.iter().map(|output| (output.name.clone(), None)))?;
        let mut placeholders = Placeholders::default();
        let of_output = |OutputChange { name, .. }: &OutputChange| {
            let diff = |source: &Source| {
                secrets.with(|secrets| {
                    ResourceDiff::of_output(name, &source.parse(), secrets, &mut placeholders)
                })
            };
            Self::new(name, found.get(&(name.clone(), None)).map(diff))
        };
        Ok(of.iter().map(of_output).collect())
    }
}

/// Reads the wanted changes of one list, and the plan's secrets.
fn find(
    json: impl Read,
    list: &str,
    wanted: impl Iterator<Item = Key>,
) -> Result<(HashMap<Key, Source>, PlanSecrets), Error> {
    let (wanted, mut found) = (wanted.collect::<HashSet<_>>(), HashMap::new());
    let secrets = PlanSecrets::scan(
        &mut serde_json::Deserializer::from_reader(json),
        &mut |own, (address, deposed), source| {
            let key = (without_first_numbers(&address), deposed);
            found.extend((own == list && wanted.contains(&key)).then_some((key, source)));
        },
    )?;
    Ok((found, secrets))
}
