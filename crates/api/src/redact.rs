//! Redacts plan JSON for users who may not see secrets (docs/reference/api.md, "Plan JSON").
//!
//! Only allowlisted fields are copied, because the configuration, variables and planned values contain unmarked
//! plaintext secrets.

mod change;
mod shape;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::fmt;
use std::io::{self, BufRead, Write};

use review::{Json, PlanSecrets};
use serde::Serialize;
use serde::de::{DeserializeSeed, Deserializer, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde_json::value::RawValue;

use change::Redactor;

/// Lists of resource changes, whose values are masked.
const CHANGES: [&str; 2] = ["resource_changes", "resource_drift"];

/// Plan fields that are copied unchanged.
const PASSTHROUGH: [&str; 5] =
    ["terraform_version", "relevant_attributes", "applyable", "complete", "errored"];

/// Writes the parts of a plan's JSON that are safe for any user who may read the run. Values marked by
/// `before_sensitive` or `after_sensitive` are replaced (see [`Redactor`]), and copies of `secrets` are masked.
///
/// `schemas` is the `provider_schemas` object, which Terraform needs to render the plan. Only saved plans have it.
///
/// Plans can be large, so only one change is in memory at a time.
///
/// # Errors
/// Fails on invalid plan JSON or an I/O error.
pub(crate) fn redacted(
    plan: impl BufRead,
    schemas: Option<&[u8]>,
    secrets: &PlanSecrets,
    into: &mut dyn Write,
) -> io::Result<()> {
    let mut plan = serde_json::Deserializer::from_reader(plan);
    let redactor = &Redactor::new(schemas, secrets)?;
    let schemas = schemas.unwrap_or(b"{}");
    let mut fields = Fields { into, seen: BTreeSet::new(), failed: None };
    let read =
        plan.deserialize_map(Plan { fields: &mut fields, schemas, redactor }).and_then(|()| plan.end());
    // Prefer the original write error, which the deserializer reduces to a string.
    match fields.failed.take() {
        Some(error) => Err(error),
        None => read.map_err(Into::into),
    }
}

/// Writes the members of the output object.
struct Fields<'w> {
    into: &'w mut dyn Write,
    seen: BTreeSet<&'static str>,
    failed: Option<io::Error>,
}

impl Fields<'_> {
    fn raw<E: serde::de::Error>(&mut self, bytes: &[u8]) -> Result<(), E> {
        self.into.write_all(bytes).map_err(|error| self.fail(error))
    }

    fn value<E: serde::de::Error>(&mut self, value: &impl Serialize) -> Result<(), E> {
        serde_json::to_writer(&mut *self.into, value).map_err(|error| self.fail(error.into()))
    }

    fn fail<E: serde::de::Error>(&mut self, error: io::Error) -> E {
        let told = E::custom(&error);
        self.failed = Some(error);
        told
    }

    /// Writes a member's key. Returns false if it was already written.
    fn begin<E: serde::de::Error>(&mut self, key: &'static str) -> Result<bool, E> {
        if !self.seen.insert(key) {
            return Ok(false);
        }
        self.raw(if self.seen.len() == 1 { b"{" } else { b"," })?;
        self.value(&key)?;
        self.raw(b":")?;
        Ok(true)
    }

    /// Writes a default value unless the member was already written.
    fn write_default<E: serde::de::Error>(&mut self, key: &'static str, value: &[u8]) -> Result<(), E> {
        if self.begin(key)? { self.raw(value) } else { Ok(()) }
    }
}

/// The visitor for the top-level plan object.
struct Plan<'f, 'w> {
    fields: &'f mut Fields<'w>,
    schemas: &'f [u8],
    redactor: &'f Redactor<'f>,
}

