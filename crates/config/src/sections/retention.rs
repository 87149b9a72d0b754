//! The retention attributes of `server` and `workspace` blocks.

use lifecycle::retention::{Retention, RetentionLimit};

use crate::context::Context;
use crate::fields::Fields;
use crate::text::Days;

/// The upper bound of `keep_runs` and `keep_states`.
const MAX_RETAINED: u64 = 10_000_000;

/// Reads the retention attributes, falling back to `default` for unset ones.
pub(crate) fn retention(fields: &Fields<'_>, default: Retention, context: &mut Context<'_>) -> Retention {
    let mut keep = |number: &str, age: &str, default: RetentionLimit| RetentionLimit {
        newest: fields
            .integer(number, 1..=MAX_RETAINED, context)
            .and_then(|newest| usize::try_from(newest).ok())
            .unwrap_or(default.newest),
        days: fields.optional(age, context).map_or(default.days, |Days(days)| days),
    };
    Retention {
        runs: keep("keep_runs", "keep_runs_for", default.runs),
        states: keep("keep_states", "keep_states_for", default.states),
    }
}
