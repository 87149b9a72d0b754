//! The settings of workspaces, from the config file or the API.

pub(crate) mod declare;
pub(crate) mod fingerprints;
pub(crate) mod layers;
mod removed;
pub(crate) mod settings;
pub(crate) mod sync;
