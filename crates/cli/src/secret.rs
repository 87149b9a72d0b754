//! Reads secrets from standard input, where other users of the machine cannot see them.

use std::io::{self, BufRead as _, IsTerminal as _};

use rustix::termios::{LocalModes, OptionalActions, tcgetattr, tcsetattr};

use super::failure::Failure;
use super::output::Output;

/// The daemon's request size limit.
const MAX_BYTES: u64 = 1 << 20;

/// Reads one line. On a terminal it shows the prompt, and does not echo.
pub(super) fn line(prompt: &str, output: Output) -> io::Result<Vec<u8>> {
    let stdin = io::stdin();
    let mut line = Vec::new();
    if !stdin.is_terminal() {
        return stdin.lock().read_until(b'\n', &mut line).map(|_| line);
    }
    let before = tcgetattr(&stdin).ok();
    // Disable echo before prompting, because the user may type immediately.
    if let Some(mut silent) = before.clone() {
        silent.local_modes.remove(LocalModes::ECHO);
        let _ = tcsetattr(&stdin, OptionalActions::Flush, &silent);
    }
    output.prompt(prompt);
    let read = stdin.lock().read_until(b'\n', &mut line);
    if let Some(before) = before {
        // Flushing discards the rest of a pasted secret, which the shell would otherwise run.
        let _ = tcsetattr(&stdin, OptionalActions::Flush, &before);
    }
    output.note("");
    read.map(|_| line)
}

/// Reads all of a pipe, or one line from a terminal. Empty input is refused: the command before the pipe has probably failed.
pub(super) fn read(what: &str, output: Output) -> Result<String, Failure> {
    let unreadable = |problem: String, fix: &str| {
        Failure::usage(format!("can't read the {what} from stdin: {problem}"), fix)
    };
    let bytes = if io::stdin().is_terminal() {
        line(&format!("Enter the {what} (one line): "), output)
    } else {
        files::text::read_stream(io::stdin().lock(), MAX_BYTES)
    };
    let bytes = bytes.map_err(|error| unreadable(error.to_string(), "pipe in at most 1 MiB of text"))?;
    match files::text::decode(&bytes).map(without_line_break) {
        Ok("") => Err(unreadable("it is empty".to_owned(), "check the command that provides it")),
        Ok(text) => Ok(text.to_owned()),
        Err(error) => Err(unreadable(error.problem(), error.fix())),
    }
}

/// `echo` adds a line break to a single line. In longer text, such as a PEM key, the last one is significant.
fn without_line_break(text: &str) -> &str {
    match text.split_once(['\r', '\n']) {
        Some((line, rest)) if rest.trim().is_empty() => line,
        _ => text,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn newline_is_trimmed_only_from_single_line() {
        for (text, expected) in [
            ("a\n", "a"),
            (" a \r\n", " a "),
            ("a", "a"),
            ("a\r", "a"),
            ("a\n \n", "a"),
            ("a\nb\n", "a\nb\n"),
        ] {
            assert_eq!(without_line_break(text), expected);
        }
    }
}
