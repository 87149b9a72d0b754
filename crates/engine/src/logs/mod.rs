//! The logs of stages, and the secrets that are masked in them and in every other view.

pub(crate) mod live;
pub(crate) mod log;
mod marked;
mod outbound;
pub(crate) mod remembered;
pub(crate) mod run_secrets;
pub(crate) mod secrets;
pub(crate) mod state;
pub(crate) mod watch;

pub use outbound::OutboundMask;
pub use secrets::StateSecrets;
