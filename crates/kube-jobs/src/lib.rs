//! Runs each job of a Kubernetes pool as one Kubernetes Job (docs/guides/kubernetes.md).
//!
//! Each pass compares a pool's open jobs in the store with its Jobs in the cluster. A Job's name and token derive from its
//! claim, so every step can be repeated. This crate only starts pods: the job protocol decides which of them may execute.

#[cfg(feature = "client")]
mod check;
#[cfg(feature = "client")]
mod cluster;
#[cfg(feature = "client")]
mod controller;
#[cfg(feature = "client")]
mod diagnosis;
mod error;
#[cfg(feature = "client")]
mod manifest;
#[cfg(feature = "client")]
mod reconcile;
#[cfg(not(feature = "client"))]
mod unavailable;

pub use error::Error;
#[cfg(not(feature = "client"))]
pub use unavailable::{check, check_offline, run};
#[cfg(feature = "client")]
pub use {
    check::{check, check_offline},
    controller::run,
};
