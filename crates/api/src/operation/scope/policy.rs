//! Scopes for API-managed policies and policy sets.

use jiff::Timestamp;
use lifecycle::OrganizationPermissionSet;
use lifecycle::id::{PolicyId, PolicySetId, PolicySetVersionId, VariableId};
use store::{Object, Policy, PolicySet, PolicySetVersion};

use super::super::permission::SecretInPath;
use super::{PathValues, Scope, Variable, id_variable, path_variable};
use crate::ApiState;
use crate::jsonapi::{ApiError, Result, SignatureStatus, Subject};
use crate::reader::{Reader, or_not_found};

/// Loads the object in the path and checks the permission in its organization.
async fn load_authorized<D: store::ObjectData>(
    reader: &Reader,
    names: &mut PathValues,
    permission: OrganizationPermissionSet,
) -> Result<Object<D>> {
    let id: lifecycle::id::Id<D::Kind> = names.id()?;
    let object: Object<D> =
        or_not_found(reader.api.store().object(id).await, || ApiError::not_found(id.described()))?;
    reader.api.admin().authorize_in_organization(reader.user.principal(), object.organization, permission)?;
    Ok(object)
}

/// A policy. Requires the declared permission in its organization.
pub(crate) struct OnPolicy {
    pub(crate) reader: Reader,
    pub(crate) policy: Object<Policy>,
    _checked: (),
}

impl Scope for OnPolicy {
    type Permission = OrganizationPermissionSet;
    const NAME: &'static str = "policy";

    fn variables() -> Vec<Variable> {
        vec![id_variable::<PolicyId>()]
    }

    async fn resolve(
        reader: Reader,
        mut names: PathValues,
        permission: OrganizationPermissionSet,
    ) -> Result<Self> {
        let policy = load_authorized(&reader, &mut names, permission).await?;
        Ok(Self { reader, policy, _checked: () })
    }
}

/// A policy set. Requires the declared permission in its organization.
pub(crate) struct OnPolicySet {
    pub(crate) reader: Reader,
    pub(crate) set: Object<PolicySet>,
    _checked: (),
}

impl Scope for OnPolicySet {
    type Permission = OrganizationPermissionSet;
    const NAME: &'static str = "policy set";

    fn variables() -> Vec<Variable> {
        vec![id_variable::<PolicySetId>()]
    }

    async fn resolve(
        reader: Reader,
        mut names: PathValues,
        permission: OrganizationPermissionSet,
    ) -> Result<Self> {
        let set = load_authorized(&reader, &mut names, permission).await?;
        Ok(Self { reader, set, _checked: () })
    }
}

/// A parameter of a policy set.
pub(crate) struct OnParameter {
    pub(crate) reader: Reader,
    pub(crate) set: Object<PolicySet>,
    pub(crate) parameter: Object<store::Variable>,
    _checked: (),
}

impl Scope for OnParameter {
    type Permission = OrganizationPermissionSet;
    const NAME: &'static str = "parameter of a policy set";

    fn variables() -> Vec<Variable> {
        vec![id_variable::<PolicySetId>(), path_variable("parameter", "The ID of the parameter.")]
    }

    async fn resolve(
        reader: Reader,
        mut names: PathValues,
        permission: OrganizationPermissionSet,
    ) -> Result<Self> {
        let set: Object<PolicySet> = load_authorized(&reader, &mut names, permission).await?;
        let id: VariableId = names.id()?;
        let parameter = reader.object_in(&set.id.to_string(), id).await?;
        Ok(Self { reader, set, parameter, _checked: () })
    }
}

/// A policy set version. Requires the declared permission in its organization.
pub(crate) struct OnPolicySetVersion {
    pub(crate) reader: Reader,
    pub(crate) version: Object<PolicySetVersion>,
    _checked: (),
}

impl Scope for OnPolicySetVersion {
    type Permission = OrganizationPermissionSet;
    const NAME: &'static str = "policy set version";

    fn variables() -> Vec<Variable> {
        vec![id_variable::<PolicySetVersionId>()]
    }

    async fn resolve(
        reader: Reader,
        mut names: PathValues,
        permission: OrganizationPermissionSet,
    ) -> Result<Self> {
        let version = load_authorized(&reader, &mut names, permission).await?;
        Ok(Self { reader, version, _checked: () })
    }
}

/// A pending policy set upload, authorized by its signed URL.
pub(crate) struct OnPolicySetUpload {
    pub(crate) api: ApiState,
    pub(crate) version: Object<PolicySetVersion>,
    _checked: (),
}

impl Scope for OnPolicySetUpload {
    type Permission = SecretInPath;
    const NAME: &'static str = "policy set upload";

    fn variables() -> Vec<Variable> {
        let secret =
            path_variable("secret", "The signature in the URL that is returned with the policy set version.");
        vec![id_variable::<PolicySetVersionId>(), secret]
    }

    async fn resolve(api: ApiState, mut names: PathValues, _: SecretInPath) -> Result<Self> {
        let not_found = || ApiError::not_found("policy set upload");
        let id: PolicySetVersionId = names.name()?.parse().map_err(|_| not_found())?;
        match api.signing_key().check(Subject::PolicySetUpload(id), &names.name()?, Timestamp::now()) {
            SignatureStatus::Valid => {
                let version = or_not_found(api.store().object(id).await, not_found)?;
                Ok(Self { api, version, _checked: () })
            }
            SignatureStatus::Expired => Err(ApiError::upload_expired("policy set version")),
            SignatureStatus::Invalid => Err(not_found()),
        }
    }
}
