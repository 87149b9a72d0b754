//! Requests for runs, plans, applies and policy checks.

use apply_progress::ApplyProgress;
use review::{Review, Values};
use url::Url;
use wire::{Attributes as _, Body, Comment, CommentAttributes, CreateRun, RunDetails, RunView};

use crate::document::FromDocument as _;
use crate::{Apply, Client, ClientError, NewRun, Page, Plan, PolicyCheck, Run, RunEvent};

/// The related resources to fetch with a run.
pub(crate) const INCLUDE: (&str, &str) =
    ("include", "plan,apply,created_by,workspace,configuration_version.ingress_attributes");
/// All run operations. Lists omit plan-only runs unless the filter includes them.
pub const RUN_OPERATIONS: [&str; 6] =
    ["plan_only", "plan_and_apply", "save_plan", "refresh_only", "destroy", "empty_apply"];

/// A user action on a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RunAction {
    /// Confirm the plan.
    Apply,
    /// Discard the run.
    Discard,
    /// Interrupt the run, with a grace period.
    Cancel,
    /// Kill the run's processes. Available only after a cancel and its cool-off period.
    ForceCancel,
    /// Start the run next, discarding or canceling the runs ahead of it.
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

/// A filter for listing runs.
#[derive(Debug, Clone, Default)]
pub struct RunFilter {
    /// The workspace's ID; `None` matches all visible workspaces.
    pub workspace_id: Option<String>,
    /// The API statuses to match; empty matches all.
    pub statuses: Vec<String>,
    /// The kinds of runs, and the texts that they must have.
    pub search: RunSearch,
}

/// Further criteria for a list of runs. An empty one matches every run.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RunSearch {
    /// A subset of [`RUN_OPERATIONS`].
    pub operations: Vec<String>,
    /// The status that lists display.
    pub label: String,
    /// Lists only drift checks, or none.
    pub drift_checks: Option<bool>,
    /// The user who queued the run, or whose push or pull request did.
    pub user: String,
    /// A prefix of the commit hash.
    pub commit: String,
    /// A substring of the run's ID, message, user or commit.
    pub text: String,
}

impl Client {
    /// Queues a run.
    ///
    /// # Errors
    /// [`ClientError::Invalid`] for options that contradict each other.
    pub async fn create_run(&self, workspace_id: &str, run: &NewRun) -> Result<Run, ClientError> {
        self.post(self.v2(["runs"]), &CreateRun::new(workspace_id, run.clone())).await
    }

    /// Fetches a run with its plan, apply, workspace name and creator.
    ///
    /// # Errors
    /// [`ClientError::NotFound`] if the run does not exist.
    pub async fn run(&self, id: &str) -> Result<Run, ClientError> {
        self.get(self.v2(["runs", id]), &[(INCLUDE.0, INCLUDE.1.to_owned())]).await
    }

    /// Fetches a run like [`Self::run`], with the records that belong to it, all as of one moment.
    pub async fn run_view(&self, id: &str) -> Result<(Run, RunDetails), ClientError> {
        let url = self.extension_url(["runs", id, "view"]);
        let view: RunView = self.get_json(url.clone(), &[(INCLUDE.0, INCLUDE.1.to_owned())]).await?;
        let run = Run::from_document_of(view.run.data, &view.run.included);
        Ok((run.map_err(|error| self.unexpected(&url, error))?, view.details))
    }

