//! What a chat channel is told about a run.

use jiff::Timestamp;
use lifecycle::id::{ChangeId, RunId};
use serde::{Deserialize, Serialize};

use crate::message::{Message, Span};

/// The triggers that concern a run, in the order in which a run meets them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RunTrigger {
    /// The run was queued.
    Created,
    /// Its plan has started.
    Planning,
    /// It waits for a user.
    NeedsAttention,
    /// Its apply has started.
    Applying,
    /// It has succeeded.
    Completed,
    /// It has failed or was canceled.
    Errored,
}

impl RunTrigger {
    /// The name in [`lifecycle::integration::TRIGGERS`].
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Created => "run:created",
            Self::Planning => "run:planning",
            Self::NeedsAttention => "run:needs_attention",
            Self::Applying => "run:applying",
            Self::Completed => "run:completed",
            Self::Errored => "run:errored",
        }
    }
}

/// A change and its page.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ChangeLink {
    /// Its ID.
    pub id: ChangeId,
    /// Its page in the run's organization.
    pub url: String,
}

/// An event of one run. It is stored as JSON while it waits, so later releases must be able to read it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct RunEvent {
    /// What happened.
    pub trigger: RunTrigger,
    /// The heading, such as "Run Needs Approval". Events with the same title are equal.
    pub title: String,
    /// When it happened.
    pub at: Timestamp,
    /// The run.
    pub run: RunId,
    /// The run's page.
    pub url: String,
    /// The run's change.
    pub change: Option<ChangeLink>,
    /// The organization's name.
    pub organization: String,
    /// The workspace's name.
    pub workspace: String,
    /// The name of the state that the run entered.
    pub state: String,
    /// The first line of the run's message.
    pub subject: String,
    /// Who queued the run, and who wrote its commit.
    pub origin: String,
    /// The plan's counts, if the run had a plan.
    pub plan: Option<String>,
    /// Whether that plan destroys a resource.
    pub destroys: bool,
    /// The next step and the warnings, if the run needs attention.
    pub notes: Vec<String>,
    /// The [excerpt](crate::excerpt()) of its masked error, if the run has failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
}

pub(crate) const VIEW_CHANGE: &str = "View the change";

impl RunEvent {
    /// The message about this run alone.
    pub fn message(&self) -> Message {
        let place = Span::Text(format!("{}/{}: {}", self.organization, self.workspace, self.state));
        let plan = self.plan.as_ref().map(|plan| format!("Plan: {plan}"));
        let lines = [&self.subject, &self.origin].into_iter().chain(&plan).chain(&self.notes);
        let message = lines
            .fold(Message::headed(&self.title, place), |message, line| message.text(line))
            .quote(self.error.as_deref().unwrap_or_default())
            .button(&self.run.to_string(), &self.url);
        match &self.change {
            Some(change) => message.button(VIEW_CHANGE, &change.url),
            None => message,
        }
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    pub(crate) fn at(second: i64) -> Timestamp {
        Timestamp::from_second(second).unwrap()
    }

    pub(crate) fn change() -> ChangeId {
        ChangeId::from_entropy([1; 16])
    }

    /// An event of a run in [`change`].
    pub(crate) fn event(trigger: RunTrigger, run: u8, second: i64) -> RunEvent {
        RunEvent {
            trigger,
            title: format!("{trigger:?}"),
            at: at(second),
            run: RunId::from_entropy(std::array::from_fn(
                |place| if place == 0 { run / 16 } else { run % 16 },
            )),
            url: format!("https://s/{run}"),
            change: Some(ChangeLink { id: change(), url: "https://s/change".to_owned() }),
            organization: "acme".to_owned(),
            workspace: format!("w{run:03}"),
            state: "Needs Confirmation".to_owned(),
            subject: "Tag everything".to_owned(),
            origin: "Queued by operator".to_owned(),
            plan: Some("1 to add".to_owned()),
            destroys: false,
            notes: vec!["Waiting for confirmation.".to_owned()],
            error: None,
        }
    }

    #[test]
    fn event_of_an_earlier_release_has_no_error() {
        let mut stored =
            serde_json::json!(RunEvent { error: Some("x".to_owned()), ..event(RunTrigger::Errored, 1, 0) });
        stored.as_object_mut().unwrap().remove("error").unwrap();
        assert_eq!(serde_json::from_value::<RunEvent>(stored).unwrap(), event(RunTrigger::Errored, 1, 0));
    }

    #[test]
    fn triggers_have_their_configured_names() {
        use RunTrigger::*;
        let names = [Created, Planning, NeedsAttention, Applying, Completed, Errored].map(RunTrigger::as_str);
        assert_eq!(names, lifecycle::integration::TRIGGERS[..6]);
    }
}
