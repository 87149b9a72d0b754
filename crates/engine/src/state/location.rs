//! Identifies a state in an external backend. Credentials and tuning arguments are not part of its identity.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use module_reader::{Namespace, S3_ENDPOINT};
use serde::Deserialize;
use serde_json::Value;
use store::{BackendLocation, Digest};
use url::Url;

use super::pg_database;

/// In a description, this and the name precede the namespaces.
const WORKSPACE: &str = "Terraform workspace";

/// The location of a run's state.
#[derive(Clone)]
pub(crate) struct Location {
    /// Only namespaces other than the default are part of its fingerprint.
    pub(crate) exact: BackendLocation,
    /// The fingerprint without any namespace, and with a `pg` database as its settings spell it.
    pub(crate) broad: Digest,
    namespaces: Vec<Namespace>,
}

impl Location {
    /// Whether a binding has the same names, and does not say in which of this location's namespaces. It was stored without
    /// them, or by a run whose settings did not show them, so it may be this location. Its description tells, because that
    /// also lists the defaults.
    pub(super) fn refines(&self, bound: &BackendLocation) -> bool {
        let listed = bound.description.rsplit_once(WORKSPACE).map_or("", |(_, listed)| listed);
        let is_listed = |one: &Namespace| listed.contains(&format!(", {} ", one.name));
        let mut differences = self.namespaces.iter().filter(|one| !one.is_default);
        bound.fingerprint == self.broad
            && !self.namespaces.iter().all(is_listed)
            && !differences.any(is_listed)
    }
}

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
    const S3: [&str; 4] = ["bucket", "key", S3_ENDPOINT, "workspace_key_prefix =env:"];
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
    ) -> Location {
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
        shown.push(format!("{WORKSPACE} {workspace}"));
        let broad = Digest::of(identity.join("\0").as_bytes());
        if self.r#type == "pg"
            && let Some(database) =
                pg_database::of(look_up("conn_str").or_else(|| look_up("$PG_CONN_STR")), look_up)
        {
            identity.retain(|part| !part.starts_with("conn_str=") && !part.starts_with("$PG"));
            identity.push(format!("database={database}"));
        }
        let namespaces = module_reader::namespaces(&self.r#type, workspace, |source| {
            look_up(source).filter(|_| !self.ignores(source))
        });
        for Namespace { name, value, is_default } in &namespaces {
            let public = if is_secret(value) { "(sensitive)" } else { value };
            shown.push(format!("{name} {public:.200}"));
            identity.extend((!is_default).then(|| format!("{name}={value}")));
        }
        let exact = BackendLocation {
            fingerprint: Digest::of(identity.join("\0").as_bytes()),
            description: text::escaped(&format!("{}: {}", self.r#type, shown.join(", "))),
        };
        Location { exact, broad, namespaces }
    }

    /// Whether a variable stands for an argument that this engine's backend lacks. The record lists unset arguments too.
    fn ignores(&self, source: &str) -> bool {
        let argument = match source {
            "$PG_TABLE_NAME" => "table_name",
            "$GOOGLE_BACKEND_UNIVERSE_DOMAIN" | "$GOOGLE_CLOUD_UNIVERSE_DOMAIN" => "universe_domain",
            _ => return false,
        };
        self.config.get(argument).is_none()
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

    fn locate(kind: &str, config: &Value, workspace: &str, variables: &[(&str, &str)]) -> Location {
        let environment = variables.iter().map(|(name, value)| ((*name).into(), (*value).into())).collect();
        Backend { r#type: kind.into(), config: config.clone() }
            .location(workspace, &environment, |value| value == "hunter2")
    }

    fn location(kind: &str, config: &Value, workspace: &str) -> BackendLocation {
        locate(kind, config, workspace, &[("TF_HTTP_ADDRESS", "https://host/a")]).exact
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
            ("pg", json!({ "conn_str": "postgres://a/b" }), json!({ "conn_str": "dbname=b host=a" }), true),
            ("pg", json!({}), json!({ "table_name": "states" }), true),
            ("pg", json!({}), json!({ "table_name": "hunter2" }), false),
            ("s3", json!({ "region": "eu-west-1" }), json!({ "region": "us-east-1" }), true),
            ("s3", json!({ "region": "eu-west-1" }), json!({ "region": "cn-north-1" }), false),
            ("s3", json!({ "region": "cn-northwest-1" }), json!({ "region": "cn-north-1" }), true),
            ("s3", json!({ "region": "us-west-1" }), json!({ "region": "us-gov-west-1" }), false),
            ("s3", json!({ "endpoint": "a" }), json!({ "endpoint": "a", "region": "cn-north-1" }), true),
            ("azurerm", json!({}), json!({ "environment": "china" }), false),
            ("azurerm", json!({}), json!({ "metadata_host": "management.azure.com" }), true),
            ("azurerm", json!({ "environment": "dod" }), json!({ "environment": "USGovernment" }), true),
            ("gcs", json!({}), json!({ "universe_domain": "sovereign.example" }), false),
            ("gcs", json!({}), json!({ "storage_custom_endpoint": "https://private.example" }), true),
            ("kubernetes", json!({}), json!({ "config_context_cluster": "b" }), false),
            ("oci", json!({ "region": "us-ashburn-1" }), json!({ "region": "uk-london-1" }), false),
            ("oci", json!({}), json!({ "workspace_key_prefix": "x" }), true),
        ] {
            let (first, second) = (location(kind, &one, "default"), location(kind, &other, "default"));
            assert_eq!(first.fingerprint == second.fingerprint, same, "{one} {other}");
            assert!(!second.description.contains("hunter2"), "{}", second.description);
            assert_ne!(first.fingerprint, location(kind, &one, "prod").fingerprint);
        }
    }

    #[test]
    fn stored_fingerprints_stay_valid() {
        let found = location("s3", &json!({ "bucket": "b", "key": "k", "region": "eu-west-1" }), "prod");
        assert_eq!(found.fingerprint, Digest::of(b"s3\0prod\0bucket=b\0key=k\0workspace_key_prefix=env:"));
    }

    #[test]
    fn variable_counts_only_if_the_engine_reads_it() {
        let is_other = |config| {
            let found = locate("pg", &config, "default", &[("PG_TABLE_NAME", "own")]);
            found.exact.fingerprint != found.broad
        };
        assert_eq!([json!({ "table_name": null }), json!({})].map(is_other), [true, false]);
    }

    #[test]
    fn binding_without_namespaces_may_be_in_any() {
        let in_table = |name: &str| locate("pg", &json!({ "table_name": name }), "default", &[]);
        let stored = BackendLocation {
            fingerprint: Digest::of(b"pg\0default\0schema_name=terraform_remote_state"),
            description: "pg: schema_name terraform_remote_state, Terraform workspace default".into(),
        };
        assert!(in_table("own").refines(&stored) && in_table("states").refines(&stored));
        assert!(!locate("pg", &json!({ "schema_name": "other" }), "default", &[]).refines(&stored));
        for (one, other) in [("own", "states"), ("states", "own"), ("own", "other"), ("states", "states")] {
            assert!(!in_table(one).refines(&in_table(other).exact), "{one} {other}");
        }
    }
}
