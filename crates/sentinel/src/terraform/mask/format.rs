//! Structural fields of the plan format, which are never masked.

/// Fields that hold Terraform keywords or identifiers.
const STRUCTURAL_FIELDS: [&str; 32] = [
    // Plan metadata.
    "format_version",
    "terraform_version",
    "timestamp",
    // Resources, actions, checks and modules.
    "address",
    "previous_address",
    "module_address",
    "triggering_resource_address",
    "to_display",
    "module",
    "resource",
    "attribute",
    "mode",
    "type",
    "kind",
    "name",
    "full_name",
    "alias",
    "index",
    "instance_key",
    "deposed",
    "deposed_key",
    "depends_on",
    "references",
    "provider_name",
    "provider_config_key",
    "version_constraint",
    // Changes.
    "actions",
    "action_reason",
    "action_trigger_event",
    "reason",
    "replace_paths",
    "status",
];

/// Whether a field's string, or list of strings, is exempt from masking.
pub(super) fn is_structural(name: &str) -> bool {
    STRUCTURAL_FIELDS.contains(&name)
}
