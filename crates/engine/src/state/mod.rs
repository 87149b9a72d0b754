//! Which state a run uses, and whether an apply left that state complete.

pub(crate) mod apply_log;
pub(crate) mod binding;
pub(crate) mod check;
pub(crate) mod collect;
pub(crate) mod location;
pub(crate) mod outputs;
mod pg_database;
pub(crate) mod printed;
pub(crate) mod shared;
pub(crate) mod terraform_workspace;
