//! Collects and prints what `signalbox doctor` finds.

use cli::failure::{Exit, Failure};
use cli::output::Output;
use cli::{paint, terminal};
use serde::Serialize;
use serde_json::json;

/// The severity of a finding.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
enum Health {
    Good,
    Warning,
    Bad,
}

/// The result of one check.
#[derive(Debug, Serialize)]
struct Finding {
    what: &'static str,
    health: Health,
    /// The observed condition.
    found: String,
    /// The suggested fix.
    advice: Option<String>,
}

#[derive(Default)]
pub(super) struct Findings(Vec<Finding>);

impl Findings {
    pub(super) fn good(&mut self, what: &'static str, found: impl Into<String>) {
        self.0.push(Finding { what, health: Health::Good, found: found.into(), advice: None });
    }

    pub(super) fn warn(&mut self, what: &'static str, found: impl Into<String>, advice: impl Into<String>) {
        self.0.push(Finding {
            what,
            health: Health::Warning,
            found: found.into(),
            advice: Some(advice.into()),
        });
    }

    pub(super) fn bad(&mut self, what: &'static str, found: impl Into<String>, advice: impl Into<String>) {
        self.0.push(Finding { what, health: Health::Bad, found: found.into(), advice: Some(advice.into()) });
    }

    pub(super) fn report(self, output: Output) -> Result<Exit, Failure> {
        let Self(all) = self;
        let is_bad = all.iter().any(|finding| finding.health == Health::Bad);
        if output.json {
            output.document(&json!({ "healthy": !is_bad, "findings": all }), false)?;
        } else {
            output.print(&render(&all, output))?;
        }
        Ok(if is_bad { Exit::Errored } else { Exit::Success })
    }
}

fn render(all: &[Finding], output: Output) -> String {
    let mut text = String::new();
    for Finding { what, health, found, advice } in all {
        let mark = match health {
            Health::Good => output.paint.with(paint::GOOD, "ok  "),
            Health::Warning => output.paint.with(paint::ATTENTION, "warn"),
            Health::Bad => output.paint.with(paint::BAD, "bad "),
        };
        text += &format!("{mark}  {what:<12} {}\n", terminal::line(found));
        if let Some(advice) = advice {
            text +=
                &format!("      {:<12} {}\n", "", output.paint.with(paint::FAINT, &terminal::line(advice)));
        }
    }
    text
}
