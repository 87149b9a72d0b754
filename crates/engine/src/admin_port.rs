//! The engine's interface to the `admin` crate.

use std::sync::Arc;

use authz::AuthorizerCache;
use futures::future::BoxFuture;
use lifecycle::id::{AgentPoolId, NotificationId, OrganizationId, ProjectId, WorkspaceId};
use store::{Notification, Store, Workspace};
use webhooks::{DeliveryResult, EgressPolicy};

use crate::context::Context;
use crate::workspaces::declare::FileManaged;
use crate::workspaces::sync;
use crate::workspaces::team_variables::{FileVariables, StoredVariables};
use crate::{Engine, Refusal, notifications, run_tasks};

/// Privileged access to a running engine. No method checks permissions.
#[derive(Clone, Copy)]
pub struct AdminPort<'a>(&'a Context);

impl<'a> AdminPort<'a> {
    /// Opens the port. Clippy allows this call only in `admin`.
    pub fn new(engine: &'a Engine) -> Self {
        Self(&engine.context)
    }

    /// The writable store.
    pub fn store(self) -> &'a Store {
        &self.0.store
    }

    /// The permission cache, which must be reloaded after tokens or grants change.
    pub fn authz(self) -> &'a AuthorizerCache {
        &self.0.authz
    }

    /// The objects and labels that the config file manages.
    pub fn file_managed(self) -> Arc<FileManaged> {
        self.0.settings.file_managed()
    }

    /// The hosts that API users may make the daemon contact.
    pub fn egress_policy(self) -> EgressPolicy {
        self.0.egress_policy
    }

    /// The size limits for uploaded archives.
    pub fn configuration_limits(self) -> source_fetch::Limits {
        self.0.configuration_limits()
    }

    /// Makes automation reload its workspaces, connections and run triggers.
    pub fn invalidate_automation(self) {
        self.0.repositories.invalidate();
    }

    /// Rechecks held and removed workspaces of the config file, since a name conflict may have ended.
    pub async fn recheck_file_workspaces(self) {
        Box::pin(sync::revisit(&self.0.settings)).await;
    }

    /// Cancels the workspaces' runs, waits for them, and deletes the workspaces. Fails if a run is applying.
    pub async fn delete_workspaces(self, workspaces: &[Workspace]) -> Result<(), Refusal> {
        self.0.delete_workspaces(workspaces).await
    }

    /// The stored variables that reach the workspace.
    pub fn stored_variables(
        self,
        workspace: &'a Workspace,
    ) -> BoxFuture<'a, Result<StoredVariables, store::Error>> {
        Box::pin(self.0.settings.listed_variables(workspace))
    }

    /// What the config file sets for one of its workspaces.
    pub fn file_variables(
        self,
        workspace: &'a Workspace,
    ) -> BoxFuture<'a, Result<FileVariables, store::Error>> {
        Box::pin(self.0.settings.file_variables(workspace))
    }

    /// Checks that a workspace, or a new workspace in the project, may use the agent pool.
    pub async fn check_agent_pool(
        self,
        organization: OrganizationId,
        project: ProjectId,
        workspace: Option<WorkspaceId>,
        pool: AgentPoolId,
    ) -> Result<(), Refusal> {
        self.0.settings.stored_pool_for(organization, project, workspace, pool).await.map(drop)
    }

    /// Sends a verification message, and returns its body and the response.
    pub async fn send_test_notification(
        self,
        id: NotificationId,
        notification: &Notification,
    ) -> Result<(String, DeliveryResult), store::Error> {
        let body = notifications::verification().body(id, notification.destination);
        let response = notifications::send(self.0, notification, &body).await?;
        Ok((body, response))
    }

    /// Checks that a run task's endpoint accepts a test request.
    pub async fn verify_run_task(self, url: &str, hmac_key: &str) -> Result<(), Refusal> {
        let response = run_tasks::send(self.0, url, hmac_key, &run_tasks::verification_payload()).await;
        if response.successful {
            return Ok(());
        }
        let detail =
            format!("the URL did not accept the test request: {}", run_tasks::failure_message(&response));
        Err(Refusal::Invalid { pointer: "/data/attributes/url", detail })
    }
}
