//! Streams a plan, and collects its credentials.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::io::Read;

use mask::Mask;
use serde::de::{DeserializeSeed, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};
use serde_json::value::RawValue;

use crate::credential::Name;
use crate::marked::{Marked, name_of_resource};
use crate::placeholder::Placeholders;
use crate::read::Source;
use crate::secrets::{Numbers, Secrets};
use crate::sensitive::SIDES;
use crate::{Error, Json, placeholder};

pub(crate) const CHANGES: &str = "resource_changes";
pub(crate) const DRIFT: &str = "resource_drift";
pub(crate) const OUTPUTS: &str = "output_changes";

/// A resource's address and deposed key, or an output's name.
pub(crate) type Key = (String, Option<String>);
/// Receives each change, with the name of its list.
type Each<'e> = &'e mut dyn FnMut(&str, Key, Source);

/// The credentials that are marked in a plan's resources, data sources, outputs and variables, whether or not they change.
#[derive(Debug, Default)]
pub struct PlanSecrets {
    pub(crate) texts: BTreeSet<String>,
    /// The values of the variables that the root module declares sensitive, whatever they look like.
    pub(crate) variables: Vec<String>,
    /// Whether a sensitive value is known only after the apply.
    pub(crate) generates: bool,
    mask: Option<Mask>,
    numbers: Numbers,
}

impl PlanSecrets {
    /// Reads `terraform show -json` output.
    ///
    /// # Errors
    /// [`Error`] if the input is not a plan, or cannot be read.
    pub fn read(json: impl Read) -> Result<Self, Error> {
        Ok(Self::scan(&mut serde_json::Deserializer::from_reader(json), &mut |_, _, _| {})?)
    }

    pub(crate) fn scan<'de, D: Deserializer<'de>>(json: D, each: Each<'_>) -> Result<Self, D::Error> {
        let mut scan = Scan { marked: Marked::default(), variables: Vec::new(), generates: false, each };
        json.deserialize_map(&mut scan)?;
        let mut texts = scan.marked.with_predecessors();
        // A masked secret is already hidden everywhere.
        texts.retain(|text| !placeholder::is_mask(text) && !text.trim_matches('*').is_empty());
        let Scan { variables, generates, .. } = scan;
        Ok(Self { mask: Mask::of(&texts), texts, variables, generates, numbers: Numbers::default() })
    }

    /// Calls `read` with what masks the credentials.
    pub(crate) fn with<T>(&self, read: impl FnOnce(Secrets<'_>) -> T) -> T {
        read(Secrets::new(self.mask.as_ref(), &self.numbers))
    }

    /// Replaces each credential in these texts with a placeholder.
    pub fn hide<'t>(&self, texts: impl IntoIterator<Item = &'t mut String>) {
        let mut placeholders = Placeholders::default();
        for text in texts {
            if let Some(hidden) = self.with(|secrets| secrets.hidden(text)) {
                *text = hidden;
                placeholders.replace(text);
            }
        }
    }

    /// Masks the credentials in the values of a `change` object. Different credentials get different masks.
    pub fn mask(&self, change: &mut Json) {
        let Json::Object(members) = change else { return };
        let is_value = |key: &str| self.mask.is_some() && !matches!(key, "actions" | "replace_paths");
        for (_, value) in members.iter_mut().filter(|(key, _)| is_value(key)) {
            self.with(|secrets| secrets.hide_in(value));
        }
    }
}

struct Scan<'e> {
    marked: Marked,
    variables: Vec<String>,
    generates: bool,
    each: Each<'e>,
}

impl Scan<'_> {
    fn change(&mut self, list: &str, key: Key, name: Name, source: Source) {
        #[derive(Deserialize)]
        struct Marks<'c> {
            #[serde(borrow)]
            before_sensitive: Option<&'c RawValue>,
            #[serde(borrow)]
            after_sensitive: Option<&'c RawValue>,
        }
        // Most resources have no marks, and are not worth parsing.
        let is_unmarked = serde_json::from_str::<Marks<'_>>(source.change.get())
            .is_ok_and(|marks| !has_mark(marks.before_sensitive) && !has_mark(marks.after_sensitive));
        if !is_unmarked {
            let change = source.parse();
            for (value, marks) in SIDES {
                self.marked.add(name, change.member(value), change.member(marks));
            }
            self.generates |= overlap(change.member("after_unknown"), change.member("after_sensitive"));
            self.marked.add_rotations(
                change.member("before"),
                change.member("after"),
                change.member("before_sensitive"),
            );
        }
        (self.each)(list, key, source);
    }
}

