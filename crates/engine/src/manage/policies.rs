//! Policies and policy sets that are made through the API. Those of the config file are changed there.

use lifecycle::OrganizationRights;
use lifecycle::id::PolicySetId;
use store::{Blob, Link, Object, Policy, PolicyKind, PolicySet, PolicySetVersion, Relink};

use super::found;
use crate::{Engine, Refusal};

/// The most bytes of a policy.
pub const MAX_POLICY: u64 = 10 << 20;

impl Engine {
    /// Keeps the text of a policy.
    ///
    /// # Errors
    /// Of the store.
    pub async fn set_policy_code(&self, policy: &Object<Policy>, code: Vec<u8>) -> Result<(), Refusal> {
        if std::str::from_utf8(&code).is_err() {
            return Err(Refusal::Invalid { pointer: "", detail: "a policy must be UTF-8 text".to_owned() });
        }
        let digest = self.context.store.blobs().put_bytes(code).await?.digest;
        let change = move |object: &mut Object<Policy>| {
            object.data.code = Some(digest);
            Ok(())
        };
        self.alter(policy.id, change).await.map(drop)
    }

    /// Says which policies are in a set.
    ///
    /// # Errors
    /// [`Refusal`]: none of that id in the organization, or one of another kind.
    pub async fn link_policies(
        &self,
        set: &Object<PolicySet>,
        policies: Vec<String>,
        how: Relink,
    ) -> Result<(), Refusal> {
        if how != Relink::Remove {
            for id in &policies {
                let what = || format!("policy {id:.64}");
                let parsed = id.parse().map_err(|_| Refusal::not_found(what()))?;
                let policy: Object<Policy> = found(self.context.store.object(parsed).await, what)?;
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
        }
        self.relink(Link::Policy, set.id, policies, how).await
    }

    /// Says which workspaces and projects a set applies to, or leaves out.
    ///
    /// # Errors
    /// [`Refusal`]: none of that id in the organization.
    pub async fn apply_policy_set(
        &self,
        set: &Object<PolicySet>,
        link: Link,
        to: Vec<String>,
        how: Relink,
    ) -> Result<(), Refusal> {
        if how != Relink::Remove {
            for id in &to {
                self.project_of(set.organization, id).await?;
            }
        }
        self.relink(link, set.id, to, how).await
    }

    /// Takes the content of a version, which counts from then on. Who announced it still has to have the right.
    ///
    /// # Errors
    /// [`Refusal::Invalid`]: no archive, or one that leaves its folder. [`Refusal::Conflict`]: another content has come already.
    pub async fn finish_policy_set_version(
        &self,
        version: &Object<PolicySetVersion>,
        archive: Blob,
    ) -> Result<(), Refusal> {
        let by = &version.data.announced_by;
        self.authorize_in_organization(by, version.organization, OrganizationRights::MANAGE_POLICIES)?;
        let limits = self.context.configuration_limits();
        let examined = tasks::spawn_blocking(move || {
            let found = source::examine(archive.reader(), limits).map_err(|error| error.to_string());
            (archive, found)
        });
        let (archive, examined) = examined.await.map_err(|error| Refusal::Conflict(error.to_string()))?;
        examined.map_err(|detail| Refusal::Invalid { pointer: "", detail })?;
        let digest = self.context.store.blobs().put_blob(archive).await?.digest;
        let fill = move |object: &mut Object<PolicySetVersion>| {
            if *object.data.content.get_or_insert(digest) == digest {
                Ok(())
            } else {
                Err(Refusal::Conflict("this version was already uploaded; create another".to_owned()))
            }
        };
        self.alter(version.id, fill).await?;
        let set: PolicySetId =
            version.parent.parse().map_err(|_| Refusal::not_found(version.id.described()))?;
        let id = version.id;
        let change = move |object: &mut Object<PolicySet>| {
            object.data.version = Some(id);
            Ok(())
        };
        self.alter(set, change).await.map(drop)
    }
}

/// The level of that word, for policies of this kind.
///
/// # Errors
/// In words.
pub fn enforcement_level(kind: PolicyKind, word: &str) -> Result<&'static str, String> {
    match (word, kind) {
        ("advisory", _) => Ok("advisory"),
        ("soft-mandatory", _) | ("mandatory", PolicyKind::Opa) => Ok("soft-mandatory"),
        ("hard-mandatory", _) => Ok("hard-mandatory"),
        _ => Err(format!("{word:.40?} is not one of advisory, soft-mandatory, hard-mandatory")),
    }
}
