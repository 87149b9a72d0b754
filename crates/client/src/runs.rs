use review::{Review, Values};
use url::Url;
use wire::{Attributes as _, Body, Comment, CommentAttributes, CreateRun, RunExtras};

use crate::http::unexpected;
use crate::{Apply, Client, ClientError, NewRun, Page, Plan, PolicyCheck, Run, RunEvent, Stage, TaskStage};

/// What comes along with a run.
pub(crate) const INCLUDE: (&str, &str) =
    ("include", "plan,apply,created_by,workspace,configuration_version.ingress_attributes");
/// Every kind of run. Unless a list names them, plan-only runs are left out.
pub const RUN_OPERATIONS: [&str; 6] =
    ["plan_only", "plan_and_apply", "save_plan", "refresh_only", "destroy", "empty_apply"];

/// The start of a log as the API gives it, and its end once it is complete.
const STX: u8 = 0x02;
const ETX: u8 = 0x03;

/// What a person does to a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RunAction {
    /// Confirm its plan.
    Apply,
    /// Decline it.
    Discard,
    /// Stop it: one interrupt, and the grace period.
    Cancel,
    /// Kill its processes. Only after a cancel, and its cool-off.
    ForceCancel,
    /// Let it go first: the runs that are ahead of it are discarded or canceled.
    ForceExecute,
}

impl RunAction {
    const fn as_str(self) -> &'static str {
        match self {
            Self::Apply => "apply",
            Self::Discard => "discard",
            Self::Cancel => "cancel",
            Self::ForceCancel => "force-cancel",
            Self::ForceExecute => "force-execute",
        }
    }
}

/// Which runs.
#[derive(Debug, Clone, Default)]
pub struct RunFilter {
    /// In the workspace of that id; `None`: in all that the user may see.
    pub workspace_id: Option<String>,
    /// With one of these wire statuses; empty: with any.
    pub statuses: Vec<String>,
}

/// Further criteria for a list of runs. An empty one matches every run.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RunSearch {
    /// Some of the [`RUN_OPERATIONS`].
    pub operations: Vec<String>,
    /// The user who queued the run.
    pub user: String,
    /// The start of its commit.
    pub commit: String,
    /// A part of its ID, message, user or commit.
    pub text: String,
}

impl Client {
    /// Queues a run.
    ///
    /// # Errors
    /// [`ClientError::Invalid`] for options that contradict each other, and the others.
    pub async fn create_run(&self, workspace_id: &str, run: &NewRun) -> Result<Run, ClientError> {
        self.post(self.v2(["runs"]), &CreateRun::new(workspace_id, run.clone())).await
    }

    /// Queues a run with attributes that only Signalbox has.
    ///
    /// # Errors
    /// As [`Client::create_run`].
    pub async fn create_run_with(
        &self,
        workspace_id: &str,
        run: &NewRun,
        extras: &RunExtras,
    ) -> Result<Run, ClientError> {
        self.post(self.v2(["runs"]), &CreateRun::with_extras(workspace_id, run.clone(), extras.clone())).await
    }

    /// The run, with its plan, its apply, its workspace's name and who queued it.
    ///
    /// # Errors
    /// [`ClientError::NotFound`], and the others.
    pub async fn run(&self, id: &str) -> Result<Run, ClientError> {
        self.get(self.v2(["runs", id]), &[(INCLUDE.0, INCLUDE.1.to_owned())]).await
    }

