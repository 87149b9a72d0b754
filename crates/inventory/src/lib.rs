//! Extracts a workspace's resources, providers and modules from its plans, and searches them. Attribute values are
//! never read.

mod components;
mod query;
mod resources;

pub use components::Components;
pub use query::{InvalidQuery, Query};
pub use resources::{Applied, resources_after};
