//! Verifies webhooks, and identifies their repository.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use ring::hmac;
use serde::Deserialize;

use crate::command::Command;
use crate::credentials::Secret;
use crate::forges::{ForgeKind, Scheme};

/// The maximum payload size. Polling picks up the changes from larger deliveries.
pub const MAX_BYTES: u64 = 5 << 20;

/// A delivery's proof of origin.
#[derive(Debug)]
pub struct Signature(Proof);

#[derive(Debug)]
enum Proof {
    /// An HMAC of the body.
    Body(Vec<u8>),
    /// The secret itself.
    Token(Secret),
    /// HMACs of `id.timestamp.body`.
    Message { prefix: String, tags: Vec<Vec<u8>> },
}

/// The action to take for a verified delivery.
#[derive(Debug, PartialEq, Eq)]
pub enum Hint {
    /// Nothing: the event changes no ref, pull request or pipeline, and brings no command.
    Nothing,
    /// Fetch this repository.
    Repository(String),
    /// Fetch all repositories, because the payload names none.
    Everything,
}

impl Signature {
    /// The signatures in a request's headers, which `header` looks up by their lower-case names.
    pub fn read<'h>(kind: ForgeKind, header: impl Fn(&str) -> Option<&'h str>) -> Vec<Self> {
        let of_body = |name| {
            let text = header(name)?;
            let tag = hex::decode(text.strip_prefix("sha256=").unwrap_or(text)).ok()?;
            (tag.len() == 32).then_some(Proof::Body(tag))
        };
        let of_message = || {
            let prefix = format!("{}.{}.", header("webhook-id")?, header("webhook-timestamp")?);
            let tags = header("webhook-signature")?.split(' ').take(8);
            let tags = tags.filter_map(|tag| BASE64_STANDARD.decode(tag.strip_prefix("v1,")?).ok()).collect();
            Some(Proof::Message { prefix, tags })
        };
        let proofs = kind.profile().webhooks.signatures.iter().filter_map(|scheme| match *scheme {
            Scheme::BodyHmac(name) => of_body(name),
            Scheme::Token(name) => header(name).and_then(Secret::new).map(Proof::Token),
            Scheme::Standard => of_message(),
        });
        proofs.map(Self).collect()
    }

    /// Verifies the signature against `secret`, in constant time.
    pub fn verify(&self, secret: &Secret, body: &[u8]) -> bool {
        let secret = secret.expose();
        let key = hmac::Key::new(hmac::HMAC_SHA256, secret.as_bytes());
        match &self.0 {
            Proof::Body(tag) => hmac::verify(&key, body, tag).is_ok(),
            Proof::Token(token) => {
                hmac::verify(&key, token.expose().as_bytes(), hmac::sign(&key, secret.as_bytes()).as_ref())
                    .is_ok()
            }
            Proof::Message { prefix, tags } => {
                let decoded = secret.strip_prefix("whsec_").and_then(|key| BASE64_STANDARD.decode(key).ok());
                let key = decoded.map_or(key, |bytes| hmac::Key::new(hmac::HMAC_SHA256, &bytes));
                let message = [prefix.as_bytes(), body].concat();
                tags.iter().any(|tag| hmac::verify(&key, &message, tag).is_ok())
            }
        }
    }
}