/// Whether two trees of marks cover a common value.
fn overlap(one: &Json, other: &Json) -> bool {
    if one.is_true() || other.is_true() {
        return one.any_true() && other.any_true();
    }
    let members = one.as_object().into_iter().flatten().map(|(key, marks)| (marks, other.member(key)));
    members.chain(one.items().iter().zip(other.items())).any(|(one, other)| overlap(one, other))
}

fn has_mark(marks: Option<&RawValue>) -> bool {
    marks.is_some_and(|marks| marks.get().contains("true"))
}

impl<'de> Visitor<'de> for &mut Scan<'_> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a plan")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<(), A::Error> {
        let (mut values, mut declared) = (Json::Null, Json::Null);
        while let Some(name) = map.next_key::<String>()? {
            match name.as_str() {
                list @ (CHANGES | DRIFT) => map.next_value_seed(Resources { scan: &mut *self, list })?,
                OUTPUTS => {
                    let outputs: Option<BTreeMap<String, Box<RawValue>>> = map.next_value()?;
                    for (name, change) in outputs.unwrap_or_default() {
                        self.change(
                            OUTPUTS,
                            (name.clone(), None),
                            Name::of(&name),
                            Source { resource_type: String::new(), change },
                        );
                    }
                }
                "variables" => values = map.next_value()?,
                "configuration" => {
                    let root = map.next_value::<Option<Configuration>>()?.and_then(|all| all.root_module);
                    declared = root.unwrap_or_default().variables;
                }
                "prior_state" => {
                    let mut modules = Vec::from_iter(map.next_value::<Option<StateModule>>()?);
                    while let Some(StateModule { values, child_modules, resources }) = modules.pop() {
                        self.marked.credentials.extend(resources.into_iter().flat_map(|secrets| secrets.0));
                        modules.extend(values.map(|inner| *inner).into_iter().chain(child_modules));
                    }
                }
                _ => drop(map.next_value::<IgnoredAny>()?),
            }
        }
        for (name, variable) in declared.as_object().into_iter().flatten() {
            if variable.member("sensitive").is_true() {
                let value = values.member(name).member("value");
                self.marked.add(Name::of(name), value, &Json::Bool(true));
                mask::leaves(&value.to_plain(), &mut self.variables);
            }
        }
        Ok(())
    }
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Configuration {
    root_module: Option<Box<Configuration>>,
    variables: Json,
}

/// Any level of the prior state, which alone has the data sources.
#[derive(Default, Deserialize)]
#[serde(default)]
struct StateModule {
    #[serde(alias = "root_module")]
    values: Option<Box<StateModule>>,
    child_modules: Vec<StateModule>,
    resources: Vec<StateSecrets>,
}

#[derive(Deserialize)]
#[serde(from = "StateResource")]
struct StateSecrets(BTreeSet<String>);

#[derive(Deserialize)]
struct StateResource {
    #[serde(default, rename = "type")]
    kind: String,
    #[serde(default)]
    name: String,
    #[serde(default)]
    index: Json,
    values: Option<Box<RawValue>>,
    sensitive_values: Option<Box<RawValue>>,
}

impl From<StateResource> for StateSecrets {
    fn from(StateResource { kind, name, index, values, sensitive_values }: StateResource) -> Self {
        let mut marked = Marked::default();
        if let Some((values, marks)) = values.zip(sensitive_values).filter(|(_, marks)| has_mark(Some(marks)))
        {
            marked.add(name_of_resource(&kind, &name, &index), &Json::of(&values), &Json::of(&marks));
        }
        Self(marked.credentials)
    }
}

struct Resources<'s, 'e> {
    scan: &'s mut Scan<'e>,
    list: &'s str,
}

impl<'de> DeserializeSeed<'de> for Resources<'_, '_> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<(), D::Error> {
        deserializer.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for Resources<'_, '_> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a list of changes")
    }

    fn visit_unit<E>(self) -> Result<(), E> {
        Ok(())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<(), A::Error> {
        while let Some(Resource { address, kind, name, index, deposed, change }) = list.next_element()? {
            let name = name_of_resource(&kind, &name, &index);
            self.scan.change(self.list, (address, deposed), name, Source { resource_type: kind, change });
        }
        Ok(())
    }
}

#[derive(Deserialize)]
struct Resource {
    #[serde(default)]
    address: String,
    #[serde(default, rename = "type")]
    kind: String,
    #[serde(default)]
    name: String,
    #[serde(default)]
    index: Json,
    deposed: Option<String>,
    change: Box<RawValue>,
}
