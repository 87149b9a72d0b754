//! Sends statuses and comments until the forge has accepted them.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::time::Duration;

use automation::statuses::{Pages, wanted};
use automation::{PostedComment, PostedStatus, PullRequest, Pushed};
use jiff::SignedDuration;
use lifecycle::id::{OrganizationId, RunId, WorkspaceId};
use store::{Digest, Tracked as _, TrackedWrite};
use tokio::time::Instant;
use vcs::comment::marker;
use vcs::{Outcome, StatusState};

use super::comments::{Comments, shown};
use super::error::Error;
use super::ports::ForgeApi;
use super::pull_requests::PullRequests;
use crate::new_token::new_token;

/// How long the record of a finished push is kept, for a forge that is slow to say which pull request it merged.
const PUSH_KEPT: SignedDuration = SignedDuration::from_hours(1);
/// So many refused requests end a pass.
const MAX_FAILURES: usize = 5;
const MAX_PAUSE: Duration = Duration::from_mins(5);

/// The pause before the next attempt, after this many failures in a row.
pub(super) fn pause_after(failures: u32) -> Duration {
    Duration::from_secs(1 << failures.saturating_sub(1).min(16)).min(MAX_PAUSE)
}

/// One repository's sender.
#[derive(Default)]
pub(super) struct Reporter {
    comments: Comments,
    /// Statuses and comments that the forge refused: how often, when to try again, and why.
    refused: HashMap<String, (u32, Instant, forge::Error)>,
    failures_in_pass: usize,
}

impl Reporter {
    /// Sends what the forge lacks. `has_listed` says that pull requests were listed just before the records were read.
    pub(super) async fn send(
        &mut self,
        of: &PullRequests<'_>,
        records: &[PullRequest],
        pushes: &[Pushed],
        has_listed: bool,
    ) -> Result<(), Error> {
        let (context, key) = (of.context, &of.repository.key);
        let of_file = context.directory().organization_name(OrganizationId::OF_FILE).to_owned();
        let organization = of.link.tenant.as_ref().map_or(&of_file, |tenant| &tenant.organization);
        let home = format!("{}/app/{organization}/workspaces", context.address());
        let pages = |id: WorkspaceId, name: &str, run: Option<RunId>| {
            let name = of.repository.watches.get(&id).map_or(name, |watch| &watch.name);
            run.map_or_else(|| format!("{home}/{name}"), |run| format!("{home}/{name}/runs/{run}"))
        };
        self.failures_in_pass = 0;
        let mut outstanding = HashSet::new();
        let statuses = wanted(&of.link.status_context(), &home, &pages, records, pushes);
        self.send_statuses(of, statuses, &mut outstanding).await?;
        self.send_comments(of, records, &pages, &mut outstanding).await?;
        self.refused.retain(|name, _| outstanding.contains(name));
        if let Some((_, _, error)) = self.refused.values().next() {
            return Err(error.clone().into());
        }
        // All runs of one push go together, so that the same workspaces keep their statuses.
        let is_old = |push: &Pushed| {
            has_listed && push.followed.ended && context.now().duration_since(push.at) > PUSH_KEPT
        };
        let needed: HashSet<&str> =
            pushes.iter().filter(|push| !is_old(push)).map(|push| push.tip.sha.as_str()).collect();
        let old = pushes.iter().filter(|push| !needed.contains(push.tip.sha.as_str()));
        Ok(context.store.track(old.map(|push| push.removed(key)).collect()).await?)
    }

    async fn send_statuses(
        &mut self,
        of: &PullRequests<'_>,
        mut wanted: BTreeMap<String, PostedStatus>,
        outstanding: &mut HashSet<String>,
    ) -> Result<(), Error> {
        let (store, key) = (&of.context.store, &of.repository.key);
        let (mut writes, mut orphans, mut unconfirmed) = (Vec::new(), Vec::new(), HashSet::new());
        for posted in store.tracked::<PostedStatus>(key).await? {
            let name = posted.name();
            match (wanted.get(&name), &posted.outcome) {
                (Some(status), _) if *status == posted => drop(wanted.remove(&name)),
                (Some(_), None) => drop(unconfirmed.insert(name)),
                (Some(_), Some(_)) => {}
                (None, Some(outcome)) if outcome.state != StatusState::Pending => {
                    writes.push(posted.removed(key))
                }
                (None, _) => orphans.push(PostedStatus {
                    outcome: Some(Outcome::new(StatusState::Canceled, "Superseded")),
                    ..posted
                }),
            }
        }
        // Written first, so that a request whose response is lost is never forgotten.
        let announced =
            wanted.values().chain(&orphans).filter(|status| !unconfirmed.contains(&status.name()));
        writes.extend(announced.map(|status| PostedStatus { outcome: None, ..status.clone() }.saved(key)));
        store.track(writes).await?;
        if !wanted.is_empty() || !orphans.is_empty() {
            of.link.check_reach().await?;
        }
        for (status, is_orphan) in
            wanted.values().map(|status| (status, false)).chain(orphans.iter().map(|status| (status, true)))
        {
            let PostedStatus { commit, context, reference, url, outcome: Some(outcome) } = status else {
                continue;
            };
            let post = async {
                match of.forge.set_status(forge::Status { commit, reference, context, outcome, url }).await {
                    // The commit is gone.
                    Err(error) if is_orphan && [404, 422].iter().any(|status| error.has_status(*status)) => {}
                    posted => posted?,
                }
                Ok(if is_orphan { status.removed(key) } else { status.saved(key) })
            };
            self.attempt(of, status.name(), post, outstanding).await?;
        }
        Ok(())
    }

