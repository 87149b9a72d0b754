//! The terraform commands of a run. Paths are the same for plan and apply, as terraform requires.

use std::path::Path;

use executor::{Stdout, Step};
use lifecycle::StageError;
use lifecycle::cli_args::{self, Command, SUPPRESS_FORGET_ERRORS};
use lifecycle::option_kinds::duration_text;
use lifecycle::state_edit::StateEdit;

use super::subcommand::{Subcommand, fails_after_forgetting};
use crate::job::{Plan, Setup};
use crate::refresh;
use crate::run_dir::RunDir;
use crate::run_files::write_private_text;
use crate::secret_files;
use crate::stage_settings::{Options, StageSettings};
use crate::steps::{INIT, READ_INPUTS};
use crate::terraform::is_at_least;

/// Turns the workspace's settings into arguments. Backend values go into a file, because command lines are public.
pub(super) fn options(settings: &Setup, run_dir: &RunDir, base: &Path) -> Result<Options, StageError> {
    let own = &settings.command_options;
    let path = |file: &String| base.join(file).display().to_string();
    let mut options = Options { var_files: own.var_files.iter().map(path).collect(), ..Options::default() };
    // The last option wins: `TFE_PARALLELISM`, `TF_CLI_ARGS`, `TF_CLI_ARGS_plan`, then the settings.
    for (name, value) in &settings.access.environment {
        let parsed =
            cli_args::parse(name, value).map_err(|why| StageError::Permanent(format!("{name}: {why}")))?;
        for (command, argument) in parsed {
            match command {
                Command::Init => options.init.push(argument),
                Command::Plan => options.plan.push(argument),
                Command::Apply => options.apply.push(argument),
            }
        }
    }
    for arguments in [&mut options.plan, &mut options.apply] {
        arguments.extend(own.parallelism.map(|limit| format!("-parallelism={limit}")));
        arguments.extend(own.lock_timeout.map(|timeout| format!("-lock-timeout={}", duration_text(timeout))));
    }
    options
        .init
        .extend(own.backend_config_files.iter().map(|file| format!("-backend-config={}", path(file))));
    let values = own.backend_config.iter().chain(&settings.sensitive_backend_config);
    let text: String =
        values.map(|(name, value)| format!("{name} = {}\n", hcl_reader::literal_of(value))).collect();
    if !text.is_empty() {
        write_private_text(&run_dir.backend_config(), &text)?;
        options.init.push(format!("-backend-config={}", run_dir.backend_config().display()));
    }
    Ok(options)
}

/// Builds the steps of one run.
pub(super) struct Commands<'a> {
    pub(super) run_dir: &'a RunDir,
    pub(super) stages: &'a StageSettings,
}

