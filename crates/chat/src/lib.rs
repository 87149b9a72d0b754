//! Writes, combines and paces messages for Slack and Microsoft Teams, without I/O.
//!
//! # Invariants
//! * Text that a user wrote never becomes a mention or a link, and a run's error takes no markup at all.
//! * A [`Message`] fits the size limits of both services, whatever text it is given.
//! * A [`Channel`] delays and combines events, and never drops one.

mod channel;
mod event;
mod excerpt;
mod message;
mod progress;
mod service;
mod slack;
mod summary;
mod teams;

pub use channel::{Channel, Next, Waiting};
pub use event::{ChangeLink, RunEvent, RunTrigger};
pub use excerpt::excerpt;
pub use message::Message;
pub use progress::Progress;
pub use service::Service;
pub use summary::combined;
