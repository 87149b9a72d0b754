//! Settings and listings of a bucket.

use std::time::SystemTime;

/// A bucket's connection settings. Holds credentials, so it has no `Debug`.
#[derive(Clone)]
pub struct BucketSettings {
    /// The bucket's name.
    pub name: String,
    /// Empty, or segments joined by `/`.
    pub prefix: String,
    /// The default is `AWS_REGION` if there are no `credentials`, and otherwise `us-east-1`.
    pub region: Option<String>,
    /// The URL of a server other than AWS.
    pub endpoint: Option<String>,
    /// An access key and its secret. Without them, credentials come from the environment or the machine's role.
    pub credentials: Option<(String, String)>,
    /// Whether uploads have a SHA-256 checksum, which Object Lock requires.
    pub checksum: bool,
    /// The value of the `x-amz-server-side-encryption` header.
    pub server_side_encryption: Option<String>,
    /// The KMS key for that encryption.
    pub kms_key_id: Option<String>,
}

#[derive(Debug, Clone, Copy)]
pub(crate) struct Object {
    pub(crate) size: u64,
    pub(crate) modified: SystemTime,
}
