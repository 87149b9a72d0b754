//! Identifies a state in an external backend. Credentials and tuning arguments are not part of its identity.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use module_reader::{Namespace, S3_ENDPOINT};
use serde::Deserialize;
use serde_json::Value;
use store::{BackendLocation, Digest, LocationPart, LocationParts};
use url::Url;

use super::pg_database;

/// The location of a run's state.
#[derive(Clone)]
pub(crate) struct Location {
    /// Only namespaces other than the default are part of its fingerprint.
    pub(crate) exact: BackendLocation,
    /// The fingerprint of its arguments alone, which a binding has if its namespaces are unknown. A `pg` connection counts as
    /// it is spelled.
    of_arguments: Digest,
    namespaces: Vec<Namespace>,
}

/// How a run's location relates to a binding.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Relation {
    Same,
    /// The binding has the same arguments and lacks a namespace, as when a run's settings did not show the region. It may be
    /// the same state.
    MoreExact,
    Other,
}

impl Location {
    /// The state that a `terraform_remote_state` with these arguments reads.
    pub(crate) fn of_read(arguments: &Value, environment: &BTreeMap<String, String>) -> Option<Self> {
        let r#type =
            arguments["backend"].as_str().filter(|kind| !["remote", "cloud"].contains(kind))?.to_owned();
        let workspace = arguments["workspace"].as_str().unwrap_or("default");
        Some(
            Backend { r#type, config: arguments["config"].clone() }
                .location(workspace, environment, |_| false),
        )
    }

    /// Whether a reader of this location may get the bound state. Two runs can reach one service at different endpoints.
    pub(crate) fn may_be(&self, bound: &BackendLocation) -> bool {
        fn names(parts: &LocationParts) -> (&str, &str, Vec<&LocationPart>) {
            let arguments = parts.arguments.iter().filter(|part| !part.name.starts_with("endpoint"));
            (&parts.backend, &parts.terraform_workspace, arguments.collect())
        }
        let own = &self.exact.parts;
        let is_named = !own.arguments.is_empty() && own.arguments.iter().all(|part| part.value.is_some());
        self.relation_to(bound) != Relation::Other || is_named && names(own) == names(&bound.parts)
    }

    pub(super) fn relation_to(&self, bound: &BackendLocation) -> Relation {
        let mut adds_namespace = false;
        let mut may_be_same = bound.fingerprint == self.of_arguments;
        for namespace in &self.namespaces {
            if bound.parts.has_namespace(namespace.name) {
                // A binding with that fingerprint is in the default of each namespace that it has.
                may_be_same &= namespace.is_default;
            } else {
                adds_namespace = true;
            }
        }
        if adds_namespace && may_be_same {
            Relation::MoreExact
        } else if bound.fingerprint == self.exact.fingerprint {
            Relation::Same
        } else {
            Relation::Other
        }
    }

    /// The fingerprint of a binding that lacks this location's namespaces, if that is another one.
    pub(crate) fn less_exact(&self) -> Option<Digest> {
        (self.of_arguments != self.exact.fingerprint).then_some(self.of_arguments)
    }
}

/// `value` is `None` for a secret.
fn stored_part(name: &str, value: Option<&str>) -> LocationPart {
    LocationPart { name: name.to_owned(), value: value.map(|value| format!("{value:.200}")) }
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
        let mut arguments = Vec::new();
        for part in parts(&self.r#type, workspace == "default") {
            let Some(given) = part.split(' ').find_map(look_up) else { continue };
            let name = part.split(' ').next().unwrap_or(part);
            let value = self.normalized(name, given);
            let is_public = !is_secret(given) && name != "conn_str";
            arguments.push(stored_part(name, is_public.then(|| text::url::without_query(&value))));
            identity.push(format!("{name}={value}"));
        }
        let of_arguments = Digest::of(identity.join("\0").as_bytes());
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
        let mut parts = LocationParts {
            backend: self.r#type.clone(),
            arguments,
            terraform_workspace: workspace.to_owned(),
            namespaces: Vec::new(),
        };
        for Namespace { name, value, is_default } in &namespaces {
            parts.namespaces.push(stored_part(name, (!is_secret(value)).then_some(value.as_str())));
            identity.extend((!is_default).then(|| format!("{name}={value}")));
        }
        let exact = BackendLocation { fingerprint: Digest::of(identity.join("\0").as_bytes()), parts };
        Location { exact, of_arguments, namespaces }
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
            assert!(!json!(second.parts).to_string().contains("hunter2"), "{}", second.parts);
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
        let is_other =
            |config| locate("pg", &config, "default", &[("PG_TABLE_NAME", "own")]).less_exact().is_some();
        assert_eq!([json!({ "table_name": null }), json!({})].map(is_other), [true, false]);
    }

    #[test]
    fn binding_without_namespaces_may_be_in_any() {
        let in_table = |name: &str| locate("pg", &json!({ "table_name": name }), "default", &[]);
        let mut stored = in_table("states").exact;
        stored.parts.namespaces.clear();
        assert_eq!(stored.fingerprint, Digest::of(b"pg\0default\0schema_name=terraform_remote_state"));
        assert_eq!(in_table("own").relation_to(&stored), Relation::MoreExact);
        assert_eq!(in_table("states").relation_to(&stored), Relation::MoreExact);
        let other_schema = locate("pg", &json!({ "schema_name": "other" }), "default", &[]);
        assert_eq!(other_schema.relation_to(&stored), Relation::Other);
        for (found, bound, relation) in [
            ("own", "states", Relation::Other),
            ("states", "own", Relation::Other),
            ("own", "other", Relation::Other),
            ("states", "states", Relation::Same),
            ("own", "own", Relation::Same),
        ] {
            assert_eq!(in_table(found).relation_to(&in_table(bound).exact), relation, "{found} {bound}");
        }
    }

    #[test]
    fn region_that_was_not_shown_may_be_any() {
        let in_region = |region: &str| {
            locate("s3", &json!({ "key": "a, partition aws", "region": region }), "default", &[])
        };
        for (found, bound, relation) in [
            ("cn-north-1", "", Relation::MoreExact),
            ("eu-west-1", "", Relation::MoreExact),
            ("", "", Relation::Same),
            ("", "eu-west-1", Relation::Same),
            ("", "cn-north-1", Relation::Other),
            ("cn-north-1", "eu-west-1", Relation::Other),
        ] {
            assert_eq!(in_region(found).relation_to(&in_region(bound).exact), relation, "{found} {bound}");
        }
    }

    #[test]
    fn description_lists_the_parts() {
        let found =
            location("s3", &json!({ "bucket": "hunter2", "key": "a\nb", "region": "eu-west-1" }), "default");
        let expected = r"s3: bucket (sensitive), key a\nb, Terraform workspace default, partition aws";
        assert_eq!(found.parts.to_string(), expected);
    }
}
