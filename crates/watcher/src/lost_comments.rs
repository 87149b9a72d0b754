//! Finds the comments that were written after a restored backup, so that they are kept up to date like any other.

use std::collections::BTreeMap;
use std::time::Duration;

use engine::repositories::Error;
use jiff::Timestamp;
use store::Tracked as _;
use tokio::time::Instant;
use watcher_rules::PostedComment;
use watcher_rules::comment::marker;
use watcher_rules::outbox::retry_pause;
use watcher_rules::restored::{Restored, Search};

use crate::pull_requests::PullRequests;

/// The pause after a failure that will last, such as a missing permission or a list that is too long.
const LONG_PAUSE: Duration = Duration::from_hours(1);
const REPLACED: &str = "Signalbox was restored from a backup. A later comment replaces this one.";

/// One repository's search. A restore needs a restart, so a search that is done stays done.
#[derive(Default)]
pub(crate) enum LostComments {
    #[default]
    Unknown,
    Due(Restored),
    Failed {
        restored: Restored,
        error: forge_client::Error,
        count: u32,
        retry_at: Instant,
    },
    Found,
}

impl LostComments {
    /// Searches, if that is due. It waits until the open pull requests have been listed, which saves a request for each.
    pub(crate) async fn search(&mut self, of: &PullRequests<'_>, has_listed: bool) -> Result<(), Error> {
        let store = of.context.store();
        let key = &of.repository.key;
        if matches!(self, Self::Unknown) {
            let last = store.tracked::<Search>(key).await?.pop();
            let restored = store.tracked::<Restored>(Restored::OWNER).await?.pop();
            *self = restored
                .filter(|one| one.needs_search(last, of.context.now()))
                .map_or(Self::Found, Self::Due);
        }
        let is_ready =
            has_listed && of.repository.live.refs().is_some() && of.repository.plans_pull_requests();
        let (restored, failures) = match *self {
            _ if !is_ready => return Ok(()),
            Self::Due(restored) => (restored, 0),
            Self::Failed { restored, count, retry_at, .. } if retry_at <= Instant::now() => (restored, count),
            _ => return Ok(()),
        };
        let progress = |is_done| vec![Search { after: restored.at, is_done }.saved(key)];
        store.track(progress(false)).await?;
        *self = match adopt_since(of, restored.since).await {
            Ok(()) => {
                store.track(progress(true)).await?;
                Self::Found
            }
            Err(Error::Forge(error)) => {
                let pause = if will_last(&error) { LONG_PAUSE } else { retry_pause(failures + 1) };
                Self::Failed { restored, error, count: failures + 1, retry_at: Instant::now() + pause }
            }
            Err(error) => return Err(error),
        };
        Ok(())
    }

    /// Whether a new comment must wait, because the pull request may have one.
    pub(crate) fn delays_new_comments(&self) -> bool {
        !matches!(self, Self::Found) && !self.error().is_some_and(will_last)
    }

    pub(crate) const fn error(&self) -> Option<&forge_client::Error> {
        if let Self::Failed { error, .. } = self { Some(error) } else { None }
    }

    /// When to search again.
    pub(crate) fn retry_at(&self) -> Option<Instant> {
        let Self::Failed { retry_at, .. } = self else { return None };
        Some((*retry_at).max(Instant::now() + retry_pause(1)))
    }
}

const fn will_last(error: &forge_client::Error) -> bool {
    error.is_refusal() || matches!(error, forge_client::Error::Unexpected(_))
}

/// Records this installation's comments as outdated, because the forge may have a later text than the database knows.
async fn adopt_since(of: &PullRequests<'_>, since: Timestamp) -> Result<(), Error> {
    let store = of.context.store();
    let key = &of.repository.key;
    let pages = of.pages();
    of.link.check_reach().await?;
    let account = of.forge.own_account().await?;
    let listed = of.forge.comments_since(since).await?;
    let mut found = BTreeMap::<u64, BTreeMap<u64, &str>>::new();
    for comment in listed.iter().filter(|comment| comment.account == Some(account)) {
        if let Some(nonce) = pages.installation().nonce_in(&comment.body) {
            found.entry(comment.number).or_default().insert(comment.id, nonce);
        }
    }
    let records = of.all().await?;
    let known = store.tracked::<PostedComment>(key).await?;
    let mut known = BTreeMap::from_iter(known.into_iter().map(|one| (one.number, one)));
    let mut writes = Vec::new();
    for (number, mut comments) in found {
        if !records.contains_key(&number) {
            of.recover(number).await?;
        }
        let Some((id, nonce)) = comments.pop_last() else { continue };
        for earlier in comments.into_keys() {
            empty(of, number, earlier).await?;
        }
        let offers = known.remove(&number).map(|known| known.offers).unwrap_or_default();
        writes.push(
            PostedComment {
                number,
                nonce: nonce.to_owned(),
                id: Some(id),
                digest: None,
                has_values: true,
                offers,
            }
            .saved(key),
        );
    }
    Ok(store.track(writes).await?)
}

/// Removes the text of a second comment, which arises if the forge refused the search at first.
async fn empty(of: &PullRequests<'_>, number: u64, id: u64) -> Result<(), forge_client::Error> {
    match of.forge.edit_comment(number, id, &format!("{}\n{REPLACED}", marker("replaced"))).await {
        Err(error) if error.is_refusal() => {
            tracing::warn!(repository = of.repository.remote.name(), number, %error, "cannot empty a replaced comment");
            Ok(())
        }
        edited => edited,
    }
}
