//! Deprecated names, which existing programs still use.

use std::time::Instant;

use crate::{Error, Limits, Location};

/// Deprecated name of [`Location`].
#[deprecated(note = "renamed to `Location`")]
pub type Place = Location;

impl Error {
    /// Deprecated name of [`Self::location`].
    #[deprecated(note = "renamed to `location`")]
    pub fn place(&self) -> Option<&Location> {
        self.location()
    }
}

impl Limits {
    /// Deprecated name of [`Self::with_deadline`].
    #[deprecated(note = "renamed to `with_deadline`")]
    #[must_use]
    pub const fn with_until(self, until: Option<Instant>) -> Self {
        self.with_deadline(until)
    }
}

#[cfg(feature = "set")]
mod set {
    use crate::set::{Config, PolicyConfig, PolicySet};
    use crate::testing::Status;
    use crate::{Error, Policy};

    impl PolicySet {
        /// Deprecated name of [`Self::validate`].
        #[deprecated(note = "renamed to `validate`")]
        pub fn mistakes(&self, given: &[&str], params: &[&str]) -> Vec<Error> {
            self.validate(given, params)
        }

        /// Deprecated name of [`Self::undeclared_params`].
        #[deprecated(note = "renamed to `undeclared_params`")]
        pub fn surplus_params(&self) -> impl Iterator<Item = Error> {
            self.undeclared_params()
        }
    }

    impl Config {
        /// Deprecated name of [`Self::undeclared_params`].
        #[deprecated(note = "renamed to `undeclared_params`")]
        pub fn surplus_params(&self, policy: &PolicyConfig, unit: &Policy) -> Vec<Error> {
            self.undeclared_params(policy, unit)
        }
    }

    impl Status {
        /// Deprecated name of [`Self::label`].
        #[deprecated(note = "renamed to `label`")]
        pub fn word(self) -> &'static str {
            self.label()
        }
    }
}
