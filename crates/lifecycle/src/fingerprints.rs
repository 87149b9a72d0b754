//! Digests of the settings that select a workspace's files and state.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// The values behind a fingerprint, by setting. They are shown to users, and hold no secrets.
pub type Values = BTreeMap<String, String>;

/// Fingerprints of a workspace's source and state location. `None` means unknown, and matches anything.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Fingerprints {
    /// The source and the working directory.
    pub source: Option<String>,
    /// The names of the variable files.
    pub var_files: Option<String>,
    /// The backend and the Terraform workspace.
    pub location: Option<String>,
    /// The values behind each fingerprint. Earlier releases recorded none.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub values: BTreeMap<String, Values>,
}

impl Fingerprints {
    /// Fills in what is unknown from `other`.
    pub(crate) fn or(&self, other: &Self) -> Self {
        let pick = |own: &Option<String>, other: &Option<String>| own.as_ref().or(other.as_ref()).cloned();
        let (source, var_files, location) = (
            pick(&self.source, &other.source),
            pick(&self.var_files, &other.var_files),
            pick(&self.location, &other.location),
        );
        let values = [&source, &var_files, &location].into_iter().flatten().filter_map(|digest| {
            Some((digest.clone(), self.values.get(digest).or(other.values.get(digest))?.clone()))
        });
        Self { values: values.collect(), source, var_files, location }
    }
}

/// Names each setting that differs, with its old value if that is known.
pub(crate) fn describe_changes(old: Option<&Values>, new: &Values) -> Vec<String> {
    let Some(old) = old else {
        return new.iter().map(|(name, value)| format!("{name} is {value}")).collect();
    };
    let added = new.iter().filter_map(|(name, value)| match old.get(name) {
        Some(before) if before == value => None,
        Some(before) => Some(format!("{name} was {before} and is now {value}")),
        None => Some(format!("{name} is now {value}")),
    });
    let removed = old.iter().filter(|(name, _)| !new.contains_key(*name));
    added.chain(removed.map(|(name, before)| format!("{name} was {before}"))).collect()
}
