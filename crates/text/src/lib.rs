//! Message formatting helpers: escaping, quantities, times, URLs without credentials, "did you mean" suggestions, and the words
//! that masking spares.
//!
//! Invariants: formatting is infallible, and takes linear time. [`nearest`] skips input that would be
//! slow to compare.

mod amount;
mod cause;
mod escape;
mod nearest;
pub mod path;
pub mod terminal;
pub mod time;
pub mod url;
mod wildcard;
pub mod word;

pub use amount::{bytes, count, listed, sentence, shortened, some_listed};
pub use cause::{innermost, panic_message};
pub use escape::{escaped, is_control_or_bidi, shell_word, without_colours};
pub use nearest::nearest;
pub use wildcard::matches_wildcard;
