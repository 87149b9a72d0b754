//! Reads Terragrunt configuration without executing it.
