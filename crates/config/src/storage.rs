//! The settings of a bucket and of a cluster.

use url::{Position, Url};

use crate::sensitive::Sensitive;

/// The `bucket` block: an S3-compatible bucket for states, plans, configurations and logs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BucketConfig {
    /// The bucket's name.
    pub name: String,
    /// The key prefix: empty, or segments joined by `/`.
    pub prefix: String,
    /// The bucket's region.
    pub region: Option<String>,
    /// The URL of a server other than AWS, without a final slash.
    pub endpoint: Option<String>,
    /// An access key and its secret.
    pub credentials: Option<(String, Sensitive<String>)>,
    /// Whether uploads have a SHA-256 checksum, which Object Lock requires.
    pub checksum: bool,
    /// The value of the `x-amz-server-side-encryption` header.
    pub server_side_encryption: Option<String>,
    /// The KMS key for server-side encryption.
    pub kms_key_id: Option<String>,
}

/// The `cluster` block: this daemon is one of several that share a database and a bucket.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ClusterConfig {
    /// The host and port at which the other daemons reach this one.
    pub address: String,
    /// The agent pool for workspaces that have none.
    pub agent_pool: String,
}

/// Splits a database URL into the parts whose change needs a restart, and the credentials, which are reloadable.
pub(crate) fn split_credentials(url: &str) -> Option<(Vec<String>, Vec<String>)> {
    let url = Url::parse(url).ok()?;
    let parameters = url.query_pairs().map(|(name, value)| format!("{name}={value}"));
    let (mut credentials, mut address): (Vec<_>, Vec<_>) =
        parameters.partition(|text| text.starts_with("user=") || text.starts_with("password="));
    credentials.push(url[Position::BeforeUsername..Position::AfterPassword].to_owned());
    address.push(url[Position::BeforeHost..Position::AfterPath].to_owned());
    Some((address, credentials))
}
