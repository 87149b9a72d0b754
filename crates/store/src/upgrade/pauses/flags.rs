//! What each of format 8's flags becomes.

use serde::Deserialize;
use serde_json::{Value, json};

pub(super) const DAEMON: &str = "signalbox";

/// The kinds that their own user could pass.
const OWN: [&str; 7] = [
    "withdrawn",
    "withdrawn-variant",
    "variables",
    "routine-variables",
    "upload",
    "partial-destroy",
    "destroyed",
];
/// The kinds whose sentence names no user.
const IMPERSONAL: [&str; 4] = ["undecided", "incomplete-apply", "partial-change", "restored"];

#[derive(Deserialize)]
pub(super) struct Flag {
    pub(super) kind: String,
    pub(super) by: String,
    pub(super) at: String,
    pub(super) run: Option<String>,
    pub(super) change: Option<String>,
    pub(super) subject: String,
    pub(super) reaches_downstream: bool,
}

impl Flag {
    /// An undo now knows its reason by its own change, and not by the one that it takes back. `options` are those of a run.
    pub(super) fn seen_by(self, options: &Value) -> Self {
        let is = |own: &Option<String>, undone: &Value| own.as_ref().is_some_and(|own| undone == own);
        let undoes = &options["undoes"];
        if self.kind == "undone" && (is(&self.run, &undoes["run"]) || is(&self.change, &undoes["change"])) {
            return Self { change: options["change"].as_str().map(str::to_owned), ..self };
        }
        self
    }

    /// Stored confirmations name it by this.
    pub(super) fn key(&self) -> String {
        format!("{} {}", self.kind, self.run.as_ref().unwrap_or(&self.subject)).trim_end().to_owned()
    }

    pub(super) fn scope(&self) -> &'static str {
        match self.kind.as_str() {
            _ if self.reaches_downstream => "downstream",
            kind if OWN.contains(&kind) => "others",
            _ => "workspace",
        }
    }

    pub(super) fn user(&self) -> &str {
        if IMPERSONAL.contains(&self.kind.as_str()) { DAEMON } else { &self.by }
    }

    pub(super) fn sentence(&self) -> String {
        let subject = &self.subject;
        let run = self.run.as_deref().unwrap_or("a run");
        let title = if subject.is_empty() { run.to_owned() } else { format!("\"{subject}\"") };
        let sentence = match self.kind.as_str() {
            "undone" => format!("undid {title}"),
            "older-code" => format!("applied older code in {run}"),
            "undecided" => format!("no one decided on the warning of {run} ({subject})"),
            "variables" | "routine-variables" => {
                let names = Vec::from_iter(subject.split(' ').map(str::to_owned));
                format!("applied a value of {} that the source lacks", text::listed(&names, "and"))
            }
            "upload" => format!("applied code in {run} that the source lacks"),
            "partial-destroy" | "destroyed" => {
                format!("destroyed resources in {run} that the source still has")
            }
            "destroy-stopped" => format!("stopped the destroy {run}"),
            "state-pushed" => format!("pushed the state {subject}"),
            "state-replaced" => format!("rolled the state back or removed resources from it in {subject}"),
            "state-edited" if subject.is_empty() => format!("repaired the state in {run}"),
            "state-edited" => format!("repaired the state ({subject})"),
            "repair-stopped" => format!("began a repair of the state ({subject}) that did not finish"),
            "incomplete-apply" => format!("the apply of {run} was incomplete"),
            "partial-change" => {
                format!("{run} applied only part of a change of the workspace's source or state")
            }
            "restored" => "a backup was restored or the database was adopted".to_owned(),
            _ => format!("stopped {title}"),
        };
        let lacks_subject = self.by == DAEMON && !IMPERSONAL.contains(&self.kind.as_str());
        if lacks_subject { format!("{DAEMON} {sentence}") } else { sentence }
    }

    /// The reason as a plan stores it. With an `origin`, that is a copy.
    pub(super) fn reason(&self, origin: Option<&Value>) -> Value {
        json!({
            "key": self.key(),
            "scope": self.scope(),
            "by": self.user(),
            "at": self.at,
            "sentence": if origin.is_some() { "stopped or took back a change".to_owned() } else { self.sentence() },
            "run": self.run.as_ref().filter(|_| origin.is_none()),
            "change": self.change,
            "origin": origin,
        })
    }
}
