//! Administration of organizations, workspaces and their records.
//!
//! Operations on organizations, projects and workspaces check permissions again here. Their child records (`objects`)
//! rely on the API operation's check.

mod agent_pools;
mod backing;
mod comments;
mod file_managed;
mod local_execution;
mod notifications;
mod oauth_clients;
mod objects;
mod organizations;
mod policies;
mod run_tasks;
mod run_triggers;
mod sign_ins;
mod ssh_keys;
mod tags;
mod team_variables;
mod teams;
mod tokens;
mod variable_sets;
mod variables;
mod workspaces;

use authz::Principal;
use engine::{AdminPort, Engine, Refusal};
use lifecycle::OrganizationPermissionSet;
use lifecycle::access::ProjectPermissionSet;
use lifecycle::id::{OrganizationId, ProjectId};
use store::{AuditEvent, Object, Project, Store};

pub use notifications::{NotificationChange, NotificationView};
pub use oauth_clients::OAuthClientChange;
pub use policies::{MAX_POLICY, enforcement_level};
pub use run_tasks::{RunTaskCallback, RunTaskChange, RunTaskView};
pub use teams::membership_id;
pub use tokens::TokenRequest;
pub use variables::{VariableChange, VariableView};
pub use workspaces::WorkspaceRequest;

/// Validates a workspace, organization or project name.
///
/// # Errors
/// [`Refusal::Invalid`] if it is empty, too long, or has invalid characters.
pub fn check_name(name: &str, max: usize) -> Result<(), Refusal> {
    let is_fit = |char: char| char.is_ascii_alphanumeric() || char == '-' || char == '_';
    let detail = if name.is_empty() {
        "a name is required".to_owned()
    } else if !name.chars().all(is_fit) {
        format!("{name:?} is not a name: it may have letters, digits, - and _")
    } else if name.len() > max {
        format!("the name has {} characters, and the limit is {max}", name.len())
    } else {
        return Ok(());
    };
    Err(Refusal::Invalid { pointer: "/data/attributes/name", detail })
}

fn map_name_conflict(error: store::Error, what: &str) -> Refusal {
    match error {
        store::Error::Exists(_) => {
            let detail = format!("Name has already been taken: there is another {what} of that name");
            Refusal::Invalid { pointer: "/data/attributes/name", detail }
        }
        store::Error::Refused(why) => Refusal::Conflict(why),
        other => Refusal::Failed(other),
    }
}

/// Maps the store's not-found error to [`Refusal::NotFound`].
fn or_not_found<T>(found: Result<T, store::Error>, what: impl FnOnce() -> String) -> Result<T, Refusal> {
    match found {
        Err(store::Error::NotFound(_)) => Err(Refusal::not_found(what())),
        found => Ok(found?),
    }
}

/// Administers the records of a running engine. Cheap to clone.
#[derive(Clone)]
pub struct Admin {
    engine: Engine,
}

impl Admin {
    /// Creates a handle for this engine.
    pub fn new(engine: Engine) -> Self {
        Self { engine }
    }

    #[expect(clippy::disallowed_methods, reason = "the port exists for this crate")]
    fn port(&self) -> AdminPort<'_> {
        AdminPort::new(&self.engine)
    }

    fn store(&self) -> &Store {
        self.port().store()
    }

    /// Appends an event to the audit log.
    pub async fn record_audit(&self, event: AuditEvent) -> Result<(), store::Error> {
        self.store().record_audit(event).await
    }

    /// Checks that the caller holds `needs` in the organization.
    ///
    /// # Errors
    /// [`Refusal::NotFound`] if it is missing or hidden, or [`Refusal::Forbidden`] if a permission is missing.
    pub fn authorize_in_organization(
        &self,
        caller: Principal<'_>,
        organization: OrganizationId,
        needs: OrganizationPermissionSet,
    ) -> Result<(), Refusal> {
        let authorizer = self.engine.authorizer();
        let permissions = authorizer.organization_permissions(caller, organization);
        let place = format!("organization {}", authorizer.organization_name(organization));
        if permissions.contains(needs) {
            Ok(())
        } else if permissions.contains(OrganizationPermissionSet::SEE) {
            Err(Refusal::Forbidden { scope: place, requires: needs.describe_required_access() })
        } else {
            Err(Refusal::not_found(place))
        }
    }

    /// Keeps those of an organization's projects that the caller has access to, or sees a workspace of.
    pub async fn readable_projects(
        &self,
        caller: Principal<'_>,
        organization: OrganizationId,
        mut projects: Vec<Object<Project>>,
    ) -> Result<Vec<Object<Project>>, store::Error> {
        let authorizer = self.engine.authorizer();
        let is_granted = |project: &Object<Project>| {
            authorizer
                .project_permissions(caller, organization, project.id)
                .contains(ProjectPermissionSet::READ)
        };
        if !projects.iter().all(is_granted) {
            let entered =
                self.store().projects_with_workspaces(&authorizer.visible(caller, organization)).await?;
            projects.retain(|project| is_granted(project) || entered.contains(&project.id));
        }
        Ok(projects)
    }

    /// Returns the project if the caller holds `needs` in it.
    ///
    /// # Errors
    /// [`Refusal::NotFound`] if it is missing or hidden, or [`Refusal::Forbidden`] if a permission is missing.
    pub async fn project_for(
        &self,
        caller: Principal<'_>,
        id: ProjectId,
        needs: ProjectPermissionSet,
    ) -> Result<Object<Project>, Refusal> {
        let project: Object<Project> = or_not_found(self.store().object(id).await, || id.described())?;
        let mut permissions = self.engine.authorizer().project_permissions(caller, project.organization, id);
        if permissions.is_empty()
            && !self.readable_projects(caller, project.organization, vec![project.clone()]).await?.is_empty()
        {
            permissions = ProjectPermissionSet::READ;
        }
        if permissions.contains(needs) {
            Ok(project)
        } else if permissions.contains(ProjectPermissionSet::READ) {
            let place = format!("project {}", project.name());
            Err(Refusal::Forbidden { scope: place, requires: needs.describe_required_access().to_owned() })
        } else {
            Err(Refusal::not_found(id.described()))
        }
    }
}
