//! Turns a job into an execution on this machine. It knows nothing of the store.
//!
//! ```text
//!  JobSpec ── Runner::prepare ──> executor::Spec ── executor ──> Ended, and the files of a RunDir
//!  (IDs, digests, settings)       (paths, programs, isolation)
//! ```
//!
//! The runner resolves everything that depends on the machine: engine binaries, the CLI configuration, the provider cache,
//! working directories and isolation. Its [`Owner`] supplies inputs by digest. Preparing a job again is safe until its
//! execution has started.
//!
//! The daemon reads a local result where it is. An agent packs the same files into a [`transfer::JobResult`], which the daemon
//! unpacks into its own directory of the run. [`protocol`] has their messages.

mod advice;
pub mod backups;
pub mod checkouts;
mod clouds;
mod ended;
pub mod exports;
pub mod hook_checks;
pub mod hook_reports;
mod host;
pub mod identity;
pub mod job;
mod log;
mod log_masking;
mod machine;
pub mod neighbours;
mod new_ids;
mod owner;
pub mod plan_inputs;
mod prepare;
pub mod printed_state;
mod private_paths;
pub mod protocol;
mod public_variables;
pub mod refresh;
pub mod replacements;
pub mod reserve;
mod results_start;
mod run_dir;
pub mod run_files;
pub mod secret_files;
mod secrets;
mod stage_settings;
pub mod state_edit;
pub mod state_encryption;
mod state_files;
pub mod state_path;
pub mod steps;
pub mod supervisor;
mod temporary;
mod terraform;
pub mod terragrunt;
pub mod transfer;
pub mod variables;
mod workdir;
mod workdirs;

pub use advice::isolation_advice;
pub use clouds::withheld_credentials;
pub use ended::Ended;
pub use host::{HostEnvironment, is_network_variable};
pub use log::{Log, StoredLog};
pub use log_masking::mask_file;
pub use machine::{MachineSettings, Runner, provider_cache_dir};
pub use owner::Owner;
pub use prepare::TERRAFORM_WORKSPACE;
pub use private_paths::DaemonPath;
pub use public_variables::is_public_variable;
pub use results_start::ResultsStart;
pub use run_dir::{RunDir, open_file, sealed_files};
pub use secrets::Secrets;
pub use stage_settings::StageSettings;
pub use state_files::{BACKEND_RECORD, ERRORED_STATE, REGULAR_STATE, local_states};
pub use terraform::{
    Program, Programs, Terraform, install_command, look_up as find_program, programs_of, toolchain,
};
pub use workdir::Workdir;
