//! Remembers the commands that have been read, so that each is carried out at most once, and answered once.

use std::collections::BTreeMap;

use forge_client::Comment;
use jiff::{SignedDuration, Timestamp};
use serde::{Deserialize, Serialize};
use store::{Digest, Tracked};
use vcs_types::command::{Command, Mistake};

use super::reply::{Refused, heading};
use crate::comment::marker;

/// Each listing reaches back at least this far, because forges publish comments late and out of order.
const OVERLAP: SignedDuration = SignedDuration::from_mins(20);
/// The start of the listing moves in steps of this size. In between, an unchanged listing costs no quota.
const STEP: SignedDuration = SignedDuration::from_mins(10);
/// How far a listing reaches back after an outage.
const MAX_OUTAGE: SignedDuration = SignedDuration::from_hours(24);
/// How long a command is remembered. An edit lists a comment again, so older ones are ignored.
const MEMORY: SignedDuration = SignedDuration::from_hours(7 * 24);

/// A repository's commands. The record exists while a workspace takes commands.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Inbox {
    /// Makes the markers of replies unpredictable.
    secret: String,
    /// Earlier comments are not commands.
    opened_at: Timestamp,
    /// All earlier comments have been read.
    read_until: Timestamp,
    /// When each command was read, by its comment's ID.
    taken: BTreeMap<u64, Timestamp>,
    /// When an unlinked account was answered, by `NUMBER/ACCOUNT`.
    strangers: BTreeMap<String, Timestamp>,
}

impl Tracked for Inbox {
    const KIND: &'static str = "comment-inbox";
    const AFFECTS_CONSENT: bool = false;
}

/// A command's reply, until the forge has accepted it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reply {
    /// The ID of the command's comment.
    pub to: u64,
    /// The pull request's number.
    pub number: u64,
    /// When the command was read.
    pub at: Timestamp,
    /// The reply's hidden first line.
    pub marker: String,
    /// The line that says which command it answers.
    pub heading: String,
    /// The answer. `None` while the command is carried out, and after a crash during that.
    pub text: Option<String>,
}

impl Tracked for Reply {
    const KIND: &'static str = "comment-reply";
    const AFFECTS_CONSENT: bool = false;

    fn name(&self) -> String {
        self.to.to_string()
    }
}

impl Inbox {
    /// An inbox for the comments from now on.
    pub fn open(secret: String, now: Timestamp) -> Self {
        let (taken, strangers) = Default::default();
        Self { secret, opened_at: now, read_until: before(now, OVERLAP), taken, strangers }
    }

    /// Where the next listing starts.
    pub fn since(&self, now: Timestamp) -> Timestamp {
        self.read_until.max(before(now, MAX_OUTAGE))
    }

    /// The new commands of a listing, oldest first. One that has a reply is not new, even if a restored backup does not know it.
    pub fn unread<'a>(
        &self,
        listed: &'a [Comment],
        now: Timestamp,
    ) -> Vec<(&'a Comment, Result<Command, Mistake>)> {
        let oldest = self.opened_at.max(before(now, MEMORY)).as_second();
        let is_answered = |comment: &Comment| {
            let marker = self.marker(comment.id);
            listed.iter().any(|other| other.body.starts_with(&marker))
        };
        let new = listed
            .iter()
            .filter(|one| one.created_at.as_second() >= oldest && !self.taken.contains_key(&one.id));
        // Pages shift while they are read, so a comment can be listed twice.
        let commands =
            BTreeMap::from_iter(new.filter_map(|one| Some((one.id, (one, Command::read(&one.body)?)))));
        commands.into_values().filter(|(comment, _)| !is_answered(comment)).collect()
    }

    /// Marks a command as read, and returns its reply, which has no text yet. An unlinked account gets one reply in each pull
    /// request, so that no one can make Signalbox flood it.
    pub fn take(&mut self, comment: &Comment, refused: Option<&Refused>, now: Timestamp) -> Option<Reply> {
        self.taken.insert(comment.id, now.max(comment.created_at));
        let stranger = format!("{}/{}", comment.number, comment.account.unwrap_or_default());
        let is_answered = match refused {
            Some(Refused::Chatter) => false,
            Some(Refused::Unlinked | Refused::NoAccounts) => self.strangers.insert(stranger, now).is_none(),
            _ => true,
        };
        is_answered.then(|| Reply {
            to: comment.id,
            number: comment.number,
            at: now,
            marker: self.marker(comment.id),
            heading: heading(comment),
            text: None,
        })
    }

    /// Notes that all commands of a listing that began at `now` have been taken.
    pub fn finish(&mut self, now: Timestamp) {
        if now.duration_since(self.read_until) > OVERLAP + STEP {
            self.read_until = before(now, OVERLAP);
            let oldest = before(now, MEMORY + OVERLAP);
            self.taken.retain(|_, at| *at >= oldest);
            self.strangers.retain(|_, at| *at >= oldest);
        }
    }

    fn marker(&self, id: u64) -> String {
        marker(&format!("reply-{}", hex::encode(&Digest::of_json(&(&self.secret, id)).as_bytes()[..12])))
    }
}

