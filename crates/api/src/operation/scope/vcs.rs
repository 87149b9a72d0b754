//! VCS connections, and the results of drift checks.

use std::marker::PhantomData;
use std::sync::Arc;

use lifecycle::OrganizationPermissionSet;
use lifecycle::id::{self, AssessmentId, Id, Kind, WorkspaceId};
use store::{OAuthClient, Object};
use vcs_types::Connection;
use watcher::Assessment;

use super::super::permission::{Action, Signed};
use super::{PathValues, Scope, Variable, id_variable, path_variable};
use crate::ApiState;
use crate::jsonapi::{ApiError, Result};
use crate::reader::{Reader, or_not_found};

/// A VCS connection, addressed by OAuth client or token ID. Requires the declared permission in its organization.
pub(crate) struct OnOAuthClient<K = id::OAuthClient> {
    pub(crate) reader: Reader,
    pub(crate) client: Object<OAuthClient>,
    by: PhantomData<fn() -> K>,
}

impl<K: Kind + 'static> Scope for OnOAuthClient<K> {
    type Permission = OrganizationPermissionSet;
    const NAME: &'static str = K::NAME;

    fn variables() -> Vec<Variable> {
        vec![id_variable::<Id<K>>()]
    }

    async fn resolve(
        reader: Reader,
        mut names: PathValues,
        permission: OrganizationPermissionSet,
    ) -> Result<Self> {
        let id: Id<K> = names.id()?;
        let client: Object<OAuthClient> =
            or_not_found(reader.api.store().object(id.sibling()).await, || {
                ApiError::not_found(id.described())
            })?;
        reader.api.admin().authorize_in_organization(
            reader.user.principal(),
            client.organization,
            permission,
        )?;
        Ok(Self { reader, client, by: PhantomData })
    }
}

/// The connection that a webhook is addressed to. Nothing has been verified yet.
pub(crate) struct OnConnection {
    pub(crate) api: ApiState,
    pub(crate) connection: Arc<Connection>,
}

impl Scope for OnConnection {
    type Permission = Signed;
    const NAME: &'static str = "VCS connection";

    fn variables() -> Vec<Variable> {
        vec![path_variable("connection", "The name of a `vcs` block, or the ID of an OAuth client.")]
    }

    async fn resolve(api: ApiState, mut names: PathValues, _: Signed) -> Result<Self> {
        let name = names.name()?;
        let connection = api.watcher().connection(&name).await?;
        Ok(Self {
            api,
            connection: connection
                .ok_or_else(|| ApiError::not_found(format_args!("VCS connection {name:.90}")))?,
        })
    }
}

/// The result of a drift check. Requires the declared permission in its workspace.
pub(crate) struct OnAssessment {
    pub(crate) workspace: WorkspaceId,
    pub(crate) assessment: Assessment,
    _checked: (),
}

impl Scope for OnAssessment {
    type Permission = Action;
    const NAME: &'static str = "assessment result";

    fn variables() -> Vec<Variable> {
        vec![id_variable::<AssessmentId>()]
    }

    async fn resolve(reader: Reader, mut names: PathValues, permission: Action) -> Result<Self> {
        let id: AssessmentId = names.id()?;
        let not_found = || ApiError::not_found(id.described());
        let (workspace, assessment) =
            reader.api.watcher().assessment(id.sibling()).await?.ok_or_else(not_found)?;
        reader.within(workspace, permission, not_found).await?;
        Ok(Self { workspace, assessment, _checked: () })
    }
}
