//! Policy sets that pass, or fail at each enforcement level.

/// A policy set's `policies.hcl` and Rego source.
pub type Set = (&'static str, &'static str);

pub const NEVER: &str = "package rules\nimport rego.v1\nnever contains message if {\n  message := \"nothing is ever good enough\"\n}\n";

pub const PASSING: Set = (
    "policy \"always\" {\n  query = \"data.rules.always\"\n  enforcement_level = \"hard-mandatory\"\n}\n",
    "package rules\nimport rego.v1\nalways contains message if {\n  count(input.plan.resource_changes) > 100\n  message := \"too many\"\n}\n",
);
pub const SOFT: Set = (
    "policy \"never\" {\n  query = \"data.rules.never\"\n  enforcement_level = \"soft-mandatory\"\n}\n",
    NEVER,
);
pub const HARD: Set = (
    "policy \"never\" {\n  query = \"data.rules.never\"\n  enforcement_level = \"hard-mandatory\"\n}\n",
    NEVER,
);
pub const ADVISORY: Set =
    ("policy \"never\" {\n  query = \"data.rules.never\"\n  enforcement_level = \"advisory\"\n}\n", NEVER);
