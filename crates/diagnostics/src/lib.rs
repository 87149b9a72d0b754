//! Reads the log of a stage: the errors and warnings that Terraform prints, and the executor's [marks](mark) between steps.
//!
//! A run's own code can print anything, so what is read here never decides whether a stage succeeded. The exit status does.

mod diagnostic;
mod line;
pub mod mark;
mod printed;
mod read;
#[cfg(test)]
mod tests;

pub use diagnostic::{Diagnostic, Location, Severity};
pub use line::{Place, heading, unframed};
pub use printed::Printed;
pub use read::{errors, read};