    /// A page of the runs that match the filter, newest first.
    pub async fn runs(&self, filter: &RunFilter, page: u32, size: u32) -> Result<Page<Run>, ClientError> {
        let search = &filter.search;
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
        query.extend(search.drift_checks.map(|only| ("filter[drift_checks]", only.to_string())));
        let searched = [
            ("filter[label]", &search.label),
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

    /// Performs an action on a run, and records the comment in its history.
    ///
    /// # Errors
    /// [`ClientError::Conflict`] if the run's state does not allow the action. The run is unchanged.
    pub async fn act_on_run(
        &self,
        id: &str,
        action: RunAction,
        comment: Option<&str>,
    ) -> Result<(), ClientError> {
        self.act(self.v2(["runs", id, "actions", action.as_str()]), &body(comment)).await
    }

    /// The URL of a run's page in the web UI.
    pub async fn run_page(&self, workspace: &str, id: &str) -> Result<Url, ClientError> {
        Ok(self.url(["app", self.organization().await?, "workspaces", workspace, "runs", id]))
    }

    /// The commits that a run would ship.
    pub async fn unapplied_commits(&self, id: &str) -> Result<wire::UnappliedCommits, ClientError> {
        self.get_json(self.extension_url(["runs", id, "commits"]), &[]).await
    }

    /// Adds a comment to a run.
    pub async fn comment_on_run(&self, id: &str, comment: &str) -> Result<(), ClientError> {
        let body = Body::new(
            CommentAttributes::TYPE,
            CommentAttributes { body: comment.to_owned(), ..CommentAttributes::default() },
        );
        self.act(self.v2(["runs", id, "comments"]), &body).await
    }

    /// Lists a run's events, oldest first, with their actors and comments.
    pub async fn run_events(&self, run_id: &str) -> Result<Vec<RunEvent>, ClientError> {
        let query = [("include", "actor,comment".to_owned())];
        let page = self.list(self.v2(["runs", run_id, "run-events"]), &query).await?;
        let mut events: Vec<RunEvent> = page.items;
        events.sort_by_key(|event| event.created_at);
        Ok(events)
    }

    /// Fetches a plan.
    pub async fn plan(&self, id: &str) -> Result<Plan, ClientError> {
        self.get(self.v2(["plans", id]), &[]).await
    }

    /// Fetches the unredacted `terraform show -json` output, for admins. Returns `None` until the plan is ready.
    ///
    /// # Errors
    /// [`ClientError::NotFound`] if the run will never have a plan, or the user may not read it.
    pub async fn plan_json(&self, run_id: &str) -> Result<Option<Vec<u8>>, ClientError> {
        let json = self.bytes(self.v2(["runs", run_id, "plan", "json-output"]), &[]).await?;
        Ok(Some(json).filter(|json| !json.is_empty()))
    }

    /// Fetches a run's planned changes, most destructive first. Returns `None` if there is no plan.
    pub async fn review(&self, run_id: &str) -> Result<Option<Review>, ClientError> {
        let url = self.extension_url(["runs", run_id, "review"]);
        match self.get_optional_json(url, &[]).await {
            Err(ClientError::NotFound(_)) => Ok(None),
            review => review,
        }
    }

    /// Fetches the attribute values for `count` of a review's changes or drift entries, starting at index `first`.
    /// Empty while there is no plan.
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
        let url = self.extension_url(["runs", run_id, "review", "values"]);
        let query = [("first", first.to_string()), ("count", count.to_string()), ("list", list.to_owned())];
        Ok(self.get_optional_json(url, &query).await?.unwrap_or_default())
    }

    /// Fetches the JSON behind the `tfrun` policy import, for admins.
    pub async fn tfrun(&self, run_id: &str) -> Result<Vec<u8>, ClientError> {
        self.bytes(self.extension_url(["runs", run_id, "tfrun"]), &[]).await
    }

    /// Fetches an apply.
    pub async fn apply(&self, id: &str) -> Result<Apply, ClientError> {
        self.get(self.v2(["applies", id]), &[]).await
    }

    /// Fetches the progress of a run's apply, with at most `limit` resources of each status. Returns `None` if the apply
    /// has not started, or failed without a log.
    pub async fn apply_progress(
        &self,
        run_id: &str,
        limit: Option<usize>,
    ) -> Result<Option<ApplyProgress>, ClientError> {
        let url = self.extension_url(["runs", run_id, "apply-progress"]);
        let query = Vec::from_iter(limit.map(|limit| ("limit", limit.to_string())));
        self.get_optional_json(url, &query).await
    }

    /// The policy checks of a run; none where no policies apply.
    pub async fn policy_checks(&self, run_id: &str) -> Result<Vec<PolicyCheck>, ClientError> {
        Ok(self.list(self.v2(["runs", run_id, "policy-checks"]), &[]).await?.items)
    }

    /// Fetches a policy check's text output.
    pub async fn policy_check_output(&self, id: &str) -> Result<Vec<u8>, ClientError> {
        self.bytes(self.v2(["policy-checks", id, "output"]), &[]).await
    }

    /// Overrides failed soft-mandatory policies, and records the comment in the run's history.
    ///
    /// # Errors
    /// [`ClientError::Conflict`] if there is nothing to override.
    pub async fn override_policy_check(
        &self,
        id: &str,
        comment: Option<&str>,
    ) -> Result<PolicyCheck, ClientError> {
        self.post(self.v2(["policy-checks", id, "actions", "override"]), &body(comment)).await
    }
}

fn body(comment: Option<&str>) -> Comment {
    Comment { comment: comment.map(str::to_owned) }
}
