//! Lists, searches and locks workspaces.

use reqwest::Method;
use wire::{LockReason, WorkspaceCounts};

use crate::{Account, Client, ClientError, Page, Workspace};

/// The filter and sort order for listing workspaces.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct WorkspaceFilter {
    /// A substring of the name.
    pub search: Option<String>,
    /// Tags that a workspace must all have, each a name or `key=value`.
    pub tags: Vec<String>,
    /// The API statuses that the current run may have; empty matches all workspaces.
    pub run_statuses: Vec<String>,
    /// The ID of the project.
    pub project_id: Option<String>,
    /// An API sort key, such as `attention` or `-plan`. The default order is by name.
    pub sort: Option<String>,
    /// Whether to include each workspace's project, tag bindings and status.
    pub with_labels: bool,
}

impl WorkspaceFilter {
    fn query(&self, page: u32, size: u32) -> Vec<(&'static str, String)> {
        let names = Vec::from_iter(self.tags.iter().map(String::as_str).filter(|tag| !tag.contains('=')));
        let all = [
            include(self.with_labels),
            ("page[number]", page.to_string()),
            ("page[size]", size.to_string()),
            ("search[name]", self.search.clone().unwrap_or_default()),
            ("search[tags]", names.join(",")),
            ("filter[current-run][status]", self.run_statuses.join(",")),
            ("filter[project][id]", self.project_id.clone().unwrap_or_default()),
            ("sort", self.sort.clone().unwrap_or_default()),
        ];
        all.into_iter().filter(|(_, value)| !value.is_empty()).collect()
    }
}

/// Labels cost the daemon a count of each project's workspaces, so they are included only on request.
fn include(with_labels: bool) -> (&'static str, String) {
    let labels = if with_labels { ",project,effective_tag_bindings,signalbox_status" } else { "" };
    (
        "include",
        format!(
            "current_run,current_run.plan,current_run.apply,current_run.created_by,current_run.configuration_version.ingress_attributes,locked_by{labels}"
        ),
    )
}

impl Client {
    /// The user that the token belongs to.
    pub async fn account(&self) -> Result<Account, ClientError> {
        self.get(self.v2(["account", "details"]), &[]).await
    }

    /// Creates a single-use URL that signs in to the web UI as this user. It is valid for ten minutes.
    pub async fn sign_in_link(&self) -> Result<String, ClientError> {
        let url = self.url(["app", "sign-in-link"]);
        let link = self.response_body(self.request(Method::POST, &url), &url).await?;
        Ok(String::from_utf8_lossy(&link).into_owned())
    }

    /// Lists a page of visible workspaces with their current runs.
    pub async fn workspaces(
        &self,
        filter: &WorkspaceFilter,
        page: u32,
        size: u32,
    ) -> Result<Page<Workspace>, ClientError> {
        let mut url = self.v2(["organizations", self.organization().await?, "workspaces"]);
        for (index, (key, value)) in filter.tags.iter().filter_map(|tag| tag.split_once('=')).enumerate() {
            url.query_pairs_mut()
                .append_pair(&format!("filter[tagged][{index}][key]"), key)
                .append_pair(&format!("filter[tagged][{index}][value]"), value);
        }
        self.list(url, &filter.query(page, size)).await
    }

    /// Counts visible workspaces by the status of their current run.
    pub async fn workspace_counts(&self) -> Result<WorkspaceCounts, ClientError> {
        self.get_json(
            self.extension_url(["organizations", self.organization().await?, "workspace-counts"]),
            &[],
        )
        .await
    }

    /// The workspaces that hold a resource or use a provider, module or engine version, each with up to `limit`
    /// matches.
    pub async fn search(&self, text: &str, limit: usize) -> Result<wire::SearchResult, ClientError> {
        let query = [("q", text.to_owned()), ("limit", limit.to_string())];
        self.get_json(self.extension_url(["organizations", self.organization().await?, "search"]), &query)
            .await
    }

    /// All workspaces that the user may see, by name.
    pub async fn all_workspaces(&self) -> Result<Vec<Workspace>, ClientError> {
        let mut all = Vec::new();
        let mut next = Some(1);
        while let Some(number) = next {
            let page = self.workspaces(&WorkspaceFilter::default(), number, 100).await?;
            // Avoid an infinite loop if the daemon points to a page that was already read.
            next = page.next_page().filter(|next| *next > number);
            all.extend(page.items);
        }
        all.sort_by(|a, b| a.name.cmp(&b.name));
        Ok(all)
    }

    /// Fetches a workspace by name, with its current run.
    ///
    /// # Errors
    /// [`ClientError::NotFound`] if the workspace does not exist.
    pub async fn workspace(&self, name: &str) -> Result<Workspace, ClientError> {
        let url = self.v2(["organizations", self.organization().await?, "workspaces", name]);
        self.get(url, &[include(false)]).await
    }

    /// Like [`Self::workspace`], with its status.
    pub async fn workspace_with_status(&self, name: &str) -> Result<Workspace, ClientError> {
        let url = self.v2(["organizations", self.organization().await?, "workspaces", name]);
        let (parameter, includes) = include(false);
        self.get(url, &[(parameter, includes + ",signalbox_status")]).await
    }

    /// Fetches a workspace by ID, with its current run, its project, its tag bindings and its status.
    pub async fn labeled_workspace(&self, id: &str) -> Result<Workspace, ClientError> {
        self.get(self.v2(["workspaces", id]), &[include(true)]).await
    }

    /// Pauses auto-apply in a workspace, so that its plans wait for a person.
    pub async fn pause_workspace(&self, id: &str, reason: &str) -> Result<(), ClientError> {
        let url = self.extension_url(["workspaces", id, "actions", "pause"]);
        let request = self.post_request(&url, &wire::PauseRequest { reason: reason.to_owned() });
        self.send(request, &url).await.map(drop)
    }

    /// Ends a workspace's pause. This starts no apply.
    pub async fn resume_workspace(&self, id: &str) -> Result<wire::Resumed, ClientError> {
        let url = self.extension_url(["workspaces", id, "actions", "resume"]);
        self.post_with_long_timeout(url, &serde_json::json!({})).await
    }

    /// Locks a workspace, so that its runs stay pending until it is unlocked.
    ///
    /// # Errors
    /// [`ClientError::Conflict`] if a user or a run already holds the lock.
    pub async fn lock_workspace(&self, id: &str, reason: &str) -> Result<Workspace, ClientError> {
        self.post(
            self.v2(["workspaces", id, "actions", "lock"]),
            &LockReason { reason: Some(reason.to_owned()), data: None },
        )
        .await
    }

    /// Releases the user's own lock.
    ///
    /// # Errors
    /// [`ClientError::Conflict`] if the user does not hold the lock.
    pub async fn unlock_workspace(&self, id: &str) -> Result<Workspace, ClientError> {
        self.post(self.v2(["workspaces", id, "actions", "unlock"]), &LockReason::default()).await
    }

    /// Releases any user's lock.
    ///
    /// # Errors
    /// [`ClientError::Conflict`] if the workspace is not locked.
    pub async fn force_unlock_workspace(&self, id: &str) -> Result<Workspace, ClientError> {
        self.post(self.v2(["workspaces", id, "actions", "force-unlock"]), &LockReason::default()).await
    }
}
