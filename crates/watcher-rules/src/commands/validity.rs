//! Decides whether a command still speaks for its author.

use forge_client::{Comment, Error};
use jiff::Timestamp;

use super::reply::{MAX_AGE, Refused};

/// Whether a command may be carried out.
#[derive(Debug, PartialEq, Eq)]
pub enum Validity {
    /// It is recent, and has the text that its author wrote.
    Valid,
    /// It is answered with this refusal.
    Refused(Refused),
    /// The forge failed to say, and there is time to ask again.
    Undecided(Error),
}

impl Validity {
    /// `is_original` is the forge's answer to whether the comment is unedited.
    pub fn of(comment: &Comment, is_original: Result<bool, Error>, now: Timestamp) -> Self {
        // On GitLab, an owner can date a comment in the future.
        let is_recent_at = |time: Timestamp| time.duration_since(comment.created_at).abs() <= MAX_AGE;
        match is_original {
            Ok(_) if !is_recent_at(now) => Self::Refused(Refused::TooOld),
            Ok(true) => Self::Valid,
            Ok(false) => Self::Refused(Refused::Edited),
            Err(Error::RateLimited(until)) if !is_recent_at(until) => {
                Self::Refused(Refused::RateLimited(until))
            }
            Err(error) if error.is_permanent() || !is_recent_at(now) => Self::Refused(Refused::Unchecked),
            Err(error) => Self::Undecided(error),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn minute(count: i64) -> Timestamp {
        Timestamp::from_second(1_800_000_000 + 60 * count).unwrap()
    }

    fn validity(is_original: Result<bool, Error>, now: i64) -> Validity {
        let comment = Comment {
            id: 1,
            node: String::new(),
            number: 1,
            account: Some(7),
            login: "ada".to_owned(),
            is_by_proxy: false,
            body: "signalbox apply".to_owned(),
            created_at: minute(0),
            updated_at: minute(0),
        };
        Validity::of(&comment, is_original, minute(now))
    }

    #[test]
    fn old_future_and_edited_commands_are_refused() {
        assert_eq!(
            [16, 15, 0, -16].map(|now| validity(Ok(true), now) == Validity::Valid),
            [false, true, true, false]
        );
        assert_eq!(validity(Ok(false), 0), Validity::Refused(Refused::Edited));
    }

    #[test]
    fn passing_failure_is_retried_while_the_command_is_valid() {
        let failure = |is_permanent| Error::Query { message: String::new(), is_permanent };
        assert_eq!(validity(Err(failure(false)), 15), Validity::Undecided(failure(false)));
        assert_eq!(validity(Err(failure(false)), 16), Validity::Refused(Refused::Unchecked));
        assert_eq!(validity(Err(failure(true)), 0), Validity::Refused(Refused::Unchecked));

        let limit = |until| Error::RateLimited(minute(until));
        assert_eq!(validity(Err(limit(14)), 0), Validity::Undecided(limit(14)));
        assert_eq!(validity(Err(limit(16)), 0), Validity::Refused(Refused::RateLimited(minute(16))));
    }
}
