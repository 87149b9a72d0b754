//! Writes the files that a job needs, and builds its steps.

mod apply;
mod aws_cli;
mod checkout;
mod commands;
mod confinement;
mod environment;
mod given;
mod hooks;
mod install;
mod key_variables;
mod module_cache;
mod passed;
mod plan;
mod provider_cache;
mod restore;
mod schemas;
mod setup;
mod state_edit;
mod state_path;
mod subcommand;
mod unit;
mod upgrade;

use std::collections::BTreeMap;
use std::path::PathBuf;

use executor::{Confinement, Spec};
use lifecycle::StageError;

pub use environment::WORKSPACE as TERRAFORM_WORKSPACE;

use crate::job::{JobSpec, Work};
use crate::machine::Runner;
use crate::owner::Owner;
use crate::run_dir::RunDir;
use crate::run_files::create_directory;

impl Runner {
    /// Writes the job's input files and returns its execution spec.
    pub async fn prepare(&self, job: &JobSpec, owner: &impl Owner) -> Result<Spec, StageError> {
        let run_dir = self.run_dir(job.run);
        create_directory(run_dir.root())?;
        let mut spec = match &job.work {
            Work::Fetch(fetch) => plan::fetch(self, job, fetch, owner).await,
            Work::Plan(plan) => plan::plan(self, job, plan, owner).await,
            Work::Apply(apply) => apply::apply(self, job, apply, owner).await,
        }?;
        aws_cli::provide(self, &run_dir, &mut spec)?;
        Ok(spec)
    }

    /// The isolation of a step that uses only the run's directory and the `visible` files.
    pub fn confinement(&self, run_dir: &RunDir, visible: Vec<PathBuf>) -> Option<Confinement> {
        confinement::for_internal_step(self, run_dir, None, visible)
    }

    /// The environment of a step that gets no workspace variable.
    pub fn minimal_environment(&self) -> BTreeMap<String, String> {
        environment::minimal(self.host())
    }

    /// Marks a failed run's cached providers for verification, if its failed step or its errors suggest that one is corrupt.
    pub fn suspect_providers(&self, run_dir: &RunDir, step: &str, errors: &[diagnostics::Printed]) {
        let mut texts = errors.iter().flat_map(|error| error.detail.iter().chain([&error.summary]));
        let blames_provider =
            |text: &String| ["plugin", "provider", "checksum"].iter().any(|word| text.contains(word));
        if step == crate::steps::PROVIDERS || texts.any(blames_provider) {
            provider_cache::suspect(self, run_dir);
        }
    }
}
