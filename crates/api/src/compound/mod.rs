//! JSON:API compound documents. Related data is loaded in batches per page.
//!
//! Run and workspace documents can include each other, so a workspace without includes has its own module.

mod runs;
mod workspace_resource;
mod workspaces;

pub(crate) use runs::RUN_INCLUDES;
