//! Configuration versions.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::date_time::DateTime;
use crate::{Attributes, NoRelationships, Relationship, Relationships, Resource, Text, Timestamps};

/// A configuration version.
pub type ConfigurationVersion = Resource<ConfigurationVersionAttributes>;
/// The commit that a configuration version was taken from.
pub type IngressAttributes = Resource<IngressAttributesAttributes>;

impl Attributes for ConfigurationVersionAttributes {
    const TYPE: &'static str = "configuration-versions";
    type Relationships = ConfigurationVersionRelationships;
}

impl Attributes for IngressAttributesAttributes {
    const TYPE: &'static str = "ingress-attributes";
    type Relationships = NoRelationships;
}

/// The attributes of a configuration version.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct ConfigurationVersionAttributes {
    /// Whether a run is queued as soon as the upload completes.
    pub auto_queue_runs: bool,
    /// `errored` if the content could not be processed.
    pub error: Option<Text>,
    /// Why the content could not be processed.
    pub error_message: Option<String>,
    /// The origin, with the same values as a run's `source`.
    pub source: String,
    /// Whether runs of this version are plan-only.
    pub speculative: bool,
    /// Whether this version is for a saved plan.
    pub provisional: bool,
    /// The upload status: `pending`, `uploaded` or `errored`.
    pub status: Text,
    /// When the upload completed or failed.
    #[schemars(with = "std::collections::BTreeMap<String, DateTime>")]
    pub status_timestamps: Timestamps,
    /// The URL to PUT the archive to, without a token. Returned only on creation, and `null` afterwards.
    pub upload_url: Option<String>,
    /// Always empty.
    pub changed_files: Vec<String>,
}

/// The attributes for creating a configuration version.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct NewConfigurationVersion {
    /// Whether to queue a run as soon as the upload completes. Defaults to true.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub auto_queue_runs: Option<bool>,
    /// Whether runs of this version are plan-only.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub speculative: Option<bool>,
    /// Whether this version is for a saved plan.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub provisional: Option<bool>,
}

/// The relationships of a configuration version.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct ConfigurationVersionRelationships {
    /// The source commit, if any.
    pub ingress_attributes: Relationship,
}

impl Relationships for ConfigurationVersionRelationships {}

/// Details of a configuration version's source commit.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct IngressAttributesAttributes {
    /// The branch or tag that resolved to the commit.
    pub branch: String,
    /// The repository URL, without credentials.
    pub clone_url: String,
    /// The full hash.
    pub commit_sha: String,
    /// The commit message, possibly truncated.
    pub commit_message: Option<String>,
    /// The commit's web URL, if the repository has a VCS connection.
    pub commit_url: Option<String>,
    /// The repository's `owner/name`, or else its URL without credentials.
    pub identifier: String,
    /// Whether the commit is the head of a pull request.
    pub is_pull_request: bool,
    /// Whether the branch is the default branch; `null` if unknown.
    pub on_default_branch: Option<bool>,
    /// The commit author's name.
    pub sender_username: Option<String>,
    /// The tag that started the run.
    pub tag: Option<String>,
    /// The web URL of the diff that the run covers.
    pub compare_url: Option<String>,
    /// The pull request's number.
    pub pull_request_number: Option<u64>,
    /// The pull request's web URL.
    pub pull_request_url: Option<String>,
    /// The pull request's title, possibly truncated.
    pub pull_request_title: Option<String>,
}
