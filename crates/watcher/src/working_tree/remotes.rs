//! Recognizes one repository in the different spellings of its URL.

use text::url::{Redacted, without_query};

/// Whether the URLs have the same host and path. Their protocols, and therefore their users and ports, may differ.
pub(super) fn is_same_repository(one: &str, other: &str) -> bool {
    identity(one) == identity(other)
}

fn identity(url: &str) -> String {
    let (host, path) = match Redacted::new(url) {
        Some(Redacted { address, .. }) => {
            let (host, path) = address.split_once('/').unwrap_or((address, ""));
            let has_port = |(_, port): &(&str, &str)| port.bytes().all(|byte| byte.is_ascii_digit());
            (host.rsplit_once(':').filter(has_port).map_or(host, |(host, _)| host), path)
        }
        None => {
            let url = without_query(url.strip_prefix("file://").unwrap_or(url));
            let (host, path) =
                url.split_once(':').filter(|(host, _)| !host.contains('/')).unwrap_or(("", url));
            (host.rsplit_once('@').map_or(host, |(_, host)| host), path)
        }
    };
    let path = path.trim_matches('/');
    let path = path.strip_suffix(".git").unwrap_or(path).trim_end_matches('/');
    // Forges ignore case.
    format!("{host}/{path}").to_lowercase()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn protocol_does_not_matter_but_host_and_path_do() {
        let is_infra = |url| is_same_repository(url, "https://git.example.com/acme/infra.git");
        for url in [
            "git@git.example.com:acme/infra.git",
            "git.example.com:acme/infra",
            "ssh://git@git.example.com:2222/Acme/infra.git/",
            "https://ada:s3cret@GIT.example.com/acme/infra",
        ] {
            assert!(is_infra(url), "{url}");
        }
        for url in
            ["git@example.com:acme/infra.git", "https://git.example.com/acme/infra2", "/acme/infra.git", ""]
        {
            assert!(!is_infra(url), "{url}");
        }
        assert!(is_same_repository("file:///srv/infra/.git", "/srv/infra"));
    }
}
