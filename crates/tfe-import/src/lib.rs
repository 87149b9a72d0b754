//! Copies an organization from HCP Terraform or Terraform Enterprise.
