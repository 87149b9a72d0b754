//! Run comments, either standalone or attached to an action.

use lifecycle::access::Action;
use lifecycle::id::{CommentId, RunEventId, RunId};
use store::{Comment, Object, ObjectFilter};
use wire::{Body, CommentAttributes, CommentResource, Many, One};

use crate::document::run_event::{self, Moment};
use crate::jsonapi::{ApiError, Result};
use crate::operation::{Ask, Created, OnComment, OnRun, Operation, get, post};
use crate::reader::{Reader, present};

pub(super) fn operations() -> Vec<Operation> {
    const OF_RUN: &str = "/api/v2/runs/{run}/comments";
    vec![
        get(OF_RUN, Action::Read).says("Lists the comments on a run, oldest first.").to(list),
        post(OF_RUN, Action::QueueRun).says("Comments on a run.").to(create),
        get("/api/v2/comments/{comment}", Action::Read).says("Reads a comment.").to(read),
    ]
}

impl Reader {
    /// Loads a run's events and comments, oldest first.
    pub(crate) async fn moments(&self, run: RunId) -> Result<Vec<Moment>> {
        let store = self.api.store();
        let journal = store.journal(run).await?;
        Ok(run_event::moments(run, &journal, &store.all_matching(&ObjectFilter::within(run)).await?))
    }

    /// Loads a journal entry or standalone comment by ID. `asked` names the resource in a not-found error.
    pub(crate) async fn moment(&self, id: RunEventId, right: Action, asked: &str) -> Result<Moment> {
        let not_found = || ApiError::not_found(asked);
        let (moment, run) = match self.api.store().journal_entry(id).await {
            Ok(entry) => (run_event::happened(&entry), entry.run),
            Err(store::Error::NotFound(_)) => {
                let comment: Object<Comment> =
                    present(self.api.store().object(id.sibling()).await, not_found)?;
                let run = comment.parent.parse().map_err(|_| not_found())?;
                (run_event::said(&comment, run), run)
            }
            Err(other) => return Err(other.into()),
        };
        let run = present(self.api.store().run(run).await, not_found)?;
        self.within(run.workspace, right, not_found).await?;
        Ok(moment)
    }

    /// The comment with this id.
    pub(crate) async fn comment(&self, id: CommentId, right: Action) -> Result<CommentResource> {
        let asked = id.described().to_string();
        let moment = self.moment(id.sibling(), right, &asked).await?;
        moment.comment.ok_or_else(|| ApiError::not_found(asked))
    }
}

async fn list(on: OnRun, _: Ask) -> Result<Many<CommentAttributes>> {
    let moments = on.reader.moments(on.run.id).await?;
    Ok(moments.into_iter().filter_map(|moment| moment.comment).collect::<Vec<_>>().into())
}

async fn create(on: OnRun, ask: Ask<Body<CommentAttributes>>) -> Result<Created<One<CommentAttributes>>> {
    let (admin, user) = (on.reader.api.admin(), on.reader.user.principal());
    let made = admin.comment(user, &on.run, &on.workspace, ask.body.data.attributes.body).await?;
    let comment = run_event::said(&made, on.run.id).comment;
    let comment = comment.ok_or_else(|| ApiError::not_found(made.id.described()))?;
    Ok(Created(comment.into()))
}

async fn read(on: OnComment, _: Ask) -> Result<One<CommentAttributes>> {
    Ok(on.comment.into())
}
