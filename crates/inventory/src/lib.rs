//! Extracts what a workspace holds and uses from its plans, and searches it. No attribute value is read.

mod components;
mod query;
mod resources;

pub use components::Components;
pub use query::{InvalidQuery, Query};
pub use resources::{Applied, resources_after};
