//! Scopes for run triggers, notifications, SSH keys, reserved tag keys, agent pools and comments.

use lifecycle::OrganizationPermissionSet;
use lifecycle::id::{AgentPoolId, CommentId, NotificationId, ReservedTagKeyId, RunTriggerId, SshKeyId};
use store::{AgentPool, Notification, Object, ReservedTagKey, RunTrigger, SshKey, Workspace};

use super::super::permission::Action;
use super::{PathValues, Scope, Variable, id_variable};
use crate::jsonapi::{ApiError, Result};
use crate::reader::{Reader, or_not_found};

/// A run trigger. Requires the declared permission in the triggered workspace.
pub(crate) struct OnRunTrigger {
    pub(crate) reader: Reader,
    pub(crate) trigger: Object<RunTrigger>,
    pub(crate) workspace: Workspace,
    _checked: (),
}

impl Scope for OnRunTrigger {
    type Permission = Action;
    const NAME: &'static str = "run trigger";

    fn variables() -> Vec<Variable> {
        vec![id_variable::<RunTriggerId>()]
    }

    async fn resolve(reader: Reader, mut names: PathValues, permission: Action) -> Result<Self> {
        let id: RunTriggerId = names.id()?;
        let not_found = || ApiError::not_found(id.described());
        let trigger: Object<RunTrigger> = or_not_found(reader.api.store().object(id).await, not_found)?;
        let workspace = trigger.parent.parse().map_err(|_| not_found())?;
        let workspace = reader.within(workspace, permission, not_found).await?;
        Ok(Self { reader, trigger, workspace, _checked: () })
    }
}

/// A notification configuration. Requires the declared permission in its workspace, or permission to update its
/// project.
pub(crate) struct OnNotification {
    pub(crate) reader: Reader,
    pub(crate) notification: Object<Notification>,
    _checked: (),
}

impl Scope for OnNotification {
    type Permission = Action;
    const NAME: &'static str = "notification";

    fn variables() -> Vec<Variable> {
        vec![id_variable::<NotificationId>()]
    }

    async fn resolve(reader: Reader, mut names: PathValues, permission: Action) -> Result<Self> {
        let id: NotificationId = names.id()?;
        let not_found = || ApiError::not_found(id.described());
        let notification: Object<Notification> =
            or_not_found(reader.api.store().object(id).await, not_found)?;
        if let Ok(project) = notification.parent.parse() {
            let needs = lifecycle::access::ProjectPermissionSet::UPDATE;
            reader.api.admin().project_for(reader.user.principal(), project, needs).await?;
        } else {
            let workspace = notification.parent.parse().map_err(|_| not_found())?;
            reader.within(workspace, permission, not_found).await?;
        }
        Ok(Self { reader, notification, _checked: () })
    }
}

/// An SSH key. Requires the declared permission in its organization.
pub(crate) struct OnSshKey {
    pub(crate) reader: Reader,
    pub(crate) key: Object<SshKey>,
    _checked: (),
}

impl Scope for OnSshKey {
    type Permission = OrganizationPermissionSet;
    const NAME: &'static str = "SSH key";

    fn variables() -> Vec<Variable> {
        vec![id_variable::<SshKeyId>()]
    }

    async fn resolve(
        reader: Reader,
        mut names: PathValues,
        permission: OrganizationPermissionSet,
    ) -> Result<Self> {
        let id: SshKeyId = names.id()?;
        let not_found = || ApiError::not_found(id.described());
        let key: Object<SshKey> = or_not_found(reader.api.store().object(id).await, not_found)?;
        reader.api.admin().authorize_in_organization(
            reader.user.principal(),
            key.organization,
            permission,
        )?;
        Ok(Self { reader, key, _checked: () })
    }
}

/// A reserved tag key. Requires the declared permission in its organization.
pub(crate) struct OnReservedTagKey {
    pub(crate) reader: Reader,
    pub(crate) key: Object<ReservedTagKey>,
    _checked: (),
}

impl Scope for OnReservedTagKey {
    type Permission = OrganizationPermissionSet;
    const NAME: &'static str = "reserved tag key";

    fn variables() -> Vec<Variable> {
        vec![id_variable::<ReservedTagKeyId>()]
    }

    async fn resolve(
        reader: Reader,
        mut names: PathValues,
        permission: OrganizationPermissionSet,
    ) -> Result<Self> {
        let id: ReservedTagKeyId = names.id()?;
        let not_found = || ApiError::not_found(id.described());
        let key: Object<ReservedTagKey> = or_not_found(reader.api.store().object(id).await, not_found)?;
        reader.api.admin().authorize_in_organization(
            reader.user.principal(),
            key.organization,
            permission,
        )?;
        Ok(Self { reader, key, _checked: () })
    }
}

/// An agent pool. Requires the declared permission in its organization.
pub(crate) struct OnAgentPool {
    pub(crate) reader: Reader,
    pub(crate) pool: Object<AgentPool>,
    _checked: (),
}

impl Scope for OnAgentPool {
    type Permission = OrganizationPermissionSet;
    const NAME: &'static str = "agent pool";

    fn variables() -> Vec<Variable> {
        vec![id_variable::<AgentPoolId>()]
    }

    async fn resolve(
        reader: Reader,
        mut names: PathValues,
        permission: OrganizationPermissionSet,
    ) -> Result<Self> {
        let id: AgentPoolId = names.id()?;
        let not_found = || ApiError::not_found(id.described());
        let pool: Object<AgentPool> = or_not_found(reader.api.store().object(id).await, not_found)?;
        reader.api.admin().authorize_in_organization(
            reader.user.principal(),
            pool.organization,
            permission,
        )?;
        Ok(Self { reader, pool, _checked: () })
    }
}

/// A run comment. Requires the declared permission in its workspace.
pub(crate) struct OnComment {
    pub(crate) comment: wire::CommentResource,
    _checked: (),
}

impl Scope for OnComment {
    type Permission = Action;
    const NAME: &'static str = "comment";

    fn variables() -> Vec<Variable> {
        vec![id_variable::<CommentId>()]
    }

    async fn resolve(reader: Reader, mut names: PathValues, permission: Action) -> Result<Self> {
        let comment = reader.comment(names.id()?, permission).await?;
        Ok(Self { comment, _checked: () })
    }
}