/// Reads a delivery whose signature has been verified.
pub fn hint<'h>(kind: ForgeKind, header: impl Fn(&str) -> Option<&'h str>, body: &[u8]) -> Hint {
    #[derive(Deserialize)]
    struct Payload {
        repository: Option<Named>,
        project: Option<Named>,
        #[serde(alias = "object_attributes")]
        comment: Option<Text>,
    }
    #[derive(Deserialize)]
    struct Text {
        #[serde(alias = "note")]
        body: Option<String>,
    }
    #[derive(Deserialize)]
    struct Named {
        #[serde(alias = "path_with_namespace")]
        full_name: Option<String>,
    }
    let webhooks = &kind.profile().webhooks;
    let event = webhooks.event_headers.iter().copied().find_map(header);
    if event.is_some_and(|event| !webhooks.events.contains(&event) && event != webhooks.comment_event) {
        return Hint::Nothing;
    }
    let Ok(Payload { repository, project, comment }) = serde_json::from_slice(body) else {
        return Hint::Everything;
    };
    // Signalbox's own comments would otherwise cost a fetch each.
    let is_comment = event.is_some_and(|event| webhooks.comment_event == event);
    if is_comment && comment.and_then(|text| Command::read(&text.body?)).is_none() {
        return Hint::Nothing;
    }
    let named = [project, repository].into_iter().flatten().find_map(|named| named.full_name);
    named.map_or(Hint::Everything, Hint::Repository)
}

#[cfg(test)]
mod tests {
    use super::*;

    const BODY: &[u8] = br#"{"repository":{"full_name":"acme/infra"}}"#;

    fn mac(key: &[u8], message: &[u8]) -> Vec<u8> {
        hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key), message).as_ref().to_vec()
    }

    fn accepts(kind: ForgeKind, headers: &[(&str, &str)], secret: &str, body: &[u8]) -> bool {
        let header = |name: &str| headers.iter().find(|(key, _)| *key == name).map(|(_, value)| *value);
        Signature::read(kind, header)
            .iter()
            .any(|signature| signature.verify(&Secret::new(secret).unwrap(), body))
    }

    #[test]
    fn signature_requires_matching_body_and_secret() {
        let hex = hex::encode(mac(b"secret", BODY));
        let prefixed = format!("sha256={hex}");
        let signed =
            format!("v1,AAAA v1,{}", BASE64_STANDARD.encode(mac(b"key", &[b"7.100.", BODY].concat())));
        let standard = [("webhook-id", "7"), ("webhook-timestamp", "100"), ("webhook-signature", &*signed)];
        for (kind, headers, secret) in [
            (ForgeKind::GitHub, &[("x-hub-signature-256", &*prefixed)][..], "secret"),
            (ForgeKind::Gitea, &[("x-gitea-signature", &*hex)], "secret"),
            (ForgeKind::Gitea, &[("x-forgejo-signature", &*hex)], "secret"),
            (ForgeKind::GitLab, &standard, "whsec_a2V5"),
        ] {
            assert!(accepts(kind, headers, secret, BODY), "{headers:?}");
            assert!(!accepts(kind, headers, "other", BODY) && !accepts(kind, headers, secret, b"{}"));
        }
        assert!(accepts(ForgeKind::GitLab, &[("x-gitlab-token", "secret")], "secret", BODY));
        assert!(!accepts(ForgeKind::GitLab, &[("x-gitlab-token", "secre")], "secret", BODY));
        assert!(!accepts(ForgeKind::GitHub, &[("x-gitlab-token", "secret")], "secret", BODY));
        for malformed in ["", "sha256=", "sha256=é", &hex[..62]] {
            assert!(!accepts(ForgeKind::GitHub, &[("x-hub-signature-256", malformed)], "secret", BODY));
        }
    }

    #[test]
    fn only_relevant_events_trigger_fetch() {
        let of = |kind, event: &'static str, body: &[u8]| hint(kind, |_| Some(event), body);
        let project = br#"{"project":{"path_with_namespace":"a/b/c"},"repository":{"name":"c"}}"#;
        assert_eq!(of(ForgeKind::GitHub, "push", BODY), Hint::Repository("acme/infra".into()));
        assert_eq!(of(ForgeKind::GitLab, "Merge Request Hook", project), Hint::Repository("a/b/c".into()));
        assert_eq!(of(ForgeKind::Gitea, "push", b"payload=%7B%7D"), Hint::Everything);
        assert_eq!(of(ForgeKind::GitHub, "issue_comment", BODY), Hint::Nothing);
    }
}
