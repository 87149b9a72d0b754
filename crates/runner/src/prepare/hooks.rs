//! The steps that run a workspace's hooks (docs/guides/variables.md).

use std::collections::BTreeSet;

use executor::Step;
use lifecycle::hook::{Hook, HookPoint};
use lifecycle::{Stage, StageError};

use super::confinement;
use crate::clouds::competing_identities;
use crate::exports::{EVERY_NAME, READ_EXPORTS, VARIABLE};
use crate::hook_reports;
use crate::job::Access;
use crate::machine::Runner;
use crate::run_dir::RunDir;
use crate::run_files::write_private_text;
use crate::stage_settings::StageSettings;
use crate::state_files::{REGULAR_STATE, WORKSPACE_STATES};
use crate::steps;
use crate::workdir::Workdir;

const SHELL: &str = "/bin/sh";

/// Builds the hook steps of one run.
pub(super) struct Hooks<'a> {
    pub(super) runner: &'a Runner,
    pub(super) run_dir: &'a RunDir,
    pub(super) place: &'a Workdir,
    pub(super) stages: &'a StageSettings,
}

impl Hooks<'_> {
    pub(super) fn at(&self, point: HookPoint) -> impl Iterator<Item = Step> {
        self.stages.hooks.iter().filter(move |hook| hook.when == point).map(|hook| self.step(hook))
    }

    fn step(&self, hook: &Hook) -> Step {
        let Self { runner, run_dir, place, stages } = self;
        let mut paths = vec![("SIGNALBOX_ENGINE", stages.terraform().program)];
        // Once there is a plan, it and everything that its apply reads are fixed.
        let mut fixed = Vec::new();
        if hook.when >= HookPoint::AfterPlan {
            paths.push(("SIGNALBOX_PLAN_FILE", run_dir.plan()));
            fixed.extend([place.directory().to_owned(), run_dir.exchange()]);
        }
        if hook.when == HookPoint::AfterPlan {
            paths.push(("SIGNALBOX_PLAN_JSON", run_dir.plan_json()));
            fixed.push(run_dir.plan_json());
        }
        let mut environment = stages.operators_environment();
        environment
            .extend(paths.into_iter().map(|(name, path)| (name.to_owned(), path.display().to_string())));
        let mut confinement = confinement::for_terraform(runner, run_dir, place, stages);
        if let Some(confinement) = &mut confinement {
            confinement.writable.retain(|path| !fixed.contains(path));
            confinement.visible.extend_from_slice(&fixed);
        }
        if hook.when < HookPoint::AfterPlan {
            // The state here is a copy, and only an apply stores it.
            fixed.extend([REGULAR_STATE, WORKSPACE_STATES].map(|name| stages.root.join(name)));
        } else {
            // The packages beside these take seconds to hash, and the apply verifies them against the fixed hashes.
            fixed.push(provider_cache::schemas_directory(&run_dir.providers()));
        }
        let mut step = Step {
            working_dir: Some(stages.root.clone()),
            environment: Some(environment),
            confinement,
            // This check also works without isolation.
            preserve: fixed,
            // A failing hook cannot undo a successful apply.
            optional: hook.when == HookPoint::AfterApply,
            announce: true,
            interrupts_group: true,
            ..Step::new(steps::hook(hook.when, &hook.name), SHELL).arguments([
                "-e",
                "-c",
                "--",
                &hook.command,
            ])
        };
        step.limit_time(hook.time_limit, "time_limit in the hook block");
        step
    }
}

/// Patterns of the names that hooks cannot export, so that the weaker environment for pull requests wins. They cover the variables
/// that it sets, directly or through workload identity, other ways to sign in to the same cloud, and the variables of the workspace
/// and the machine that it removes.
pub(super) fn protected_variables<'a>(
    access: &'a Access,
    of_identity: impl Iterator<Item = &'a String>,
    of_machine: impl Iterator<Item = &'a String>,
) -> BTreeSet<String> {
    if !access.withholds_machine_credentials {
        return BTreeSet::new();
    }
    let set = Vec::from_iter(access.environment.keys().chain(of_identity));
    let competing = set.iter().flat_map(|name| competing_identities(name)).map(str::to_owned);
    let removed = access.withheld_environment.iter().chain(of_machine);
    set.iter().copied().chain(removed).cloned().chain(competing).collect()
}

/// Patterns of the names that a hook's step cannot export. A weaker environment gets exports only from the hooks that are meant for it.
fn protected_from(step: &Step, stages: &StageSettings) -> Vec<String> {
    let is_meant =
        |hook: &Hook| hook.exports_to_pull_requests && steps::hook(hook.when, &hook.name) == step.name;
    if stages.has_machine_credentials || stages.hooks.iter().any(is_meant) {
        Vec::from_iter(stages.protected_variables.iter().cloned())
    } else {
        vec![EVERY_NAME.to_owned()]
    }
}

/// Gives each hook its `$SIGNALBOX_ENV` and `$SIGNALBOX_REPORT` files, and passes the exported variables to later steps.
pub(super) fn connect_exports(
    runner: &Runner,
    run_dir: &RunDir,
    stages: &StageSettings,
    stage: Stage,
    steps: &mut Vec<Step>,
) -> Result<(), StageError> {
    let collected = run_dir.exports(stage);
    files::remove(&collected).map_err(|error| StageError::file("remove", &collected, &error))?;
    let mut exported = None;
    for (index, mut step) in std::mem::take(steps).into_iter().enumerate() {
        // Signalbox's own steps run in the run's directory, and are trusted.
        if step.working_dir.as_deref() != Some(run_dir.root()) {
            step.exported_environment.clone_from(&exported);
        }
        let is_role = step.name == steps::ASSUME_ROLE;
        if !is_role && !HookPoint::ALL.into_iter().any(|point| steps::is_hook(&step.name, point)) {
            steps.push(step);
            continue;
        }
        let file = run_dir.secrets().join(format!("{stage}-hook-{index}"));
        write_private_text(&file, "")?;
        let arguments =
            [READ_EXPORTS.to_owned(), file.display().to_string(), collected.display().to_string()];
        // A role is assumed with the stage's own credentials, so it may replace them.
        let protected = if is_role { Vec::new() } else { protected_from(&step, stages) };
        let arguments = arguments.into_iter().chain(protected);
        step.environment.get_or_insert_default().insert(VARIABLE.to_owned(), file.display().to_string());
        if let Some(confinement) = &mut step.confinement {
            confinement.writable.push(file);
        }
        hook_reports::offer(run_dir, &mut step)?;
        let read = Step {
            working_dir: Some(run_dir.root().to_owned()),
            environment: Some(Default::default()),
            optional: step.optional,
            skip_if_exists: step.skip_if_exists.clone(),
            ..Step::new(format!("{} (exports)", step.name), runner.program()).arguments(arguments)
        };
        steps.extend([step, read]);
        exported = Some(collected.clone());
    }
    Ok(())
}
