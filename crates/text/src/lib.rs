//! Small things that messages are made of: text that is safe to show, amounts, and the name that was probably meant.
//!
//! Invariants: nothing here fails, and nothing takes longer than its input is long; [`nearest`] gives up on what would.

mod amount;
mod cause;
mod escape;
mod nearest;
pub mod terminal;
pub mod time;
mod wildcard;

pub use amount::{bytes, count, hex, listed};
pub use cause::innermost;
pub use escape::{escaped, is_steering, shell_word, without_colours};
pub use nearest::nearest;
pub use wildcard::matches_wildcard;
