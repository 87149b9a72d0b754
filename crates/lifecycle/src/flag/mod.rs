//! What is unsettled in a workspace. Anything unusual raises a flag, and while there is one, plans wait for a person.
//!
//! A flag compares neither commits nor plans. It may ask a person once too often, but it never applies too much. Plans store the
//! flags that they were made under as JSON, so later releases must be able to read them.

mod plan;
mod record;
mod words;

pub use plan::{Planned, Success};
pub use record::{Concern, Flag, Kind, Upstream, raise};
