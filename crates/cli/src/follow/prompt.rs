//! Confirmation and override prompts.

use std::io::{BufRead as _, IsTerminal as _};
use std::sync::LazyLock;

use client::Run;
use review::Review;
use tokio::sync::{Mutex, mpsc};

use super::super::terminal;

/// A prompt for a decision that the user is permitted to make.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Question {
    Confirm { may_discard: bool },
    Override { may_discard: bool },
}

/// The user's response to a prompt.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Decision {
    Confirm,
    Override,
    Discard,
    /// Unrecognized input; the prompt is repeated.
    Unclear,
}

impl Question {
    /// Returns the prompt for `run`, or `None` if the user has no decision to make.
    pub(crate) fn of(run: &Run) -> Option<Self> {
        let (can, may) = (run.actions, run.permissions);
        let may_discard = can.is_discardable && may.can_discard;
        if run.waits_for_override() && may.can_override_policy_check {
            Some(Self::Override { may_discard })
        } else {
            Self::to_confirm(run).filter(|_| !run.is_confirmed())
        }
    }

    /// Returns the prompt for a user who asks to confirm `run`, or `None` if the daemon would refuse that.
    pub(crate) fn to_confirm(run: &Run) -> Option<Self> {
        let (can, may) = (run.actions, run.permissions);
        let may_discard = can.is_discardable && may.can_discard;
        (can.is_confirmable && may.can_apply).then_some(Self::Confirm { may_discard })
    }

    /// The prompt text, including the planned changes.
    pub(crate) fn text(self, run: &Run, review: Option<&Review>) -> String {
        let workspace = terminal::line(run.workspace_name.as_deref().unwrap_or("its workspace"));
        let counts = review.map(|review| format!(": {}", review.in_one_line())).unwrap_or_default();
        let question = match self {
            Self::Confirm { .. } if run.is_destroy => format!("Destroy everything in {workspace}{counts}?"),
            Self::Confirm { .. } => format!("Apply this plan to {workspace}{counts}?"),
            Self::Override { .. } => format!("Override the failed policies of {workspace}{counts}?"),
        };
        let warnings: String =
            run.next_step().warnings.iter().map(|warning| terminal::line(warning) + "\n").collect();
        let age = age(run).map(|age| age + "\n").unwrap_or_default();
        format!("{warnings}{age}{question}\n{}: ", self.choices())
    }

    /// The hint shown after unrecognized input.
    pub(crate) fn hint(self) -> String {
        format!("Please answer with the whole word: {}. Ctrl-C leaves the run waiting.", self.choices())
    }

    /// Describes the accepted responses.
    fn choices(self) -> &'static str {
        match self {
            Self::Confirm { may_discard: true } => "\"yes\" applies it, \"no\" discards it",
            Self::Confirm { may_discard: false } => "\"yes\" applies it",
            Self::Override { may_discard: true } => "\"override\" overrides them, \"no\" discards the run",
            Self::Override { may_discard: false } => "\"override\" overrides them",
        }
    }

    const fn yes_word(self) -> &'static str {
        match self {
            Self::Confirm { .. } => "yes",
            Self::Override { .. } => "override",
        }
    }

    const fn may_discard(self) -> bool {
        match self {
            Self::Confirm { may_discard } | Self::Override { may_discard } => may_discard,
        }
    }

    pub(crate) fn decision(self, answer: &str) -> Decision {
        match answer.trim() {
            word if word == self.yes_word() => self.yes(),
            "no" if self.may_discard() => Decision::Discard,
            _ => Decision::Unclear,
        }
    }

    /// The affirmative decision.
    pub(crate) const fn yes(self) -> Decision {
        match self {
            Self::Confirm { .. } => Decision::Confirm,
            Self::Override { .. } => Decision::Override,
        }
    }
}

/// Says how old a plan is, unless it was made within the last minute.
pub(crate) fn age(run: &Run) -> Option<String> {
    let (planned_at, now) = (*run.status_timestamps.get("planned-at")?, jiff::Timestamp::now());
    (now.duration_since(planned_at).as_secs() >= 60)
        .then(|| format!("The plan was made {}.", text::time::ago(planned_at, now)))
}

/// Input read from stdin.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Input {
    Line(String),
    /// Ctrl-D. A terminal can still deliver input afterwards.
    End,
}

