//! Follows the steps of a workflow for one project.

use versions::Engine;

use super::arguments::{Settings, program};
use super::script::{Call, hides_calls, is_part_of_a_run, is_redundant, manages_state, taken_branch};
use super::{hook, keys, shell};
use crate::notes::Notes;
use crate::paths::normal;
use crate::workspace::Workspace;
use crate::yaml::{Fields, Node, Result};

/// Applies a workflow, or Atlantis's default one, to a project's workspace.
pub(super) fn follow(
    settings: Settings<'_>,
    workflow: Option<&Node>,
    notes: &mut Notes,
) -> Result<Workspace> {
    let mut stages = workflow.map(Node::fields).transpose()?.unwrap_or_default();
    let mut run = Run { settings, notes, when: "before_init", selected: None };
    run.stage("plan", stages.fields("plan")?)?;

    // Signalbox applies the saved plan, with the plan's settings.
    let mut planned = run.settings.workspace.clone();
    run.when = "before_apply";
    run.stage("apply", stages.fields("apply")?)?;
    let applied = run.settings.workspace;
    planned.hooks = applied.hooks;
    planned.options.parallelism = applied.options.parallelism;
    planned.options.lock_timeout = applied.options.lock_timeout;
    if planned.options != applied.options
        || planned.environment != applied.environment
        || planned.variables != applied.variables
    {
        let text = "the apply stage has its own variables or arguments; Signalbox uses those of the plan";
        notes.untranslated(&planned.directory, text);
    }
    keys::report(stages, &planned.directory, notes);
    Ok(planned)
}

struct Run<'a, 'n> {
    settings: Settings<'a>,
    notes: &'n mut Notes,
    /// The phase of a hook at the current step.
    when: &'static str,
    /// The Terraform workspace that the steps have selected.
    selected: Option<String>,
}

impl Run<'_, '_> {
    fn stage(&mut self, name: &str, mut stage: Fields) -> Result<()> {
        let directory = self.settings.workspace.directory.clone();
        let hooks_before = self.settings.workspace.hooks.len();
        let steps = stage.take("steps");
        keys::report(stage, &directory, self.notes);
        let Some(steps) = steps else {
            self.built_in(name, &[]);
            return Ok(());
        };
        for step in steps.list()? {
            self.step(step)?;
            for problem in self.settings.problems.drain(..) {
                self.notes
                    .untranslated(&directory, format!("workflow step at line {}: {problem}", step.line));
            }
        }
        if self.when != format!("after_{name}") {
            // One of the commands probably does the stage's work, and must not run in addition to it.
            self.settings.workspace.hooks.truncate(hooks_before);
            let text = format!(
                "the {name} stage has no plain `{name}`; Signalbox runs its own, without the `run` steps"
            );
            self.notes.untranslated(&directory, text);
            if name == "plan" {
                self.built_in(name, &[]);
                let text =
                    "a script plans it in Atlantis; compare its backend, `terraform_workspace` and variables";
                self.notes.check(&directory, text);
            }
        }
        Ok(())
    }

    fn step(&mut self, step: &Node) -> Result<()> {
        if let Ok(name) = step.text() {
            self.built_in(name, &[]);
            return Ok(());
        }
        for (name, value) in step.entries()? {
            let mut fields = value.fields().unwrap_or_default();
            match name.as_str() {
                "run" => {
                    let script = fields.text("command")?.map_or_else(|| value.text().map(Into::into), Ok)?;
                    // A hook runs in `sh`, and its output is not hidden.
                    let shows =
                        fields.take("output").is_none_or(|mode| mode.text().is_ok_and(|mode| mode == "show"));
                    let is_sh = fields.text("shell")?.is_none_or(|shell| program(&shell) == "sh");
                    if let Err(problem) = self.script(script.trim(), shows && is_sh) {
                        self.settings.problems.push(format!("`run`: {problem}"));
                    }
                }
                "env" => {
                    let name = fields.text("name")?.ok_or_else(|| value.invalid("`env` needs a `name`"))?;
                    let computed = fields.text("command")?.map(|command| self.output_of(&command));
                    self.settings.environment(&name, &fields.text("value")?.or(computed).unwrap_or_default());
                }
                "init" | "plan" | "apply" => {
                    fields = value.fields()?;
                    let words =
                        shell::words(&fields.texts("extra_args")?.join(" "), &self.settings.variables);
                    self.built_in(&name, &words.unwrap_or_else(|| vec![shell::UNKNOWN.into()]));
                }
                _ => self.built_in(&name, &[]),
            }
            self.settings
                .problems
                .extend(fields.0.keys().map(|key| format!("`{key:.60}` has no equivalent")));
        }
        Ok(())
    }

