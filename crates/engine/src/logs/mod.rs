//! The logs of stages, and the secrets that are masked in them.

pub(crate) mod live;
pub(crate) mod log;
pub(crate) mod marked;
pub(crate) mod secrets;
pub(crate) mod watch;
