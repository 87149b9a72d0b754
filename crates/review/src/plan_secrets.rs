//! Streams a plan, and collects its sensitive values.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::io::Read;

use serde::de::{DeserializeSeed, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};
use serde_json::value::RawValue;

use crate::finder::Finder;
use crate::marked::Marked;
use crate::masked::without_stars;
use crate::read::Source;
use crate::secrets::{MIN_SHARED_LEN, Secrets};
use crate::seen::SENSITIVE;
use crate::sensitive::SIDES;
use crate::{Error, Json};

pub(crate) const CHANGES: &str = "resource_changes";
pub(crate) const DRIFT: &str = "resource_drift";
pub(crate) const OUTPUTS: &str = "output_changes";

/// A resource's address and deposed key, or an output's name.
pub(crate) type Key = (String, Option<String>);
/// Receives each change, with the name of its list.
type Each<'e> = &'e mut dyn FnMut(&str, Key, Source);

/// The sensitive strings of a plan's resources, data sources, outputs and variables, whether or not they change.
#[derive(Debug, Default)]
pub struct PlanSecrets {
    pub(crate) texts: BTreeSet<String>,
    pub(crate) finder: Finder,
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
        let mut scan = Scan { marked: Marked::default(), each };
        json.deserialize_map(&mut scan)?;
        let mut texts = scan.marked.whole;
        // A masked secret is already hidden everywhere.
        texts.retain(|text| text.len() >= MIN_SHARED_LEN && without_stars(text) != SENSITIVE);
        Ok(Self { finder: Finder::new(&texts), texts })
    }

    /// Replaces each secret in these texts with a placeholder.
    pub fn hide<'t>(&self, texts: impl IntoIterator<Item = &'t mut String>) {
        let secrets = Secrets::of(&Json::Null, &self.finder);
        texts.into_iter().for_each(|text| *text = secrets.hide(text));
    }
}

struct Scan<'e> {
    marked: Marked,
    each: Each<'e>,
}

impl Scan<'_> {
    fn change(&mut self, list: &str, key: Key, source: Source) {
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
            let (change, add) =
                (source.parse(), if list == OUTPUTS { Marked::add_named } else { Marked::add });
            for (value, marks) in SIDES {
                add(&mut self.marked, change.member(value), change.member(marks));
            }
        }
        (self.each)(list, key, source);
    }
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
                        self.change(OUTPUTS, (name, None), Source { resource_type: String::new(), change });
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
                        self.marked.whole.extend(resources.into_iter().flat_map(|secrets| secrets.0));
                        modules.extend(values.map(|inner| *inner).into_iter().chain(child_modules));
                    }
                }
                _ => drop(map.next_value::<IgnoredAny>()?),
            }
        }
        for (name, variable) in declared.as_object().into_iter().flatten() {
            self.marked.add_named(values.member(name).member("value"), variable.member("sensitive"));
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
    values: Option<Box<RawValue>>,
    sensitive_values: Option<Box<RawValue>>,
}

impl From<StateResource> for StateSecrets {
    fn from(StateResource { values, sensitive_values }: StateResource) -> Self {
        let mut marked = Marked::default();
        if let Some((values, marks)) = values.zip(sensitive_values).filter(|(_, marks)| has_mark(Some(marks)))
        {
            marked.add(&Json::of(&values), &Json::of(&marks));
        }
        Self(marked.whole)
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
        while let Some(Resource { address, kind, deposed, change }) = list.next_element()? {
            self.scan.change(self.list, (address, deposed), Source { resource_type: kind, change });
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
    deposed: Option<String>,
    change: Box<RawValue>,
}
