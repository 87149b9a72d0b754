//! Kubernetes pool configuration errors.

/// An invalid Kubernetes pool setting.
#[derive(Debug, thiserror::Error)]
#[error("agent_pool.{pool}.{setting}: {problem}")]
pub struct Error {
    pub(crate) pool: String,
    pub(crate) setting: &'static str,
    pub(crate) problem: String,
}
