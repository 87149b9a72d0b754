//! Loads what [`lifecycle::readiness`] needs to say why a run waits: its queue, its dependencies, the rules and freezes that bind
//! it, and whether its settings have changed.

pub(crate) mod caches;
pub(crate) mod controls;
pub(crate) mod examine;
mod order;
mod overrides;
mod pause_spread;
pub(crate) mod policy_versions;
mod stamp;
pub(crate) mod stamp_changes;
mod stamp_key;
