//! Variable sets and their attachments.

use authz::Principal;
use engine::Refusal;
use lifecycle::OrganizationPermissionSet;
use lifecycle::access::ProjectPermissionSet;
use lifecycle::id::{OrganizationId, ProjectId, VariableSetId};
use store::{Object, VariableSet};

use crate::{Admin, or_not_found};

impl Admin {
    /// Returns the variable set if the caller holds `needs` for it.
    ///
    /// # Errors
    /// [`Refusal::NotFound`] if it is missing or hidden, or [`Refusal::Forbidden`] if a permission is missing.
    pub async fn variable_set_for(
        &self,
        caller: Principal<'_>,
        id: VariableSetId,
        needs: OrganizationPermissionSet,
    ) -> Result<Object<VariableSet>, Refusal> {
        let set: Object<VariableSet> = or_not_found(self.store().object(id).await, || id.described())?;
        let permissions = self.engine.authorizer().variable_set_permissions(caller, &set);
        if permissions.contains(needs) {
            Ok(set)
        } else if permissions.contains(OrganizationPermissionSet::SEE) {
            // Do not reveal the set's name to a caller who may not read it.
            let place =
                format!("organization {}", self.engine.authorizer().organization_name(set.organization));
            Err(Refusal::Forbidden { scope: place, requires: needs.describe_required_access() })
        } else {
            Err(Refusal::not_found(id.described()))
        }
    }

    /// Checks that the caller may create variable sets in `project`, or in the organization if that is `None`.
    pub async fn authorize_create_variable_set(
        &self,
        caller: Principal<'_>,
        organization: OrganizationId,
        project: Option<ProjectId>,
    ) -> Result<(), Refusal> {
        let Some(project) = project else {
            return self.authorize_in_organization(
                caller,
                organization,
                OrganizationPermissionSet::MANAGE_VARIABLE_SETS,
            );
        };
        let found = self.project_for(caller, project, ProjectPermissionSet::MANAGE_VARIABLE_SETS).await?;
        if found.organization == organization { Ok(()) } else { Err(Refusal::not_found(project.described())) }
    }

    /// Checks that a variable set can be attached to these workspaces and projects.
    ///
    /// # Errors
    /// [`Refusal::NotFound`] for a target outside the set's organization or project.
    pub async fn check_variable_set_targets(
        &self,
        set: &Object<VariableSet>,
        targets: &[String],
    ) -> Result<(), Refusal> {
        let own_project: Option<ProjectId> = set.parent.parse().ok();
        for id in targets {
            let project = self.project_of(set.organization, id).await?;
            if own_project.is_some_and(|own| own != project) {
                return Err(Refusal::not_found(format!("workspace or project {id:.64}")));
            }
        }
        Ok(())
    }
}
