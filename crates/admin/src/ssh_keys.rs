//! SSH keys for cloning repositories.

use engine::Refusal;
use lifecycle::id::OrganizationId;
use store::{Object, SshKey};

use crate::Admin;

fn invalid(pointer: &'static str, detail: &str) -> Refusal {
    Refusal::Invalid { pointer, detail: detail.to_owned() }
}

fn checked_name(name: &str) -> Result<String, Refusal> {
    match name.trim().chars().count() {
        1..=90 => Ok(name.trim().to_owned()),
        _ => Err(invalid(
            "/data/attributes/name",
            "Name can't be blank: an SSH key has a name of 1 to 90 characters",
        )),
    }
}

/// Detects common mistakes in a private key. Other values are accepted, because client test suites use placeholders,
/// and ssh reports an unusable key during the run.
fn private_key_error(value: &str) -> Option<&'static str> {
    let value = value.trim();
    let is_public = ["ssh-", "ecdsa-sha2-", "sk-", "-----BEGIN PUBLIC", "---- BEGIN SSH2 PUBLIC"];
    if value.is_empty() {
        Some("a private key in the format of ssh-keygen is required")
    } else if is_public.iter().any(|beginning| value.starts_with(beginning)) {
        Some("this is a public key; use the private key, which is in the file without .pub")
    } else if !value.contains('\n') && (value.starts_with(['/', '~']) || value.starts_with("./")) {
        Some("this is a file path; use the file's content")
    } else if value.contains("ENCRYPTED") {
        Some("this key has a passphrase, which runs cannot enter; create one without (ssh-keygen -N \"\")")
    } else {
        None
    }
}

impl Admin {
    /// Keeps a private key.
    ///
    /// # Errors
    /// [`Refusal::Invalid`] if the name is empty or taken, or the value is clearly not a private key.
    pub async fn create_ssh_key(
        &self,
        organization: OrganizationId,
        name: &str,
        value: &str,
    ) -> Result<Object<SshKey>, Refusal> {
        let name = checked_name(name)?;
        if let Some(why) = private_key_error(value) {
            return Err(invalid("/data/attributes/value", why));
        }
        let data = SshKey { value: self.store().blobs().put_secret(value).await? };
        self.create_object(Object::new(organization, organization, Some(name), data, self.engine.now())).await
    }

    /// Renames a key.
    ///
    /// # Errors
    /// [`Refusal::Invalid`] if the name is empty or taken.
    pub async fn rename_ssh_key(&self, key: &Object<SshKey>, name: &str) -> Result<Object<SshKey>, Refusal> {
        let name = checked_name(name)?;
        let change = move |object: &mut Object<SshKey>| {
            object.name = Some(name);
            Ok(())
        };
        self.update_object(key.id, change).await
    }

    /// Removes a key that no workspace uses.
    ///
    /// # Errors
    /// [`Refusal::Conflict`] with the names of those that do.
    pub async fn delete_ssh_key(&self, key: &Object<SshKey>) -> Result<(), Refusal> {
        let users = self.store().workspaces_with_ssh_key(key.id).await?;
        if users.is_empty() {
            return self.delete_object::<SshKey>(key.id).await;
        }
        let names = text::listed(&users, "and");
        Err(Refusal::Conflict(format!("the key is used by {names}; unassign it first")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn invalid_private_keys_are_rejected() {
        for (value, why) in [
            ("", "is required"),
            ("ssh-ed25519 AAAA me@home", "public key"),
            ("~/.ssh/id_ed25519", "path"),
            ("-----BEGIN RSA PRIVATE KEY-----\nProc-Type: 4,ENCRYPTED\n", "passphrase"),
        ] {
            assert!(private_key_error(value).is_some_and(|words| words.contains(why)), "{value}");
        }
        assert_eq!(
            private_key_error("-----BEGIN OPENSSH PRIVATE KEY-----\nabc\n-----END OPENSSH PRIVATE KEY-----"),
            None
        );
    }
}
