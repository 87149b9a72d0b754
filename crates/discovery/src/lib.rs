//! Finds the workspaces in a repository without executing its code.
