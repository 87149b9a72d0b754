//! Renders evaluations as text and JSON.

use std::fmt::Write;

use serde_json::{Map, Value as Json, json};

use crate::data::{Data, show};
use crate::error::Error;
use crate::language::eval::{RuleTrace, Trace};
use crate::policy::{Evaluation, Outcome};
use crate::redact::Secrets;
use crate::value::display;

impl Evaluation {
    /// Renders the result, error and trace in the Sentinel CLI's JSON format.
    pub fn json(&self) -> Json {
        let error = self.outcome.error();
        json!({
            "result": self.outcome.passed(),
            "error": error.map(ToString::to_string),
            "duration": self.duration.as_millis() as u64,
            "trace": trace_json(&self.trace, Some(self.outcome.passed()), error),
        })
    }

    /// Renders the result, error, print output and rule trace as text.
    pub fn text(&self) -> String {
        format!("Result: {}\n{}", self.outcome.passed(), self.trace_text())
    }

    /// Renders [`text`](Self::text) without the result line. A blank line precedes each section.
    pub fn trace_text(&self) -> String {
        let mut out = String::new();
        if !self.trace.description.is_empty() {
            let _ = writeln!(out, "\nDescription:\n{}", indented(&self.trace.description, 2));
        }
        if let Some(error) = self.outcome.error() {
            let _ = writeln!(out, "\n{}", error.render());
        }
        if !self.trace.print.is_empty() {
            let _ = write!(out, "\nPrint messages:\n\n{}", self.trace.print);
        }
        if !self.trace.rules.is_empty() {
            out.push('\n');
            out.push_str(&rules_text(&self.trace.rules));
        }
        out
    }

    /// Masks sensitive values in the outcome and trace.
    #[must_use]
    pub fn masked(mut self, secrets: &Secrets) -> Evaluation {
        if secrets.is_empty() {
            return self;
        }
        self.trace.print = secrets.mask(&self.trace.print);
        for rule in &mut self.trace.rules {
            rule.value = secrets.mask_data(&rule.value);
        }
        self.outcome = match self.outcome {
            Outcome::Passed(value) => Outcome::Passed(secrets.mask_data(&value)),
            Outcome::Failed(value) => Outcome::Failed(secrets.mask_data(&value)),
            Outcome::Errored(error) => Outcome::Errored(error.masked(|text| secrets.mask_message(text))),
            Outcome::Undefined(error) => Outcome::Undefined(error.masked(|text| secrets.mask_message(text))),
        };
        self
    }
}

fn indented(text: &str, indent: usize) -> String {
    let lines = text
        .lines()
        .map(|line| if line.is_empty() { String::new() } else { format!("{:indent$}{line}", "") });
    lines.collect::<Vec<_>>().join("\n")
}

/// Renders rules and their values for a policy check log, with `main` first.
pub fn rules_text(rules: &[RuleTrace]) -> String {
    let mut out = String::new();
    let (main, others): (Vec<_>, Vec<_>) = rules.iter().partition(|rule| rule.ident == "main");
    for (at, rule) in main.into_iter().chain(others).enumerate() {
        if at > 0 {
            out.push('\n');
        }
        let _ = writeln!(out, "{} - Rule \"{}\"", rule.position, rule.ident);
        if !rule.description.is_empty() {
            let _ = writeln!(out, "  Description:\n{}\n", indented(&rule.description, 4));
        }
        let _ = writeln!(out, "  Value:\n{}", indented(&pretty(&rule.value, 0), 4));
    }
    out
}

/// Pretty-prints data with one element per line.
fn pretty(data: &Data, depth: usize) -> String {
    let pad = "  ".repeat(depth + 1);
    let end = "  ".repeat(depth);
    let (open, close, lines): (_, _, Vec<String>) = match data {
        Data::List(items) if !items.is_empty() && depth < 16 => {
            ("[", "]", items.iter().map(|item| format!("{pad}{}", pretty(item, depth + 1))).collect())
        }
        Data::Map(map) if !map.is_empty() && depth < 16 => {
            let line = |(key, item): &(crate::data::Key, Data)| {
                let key = display::show(&crate::value::Value::list(vec![crate::value::Value::from_key(key)]));
                format!("{pad}{}: {}", &key[1..key.len() - 1], pretty(item, depth + 1))
            };
            ("{", "}", map.entries().iter().map(line).collect())
        }
        other => return show::show_data(other),
    };
    format!("{open}\n{},\n{end}{close}", lines.join(",\n"))
}

pub(crate) fn trace_json(trace: &Trace, result: Option<bool>, error: Option<&Error>) -> Json {
    let rules: Map<String, Json> = trace.rules.iter().map(|rule| (rule.ident.clone(), json!(rule))).collect();
    json!({
        "description": trace.description,
        "error": error.map(ToString::to_string),
        "print": trace.print,
        "result": result,
        "rules": rules,
    })
}
