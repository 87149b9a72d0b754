//! Command output: results go to stdout, and diagnostics to stderr.

use std::io::{self, IsTerminal as _, Write as _};

use serde::Serialize;

use super::args::{Color, Global};
use super::failure::Failure;
use super::paint::{self, Paint};
use super::terminal;

/// The output format and terminal capabilities.
#[derive(Debug, Clone, Copy)]
pub struct Output {
    /// Whether to print JSON instead of text.
    pub json: bool,
    /// Styling for stdout.
    pub paint: Paint,
    /// Styling for stderr.
    pub notes: Paint,
    /// Whether both streams are terminals, so that a spinner can be shown.
    pub is_interactive: bool,
    /// The terminal width, if stdout is a terminal.
    pub width: Option<usize>,
    /// Whether the user can be prompted.
    pub can_prompt: bool,
}

impl Output {
    /// Detects the terminals, and applies the global options.
    pub fn new(global: &Global) -> Self {
        let (stdin, stdout, stderr) =
            (io::stdin().is_terminal(), io::stdout().is_terminal(), io::stderr().is_terminal());
        let is_set = |name| std::env::var_os(name).is_some_and(|value| !value.is_empty());
        let plain = is_set("NO_COLOR") || std::env::var_os("TERM").is_some_and(|term| term == "dumb");
        let colour = |terminal| match global.color {
            Color::Always => true,
            Color::Never => false,
            Color::Auto => terminal && !plain,
        };
        Self {
            json: global.json,
            paint: Paint::new(colour(stdout) && !global.json),
            notes: Paint::new(colour(stderr)),
            width: if stdout { terminal::columns() } else { None },
            is_interactive: stdout && stderr && !global.json,
            can_prompt: stdin && stderr && !global.json,
        }
    }

    /// Writes `text` to stdout.
    pub fn print(self, text: &str) -> Result<(), Failure> {
        let mut stdout = io::stdout().lock();
        stdout.write_all(text.as_bytes())?;
        Ok(stdout.flush()?)
    }

    /// Writes `value` as JSON, on a single line if `one_of_several` is set.
    pub fn document(self, value: &impl Serialize, one_of_several: bool) -> Result<(), Failure> {
        self.print(&(json(value, one_of_several)? + "\n"))
    }

    /// Writes a line to stderr, ignoring errors.
    pub fn note(self, text: &str) {
        let _ = writeln!(io::stderr().lock(), "{text}");
    }

    /// Like [`Self::note`], without the newline.
    pub(crate) fn note_part(self, text: &str) {
        let _ = io::stderr().lock().write_all(text.as_bytes());
    }

    /// Writes a prompt to stderr, without a newline.
    pub fn prompt(self, question: &str) {
        let mut stderr = io::stderr().lock();
        let _ = write!(stderr, "{}", self.notes.with(paint::ATTENTION, question));
        let _ = stderr.flush();
    }

    /// Prompts for confirmation, accepting only `yes`.
    pub fn confirm(self, question: &str) -> Result<bool, Failure> {
        terminal::discard_input();
        self.prompt(&format!("{question} Type yes to confirm: "));
        let mut answer = String::new();
        io::stdin().read_line(&mut answer)?;
        Ok(answer.trim() == "yes")
    }

    /// Reports a failure on stderr.
    pub fn failure(self, failure: &Failure) {
        if self.json {
            let error = serde_json::json!({ "error": failure.message(), "help": failure.help() });
            self.note(&without_controls(error.to_string()));
            return;
        }
        if let Some(text) = failure.rendered() {
            self.note(&text);
            return;
        }
        let name = self.notes.with(paint::BAD, "error:");
        self.note(&format!("{name} {}", failure.message()));
        if let Some(help) = failure.help() {
            self.note(&format!("  {} {help}", self.notes.with(paint::FAINT, "help:")));
        }
    }
}

/// Encodes `value` as JSON that is safe to show on a terminal.
pub(crate) fn json(value: &impl Serialize, on_one_line: bool) -> Result<String, Failure> {
    let text = if on_one_line { serde_json::to_string(value) } else { serde_json::to_string_pretty(value) };
    text.map(without_controls).map_err(|error| Failure::Local(format!("can't write JSON: {error}")))
}

/// Escapes the control characters that JSON leaves unescaped but a terminal would interpret.
fn without_controls(json: String) -> String {
    if json.is_ascii() && !json.contains('\x7f') {
        return json;
    }
    let mut out = String::with_capacity(json.len());
    for char in json.chars() {
        if text::is_control_or_bidi(char) && char != '\n' {
            out.push_str(&format!("\\u{:04x}", u32::from(char)));
        } else {
            out.push(char);
        }
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn json_escapes_control_characters_losslessly() {
        for given in ["a\u{7f}\u{9b}2J\u{1b}\u{202e}\n", "a\u{7f}", "\u{1b}[2J"] {
            let value = serde_json::json!({ "text": given });
            let json = json(&value, false).unwrap();
            assert!(!json.chars().any(|char| text::is_control_or_bidi(char) && char != '\n'), "{json}");
            assert_eq!(serde_json::from_str::<serde_json::Value>(&json).unwrap(), value);
        }
    }
}
