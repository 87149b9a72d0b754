//! When each token was last used. It is kept in memory and saved now and then, so that no request waits for a write.

use std::collections::{HashMap, HashSet};
use std::sync::{Mutex, MutexGuard, PoisonError};

use config::TokenDigest;
use jiff::Timestamp;
use store::{ACCOUNTS, Digest, TokenUse, Tracked as _, TrackedWrite};

use crate::tokens::stored_digest;

/// The last use of each token, by its digest.
#[derive(Debug, Default)]
pub struct TokenUses(Mutex<Uses>);

#[derive(Debug, Default)]
struct Uses {
    latest: HashMap<Digest, Timestamp>,
    saved: HashMap<Digest, Timestamp>,
}

impl TokenUses {
    pub(crate) fn new(stored: Vec<TokenUse>) -> Self {
        let saved = HashMap::from_iter(stored.into_iter().map(|TokenUse { digest, at }| (digest, at)));
        Self(Mutex::new(Uses { latest: saved.clone(), saved }))
    }

    /// Notes that a valid token was used.
    pub fn note(&self, token: &TokenDigest, now: Timestamp) {
        self.lock().latest.insert(stored_digest(token), now);
    }

    /// When the token was last used, if ever.
    pub fn last(&self, token: Digest) -> Option<Timestamp> {
        self.lock().latest.get(&token).copied()
    }

    /// Stores the new uses through `write`, and forgets the tokens that no longer exist.
    pub async fn save<E, F: Future<Output = Result<(), E>>>(
        &self,
        existing: &HashSet<Digest>,
        write: impl FnOnce(Vec<TrackedWrite>) -> F,
    ) -> Result<(), E> {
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
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
