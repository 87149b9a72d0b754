//! The settings under which the same bucket, schema or key names another state.

/// AWS's partitions other than `aws`, by the start of their regions' names.
const PARTITIONS: [(&str, &str); 7] = [
    ("cn-", "aws-cn"),
    ("eu-isoe-", "aws-iso-e"),
    ("eusc-", "aws-eusc"),
    ("us-gov-", "aws-us-gov"),
    ("us-iso-", "aws-iso"),
    ("us-isob-", "aws-iso-b"),
    ("us-isof-", "aws-iso-f"),
];

/// A space within which the names of states are unique, such as a table or an AWS partition.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Namespace {
    /// What kind of space it is.
    pub name: &'static str,
    /// Which one it is.
    pub value: String,
    /// Whether it is the one that most configurations use.
    pub is_default: bool,
}

/// Returns the namespaces of a Terraform workspace's state, as far as they are known. `look_up` returns the value of an argument,
/// or of a `$VARIABLE`.
///
/// A setting that only selects another way to the same storage, such as a private endpoint, is no namespace.
pub fn namespaces<'a>(
    kind: &str,
    workspace: &str,
    look_up: impl Fn(&'static str) -> Option<&'a str>,
) -> Vec<Namespace> {
    let first = |sources: &'static str| sources.split(' ').find_map(&look_up);
    let named = |name, value: &str| Namespace { name, value: value.to_owned(), is_default: false };
    let or_default = |name, value: Option<&str>, default| {
        let value = value.unwrap_or(default);
        Namespace { is_default: value == default, ..named(name, value) }
    };
    match kind {
        // Another server can give its regions any names.
        "s3" if first(S3_ENDPOINT).is_some() => Vec::new(),
        "s3" => {
            let region = first("region $AWS_REGION $AWS_DEFAULT_REGION");
            Vec::from_iter(region.map(|region| or_default("partition", partition(region), "aws")))
        }
        "pg" => vec![or_default("table_name", first("table_name $PG_TABLE_NAME"), "states")],
        "azurerm" => {
            let cloud =
                first("metadata_host $ARM_METADATA_HOSTNAME $ARM_METADATA_HOST environment $ARM_ENVIRONMENT");
            vec![or_default("environment", cloud.map(azure_cloud).as_deref(), "public")]
        }
        "gcs" => {
            let domain =
                first("universe_domain $GOOGLE_BACKEND_UNIVERSE_DOMAIN $GOOGLE_CLOUD_UNIVERSE_DOMAIN");
            vec![or_default("universe_domain", domain, "googleapis.com")]
        }
        "consul" => vec![
            or_default("partition", first("$CONSUL_PARTITION"), "default"),
            or_default("namespace", first("$CONSUL_NAMESPACE"), "default"),
        ],
        // A host replaces the cluster's server.
        "kubernetes" => {
            let cluster = first("config_context_cluster $KUBE_CTX_CLUSTER");
            vec![or_default("cluster", cluster.filter(|_| first("host $KUBE_HOST").is_none()), "default")]
        }
        "oci" => {
            let region = first("region $OCI_region $region").map(|region| named("region", region));
            let prefix = or_default("workspace_key_prefix", first("workspace_key_prefix"), "tf-state-env");
            region.into_iter().chain((workspace != "default").then_some(prefix)).collect()
        }
        _ => Vec::new(),
    }
}

/// The sources of the `s3` backend's endpoint, in order of precedence.
pub const S3_ENDPOINT: &str = "endpoints/s3 endpoint $AWS_ENDPOINT_URL_S3 $AWS_S3_ENDPOINT $AWS_ENDPOINT_URL";

fn partition(region: &str) -> Option<&'static str> {
    PARTITIONS.iter().find(|(start, _)| region.starts_with(start)).map(|(_, partition)| *partition)
}

/// One name for all environments and metadata hosts that share their storage accounts.
fn azure_cloud(name: &str) -> String {
    let name = name.to_lowercase();
    match name.as_str() {
        "global" | "canary" | "management.azure.com" => "public".to_owned(),
        "usgovernmentl4" | "usgovernmentl5" | "dod" | "management.usgovcloudapi.net" => {
            "usgovernment".to_owned()
        }
        "management.chinacloudapi.cn" => "china".to_owned(),
        _ => name,
    }
}
