//! Decides which comments are commands, which plans they cover, and how they are answered (docs/guides/comment-commands.md).

mod cover;
mod inbox;
mod reply;
mod validity;

pub use cover::{Cover, Uncovered};
pub use inbox::{Inbox, Reply};
pub use reply::{Answer, Refused, Verdict};
pub use validity::Validity;