fn before(time: Timestamp, span: SignedDuration) -> Timestamp {
    time.checked_sub(span).unwrap_or(time)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn minute(count: i64) -> Timestamp {
        Timestamp::from_second(1_800_000_000 + 60 * count).unwrap()
    }

    fn comment(id: u64, at: i64, body: &str) -> Comment {
        let (node, login, at) = (String::new(), "ada".to_owned(), minute(at));
        Comment {
            id,
            node,
            number: 1,
            account: Some(7),
            login,
            is_by_proxy: false,
            body: body.to_owned(),
            created_at: at,
            updated_at: at,
        }
    }

    fn unread(inbox: &Inbox, listed: &[Comment], now: i64) -> Vec<u64> {
        inbox.unread(listed, minute(now)).iter().map(|(comment, _)| comment.id).collect()
    }

    #[test]
    fn each_command_is_read_once() {
        let mut inbox = Inbox::open("secret".to_owned(), minute(0));
        let backup = inbox.clone();
        let apply = |id, at| comment(id, at, "signalbox apply");
        let mut listed = vec![apply(4, 2), apply(1, -1), apply(3, 1), apply(3, 1), comment(5, 2, "thanks")];
        assert_eq!(unread(&inbox, &listed, 3), [3, 4]);

        let reply = inbox.take(&listed[2], None, minute(3)).unwrap();
        for now in [3, 60, 7 * 24 * 60, 8 * 24 * 60] {
            inbox.finish(minute(now));
            assert!(!unread(&inbox, &listed, now).contains(&3), "{now}");
        }
        assert!(inbox.taken.is_empty());

        listed.push(comment(6, 3, &reply.marker));
        assert_eq!(unread(&backup, &listed, 4), [4]);
    }

    #[test]
    fn listing_keeps_its_start_for_a_while_and_covers_an_outage() {
        let mut inbox = Inbox::open(String::new(), minute(0));
        inbox.finish(minute(10));
        assert_eq!(inbox.since(minute(10)), minute(-20));
        inbox.finish(minute(11));
        assert_eq!([12, 600, 3000].map(|now| inbox.since(minute(now))), [-9, -9, 3000 - 1440].map(minute));
    }

    #[test]
    fn unlinked_account_is_answered_once_in_each_pull_request() {
        let mut inbox = Inbox::open(String::new(), minute(0));
        let mut is_answered = |id, number, refused: Option<Refused>| {
            inbox
                .take(&Comment { number, ..comment(id, 1, "signalbox apply") }, refused.as_ref(), minute(1))
                .is_some()
        };
        assert!(!is_answered(0, 1, Some(Refused::Chatter)));
        assert!(is_answered(1, 1, Some(Refused::Unlinked)) && !is_answered(2, 1, Some(Refused::Unlinked)));
        assert!(is_answered(3, 2, Some(Refused::Unlinked)) && is_answered(4, 1, None));
    }
}
