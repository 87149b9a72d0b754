//! End-to-end tests of the real binary with real Terraform.
//!
//! `transitions` has a test for each row of the run lifecycle. The other modules are organized by feature.
#![allow(unreachable_pub, reason = "modules of one test binary")]
#![allow(clippy::expect_used, clippy::unwrap_used, clippy::print_stderr, reason = "tests")]

mod abnormal_exits;
mod agents;
mod apply_gate;
mod apply_progress;
mod backends;
mod backups;
mod bad_input;
mod cancel;
mod chaos;
mod cli_conventions;
mod command_line;
mod command_settings;
mod config_at_scale;
mod configuration;
mod consent;
mod container;
mod crash;
mod diffs;
mod encryption;
mod existing_state;
mod faults;
mod follow_up;
mod guide_examples;
mod hooks;
mod identity;
mod input_files;
mod input_states;
mod input_variables;
mod interface;
mod isolation;
mod load;
mod logs;
mod maintenance;
mod manage;
mod module_cache;
mod monitoring;
mod onboarding;
mod page;
mod permissions;
mod policies;
mod policy_evaluations;
mod queue;
mod resources;
mod review;
mod run_tasks;
mod run_variables;
mod secrets;
mod sentinel;
mod sentinel_cli;
mod slot_pools;
mod state;
mod support;
mod terraform_cli;
mod tls;
#[cfg(feature = "otlp")]
mod traces;
mod transitions;
mod upgrade;
mod variables;
mod versions;
mod workdir;
mod workspace_privacy;