impl<'de> Visitor<'de> for Plan<'_, '_> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a plan")
    }

    fn visit_map<M: MapAccess<'de>>(self, mut map: M) -> Result<(), M::Error> {
        let Plan { fields, schemas, redactor } = self;
        while let Some(key) = map.next_key::<String>()? {
            let known = |names: &[&'static str]| names.iter().find(|name| **name == key).copied();
            if let Some(key) = known(&PASSTHROUGH) {
                let value: Box<RawValue> = map.next_value()?;
                if fields.begin(key)? {
                    fields.value(&value)?;
                }
            } else if key == "format_version" && fields.begin("plan_format_version")? {
                let value: Box<RawValue> = map.next_value()?;
                fields.value(&value)?;
            } else if let Some(key) = known(&CHANGES)
                && fields.begin(key)?
            {
                map.next_value_seed(Items { fields, masked: &|resource| redactor.resource(resource) })?;
            } else if key == "deferred_changes" && fields.begin("deferred_changes")? {
                map.next_value_seed(Items { fields, masked: &|deferred| redactor.deferred(&deferred) })?;
            } else if key == "action_invocations" && fields.begin("action_invocations")? {
                map.next_value_seed(Items { fields, masked: &|invocation| redactor.invocation(invocation) })?;
            } else if key == "output_changes" && fields.begin("output_changes")? {
                map.next_value_seed(Entries { fields, masked: &|output| Some(redactor.output(output)) })?;
            } else if key == "variables" && fields.begin("variables")? {
                map.next_value_seed(Entries { fields, masked: &|_| None })?;
            } else {
                map.next_value::<IgnoredAny>()?;
            }
        }
        for key in CHANGES {
            fields.write_default(key, b"[]")?;
        }
        fields.write_default("output_changes", b"{}")?;
        fields.write_default("variables", b"{}")?;
        fields.write_default("plan_format_version", b"null")?;
        fields.write_default("provider_format_version", b"\"1.0\"")?;
        fields.write_default("provider_schemas", schemas)?;
        fields.raw(b"}")
    }
}

/// A list, whose items are masked one by one.
struct Items<'f, 'w> {
    fields: &'f mut Fields<'w>,
    masked: &'f dyn Fn(Json) -> Json,
}

impl<'de> DeserializeSeed<'de> for Items<'_, '_> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<(), D::Error> {
        deserializer.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for Items<'_, '_> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a list")
    }

    fn visit_unit<E: serde::de::Error>(self) -> Result<(), E> {
        self.fields.raw(b"[]")
    }

    fn visit_seq<S: SeqAccess<'de>>(self, mut list: S) -> Result<(), S::Error> {
        let mut before: &[u8] = b"[";
        while let Some(item) = list.next_element()? {
            self.fields.raw(std::mem::replace(&mut before, b","))?;
            self.fields.value(&(self.masked)(item))?;
        }
        self.fields.raw(if before == b"[" { b"[]" } else { b"]" })
    }
}

/// An object, whose values are masked one by one, or left out.
struct Entries<'f, 'w> {
    fields: &'f mut Fields<'w>,
    /// Masks one value. `None` is written as an empty object.
    masked: &'f dyn Fn(Json) -> Option<Json>,
}

impl<'de> DeserializeSeed<'de> for Entries<'_, '_> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<(), D::Error> {
        deserializer.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for Entries<'_, '_> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_unit<E: serde::de::Error>(self) -> Result<(), E> {
        self.fields.raw(b"{}")
    }

    fn visit_map<M: MapAccess<'de>>(self, mut map: M) -> Result<(), M::Error> {
        let mut before: &[u8] = b"{";
        while let Some(name) = map.next_key::<String>()? {
            let value = map.next_value()?;
            self.fields.raw(std::mem::replace(&mut before, b","))?;
            self.fields.value(&name)?;
            self.fields.raw(b":")?;
            match (self.masked)(value) {
                Some(value) => self.fields.value(&value)?,
                None => self.fields.raw(b"{}")?,
            }
        }
        self.fields.raw(if before == b"{" { b"{}" } else { b"}" })
    }
}