/// After this many consecutive EOFs, the terminal is considered closed.
const MAX_CONSECUTIVE_EOFS: usize = 5;

/// Stdin is read on a dedicated thread, because a terminal read cannot be canceled. The thread ends with the process, so a
/// second one would lose a line to it.
static LINES: LazyLock<Mutex<mpsc::UnboundedReceiver<Input>>> = LazyLock::new(|| Mutex::new(read_lines()));

/// Reads the answers to prompts.
#[derive(Default)]
pub(crate) struct LineReader(Option<&'static Mutex<mpsc::UnboundedReceiver<Input>>>);

impl LineReader {
    /// Discards input typed before the prompt, and starts the reader thread if needed.
    pub(crate) fn expect(&mut self) {
        terminal::discard_input();
        // A thread that has only just started has no earlier input, and a pipe's first line is the answer.
        if let Some(mut earlier) = LazyLock::get(&LINES).and_then(|lines| lines.try_lock().ok()) {
            while earlier.try_recv().is_ok() {}
        }
        self.0 = Some(&LINES);
    }

    /// Returns the next input, or `None` once stdin is closed.
    pub(crate) async fn next(&self) -> Option<Input> {
        self.0?.lock().await.recv().await
    }
}

fn read_lines() -> mpsc::UnboundedReceiver<Input> {
    let (sender, receiver) = mpsc::unbounded_channel();
    std::thread::spawn(move || {
        let may_go_on = std::io::stdin().is_terminal();
        let mut ends = 0;
        while ends < MAX_CONSECUTIVE_EOFS {
            let mut line = String::new();
            let typed = match std::io::stdin().lock().read_line(&mut line) {
                Ok(0) if may_go_on => {
                    ends += 1;
                    Input::End
                }
                Ok(0) | Err(_) => break,
                Ok(_) => {
                    ends = 0;
                    Input::Line(line)
                }
            };
            if sender.send(typed).is_err() {
                break;
            }
        }
    });
    receiver
}

#[cfg(test)]
mod tests {
    use lifecycle::State;
    use wire::samples;

    use super::*;
    use crate::sample;

    #[test]
    fn decision_requires_exact_word() {
        let confirm = Question::Confirm { may_discard: true };
        let table = [
            ("yes", Decision::Confirm),
            (" yes \n", Decision::Confirm),
            ("no", Decision::Discard),
            ("", Decision::Unclear),
            ("y", Decision::Unclear),
            ("Yes", Decision::Unclear),
            ("override", Decision::Unclear),
        ];
        for (answer, decision) in table {
            assert_eq!(confirm.decision(answer), decision, "{answer:?}");
        }
        let overriding = Question::Override { may_discard: false };
        assert_eq!(overriding.decision("override"), Decision::Override);
        assert_eq!(overriding.decision("yes"), Decision::Unclear);
        assert_eq!(overriding.decision("no"), Decision::Unclear);
        assert!(overriding.hint().contains("\"override\"") && !overriding.hint().contains("\"no\""));
    }

    #[test]
    fn no_prompt_without_permission() {
        let run =
            |may| sample::run(State::NeedsConfirmation, |run| run.permissions = samples::permissions(may));
        assert_eq!(Question::of(&run(true)), Some(Question::Confirm { may_discard: true }));
        assert_eq!(Question::of(&run(false)), None);
    }

    #[test]
    fn prompt_shows_workspace_and_counts() {
        let run = sample::run(State::NeedsConfirmation, |run| run.permissions = samples::permissions(true));
        let json = r#"{"terraform_version":"1.11.4","resource_changes":[{"address":"a.b","change":{"actions":["delete"]}}]}"#;
        let review = Review::read(json.as_bytes()).unwrap();
        let question = Question::Confirm { may_discard: true };
        assert_eq!(
            question.text(&run, Some(&review)),
            "Apply this plan to network-prod: 0 to add, 0 to change, 1 to destroy?\n\
             \"yes\" applies it, \"no\" discards it: "
        );
        let destroy = sample::run(State::NeedsConfirmation, |run| run.is_destroy = true);
        assert!(question.text(&destroy, None).starts_with("Destroy everything in network-prod?"));
    }
}
