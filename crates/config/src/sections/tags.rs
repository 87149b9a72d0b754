//! The tags of workspaces and projects.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use lifecycle::names::{MAX_TAG_BYTES, is_tag_key, is_tag_value};

use super::settings::entries;
use crate::context::{Context, Issue};
use crate::decode::{Decode as _, List};
use crate::diagnostic::Code;
use crate::fields::Fields;
use crate::suggest::quoted;
use crate::text::{FromText, ValueError};

/// `tags`: keys with values.
pub(super) fn tags(fields: &Fields<'_>, context: &mut Context<'_>) -> BTreeMap<String, String> {
    let mut tags = BTreeMap::new();
    for entry in entries(fields, "tags", context) {
        if let Err(ValueError { problem: what, help }) = Key::from_text(&entry.key, context.base) {
            let message = format!("invalid key {} in `tags`: {what}", quoted(&entry.key));
            context.report(Issue::error(Code::InvalidValue, &entry.key_span, message).help(help));
        } else if let Some(Value(value)) =
            Value::decode(&entry.value, &format!("tags.{}", entry.key), context)
        {
            tags.insert(entry.key.clone(), value);
        }
    }
    tags
}

/// `tag_names`: tags without values.
pub(super) fn tag_names(fields: &Fields<'_>, context: &mut Context<'_>) -> BTreeSet<String> {
    let names = fields.optional::<List<Key>>("tag_names", context);
    names.into_iter().flat_map(|List(names)| names).map(|(Key(name), _)| name).collect()
}

struct Key(String);

impl FromText for Key {
    fn from_text(text: &str, _: &Path) -> Result<Self, ValueError> {
        // The API trims a key, so no request could name an untrimmed one.
        if is_tag_key(text) && text.trim() == text {
            return Ok(Self(text.to_owned()));
        }
        Err(ValueError::new(
            "not a tag",
            format!("use 1 to {MAX_TAG_BYTES} bytes, without commas or surrounding spaces"),
        ))
    }
}

struct Value(String);

impl FromText for Value {
    fn from_text(text: &str, _: &Path) -> Result<Self, ValueError> {
        if is_tag_value(text) {
            return Ok(Self(text.to_owned()));
        }
        Err(ValueError::new("too long", format!("a tag's value has at most {MAX_TAG_BYTES} bytes")))
    }
}
