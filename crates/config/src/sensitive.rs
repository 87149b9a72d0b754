//! A wrapper that prevents secrets from being logged or serialized.

use std::fmt;

/// A secret value. It implements neither `Display` nor `Serialize`, and its `Debug` output is redacted.
///
/// Access requires [`expose`](Self::expose), which is easy to find in a review.
#[derive(Clone, PartialEq, Eq)]
pub struct Sensitive<T>(T);

impl<T> Sensitive<T> {
    /// Wraps a value.
    pub const fn new(value: T) -> Self {
        Self(value)
    }

    /// Returns the plaintext value. Never put it in a log, an error message or an API document.
    pub const fn expose(&self) -> &T {
        &self.0
    }
}

impl<T> fmt::Debug for Sensitive<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Sensitive(…)")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn debug_output_is_redacted() {
        let secret = Sensitive::new("hunter2".to_owned());
        assert_eq!(format!("{secret:?} {secret:#?}"), "Sensitive(…) Sensitive(…)");
        assert_eq!(secret.expose(), "hunter2");
    }
}
