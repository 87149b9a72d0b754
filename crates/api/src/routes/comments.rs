//! Run comments, either standalone or attached to an action.

use lifecycle::access::Action;
use lifecycle::id::{CommentId, RunEventId, RunId};
use store::{Comment, Object, ObjectFilter};
use wire::{Body, CommentAttributes, CommentResource, Many, One};

use crate::document::run_event::{self, TimelineEntry};
use crate::jsonapi::{ApiError, Result};
use crate::operation::{AuthorizedRequest, Created, OnComment, OnRun, Operation, get, post};
use crate::reader::{Reader, or_not_found};

pub(super) fn operations() -> Vec<Operation> {
    const OF_RUN: &str = "/api/v2/runs/{run}/comments";
    vec![
        get(OF_RUN, Action::Read).summary("Lists the comments on a run, oldest first.").to(list),
        post(OF_RUN, Action::QueueRun).summary("Comments on a run.").to(create),
        get("/api/v2/comments/{comment}", Action::Read).summary("Reads a comment.").to(read),
    ]
}

impl Reader {
    /// Loads a run's events and comments, oldest first.
    pub(crate) async fn timeline(&self, run: RunId) -> Result<Vec<TimelineEntry>> {
        let store = self.api.store();
        let journal = store.journal(run).await?;
        Ok(run_event::timeline(run, &journal, &store.all_matching(&ObjectFilter::within(run)).await?))
    }

    /// Loads a journal entry or standalone comment by ID. `asked` names the resource in a not-found error.
    pub(crate) async fn timeline_entry(
        &self,
        id: RunEventId,
        permission: Action,
        asked: &str,
    ) -> Result<TimelineEntry> {
        let not_found = || ApiError::not_found(asked);
        let (moment, run) = match self.api.store().journal_entry(id).await {
            Ok(entry) => (run_event::from_journal(&entry), entry.run),
            Err(store::Error::NotFound(_)) => {
                let comment: Object<Comment> =
                    or_not_found(self.api.store().object(id.sibling()).await, not_found)?;
                let run = comment.parent.parse().map_err(|_| not_found())?;
                (run_event::from_comment(&comment, run), run)
            }
            Err(other) => return Err(other.into()),
        };
        let run = or_not_found(self.api.store().run(run).await, not_found)?;
        self.within(run.workspace, permission, not_found).await?;
        Ok(moment)
    }

    /// The comment with this id.
    pub(crate) async fn comment(&self, id: CommentId, permission: Action) -> Result<CommentResource> {
        let asked = id.described().to_string();
        let moment = self.timeline_entry(id.sibling(), permission, &asked).await?;
        moment.comment.ok_or_else(|| ApiError::not_found(asked))
    }
}

async fn list(on: OnRun, _: AuthorizedRequest) -> Result<Many<CommentAttributes>> {
    let moments = on.reader.timeline(on.run.id).await?;
    Ok(moments.into_iter().filter_map(|moment| moment.comment).collect::<Vec<_>>().into())
}

async fn create(
    on: OnRun,
    request: AuthorizedRequest<Body<CommentAttributes>>,
) -> Result<Created<One<CommentAttributes>>> {
    let (admin, user) = (on.reader.api.admin(), on.reader.user.principal());
    let created = admin.comment(user, &on.run, &on.workspace, request.body.data.attributes.body).await?;
    let comment = run_event::from_comment(&created, on.run.id).comment;
    let comment = comment.ok_or_else(|| ApiError::not_found(created.id.described()))?;
    Ok(Created(comment.into()))
}

async fn read(on: OnComment, _: AuthorizedRequest) -> Result<One<CommentAttributes>> {
    Ok(on.comment.into())
}
