//! The Terraform variables of a run.

mod literal;
mod run_values;
mod unevaluated;

pub use literal::{check_expression, is_name, literal};
pub use run_values::{Values, secret_texts};
pub use unevaluated::run_write_variables;
pub(crate) use unevaluated::{WRITE_STEP, WriteRequest};
