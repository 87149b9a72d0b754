//! Extracts a workspace's resources, providers and modules from its plans, and searches them. It also recognizes
//! one real object in several workspaces. No attribute value leaves this crate, except as a digest.

mod components;
mod objects;
mod query;
mod resources;

pub use components::Components;
pub use objects::{Destroyed, Identity, PlannedObjects, is_unique};
pub use query::{InvalidQuery, Query};
pub use resources::{Applied, resources_after};
