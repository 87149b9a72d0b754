//! The settings of a bucket and of a cluster.

use crate::sensitive::Sensitive;

/// The `bucket` block: an S3-compatible bucket for states, plans, configurations and logs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BucketConfig {
    /// The bucket's name.
    pub name: String,
    /// Empty, or segments joined by `/`.
    pub prefix: String,
    /// Its region.
    pub region: Option<String>,
    /// The URL of a server other than AWS, without a final slash.
    pub endpoint: Option<String>,
    /// An access key and its secret.
    pub credentials: Option<(String, Sensitive<String>)>,
}

/// The `cluster` block: this daemon is one of several that share a database and a bucket.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ClusterConfig {
    /// The host and port at which the other daemons reach this one.
    pub address: String,
    /// The agent pool for workspaces that have none.
    pub agent_pool: String,
}
