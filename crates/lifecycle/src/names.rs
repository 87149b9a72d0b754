//! The rules for names, tags and values, which the API and the config file share.

use std::collections::BTreeMap;

/// Stands for the name of a workspace that the reader may not read.
pub const HIDDEN: &str = "(hidden)";

/// The maximum size of a variable's HCL literal, in bytes.
pub const MAX_LITERAL_BYTES: usize = 1 << 20;

/// The maximum size of a tag's key or value, in bytes.
pub const MAX_TAG_BYTES: usize = 256;

/// Whether `key` is a valid tag key or tag name.
pub fn is_tag_key(key: &str) -> bool {
    !key.is_empty() && !key.contains(',') && key.len() <= MAX_TAG_BYTES
}

/// Whether a tag may have this value.
pub const fn is_tag_value(value: &str) -> bool {
    value.len() <= MAX_TAG_BYTES
}

/// Validates a project name, which may contain spaces.
///
/// # Errors
/// A message that states the naming rule.
pub fn check_project_name(name: &str) -> Result<(), &'static str> {
    let is_fit = |char: char| char.is_alphanumeric() || "-_ ".contains(char);
    match name.chars().count() {
        3..=40 if name.chars().all(is_fit) && name.trim() == name => Ok(()),
        _ => Err("a project's name has 3 to 40 letters, digits, spaces, - and _"),
    }
}

/// Validates the free-form name of a variable set or notification, as given by `kind`.
///
/// # Errors
/// A message that states the naming rule.
pub fn check_title(kind: &str, name: &str) -> Result<(), String> {
    match name.trim().chars().count() {
        1..=90 => Ok(()),
        _ => Err(format!("a {kind} has a name of 1 to 90 characters")),
    }
}

/// Checks that a workspace's `own` tags override no project tag whose key disables overrides.
///
/// # Errors
/// A message that names the first such key.
pub fn check_overrides(
    own: &BTreeMap<String, String>,
    of_project: &BTreeMap<String, String>,
    is_fixed: impl Fn(&str) -> bool,
) -> Result<(), String> {
    match of_project
        .iter()
        .find(|(key, value)| is_fixed(key) && own.get(*key).is_some_and(|own| own != *value))
    {
        Some((key, value)) => Err(format!(
            "{key} is a reserved tag key: its value in the project, {value:?}, applies to all of its workspaces"
        )),
        None => Ok(()),
    }
}
