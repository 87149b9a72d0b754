//! Maintenance of the data directory.

pub(crate) mod leftovers;
pub(crate) mod resource_history;
pub(crate) mod restored;
pub(crate) mod retention;
pub(crate) mod state;
pub(crate) mod token_uses;