    /// A page of runs of every kind, newest first.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn runs(&self, filter: &RunFilter, page: u32, size: u32) -> Result<Page<Run>, ClientError> {
        self.search_runs(filter, &RunSearch::default(), page, size).await
    }

    /// A page of the runs that match both the filter and the search, newest first.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn search_runs(
        &self,
        filter: &RunFilter,
        search: &RunSearch,
        page: u32,
        size: u32,
    ) -> Result<Page<Run>, ClientError> {
        let operations =
            if search.operations.is_empty() { RUN_OPERATIONS.join(",") } else { search.operations.join(",") };
        let url = match &filter.workspace_id {
            Some(id) => self.v2(["workspaces", id, "runs"]),
            None => self.v2(["organizations", self.organization().await?, "runs"]),
        };
        let mut query = vec![
            (INCLUDE.0, INCLUDE.1.to_owned()),
            ("filter[operation]", operations),
            ("page[number]", page.to_string()),
            ("page[size]", size.to_string()),
        ];
        if !filter.statuses.is_empty() {
            query.push(("filter[status]", filter.statuses.join(",")));
        }
        let searched = [
            ("search[user]", &search.user),
            ("search[commit]", &search.commit),
            ("search[basic]", &search.text),
        ];
        query.extend(
            searched
                .into_iter()
                .filter(|(_, text)| !text.is_empty())
                .map(|(name, text)| (name, text.clone())),
        );
        self.list(url, &query).await
    }

    /// Does something to a run. The comment is kept in its journal.
    ///
    /// # Errors
    /// [`ClientError::Conflict`] if it is not possible in the run's state; nothing is changed then. And the others.
    pub async fn act_on_run(
        &self,
        id: &str,
        action: RunAction,
        comment: Option<&str>,
    ) -> Result<(), ClientError> {
        self.act(self.v2(["runs", id, "actions", action.as_str()]), &body(comment)).await
    }

    /// Lets a pending run start without waiting for its upstream workspaces.
    ///
    /// # Errors
    /// [`ClientError::Conflict`] if it waits for none, and the others.
    pub async fn release_run(&self, id: &str, comment: Option<&str>) -> Result<(), ClientError> {
        self.act(self.own(["runs", id, "actions", "release"]), &body(comment)).await
    }

    /// Says something of a run.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn comment_on_run(&self, id: &str, comment: &str) -> Result<(), ClientError> {
        let body = Body::new(
            CommentAttributes::TYPE,
            CommentAttributes { body: comment.to_owned(), ..CommentAttributes::default() },
        );
        self.act(self.v2(["runs", id, "comments"]), &body).await
    }

    /// What happened to a run, oldest first, with who and their comments.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn run_events(&self, run_id: &str) -> Result<Vec<RunEvent>, ClientError> {
        let query = [("include", "actor,comment".to_owned())];
        let page = self.list(self.v2(["runs", run_id, "run-events"]), &query).await?;
        let mut events: Vec<RunEvent> = page.items;
        events.sort_by_key(|event| event.created_at);
        Ok(events)
    }

    /// The stages at which a run asks other systems, with what they answered.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn task_stages(&self, run_id: &str) -> Result<Vec<TaskStage>, ClientError> {
        let query = [("include", "task_results".to_owned())];
        Ok(self.list(self.v2(["runs", run_id, "task-stages"]), &query).await?.items)
    }

    /// The plan.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn plan(&self, id: &str) -> Result<Plan, ClientError> {
        self.get(self.v2(["plans", id]), &[]).await
    }

    /// The plan as `terraform show -json` prints it, with everything in the clear: for admins. `None` while
    /// it is not there yet.
    ///
    /// # Errors
    /// [`ClientError::NotFound`] if there never will be one, or the user may not read it. And the others.
    pub async fn plan_json(&self, run_id: &str) -> Result<Option<Vec<u8>>, ClientError> {
        let json = self.bytes(self.v2(["runs", run_id, "plan", "json-output"]), &[]).await?;
        Ok(Some(json).filter(|json| !json.is_empty()))
    }

    /// What the plan of a run would do, the gravest first. `None` while there is no plan, and where there will be none.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn review(&self, run_id: &str) -> Result<Option<Review>, ClientError> {
        let url = self.own(["runs", run_id, "review"]);
        let json = match self.bytes(url.clone(), &[]).await {
            Err(ClientError::NotFound(_)) => return Ok(None),
            answer => answer?,
        };
        if json.is_empty() {
            return Ok(None);
        }
        serde_json::from_slice(&json).map(Some).map_err(|error| unexpected(&url, error))
    }

    /// The values that some changes of a review are about, from the `first` on: of its changes, or of its drift. None while there
    /// is no plan.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn review_values(
        &self,
        run_id: &str,
        of_drift: bool,
        first: usize,
        count: usize,
    ) -> Result<Vec<Values>, ClientError> {
        self.values_of_list(run_id, if of_drift { "drift" } else { "changes" }, first, count).await
    }

    /// The values of the changed outputs of a review, starting at index `first`. Empty while there is no plan.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn review_output_values(
        &self,
        run_id: &str,
        first: usize,
        count: usize,
    ) -> Result<Vec<Values>, ClientError> {
        self.values_of_list(run_id, "outputs", first, count).await
    }

    async fn values_of_list(
        &self,
        run_id: &str,
        list: &str,
        first: usize,
        count: usize,
    ) -> Result<Vec<Values>, ClientError> {
        let url = self.own(["runs", run_id, "review", "values"]);
        let query = [("first", first.to_string()), ("count", count.to_string()), ("list", list.to_owned())];
        let json = self.bytes(url.clone(), &query).await?;
        if json.is_empty() {
            return Ok(Vec::new());
        }
        serde_json::from_slice(&json).map_err(|error| unexpected(&url, error))
    }

    /// The run as policies see it, the JSON that `tfrun` is made of: for admins.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn tfrun(&self, run_id: &str) -> Result<Vec<u8>, ClientError> {
        self.bytes(self.own(["runs", run_id, "tfrun"]), &[]).await
    }

    /// The apply.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn apply(&self, id: &str) -> Result<Apply, ClientError> {
        self.get(self.v2(["applies", id]), &[]).await
    }

    /// The policy checks of a run; none where no policies apply.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn policy_checks(&self, run_id: &str) -> Result<Vec<PolicyCheck>, ClientError> {
        Ok(self.list(self.v2(["runs", run_id, "policy-checks"]), &[]).await?.items)
    }

    /// What the policy check says, as text.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn policy_check_output(&self, id: &str) -> Result<Vec<u8>, ClientError> {
        self.bytes(self.v2(["policy-checks", id, "output"]), &[]).await
    }

    /// Overrides the failed soft-mandatory policies. The comment is kept in the run's journal.
    ///
    /// # Errors
    /// [`ClientError::Conflict`] if there is nothing to override, and the others.
    pub async fn override_policy_check(
        &self,
        id: &str,
        comment: Option<&str>,
    ) -> Result<PolicyCheck, ClientError> {
        self.post(self.v2(["policy-checks", id, "actions", "override"]), &body(comment)).await
    }

    /// The log of a stage as far as it is there now; empty if the run has not come to it.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn log(&self, run: &Run, stage: Stage) -> Result<Vec<u8>, ClientError> {
        let url = match stage {
            Stage::Pending | Stage::Tasks => return Ok(Vec::new()),
            Stage::PolicyCheck => match run.policy_check_id() {
                Some(id) => return self.policy_check_output(id).await,
                None => return Ok(Vec::new()),
            },
            Stage::Plan => match run.plan_id() {
                Some(id) => self.plan(id).await?.attributes.log_read_url,
                None => return Ok(Vec::new()),
            },
            Stage::Apply => match run.apply_id() {
                Some(id) => self.apply(id).await?.attributes.log_read_url,
                None => return Ok(Vec::new()),
            },
        };
        self.read_log(&url).await
    }

    async fn read_log(&self, url: &str) -> Result<Vec<u8>, ClientError> {
        let url = Url::options()
            .base_url(Some(self.address()))
            .parse(url)
            .map_err(|error| unexpected(self.address(), format_args!("the address of a log: {error}")))?;
        // One request from the start: a request at the end of a running stage's log would wait for more.
        self.bytes(url, &[]).await.map(unframed)
    }
}

fn unframed(mut log: Vec<u8>) -> Vec<u8> {
    if log.last() == Some(&ETX) {
        log.pop();
    }
    if log.first() == Some(&STX) {
        log.remove(0);
    }
    log
}

fn body(comment: Option<&str>) -> Comment {
    Comment { comment: comment.map(str::to_owned) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_marks_of_a_log_are_not_part_of_it() {
        for (framed, log) in [
            (&b"\x02plan\x03"[..], &b"plan"[..]),
            (b"\x02plan", b"plan"),
            (b"\x02\x03", b""),
            (b"\x02", b""),
            (b"", b""),
        ] {
            assert_eq!(unframed(framed.to_vec()), log);
        }
    }
}
