//! When each token was last used, and each user last active. It is kept in memory and saved now and then, so that no request waits for a write.

use std::collections::{HashMap, HashSet};
use std::sync::{Mutex, MutexGuard, PoisonError};

use config::TokenDigest;
use jiff::{SignedDuration, Timestamp};
use store::{ACCOUNTS, Digest, TokenUse, Tracked as _, TrackedWrite};

use crate::Authorizer;
use crate::tokens::{KnownToken, stored_digest};

/// How far a saved use may lag behind, so that a busy token does not cause a write for each request.
const PRECISION: SignedDuration = SignedDuration::from_mins(1);

/// The last use of each token, by its digest.
#[derive(Debug, Default)]
pub struct TokenUses {
    uses: Mutex<Uses>,
    /// Held during a save, so that saves do not pile up while the database is slow.
    saving: tokio::sync::Mutex<()>,
}

#[derive(Debug, Default)]
struct Uses {
    latest: HashMap<Digest, Timestamp>,
    saved: HashMap<Digest, Timestamp>,
}

/// A user's last request is kept like the use of a token, so that it outlives their tokens.
fn key_of(user: &str) -> Digest {
    Digest::of(format!("user {user}").as_bytes())
}

impl TokenUses {
    pub(crate) fn new(stored: Vec<TokenUse>) -> Self {
        let saved = HashMap::from_iter(stored.into_iter().map(|TokenUse { digest, at }| (digest, at)));
        Self { uses: Mutex::new(Uses { latest: saved.clone(), saved }), ..Self::default() }
    }

    /// Notes that a valid token was used.
    pub fn note(&self, token: &TokenDigest, now: Timestamp) {
        self.lock().latest.insert(stored_digest(token), now);
    }

    /// Notes that a user made a request at this time, unless a later one is known.
    pub fn note_user(&self, user: &str, at: Timestamp) {
        self.lock().latest.entry(key_of(user)).and_modify(|last| *last = at.max(*last)).or_insert(at);
    }

    /// When the user last made a request, with any token or session.
    pub fn last_of_user(&self, user: &str) -> Option<Timestamp> {
        self.last(key_of(user))
    }

    /// Forgets a removed user, whose name may pass to someone else.
    pub fn forget_user(&self, user: &str) {
        self.lock().latest.remove(&key_of(user));
    }

    /// When the token was last used, if ever.
    pub fn last(&self, token: Digest) -> Option<Timestamp> {
        self.lock().latest.get(&token).copied()
    }

    /// Whether a token has a use that is much later than its saved one.
    pub fn is_save_due(&self) -> bool {
        let uses = self.lock();
        let is_due = |(digest, at): (&Digest, &Timestamp)| {
            uses.saved.get(digest).is_none_or(|saved| at.duration_since(*saved) >= PRECISION)
        };
        self.saving.try_lock().is_ok() && uses.latest.iter().any(is_due)
    }

    /// Stores the new uses through `write`, and forgets the tokens and users that no longer exist.
    pub async fn save<E, F: Future<Output = Result<(), E>>>(
        &self,
        authorizer: &Authorizer,
        write: impl FnOnce(Vec<TrackedWrite>) -> F,
    ) -> Result<(), E> {
        let _guard = self.saving.lock().await;
        let mut existing: HashSet<_> = authorizer.all_tokens().iter().map(KnownToken::digest).collect();
        existing.extend(authorizer.config.users.keys().map(|user| key_of(user)));
        let (latest, saved) = {
            let mut uses = self.lock();
            uses.latest.retain(|digest, _| existing.contains(digest));
            (uses.latest.clone(), uses.saved.clone())
        };
        let record = |(digest, at): (&Digest, &Timestamp)| TokenUse { digest: *digest, at: *at };
        let new = latest.iter().filter(|(digest, at)| saved.get(digest) != Some(at)).map(record);
        let gone = saved.iter().filter(|(digest, _)| !latest.contains_key(digest)).map(record);
        let writes =
            new.map(|one| one.saved(ACCOUNTS)).chain(gone.map(|one| one.removed(ACCOUNTS))).collect();
        write(writes).await?;
        self.lock().saved = latest;
        Ok(())
    }

    fn lock(&self) -> MutexGuard<'_, Uses> {
        self.uses.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
