//! States and their outputs.

use std::collections::BTreeMap;

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use serde_json::value::RawValue;

use crate::date_time::DateTime;
use crate::{Attributes, NoRelationships, Relationship, Relationships, Resource, Text};

/// A state version.
pub type StateVersion = Resource<StateVersionAttributes>;
/// An output of a state version.
pub type StateOutput = Resource<StateOutputAttributes>;

impl Attributes for StateVersionAttributes {
    const TYPE: &'static str = "state-versions";
    type Relationships = StateVersionRelationships;
}

/// An output included with its workspace.
pub type WorkspaceOutput = Resource<WorkspaceOutputAttributes>;

impl Attributes for WorkspaceOutputAttributes {
    const TYPE: &'static str = "workspace-outputs";
    type Relationships = NoRelationships;
}

impl Attributes for StateOutputAttributes {
    const TYPE: &'static str = "state-version-outputs";
    type Relationships = NoRelationships;
}

/// The attributes of a state version.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct StateVersionAttributes {
    /// The creation time.
    #[schemars(with = "DateTime")]
    pub created_at: Timestamp,
    /// The state's serial, which increases with each change.
    pub serial: u64,
    /// The lineage ID, shared by all versions of the same state.
    pub lineage: String,
    /// The size of the state file, in bytes.
    pub size: u64,
    /// The state format version; always 4.
    pub state_version: u64,
    /// `pending` until the state is uploaded, then `finalized`.
    pub status: Text,
    /// The Terraform version that wrote the state.
    pub terraform_version: String,
    /// Always false.
    pub intermediate: bool,
    /// Whether outputs are available; false while the version is pending.
    pub resources_processed: bool,
    /// The state file's download URL, once uploaded. Requires the client's token.
    pub hosted_state_download_url: Option<String>,
    /// The URL to PUT the state file to, without a token, while the version is pending.
    pub hosted_state_upload_url: Option<String>,
    /// The download URL of the JSON state, if one was uploaded.
    pub hosted_json_state_download_url: Option<String>,
    /// The URL to PUT the optional JSON state to, without a token, while the version is pending.
    pub hosted_json_state_upload_url: Option<String>,
    /// The commit of the run that wrote the state. Returned only when fetching a single version.
    pub vcs_commit_sha: Option<String>,
    /// The commit's web URL, if the repository has a VCS connection. Returned only when fetching a single version.
    pub vcs_commit_url: Option<String>,
    /// A summary of the state's resources.
    #[serde(flatten)]
    pub contents: StateContents,
}

/// A summary of a state's resources. `null` in list responses, and for states larger than 8 MiB.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct StateContents {
    /// The resources, grouped by configuration block.
    pub resources: Option<Vec<ResourceBlock>>,
    /// Resource counts by module and type.
    pub modules: Option<Counts>,
    /// Resource counts by provider and type.
    pub providers: Option<Counts>,
}

/// Resource counts by module or provider, and then by type.
pub type Counts = BTreeMap<String, BTreeMap<String, usize>>;

/// The instances of one `resource` or `data` block.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct ResourceBlock {
    /// The name.
    pub name: String,
    /// The resource type, such as `aws_instance`. Data sources have the prefix `data.`.
    pub r#type: String,
    /// The number of instances.
    pub count: usize,
    /// The module address, or `root`.
    pub module: String,
    /// The provider address, as written in the state.
    pub provider: String,
}

/// The relationships of a state version.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct StateVersionRelationships {
    /// The workspace that owns the state.
    pub workspace: Relationship,
    /// The run whose apply wrote the state.
    pub run: Relationship,
    /// The user who queued the run or uploaded the state.
    pub created_by: Relationship,
    /// The outputs.
    pub outputs: Relationship,
}

impl Relationships for StateVersionRelationships {}

/// A resource in a state.
pub type StateResource = Resource<StateResourceAttributes>;

impl Attributes for StateResourceAttributes {
    const TYPE: &'static str = "resources";
    type Relationships = NoRelationships;
}

/// The attributes of a resource in a state.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct StateResourceAttributes {
    /// The address, as printed by `terraform state list`.
    pub address: String,
    /// The name in the configuration.
    pub name: String,
    /// When the state version was created.
    #[schemars(with = "DateTime")]
    pub created_at: Timestamp,
    /// Identical to `created-at`.
    #[schemars(with = "DateTime")]
    pub updated_at: Timestamp,
    /// The module address, or `root`.
    pub module: String,
    /// The provider, such as `hashicorp/aws`.
    pub provider: String,
    /// The resource type, such as `aws_instance`.
    pub provider_type: String,
    /// The ID of the state version that contains the resource.
    pub modified_by_state_version_id: String,
    /// The instance key, if the resource uses `count` or `for_each`.
    pub name_index: Option<String>,
}

/// The attributes of an output.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct StateOutputAttributes {
    /// The name.
    pub name: String,
    /// Whether the output is sensitive.
    pub sensitive: bool,
    /// The value's basic type, such as `string`.
    pub r#type: Text,
    /// The value's full Terraform type.
    pub detailed_type: Value,
    /// The value, with numbers at full precision. `null` for a sensitive output in list responses.
    pub value: Option<Box<RawValue>>,
}

/// The attributes of an output included with its workspace.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct WorkspaceOutputAttributes {
    /// The name.
    pub name: String,
    /// Whether the output is sensitive.
    pub sensitive: bool,
    /// The value's basic type, such as `string`.
    pub output_type: Text,
    /// The value; `null` for a sensitive output.
    pub value: Option<Box<RawValue>>,
}

/// The attributes for creating a state version.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
pub struct NewStateVersion {
    /// The base64-encoded state file. Omit it to upload the file later, to the URL in the response.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub state: Option<String>,
    /// The hex-encoded MD5 of the state file, used to verify the upload.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub md5: Option<String>,
    /// The serial, if it should differ from the one in the file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub serial: Option<u64>,
    /// The expected lineage of the state file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lineage: Option<String>,
    /// Whether to accept a state with a different lineage, or different content under the current serial.
    #[serde(default)]
    pub force: bool,
}
