//! Terminal helpers.

use std::io::{IsTerminal as _, stdin, stdout};

use rustix::termios::{QueueSelector, tcflush, tcgetwinsize};
pub(crate) use text::terminal::Filter;
pub use text::terminal::{line, text};

/// Returns the terminal width, if stdout is a terminal.
pub(crate) fn columns() -> Option<usize> {
    let size = tcgetwinsize(stdout()).ok()?;
    Some(usize::from(size.ws_col)).filter(|columns| *columns > 0)
}

/// Discards unread terminal input.
pub(crate) fn discard_input() {
    if stdin().is_terminal() {
        // A closed terminal has no input to discard.
        let _ = tcflush(stdin(), QueueSelector::IFlush);
    }
}
