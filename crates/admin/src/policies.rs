//! API-managed policies and policy sets.

use authz::Principal;
use engine::Refusal;
use lifecycle::OrganizationPermissionSet;
use lifecycle::id::PolicySetId;
use store::{Blob, Object, Policy, PolicyKind, PolicySet, PolicySetVersion};

use crate::{Admin, or_not_found};

/// The maximum size of a policy, in bytes.
pub const MAX_POLICY: u64 = 10 << 20;

impl Admin {
    /// Stores a policy's source code.
    ///
    /// # Errors
    /// [`Refusal::Invalid`] if it is not UTF-8.
    pub async fn set_policy_code(&self, policy: &Object<Policy>, code: Vec<u8>) -> Result<(), Refusal> {
        if std::str::from_utf8(&code).is_err() {
            return Err(Refusal::Invalid { pointer: "", detail: "a policy must be UTF-8 text".to_owned() });
        }
        let digest = self.store().blobs().put_bytes(code).await?.digest;
        let change = move |object: &mut Object<Policy>| {
            object.data.code = Some(digest);
            Ok(())
        };
        self.update_object(policy.id, change).await.map(drop)
    }

    /// Checks that these policies can be added to a set.
    ///
    /// # Errors
    /// [`Refusal`] if a policy is not in the organization, or its kind differs from the set's.
    pub async fn check_policies(&self, set: &Object<PolicySet>, policies: &[String]) -> Result<(), Refusal> {
        for id in policies {
            let what = || format!("policy {id:.64}");
            let parsed = id.parse().map_err(|_| Refusal::not_found(what()))?;
            let policy: Object<Policy> = or_not_found(self.store().object(parsed).await, what)?;
            if policy.organization != set.organization {
                return Err(Refusal::not_found(what()));
            }
            if policy.data.kind != set.data.kind {
                let (is, wanted) = (policy.data.kind.as_str(), set.data.kind.as_str());
                let detail = format!(
                    "the policy {} is of the kind {is}, and the set needs the kind {wanted}",
                    policy.name()
                );
                return Err(Refusal::Invalid { pointer: "/data", detail });
            }
        }
        Ok(())
    }

    /// Stores a policy set version's archive, and makes the version current. Its creator must still have permission.
    ///
    /// # Errors
    /// [`Refusal::Invalid`] if the archive is malformed or escapes its root, or [`Refusal::Conflict`] if different
    /// content was already uploaded.
    pub async fn finish_policy_set_version(
        &self,
        version: &Object<PolicySetVersion>,
        archive: Blob,
    ) -> Result<(), Refusal> {
        let by = Principal::parse(&version.data.announced_by);
        self.authorize_in_organization(by, version.organization, OrganizationPermissionSet::MANAGE_POLICIES)?;
        let limits = self.port().configuration_limits();
        let examined = async_util::spawn_blocking(move || {
            let found =
                source_fetch::validate_archive(archive.reader(), limits).map_err(|error| error.to_string());
            (archive, found)
        });
        let (archive, examined) = examined.await.map_err(|error| Refusal::Conflict(error.to_string()))?;
        examined.map_err(|detail| Refusal::Invalid { pointer: "", detail })?;
        let digest = self.store().blobs().put_blob(archive).await?.digest;
        let fill = move |object: &mut Object<PolicySetVersion>| {
            if *object.data.content.get_or_insert(digest) == digest {
                Ok(())
            } else {
                Err(Refusal::Conflict("this version was already uploaded; create another".to_owned()))
            }
        };
        self.update_object(version.id, fill).await?;
        let set: PolicySetId =
            version.parent.parse().map_err(|_| Refusal::not_found(version.id.described()))?;
        let id = version.id;
        let change = move |object: &mut Object<PolicySet>| {
            object.data.version = Some(id);
            Ok(())
        };
        self.update_object(set, change).await.map(drop)
    }
}

/// Normalizes an enforcement level for policies of this kind.
///
/// # Errors
/// Fails for an unknown level.
pub fn enforcement_level(kind: PolicyKind, word: &str) -> Result<&'static str, String> {
    match (word, kind) {
        ("advisory", _) => Ok("advisory"),
        ("soft-mandatory", _) | ("mandatory", PolicyKind::Opa) => Ok("soft-mandatory"),
        ("hard-mandatory", _) => Ok("hard-mandatory"),
        _ => Err(format!("{word:.40?} is not one of advisory, soft-mandatory, hard-mandatory")),
    }
}
