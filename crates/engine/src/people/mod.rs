//! Users: those that single sign-on creates, and the ways to end anyone's access.

mod created;
pub(crate) mod dependents;
mod suspension;
