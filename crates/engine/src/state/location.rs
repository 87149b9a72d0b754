//! Identifies a state in an external backend. Credentials and tuning arguments are not part of its identity.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use serde::Deserialize;
use serde_json::Value;
use store::{BackendLocation, Digest};
use url::Url;

/// The backend as `terraform init` recorded it, with partial configuration merged in.
#[derive(Debug, Deserialize)]
pub(super) struct Backend {
    pub(super) r#type: String,
    #[serde(default)]
    config: Value,
}

/// The parts of a location. Each lists its sources in order of precedence: an argument, a `$VARIABLE` or an `=default`.
/// Fingerprints are stored, so changing an existing row makes every such location look moved.
fn parts(kind: &str, is_default_workspace: bool) -> &'static [&'static str] {
    const S3: [&str; 4] = [
        "bucket",
        "key",
        "endpoints/s3 endpoint $AWS_ENDPOINT_URL_S3 $AWS_S3_ENDPOINT $AWS_ENDPOINT_URL",
        "workspace_key_prefix =env:",
    ];
    match (kind, is_default_workspace) {
        ("s3", true) => &S3[..3],
        ("s3", false) => &S3,
        ("local", true) => &["path"],
        ("local", false) => &["workspace_dir"],
        ("azurerm", _) => &["storage_account_name", "container_name", "key"],
        ("gcs", _) => &["bucket", "prefix"],
        ("http", _) => &["address $TF_HTTP_ADDRESS"],
        ("consul", _) => &["address $CONSUL_HTTP_ADDR", "datacenter", "path"],
        ("pg", _) => &[
            "conn_str $PG_CONN_STR",
            "$PGHOST",
            "$PGPORT",
            "$PGDATABASE",
            "schema_name $PG_SCHEMA_NAME =terraform_remote_state",
        ],
        ("kubernetes", _) => &[
            "secret_suffix",
            "namespace $KUBE_NAMESPACE =default",
            "host $KUBE_HOST config_context $KUBE_CTX config_path $KUBE_CONFIG_PATH",
        ],
        _ => &["namespace", "bucket", "container", "repo", "subpath", "path", "prefix", "key", "state_name"],
    }
}

impl Backend {
    /// Whether the state is a file in the run's working directory, which is deleted after the run.
    /// `prefix` is part of that directory's path on every machine.
    pub(super) fn is_in_working_directory(&self, workspace: &str, prefix: &str) -> bool {
        let is_outside = |name: &&str| {
            self.config[name].as_str().is_some_and(|path| path.starts_with('/') && !path.contains(prefix))
        };
        self.r#type == "local" && !parts("local", workspace == "default").iter().any(is_outside)
    }

    /// The location of a Terraform workspace's state.
    pub(super) fn location(
        &self,
        workspace: &str,
        environment: &BTreeMap<String, String>,
        is_secret: impl Fn(&str) -> bool,
    ) -> BackendLocation {
        let look_up = |source: &'static str| {
            let value = match source.split_at(1) {
                ("$", name) => environment.get(name)?,
                ("=", default) => default,
                _ => self.config.pointer(&format!("/{source}"))?.as_str()?,
            };
            Some(value).filter(|value| !value.is_empty())
        };
        let mut identity = vec![self.r#type.clone(), workspace.to_owned()];
        let mut shown = Vec::new();
        for part in parts(&self.r#type, workspace == "default") {
            let Some(given) = part.split(' ').find_map(look_up) else { continue };
            let name = part.split(' ').next().unwrap_or(part);
            let value = self.normalized(name, given);
            let public = if is_secret(given) || name == "conn_str" {
                "(sensitive)"
            } else {
                value.split('?').next().unwrap_or_default()
            };
            shown.push(format!("{name} {public:.200}"));
            identity.push(format!("{name}={value}"));
        }
        shown.push(format!("Terraform workspace {workspace}"));
        BackendLocation {
            fingerprint: Digest::of(identity.join("\0").as_bytes()),
            description: text::escaped(&format!("{}: {}", self.r#type, shown.join(", "))),
        }
    }

    fn normalized(&self, name: &str, value: &str) -> String {
        let locates =
            |setting: &&str| ["host=", "port=", "dbname="].iter().any(|key| setting.starts_with(key));
        if let Some(mut url) = Url::parse(value).ok().filter(|_| value.contains("://")) {
            // both fail only for a URL that cannot have credentials
            let _ = url.set_password(None).and(url.set_username(""));
            if name == "conn_str" {
                let query =
                    url.query().unwrap_or_default().split('&').filter(locates).collect::<Vec<_>>().join("&");
                url.set_query(Some(&query));
            }
            return url.into();
        }
        match (self.r#type.as_str(), name) {
            ("local", _) => Path::new(value).components().collect::<PathBuf>().display().to_string(),
            (_, "conn_str") => value.split_whitespace().filter(locates).collect::<Vec<_>>().join(" "),
            (_, "prefix") => value.trim_matches('/').to_owned(),
            _ => value.to_owned(),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn location(kind: &str, config: &Value, workspace: &str) -> BackendLocation {
        let environment = [("TF_HTTP_ADDRESS".to_owned(), "https://host/a".to_owned())].into();
        Backend { r#type: kind.into(), config: config.clone() }
            .location(workspace, &environment, |value| value == "hunter2")
    }

    #[test]
    fn fingerprint_ignores_credentials_and_tuning() {
        for (kind, one, other, same) in [
            (
                "s3",
                json!({ "key": "a" }),
                json!({ "key": "a", "secret_key": "x", "use_lockfile": true }),
                true,
            ),
            ("s3", json!({ "key": "a" }), json!({ "key": "hunter2" }), false),
            ("s3", json!({ "endpoint": "http://a" }), json!({ "endpoints": { "s3": "http://a/" } }), true),
            ("s3", json!({}), json!({ "workspace_key_prefix": "x" }), true),
            ("gcs", json!({ "prefix": "a" }), json!({ "prefix": "a/" }), true),
            ("local", json!({ "path": "/a/b" }), json!({ "path": "/a/.//b" }), true),
            ("http", json!({}), json!({ "address": "https://me:hunter2@host/a" }), true),
            ("http", json!({}), json!({ "address": "https://host/a?state=hunter2" }), false),
            ("pg", json!({ "conn_str": "host=a" }), json!({ "conn_str": "host=a password=hunter2" }), true),
            (
                "pg",
                json!({ "conn_str": "postgres://a/b" }),
                json!({ "conn_str": "postgres://a/b?password=x" }),
                true,
            ),
            ("pg", json!({ "conn_str": "postgres://a/b" }), json!({ "conn_str": "postgres://a/c" }), false),
        ] {
            let (first, second) = (location(kind, &one, "default"), location(kind, &other, "default"));
            assert_eq!(first.fingerprint == second.fingerprint, same, "{one} {other}");
            assert!(!second.description.contains("hunter2"), "{}", second.description);
            assert_ne!(first.fingerprint, location(kind, &one, "prod").fingerprint);
        }
    }

    #[test]
    fn stored_fingerprints_stay_valid() {
        let found = location("s3", &json!({ "bucket": "b", "key": "k" }), "prod");
        assert_eq!(found.fingerprint, Digest::of(b"s3\0prod\0bucket=b\0key=k\0workspace_key_prefix=env:"));
    }
}
