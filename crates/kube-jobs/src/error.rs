/// Why a pool cannot work as it is configured.
#[derive(Debug, thiserror::Error)]
#[error("agent_pool.{pool}.{setting}: {problem}")]
pub struct Error {
    pub(crate) pool: String,
    pub(crate) setting: &'static str,
    pub(crate) problem: String,
}
