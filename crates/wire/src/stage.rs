//! Plans, applies and plan exports.

use lifecycle::wire as status;
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::{Deserialize, Serialize};

use crate::date_time::DateTime;
use crate::run::state_enum_schema;
use crate::{Attributes, Relationship, Relationships, Resource, Text, Timestamps};

/// The plan of a run.
pub type Plan = Resource<PlanAttributes>;
/// The export of a plan.
pub type PlanExport = Resource<PlanExportAttributes>;
/// The apply of a run.
pub type Apply = Resource<ApplyAttributes>;

impl Attributes for PlanAttributes {
    const TYPE: &'static str = "plans";
    type Relationships = PlanRelationships;
}

impl Attributes for ApplyAttributes {
    const TYPE: &'static str = "applies";
    type Relationships = ApplyRelationships;
}

impl Attributes for PlanExportAttributes {
    const TYPE: &'static str = "plan-exports";
    type Relationships = PlanExportRelationships;
}

/// The only supported plan export format: Sentinel mocks.
pub const SENTINEL_MOCKS: &str = "sentinel-mock-bundle-v0";

/// The attributes of a plan export.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct PlanExportAttributes {
    /// `sentinel-mock-bundle-v0`.
    pub data_type: Text,
    /// Always `finished`: exports are generated on download.
    pub status: Text,
    /// When the plan finished.
    #[schemars(with = "std::collections::BTreeMap<String, DateTime>")]
    pub status_timestamps: Timestamps,
}

/// The relationships of a plan export.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct PlanExportRelationships {
    /// The plan.
    pub plan: Relationship,
}

impl Relationships for PlanExportRelationships {}

/// The attributes for creating a plan export. Specify the plan as a relationship.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct NewPlanExport {
    /// Must be `sentinel-mock-bundle-v0`.
    pub data_type: String,
}

/// The attributes of a plan.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct PlanAttributes {
    /// The plan's status.
    #[schemars(schema_with = "plan_status")]
    pub status: Text,
    /// The time of each status change, under keys such as `started-at`.
    #[schemars(with = "std::collections::BTreeMap<String, DateTime>")]
    pub status_timestamps: Timestamps,
    /// Whether the plan has changes; false until it has finished.
    pub has_changes: bool,
    /// Whether Terraform generated configuration for imported resources.
    pub generated_configuration: bool,
    /// The planned resource counts; `null` until they are known.
    #[serde(flatten)]
    pub resources: ResourceCounts,
    /// The plan's execution mode.
    pub execution_details: ExecutionDetails,
    /// The log URL. Treat it as a secret; it is valid for one day.
    pub log_read_url: String,
    /// The caller's permissions.
    pub permissions: PlanPermissions,
    /// The actions currently available for the plan.
    pub actions: PlanActions,
}

/// The attributes of an apply.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct ApplyAttributes {
    /// The apply's status.
    #[schemars(schema_with = "apply_status")]
    pub status: Text,
    /// The time of each status change, under keys such as `started-at`.
    #[schemars(with = "std::collections::BTreeMap<String, DateTime>")]
    pub status_timestamps: Timestamps,
    /// The applied resource counts; `null` unless the apply completed.
    #[serde(flatten)]
    pub resources: ResourceCounts,
    /// The apply's execution mode.
    pub execution_details: ExecutionDetails,
    /// The log URL. Treat it as a secret; it is valid for one day.
    pub log_read_url: String,
}

/// The resource counts of a plan or apply.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
pub struct ResourceCounts {
    /// The number of resources created.
    #[serde(rename = "resource-additions")]
    pub additions: Option<u64>,
    /// The number of resources updated in place.
    #[serde(rename = "resource-changes")]
    pub changes: Option<u64>,
    /// The number of resources destroyed.
    #[serde(rename = "resource-destructions")]
    pub destructions: Option<u64>,
    /// The number of resources imported.
    #[serde(rename = "resource-imports")]
    pub imports: Option<u64>,
}

/// The execution mode of a plan or apply.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ExecutionDetails {
    /// Always `remote`, even on an agent.
    pub mode: Text,
}

/// The caller's permissions on a plan.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct PlanPermissions {
    /// Permission to export the plan as Sentinel mocks.
    pub can_export: bool,
}

/// The actions currently available for a plan.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct PlanActions {
    /// Whether the plan is ready to export.
    pub is_exportable: bool,
}

/// The outcome and resource usage of one step of a stage.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub struct ExecutedStep {
    /// The step's name, such as `terraform-plan`.
    pub name: String,
    /// The step's outcome, such as `exited with 0`.
    pub ended: String,
    /// The wall-clock duration, in milliseconds.
    pub duration_ms: u64,
    /// The total CPU time of the step's processes, in milliseconds.
    pub cpu_ms: u64,
    /// The peak memory use of any single process, in bytes.
    pub peak_memory: u64,
}

/// The relationships of a plan.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct PlanRelationships {
    /// Always empty: a plan writes no state.
    pub state_versions: Relationship,
    /// Always empty: plan exports are generated on download, and are not listed here.
    pub exports: Relationship,
}

impl Relationships for PlanRelationships {}

/// The relationships of an apply.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default)]
pub struct ApplyRelationships {
    /// The state versions that the apply created.
    pub state_versions: Relationship,
}

impl Relationships for ApplyRelationships {}

fn plan_status(_: &mut SchemaGenerator) -> Schema {
    state_enum_schema(status::plan_status, "Its progress.")
}

fn apply_status(_: &mut SchemaGenerator) -> Schema {
    state_enum_schema(status::apply_status, "Its progress.")
}
