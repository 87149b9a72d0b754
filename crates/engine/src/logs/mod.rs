//! The logs of stages, and the secrets that are masked in them.

mod former;
pub(crate) mod live;
pub(crate) mod log;
pub(crate) mod marked;
mod outbound;
pub(crate) mod secrets;
pub(crate) mod state;
pub(crate) mod watch;

pub use former::FormerSecrets;
pub use outbound::OutboundMask;
