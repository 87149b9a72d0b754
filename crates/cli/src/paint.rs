//! The CLI's colour palette.

use anstyle::{AnsiColor, Style};
use client::{Run, Tone};

/// Headings and emphasis.
pub const HEADING: Style = Style::new().bold();
/// Secondary information.
pub const FAINT: Style = Style::new().dimmed();
/// A failure.
pub const BAD: Style = AnsiColor::Red.on_default().bold();
/// A success.
pub const GOOD: Style = AnsiColor::Green.on_default();
/// A warning, or a run that needs a user's action.
pub const ATTENTION: Style = AnsiColor::Yellow.on_default();
/// Work in progress.
pub const ACTIVE: Style = AnsiColor::Cyan.on_default();

/// Applies styles if colour is enabled.
#[derive(Debug, Clone, Copy)]
pub struct Paint(bool);

impl Paint {
    /// Styles text only if `colour` is set.
    pub const fn new(colour: bool) -> Self {
        Self(colour)
    }

    /// Whether colour is enabled.
    pub const fn colour(self) -> bool {
        self.0
    }

    /// The text in a style.
    pub fn with(self, style: Style, text: &str) -> String {
        if self.0 { format!("{style}{text}{style:#}") } else { text.to_owned() }
    }

    /// The name of a run's state in its colour.
    pub(crate) fn state(self, run: &Run) -> String {
        self.with(state(run), &super::terminal::line(run.label()))
    }
}

/// The colour of a run's state.
pub(crate) fn state(run: &Run) -> Style {
    tone(run.tone())
}

pub(crate) const fn tone(tone: Tone) -> Style {
    match tone {
        Tone::Bad => BAD,
        Tone::Waits => ATTENTION,
        Tone::Works => ACTIVE,
        Tone::Good => GOOD,
        Tone::Faint => FAINT,
        Tone::Plain => Style::new(),
    }
}

pub(crate) const fn drift(status: client::DriftStatus) -> Style {
    match status {
        client::DriftStatus::Clean => GOOD,
        client::DriftStatus::Drifted | client::DriftStatus::ChecksFailed => BAD,
        client::DriftStatus::Unknown => ATTENTION,
    }
}