    /// Returns a command's output, which is known only for a plain `echo`.
    fn output_of(&self, command: &str) -> String {
        let is_text = |word: &String| !word.starts_with(['-', '>']);
        match shell::words(command, &self.settings.variables).as_deref() {
            Some([echo, words @ ..]) if echo == "echo" && words.iter().all(is_text) => words.join(" "),
            _ => shell::UNKNOWN.into(),
        }
    }

    fn built_in(&mut self, name: &str, arguments: &[String]) {
        match name {
            // Only this step selects the project's workspace and loads its file. `run: terraform plan` does neither.
            "plan" if !self.settings.workspace.options.terragrunt => {
                let workspace = self.settings.variables.get("WORKSPACE").cloned().unwrap_or_default();
                let file = format!("env/{workspace}.tfvars");
                self.selected = Some(workspace);
                self.subcommand(name, arguments);
                if self.settings.tree.has(&self.settings.workspace.directory.join(&file)) {
                    let problem = self.settings.var_file(&file).err();
                    self.settings.problems.extend(problem);
                }
            }
            "init" | "plan" | "apply" => self.subcommand(name, arguments),
            "show" => {}
            _ => self.settings.problems.push(format!("`{name:.60}` has no equivalent")),
        }
    }

    fn subcommand(&mut self, name: &str, arguments: &[String]) {
        self.settings.arguments(arguments);
        self.when = match (name, self.when) {
            ("init", "before_init") => "before_plan",
            ("plan", "before_init" | "before_plan") => {
                let selected = self.settings.variables.get("TF_WORKSPACE").or(self.selected.as_ref());
                self.settings.workspace.options.terraform_workspace =
                    selected.filter(|n| *n != "default").cloned();
                "after_plan"
            }
            ("apply", "before_apply") => "after_apply",
            ("init", when) => when,
            (_, when) => {
                self.settings.problems.push(format!("an additional `{name}`"));
                when
            }
        };
    }

    fn script(&mut self, script: &str, can_be_hook: bool) -> std::result::Result<(), String> {
        let commands = shell::commands(script, &self.settings.variables).ok_or("a quote is not closed")?;
        if commands.iter().all(|words| is_redundant(words)) {
            return Ok(());
        }
        if !manages_state(script, &commands) {
            if !can_be_hook {
                return Err("hooks have no `shell` or `output` option".into());
            }
            let hook = hook::translate(script, self.when, &self.settings.variables)?;
            self.settings.workspace.hooks.push(hook);
            return Ok(());
        }
        let Settings { tree, workspace, .. } = &self.settings;
        let exists = |file: &str| normal(&workspace.directory.join(file)).is_some_and(|file| tree.has(&file));
        let commands = taken_branch(&commands, exists).unwrap_or(commands);
        let is_opaque = |words: &Vec<String>| Call::parse(words).is_none() && hides_calls(words);
        if commands.iter().any(is_opaque) {
            return Err("it runs Terraform in a way that has no equivalent".into());
        }
        for words in &commands {
            if let Some(call) = Call::parse(words) {
                self.call(&call);
            } else if words[0] == "export" {
                self.export(&words[1..]);
            } else if !is_redundant(words) && !is_part_of_a_run(words) {
                let name = program(&words[usize::from(words[0] == "|" && words.len() > 1)]);
                let name = name.replace(shell::UNKNOWN, "");
                self.settings
                    .problems
                    .push(format!("`run`: `{name:.40}` shares a step with Terraform; add a hook"));
            }
        }
        Ok(())
    }

    fn export(&mut self, assignments: &[String]) {
        for (name, value) in assignments.iter().filter_map(|word| word.split_once('=')) {
            self.settings.environment(name, value);
        }
    }

    fn call(&mut self, call: &Call<'_>) {
        self.export(call.assignments);
        if call.program == "tofu" {
            self.settings.workspace.engine = Some(Engine::Tofu);
        } else if call.program == "terragrunt" && !self.settings.workspace.options.terragrunt {
            self.settings.problems.push("it runs Terragrunt, but the directory is not a unit".into());
        }
        match call.subcommand {
            "workspace" => {
                self.selected =
                    call.arguments.iter().skip(1).find(|word| !word.starts_with(['-', '>'])).cloned();
            }
            "apply" => {
                let is_plan = |word: &&String| word.ends_with("plan") || word.ends_with(".out");
                let end = call.arguments.len() - call.arguments.last().filter(is_plan).iter().len();
                self.subcommand("apply", &call.arguments[..end]);
            }
            name => self.subcommand(name, call.arguments),
        }
    }
}
