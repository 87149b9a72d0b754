//! The answers to recent forms, held in memory: for a second click, and for the page that shows the outcome.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, PoisonError};

use axum::http::HeaderMap;
use futures::future::{BoxFuture, FutureExt as _, Shared};
use jiff::{SignedDuration, Timestamp};

use crate::outcome::Outcome;

const TTL: SignedDuration = SignedDuration::from_mins(10);
/// A double click can load the page with a new token twice.
const SECRET_TTL: SignedDuration = SignedDuration::from_secs(10);
/// Beyond either limit, the oldest answer is dropped.
const MAX_ANSWERS: usize = 4096;
const MAX_BYTES: usize = 32 << 20;
/// How many submissions are recognized after their answers are dropped.
const MAX_SENT: usize = 50_000;

/// A redirect.
#[derive(Clone)]
pub(crate) struct Answer {
    pub(crate) headers: HeaderMap,
    pub(crate) outcome: Option<Arc<Outcome>>,
}

/// One submission of a form.
pub(crate) struct Submission {
    /// The same for a repetition.
    pub(crate) id: String,
    /// The session cookie.
    pub(crate) session: String,
    /// The size of its fields.
    pub(crate) bytes: usize,
}

struct Entry {
    submission: Submission,
    at: Timestamp,
    first_shown: Option<Timestamp>,
    answer: Shared<BoxFuture<'static, Answer>>,
}

#[derive(Default)]
pub(crate) struct Answers {
    recent: Mutex<VecDeque<Entry>>,
    /// The IDs of all submissions, oldest first.
    sent: Mutex<VecDeque<String>>,
}

impl Answers {
    /// Calls `start` unless this is a repetition, which gets the first answer. If that is gone, `start` gets `true`.
    pub(crate) fn once(
        &self,
        submission: Submission,
        now: Timestamp,
        start: impl FnOnce(bool) -> BoxFuture<'static, Answer>,
    ) -> Shared<BoxFuture<'static, Answer>> {
        let mut all = self.recent.lock().unwrap_or_else(PoisonError::into_inner);
        all.retain(|entry| now.duration_since(entry.at).abs() < TTL);
        if let Some(first) = all.iter().find(|entry| entry.submission.id == submission.id) {
            return first.answer.clone();
        }
        let mut bytes = submission.bytes + all.iter().map(|entry| entry.submission.bytes).sum::<usize>();
        while all.len() >= MAX_ANSWERS || bytes > MAX_BYTES {
            let Some(oldest) = all.pop_front() else { break };
            bytes -= oldest.submission.bytes;
        }
        let mut sent = self.sent.lock().unwrap_or_else(PoisonError::into_inner);
        let answer = start(sent.contains(&submission.id)).shared();
        if sent.len() == MAX_SENT {
            sent.pop_front();
        }
        sent.push_back(submission.id.clone());
        all.push_back(Entry { submission, at: now, first_shown: None, answer: answer.clone() });
        answer
    }

    /// The outcome of a form that this session has sent.
    pub(crate) fn outcome(&self, id: &str, session: &str, now: Timestamp) -> Option<Outcome> {
        let mut all = self.recent.lock().unwrap_or_else(PoisonError::into_inner);
        let entry =
            all.iter_mut().find(|entry| entry.submission.id == id && entry.submission.session == session)?;
        let mut outcome = Outcome::clone(entry.answer.peek()?.outcome.as_ref()?);
        let first_shown = *entry.first_shown.get_or_insert(now);
        outcome.secret.take_if(|_| now.duration_since(first_shown).abs() > SECRET_TTL);
        (now.duration_since(entry.at).abs() < TTL).then_some(outcome)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn form_is_answered_once_and_only_to_its_session() {
        let answers = Answers::default();
        let now = Timestamp::UNIX_EPOCH;
        let send = |secret: &str| {
            let outcome = Outcome { secret: Some(secret.to_owned()), ..Outcome::default() };
            let answer = Answer { headers: HeaderMap::new(), outcome: Some(Arc::new(outcome)) };
            let submission = Submission { id: "form".to_owned(), session: "ada".to_owned(), bytes: 1 };
            answers.once(submission, now, |_| std::future::ready(answer).boxed())
        };
        let secret = |session, at| answers.outcome("form", session, at).and_then(|outcome| outcome.secret);

        futures::join!(send("first"), send("second"));

        assert_eq!(secret("bob", now), None);
        assert_eq!(secret("ada", now).as_deref(), Some("first"));
        assert_eq!(secret("ada", now + 2 * SECRET_TTL), None);
        let late = Submission { id: "form".to_owned(), session: "ada".to_owned(), bytes: 1 };
        let mut was_sent = false;
        drop(answers.once(late, now + TTL, |is_repeated| {
            was_sent = is_repeated;
            std::future::pending().boxed()
        }));
        assert!(was_sent);
    }
}
