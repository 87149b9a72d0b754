//! The hidden first line of a comment, by which Signalbox finds it again.

use store::Digest;
use vcs_types::command::OWN_COMMENT;

/// The start of that line.
pub fn marker(nonce: &str) -> String {
    format!("{OWN_COMMENT}{nonce} -->")
}

/// An organization at an address, given as the start of its pages. Several can comment with one account. A backup has nothing that
/// could tell them apart, because it can be restored beside its original.
#[derive(Debug, Clone, Copy)]
pub struct Installation<'a>(pub &'a str);

impl Installation<'_> {
    /// The whole body of its comment.
    pub fn body(self, nonce: &str, text: &str) -> String {
        format!("{}{}\n{text}", marker(nonce), self.signature())
    }

    /// The nonce of a comment that claims to be its own, and is no reply. Anyone can copy that claim, so check the author too.
    pub fn nonce_in(self, body: &str) -> Option<&str> {
        let (nonce, signature) = body.lines().next()?.strip_prefix(OWN_COMMENT)?.split_once(" -->")?;
        let is_own =
            if signature.is_empty() { self.is_linked_in(body) } else { signature == self.signature() };
        (is_own && nonce.bytes().all(|byte| byte.is_ascii_hexdigit())).then_some(nonce)
    }

    fn signature(self) -> String {
        format!("<!-- {} -->", hex::encode(&Digest::of(self.0.as_bytes()).as_bytes()[..8]))
    }

    /// The comments of earlier releases have no signature, but their tables link to runs.
    fn is_linked_in(self, body: &str) -> bool {
        let link = body.lines().find_map(|line| line.strip_prefix("| [`")?.split_once("`]("));
        link.and_then(|(_, url)| url.strip_prefix(self.0)).is_some_and(|page| page.starts_with('/'))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_its_own_comments_are_recognized() {
        let own = Installation("https://a.example/app/acme");
        let row = |pages: &str| format!("| [`prod`]({pages}/workspaces/prod/runs/run-1) | ✅ Planned |");
        let unsigned =
            |nonce: &str, pages: &str| format!("{}\n### Terraform plan\n\n{}", marker(nonce), row(pages));
        for (body, is_own) in [
            (own.body("1f", "No workspace is affected."), true),
            (own.body("1f", "Edited").replace('\n', "\r\n"), true),
            (unsigned("1f", own.0), true),
            (unsigned("1f", "https://a.example/app/acme-2"), false),
            (unsigned("reply-1f", own.0), false),
            (Installation("https://b.example/app/acme").body("1f", &row(own.0)), false),
            (format!("> {}", own.body("1f", "A quote")), false),
        ] {
            assert_eq!(own.nonce_in(&body), is_own.then_some("1f"), "{body}");
        }
    }
}
