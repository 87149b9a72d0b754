//! Tests each feature with the real binary and real Terraform. `.ci/extended` runs this suite, and `cargo test` omits it
//! unless it is named. The tests of the guarantee are in `tests/blackbox`.
#![allow(unreachable_pub, reason = "modules of one test binary")]
#![allow(clippy::expect_used, clippy::unwrap_used, clippy::print_stderr, reason = "tests")]

mod agents;
mod apply_progress;
mod backends;
mod backups;
mod bad_input;
mod chaos;
mod chat;
mod checks;
mod cli_conventions;
mod command_line;
mod command_settings;
mod config_at_scale;
mod configuration;
mod container;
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
mod load;
mod logs;
mod maintenance;
mod manage;
mod masking;
mod module_cache;
mod monitoring;
mod onboarding;
mod page;
mod policies;
mod policy_evaluations;
mod queue;
mod resources;
mod review;
mod run_tasks;
mod run_variables;
mod sentinel;
mod sentinel_cli;
mod slot_pools;
mod state;
#[path = "../blackbox/support/mod.rs"]
#[allow(dead_code, unused_imports, reason = "each suite uses a part of the harness")]
mod support;
mod terraform_cli;
mod tls;
#[cfg(feature = "otlp")]
mod traces;
mod variables;
mod versions;
mod workdir;
mod workspace_privacy;
