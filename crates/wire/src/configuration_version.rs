//! Configurations that runs are made of.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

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

/// What a configuration version is like.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct ConfigurationVersionAttributes {
    /// Whether a run is queued as soon as its content is there.
    pub auto_queue_runs: bool,
    /// `errored` if its content could not be taken.
    pub error: Option<Text>,
    /// Why its content could not be taken.
    pub error_message: Option<String>,
    /// Where it came from, in the same words as for a run.
    pub source: String,
    /// Whether its runs are plan-only.
    pub speculative: bool,
    /// Whether it is for a saved plan.
    pub provisional: bool,
    /// Whether its content is there: `pending`, `uploaded`, `errored`.
    pub status: Text,
    /// When it was uploaded, or errored.
    pub status_timestamps: Timestamps,
    /// Where its content is sent, with PUT and without a token: in the answer to who announced it, and `null` ever after.
    pub upload_url: Option<String>,
    /// Always empty.
    pub changed_files: Vec<String>,
}

/// A configuration whose content is to be uploaded.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct NewConfigurationVersion {
    /// Queue a run as soon as the content is there; so unless it is false.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub auto_queue_runs: Option<bool>,
    /// Its runs are plan-only.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub speculative: Option<bool>,
    /// It is for a saved plan.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub provisional: Option<bool>,
}

/// What a configuration version is linked to.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct ConfigurationVersionRelationships {
    /// The commit that it was taken from, if it was.
    pub ingress_attributes: Relationship,
}

impl Relationships for ConfigurationVersionRelationships {}

/// What is known of a commit.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct IngressAttributesAttributes {
    /// The branch or tag that it was found by.
    pub branch: String,
    /// The repository, without credentials.
    pub clone_url: String,
    /// The full hash.
    pub commit_sha: String,
    /// What its author said, or the beginning of it.
    pub commit_message: Option<String>,
    /// The commit's page, if the repository has a connection.
    pub commit_url: Option<String>,
    /// The repository's `owner/name`, or else its URL without credentials.
    pub identifier: String,
    /// Whether the commit is the head of a pull request.
    pub is_pull_request: bool,
    /// Whether its branch is the default branch, if that is known.
    pub on_default_branch: Option<bool>,
    /// The name of its author.
    pub sender_username: Option<String>,
    /// The tag that started the run.
    #[serde(default)]
    pub tag: Option<String>,
    /// The page with the changes that the run covers.
    #[serde(default)]
    pub compare_url: Option<String>,
    /// The pull request's number.
    #[serde(default)]
    pub pull_request_number: Option<u64>,
    /// Its page.
    #[serde(default)]
    pub pull_request_url: Option<String>,
    /// The beginning of its title.
    #[serde(default)]
    pub pull_request_title: Option<String>,
}
