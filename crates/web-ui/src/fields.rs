//! The fields of a submitted form.

use serde::Deserialize;
use sha2::{Digest as _, Sha256};
use wire::Patch;

/// The fields of a submitted form, in their order.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(transparent)]
pub(crate) struct Submitted(Vec<(String, String)>);

impl Submitted {
    pub(crate) fn parse(body: &[u8]) -> Self {
        Self(url::form_urlencoded::parse(body).into_owned().collect())
    }

    /// The values of the fields whose names begin with `prefix`.
    pub(crate) fn all(&self, prefix: &str) -> Vec<&str> {
        self.0.iter().filter(|(name, _)| name.starts_with(prefix)).map(|(_, value)| value.as_str()).collect()
    }

    /// Browsers submit every line break as CRLF.
    pub(crate) fn get(&self, name: &str) -> Option<String> {
        self.0.iter().find(|(own, _)| own == name).map(|(_, text)| text.replace("\r\n", "\n"))
    }

    /// The value that the field had when its form was opened.
    pub(crate) fn original(&self, name: &str) -> Option<String> {
        self.get(&format!("was.{name}"))
    }

    pub(crate) fn text(&self, name: &str) -> String {
        self.get(name).unwrap_or_default()
    }

    /// The field `comment`, unless it is blank.
    pub(crate) fn comment(&self) -> Option<String> {
        Some(self.text("comment").trim().to_owned()).filter(|comment| !comment.is_empty())
    }

    pub(crate) fn is_checked(&self, name: &str) -> bool {
        !self.text(name).is_empty()
    }

    pub(crate) fn changed(&self, name: &str) -> Patch<String> {
        self.get(name)
            .filter(|text| Some(text) != self.original(name).as_ref())
            .map_or(Patch::Keep, Patch::Set)
    }

    pub(crate) fn toggled(&self, name: &str) -> Patch<bool> {
        let is = self.is_checked(name);
        let was = self.original(name).is_some_and(|was| !was.is_empty());
        if is == was { Patch::Keep } else { Patch::Set(is) }
    }

    /// An empty secret field keeps the stored secret.
    pub(crate) fn secret(&self, name: &str) -> Patch<String> {
        self.get(name).filter(|text| !text.is_empty()).map_or(Patch::Keep, Patch::Set)
    }

    /// Whether the form's field `shown` is the [`fingerprint`] of this effect.
    pub(crate) fn has_shown(&self, effect: &impl std::fmt::Debug) -> bool {
        self.text("shown") == fingerprint(effect)
    }
}

/// Identifies what a form says that it will do.
pub(crate) fn fingerprint(effect: &impl std::fmt::Debug) -> String {
    hex::encode(&Sha256::digest(format!("{effect:?}"))[..12])
}
