//! The settings of workspaces, from the config file or the API.

pub(crate) mod binding;
pub(crate) mod control_changes;
pub(crate) mod declare;
mod delete;
pub(crate) mod derived;
mod discovered;
pub(crate) mod fingerprints;
pub(crate) mod layers;
mod relations;
mod removed;
pub(crate) mod roster;
pub(crate) mod settings;
pub(crate) mod source_changes;
pub(crate) mod sync;