impl Commands<'_> {
    /// The step `terraform SUBCOMMAND`, with these options, and the variables if it accepts them.
    fn command(&self, subcommand: Subcommand, options: &[&str]) -> Step {
        let terraform = self.stages.terraform();
        let variables = subcommand.takes_variables(terraform.engine, &terraform.version.unwrap_or_default());
        self.step(subcommand, options, variables)
    }

    fn step(&self, subcommand: Subcommand, options: &[&str], variables: bool) -> Step {
        let name = subcommand.step_name();
        let arguments = name.split(' ').skip(1).chain(options.iter().copied());
        let mut step = Step::new(name, self.stages.terraform().program).arguments(arguments);
        step.working_dir = Some(self.stages.root.clone());
        if variables {
            let own = self.run_dir.variables().display().to_string();
            let of_run = self
                .stages
                .options
                .has_run_variables
                .then(|| self.run_dir.run_variables().display().to_string());
            let files = self.stages.options.var_files.iter().chain(&of_run).chain([&own]);
            step.arguments.extend(files.map(|file| format!("-var-file={file}")));
        }
        step
    }

    /// Installs modules, so that their providers are known before `init`.
    pub(super) fn get(&self) -> Step {
        // `init -upgrade` would replace uploaded modules, and with them the providers that they need.
        let upgrades = Options::for_provider_cache(&self.stages.options.init).upgrades;
        let mut step = self.command(Subcommand::Get, upgrades.then_some("-update").as_slice());
        step.skip_if_exists = Some(self.run_dir.no_modules_marker());
        step
    }

    pub(super) fn init(&self) -> Step {
        let mut step = self.command(Subcommand::Init, &["-input=false"]);
        step.arguments.extend_from_slice(&self.stages.options.init);
        step
    }

    /// Creates a Terraform workspace in an external backend, because `init` fails in one that does not exist. Both steps are
    /// optional: the credentials may allow access to that workspace alone.
    pub(super) fn create_workspace(&self, name: &str, init: Step) -> [Step; 2] {
        let init = Step { name: format!("{INIT} (default workspace)"), ..init };
        let mut create =
            if self.stages.terraform().version.is_none_or(|version| is_at_least(&version, (1, 4))) {
                self.command(Subcommand::WorkspaceSelect, &["-or-create"])
            } else {
                self.command(Subcommand::WorkspaceNew, &[])
            };
        create.arguments.push(name.to_owned());
        [init, create].map(|step| Step {
            optional: true,
            skip_if_exists: Some(self.run_dir.no_backend_marker()),
            ..step
        })
    }

    /// The steps after `init`.
    pub(super) fn plan(&self, job: &Plan) -> Vec<Step> {
        let Self { run_dir, stages } = self;
        let mut steps = Vec::new();
        if let Some(lock) = &job.force_unlock {
            let mut unlock = self.command(Subcommand::ForceUnlock, &["-force"]);
            unlock.arguments.push(lock.clone());
            steps.push(unlock);
        }
        let out = format!("-out={}", run_dir.plan().display());
        let mut plan = self.command(Subcommand::Plan, &["-input=false", "-detailed-exitcode", &out]);
        plan.arguments.extend_from_slice(&stages.options.plan);
        plan.arguments.extend(job.is_destroy.then(|| "-destroy".to_owned()));
        // The plan must not hold the state lock that a concurrent apply needs.
        plan.arguments.extend(job.bypasses_queue.then(|| "-lock=false".to_owned()));
        plan.arguments.extend_from_slice(&job.arguments);
        plan.arguments
            .extend(refresh::offered(job.refresh, &stages.terraform()).argument().map(str::to_owned));
        if job.generate_configuration {
            plan.arguments.push(format!("-generate-config-out={}", run_dir.generated().display()));
        }
        plan.continue_on = vec![0, 2];
        plan.must_write = vec![run_dir.plan()];
        plan.extra_environment = stages.plain_sockets(run_dir);
        plan.exclusive = Some(run_dir.slot_lock());
        steps.extend([plan, self.show()]);
        if job.provider_schemas {
            // The Terraform CLI needs the schemas to show a saved plan.
            let schemas = self.command(Subcommand::ProvidersSchema, &["-json"]);
            steps.push(Step { stdout: Stdout::File(run_dir.provider_schemas()), ..schemas });
        }
        steps
    }

    /// The step that finds the secrets among the plan's inputs. `round` counts them, because a hook can change the inputs.
    pub(super) fn read_inputs(&self, program: &Path, round: usize) -> Result<Step, StageError> {
        let mut step = self.command(Subcommand::Plan, &[]);
        step.arguments.splice(..1, [READ_INPUTS.to_owned()]);
        Ok(Step {
            name: format!("{READ_INPUTS} ({round})"),
            program: program.to_owned(),
            stdout: Stdout::File(secret_files::prepare_inputs(self.run_dir, round)?),
            ..step
        })
    }

    pub(super) fn show(&self) -> Step {
        let mut show = self.command(Subcommand::Show, &["-json"]);
        show.arguments.push(self.run_dir.plan().display().to_string());
        Step { stdout: Stdout::File(self.run_dir.plan_json()), ..show }
    }

    /// Builds the apply step for a plan created by engine `version`.
    pub(super) fn apply(&self, version: &str) -> Step {
        let engine = self.stages.terraform().engine;
        let variables =
            Subcommand::Apply.takes_variables(engine, version) && self.run_dir.variables().exists();
        let mut step = self.step(Subcommand::Apply, &["-input=false"], variables);
        // The confirmed plan has shown what is forgotten.
        step.arguments
            .extend(fails_after_forgetting(engine, version).then(|| SUPPRESS_FORGET_ERRORS.to_owned()));
        step.extra_environment = self.stages.plain_sockets(self.run_dir);
        step.arguments.extend_from_slice(&self.stages.options.apply);
        step.arguments.push(self.run_dir.plan().display().to_string());
        step
    }

    pub(super) fn edit_state(&self, edit: &StateEdit) -> Step {
        let mut step = self.command(Subcommand::of(edit), &[]);
        let timeout = self.stages.options.apply.iter().rfind(|option| option.starts_with("-lock-timeout="));
        step.arguments
            .extend(timeout.map(String::as_str).into_iter().chain(edit.addresses()).map(str::to_owned));
        step
    }

    /// Reads an external or encrypted state after a successful apply.
    pub(super) fn pull(&self) -> Step {
        Step {
            stdout: Stdout::File(self.run_dir.pulled_state()),
            extra_environment: Some(provider_cache::init_environment_file(&self.run_dir.providers())),
            optional: true,
            ..self.command(Subcommand::StatePull, &[])
        }
    }
}