    async fn send_comments(
        &mut self,
        of: &PullRequests<'_>,
        records: &[PullRequest],
        pages: &Pages<'_>,
        outstanding: &mut HashSet<String>,
    ) -> Result<(), Error> {
        let (store, key) = (&of.context.store, &of.repository.key);
        let mut posted: HashMap<u64, PostedComment> =
            store.tracked::<PostedComment>(key).await?.into_iter().map(|one| (one.number, one)).collect();
        for record in records {
            let (number, known) = (record.link.number, posted.remove(&record.link.number));
            let digest = record.comment_digest();
            let has_rows = shown(of.repository, &record.plans)
                .chain(shown(of.repository, &record.applies))
                .next()
                .is_some();
            if record.dormant || known.as_ref().map_or(!has_rows, |known| known.digest == Some(digest)) {
                continue;
            }
            let may_exist = known.is_some();
            let comment = match known {
                Some(known) => PostedComment { digest: None, ..known },
                None => PostedComment {
                    number,
                    nonce: text::hex(
                        &Digest::of(new_token().map_err(Error::Other)?.as_bytes()).as_bytes()[..12],
                    ),
                    id: None,
                    digest: None,
                },
            };
            store.track(vec![comment.saved(key)]).await?;
            of.link.check_reach().await?;
            let body = format!(
                "{}\n{}",
                marker(&comment.nonce),
                self.comments.render(of.context, of.repository, record, pages).await?
            );
            let post = async {
                let id = Some(put_comment(of.forge, &comment, may_exist, &body).await?);
                Ok(PostedComment { id, digest: Some(digest), ..comment.clone() }.saved(key))
            };
            self.attempt(of, comment.name(), post, outstanding).await?;
        }
        Ok(store.track(posted.values().map(|comment| comment.removed(key)).collect()).await?)
    }

    /// Sends one request, unless it was refused recently. A refusal delays only that request; an outage ends the pass.
    async fn attempt(
        &mut self,
        of: &PullRequests<'_>,
        name: String,
        post: impl Future<Output = Result<TrackedWrite, forge::Error>>,
        outstanding: &mut HashSet<String>,
    ) -> Result<(), Error> {
        let failures = match self.refused.get(&name) {
            Some((_, retry_at, _)) if *retry_at > Instant::now() => {
                outstanding.insert(name);
                return Ok(());
            }
            refused => refused.map_or(0, |(failures, ..)| *failures),
        };
        match post.await {
            Ok(write) => Ok(of.context.store.track(vec![write]).await?),
            Err(error @ (forge::Error::Unreachable(_) | forge::Error::RateLimited(_))) => Err(error.into()),
            Err(error) => {
                self.refused.insert(
                    name.clone(),
                    (failures + 1, Instant::now() + pause_after(failures + 1), error.clone()),
                );
                outstanding.insert(name);
                self.failures_in_pass += 1;
                if self.failures_in_pass < MAX_FAILURES { Ok(()) } else { Err(error.into()) }
            }
        }
    }
}

/// Edits the comment, or creates it if there is none.
async fn put_comment(
    forge: &dyn ForgeApi,
    comment: &PostedComment,
    may_exist: bool,
    body: &str,
) -> Result<u64, forge::Error> {
    let number = comment.number;
    if let Some(id) = comment.id {
        match forge.edit_comment(number, id, body).await {
            Err(error) if error.has_status(404) => {}
            edited => return edited.map(|()| id),
        }
    }
    if may_exist && let Some(id) = forge.find_comment(number, &marker(&comment.nonce)).await? {
        return forge.edit_comment(number, id, body).await.map(|()| id);
    }
    forge.create_comment(number, body).await
}
