//! The running configuration, and the settings of workspaces from the config file or the API.

pub(crate) mod declare;
pub(crate) mod derived;
pub(crate) mod fingerprints;
pub(crate) mod freezes;
mod last_settings;
pub(crate) mod layers;
mod new_runs;
mod own_values;
mod pools;
mod relations;
mod removed;
pub(crate) mod roster;
pub(crate) mod running;
pub(crate) mod settings;
mod stored_variables;
pub(crate) mod sync;
pub(crate) mod team_values;
pub(crate) mod team_variables;
