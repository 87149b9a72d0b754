//! Writes one status or comment. Its record is marked unconfirmed first, so that a lost response is never forgotten.

use authz::new_token;
use store::{Digest, Tracked as _};
use vcs_types::Pipeline;
use watcher_rules::comment::marker;
use watcher_rules::outbox::{Change, Kind};
use watcher_rules::{PostedComment, PostedStatus, PullRequest};

use crate::pull_requests::PullRequests;
use engine::repositories::Error;
use engine::repositories::ForgeApi;

pub(crate) async fn post_status(of: &PullRequests<'_>, change: &Change<'_>) -> Result<(), Error> {
    let (store, key, status) = (of.context.store(), &of.repository.key, &change.status);
    let PostedStatus { commit, context, reference, pipeline, job_of, url, outcome: Some(outcome) } = status
    else {
        return Ok(());
    };
    if change.before.is_none_or(|before| before.outcome.is_some()) {
        store.track(vec![PostedStatus { outcome: None, ..status.clone() }.saved(key)]).await?;
    }
    let mut pipeline = pipeline.clone();
    if let Some(id) = *job_of {
        let own = || Pipeline { fork: None, id: None, commit: commit.clone(), reference: reference.clone() };
        pipeline.get_or_insert_with(own).id.get_or_insert(id);
    }
    let request =
        forge_client::Status { commit, reference, pipeline: pipeline.as_ref(), context, outcome, url };
    let is_obsolete = change.kind == Kind::Obsolete;
    let mut posted = of.forge.set_status(request).await;
    // Its pipeline has been deleted.
    if job_of.is_some() && !is_obsolete && posted.as_ref().is_err_and(|error| error.has_status(404)) {
        posted =
            of.forge.set_status(forge_client::Status { pipeline: status.pipeline.as_ref(), ..request }).await;
    }
    let job_of = match posted {
        // The commit or the pipeline is gone.
        Err(error) if is_obsolete && (error.has_status(404) || error.has_status(422)) => None,
        // The forge has no such status, so none will need to be superseded.
        Err(error) if error.is_permanent() && change.before.is_none() => {
            store.track(vec![status.removed(key)]).await?;
            return Err(error.into());
        }
        posted => posted?,
    };
    let status = PostedStatus { job_of, ..status.clone() };
    Ok(store.track(vec![if is_obsolete { status.removed(key) } else { status.saved(key) }]).await?)
}

pub(crate) async fn post_comment(
    of: &PullRequests<'_>,
    record: &PullRequest,
    known: Option<&PostedComment>,
    text: &str,
) -> Result<(), Error> {
    let (store, key) = (of.context.store(), &of.repository.key);
    let comment = match known {
        Some(known) => PostedComment { digest: None, ..known.clone() },
        None => PostedComment {
            number: record.link.number,
            nonce: text::hex(&Digest::of(new_token().map_err(Error::Other)?.as_bytes()).as_bytes()[..12]),
            id: None,
            digest: None,
        },
    };
    if known != Some(&comment) {
        store.track(vec![comment.saved(key)]).await?;
    }
    let body = format!("{}\n{text}", marker(&comment.nonce));
    let id = Some(put_comment(of.forge, &comment, known.is_some(), &body).await?);
    let posted = PostedComment { id, digest: Some(record.comment_digest()), ..comment };
    Ok(store.track(vec![posted.saved(key)]).await?)
}

/// Edits the comment, or creates it if there is none.
async fn put_comment(
    forge: &dyn ForgeApi,
    comment: &PostedComment,
    may_exist: bool,
    body: &str,
) -> Result<u64, forge_client::Error> {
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
