//! The URL and the signing key of a notification or a run task.

use std::path::Path;

use lifecycle::integration::check_url;

use crate::context::Context;
use crate::fields::Fields;
use crate::sensitive::Sensitive;
use crate::text::{FromText, ValueError};

/// The required `url`.
pub(super) fn url(fields: &Fields<'_>, context: &mut Context<'_>) -> Option<Sensitive<String>> {
    fields.required("url", context).map(|Endpoint(url)| Sensitive::new(url))
}

/// Reads an optional signing key. An empty key is rejected, because requests would be sent unsigned.
pub(super) fn signing_key(
    fields: &Fields<'_>,
    name: &str,
    context: &mut Context<'_>,
) -> Option<Sensitive<String>> {
    fields.optional::<vcs_types::Secret>(name, context).map(|key| Sensitive::new(key.expose().to_owned()))
}

struct Endpoint(String);

impl FromText for Endpoint {
    fn from_text(text: &str, _: &Path) -> Result<Self, ValueError> {
        check_url(text).map_err(|rule| ValueError::new(rule, "write it as \"https://example.com/hook\""))?;
        Ok(Self(text.to_owned()))
    }
}
