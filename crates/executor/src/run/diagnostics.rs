//! The executor's own diagnostics.

use std::fmt;
use std::io::{self, Write};

/// Writes a line to stderr (`executor.err`), ignoring errors. `eprintln!` would panic on a full disk.
pub(crate) fn write_diagnostic(words: fmt::Arguments<'_>) {
    let _ = writeln!(io::stderr(), "{words}");
}
