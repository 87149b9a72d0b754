//! The steps that run a workspace's hooks (docs/guides/hooks.md).

use executor::Step;
use lifecycle::hook::{Hook, HookPoint};

use super::confinement;
use crate::machine::Runner;
use crate::place::Place;
use crate::run_dir::RunDir;
use crate::stage_settings::StageSettings;
use crate::state_files::{REGULAR_STATE, WORKSPACE_STATES};
use crate::steps;

const SHELL: &str = "/bin/sh";

/// Builds the hook steps of one run.
pub(super) struct Hooks<'a> {
    pub(super) runner: &'a Runner,
    pub(super) run_dir: &'a RunDir,
    pub(super) place: &'a Place,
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
            fixed.extend([place.directory().to_owned(), run_dir.exchange(), run_dir.providers()]);
        }
        if hook.when == HookPoint::AfterPlan {
            paths.push(("SIGNALBOX_PLAN_JSON", run_dir.plan_json()));
            fixed.push(run_dir.plan_json());
        }
        let mut environment = stages.environment.clone();
        environment
            .extend(paths.into_iter().map(|(name, path)| (name.to_owned(), path.display().to_string())));
        let mut confinement =
            confinement::of_terraform(runner, run_dir, place, &environment, stages.relocated);
        if let Some(confinement) = &mut confinement {
            confinement.writable.retain(|path| !fixed.contains(path));
            confinement.visible.extend_from_slice(&fixed);
        }
        if hook.when < HookPoint::AfterPlan {
            // The state here is a copy, and only an apply stores it.
            fixed.extend([REGULAR_STATE, WORKSPACE_STATES].map(|name| stages.root.join(name)));
        }
        let mut step = Step {
            working_dir: Some(stages.root.clone()),
            environment: Some(environment),
            confinement,
            // the check also holds without isolation
            preserve: fixed,
            // the apply has succeeded, whatever follows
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
