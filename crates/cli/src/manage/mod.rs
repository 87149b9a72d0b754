//! Commands that create, change and delete API-managed objects.

mod common;
pub(super) mod notifications;
pub(super) mod team_access;
pub(super) mod variable_sets;
pub(super) mod variables;
pub(super) mod workspaces;
