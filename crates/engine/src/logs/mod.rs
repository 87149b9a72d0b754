//! The logs of stages, and the secrets that are masked in them.

mod for_forge;
mod former;
pub(crate) mod live;
pub(crate) mod log;
pub(crate) mod marked;
pub(crate) mod secrets;
pub(crate) mod state;
pub(crate) mod watch;

pub use for_forge::ForgeMask;
pub use former::FormerSecrets;
