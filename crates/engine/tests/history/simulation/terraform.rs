//! A simulated Terraform, which reads and writes the same files as the real one.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::Write as _;
use std::path::{Path, PathBuf};

use executor::{Spec, Stdout, Step};
use lifecycle::id::RunId;
use serde_json::{Value, json};
use source_fetch::{DetectedStorage, FetchReport, FetchRequest, Source, TerraformWorkspace};

use super::archive;
use super::forge::Outage;
use super::outputs::Outputs;
use super::outside::{Checkout, Code, Command, Outside};
use super::plan::Plan;
use super::repository::{self, Commit};
use super::state::{Instance, Resources, State};
use crate::process::now;
use crate::settings::{Feature, Workspace};

/// The file that holds a [`Checkout`], in place of the configuration.
const CHECKOUT: &str = "checkout.json";
pub const APPLY: &str = "terraform apply";

/// The state file of `backend "local"`, which each machine has for itself.
pub fn backend_file(machine: &Path, workspace: Workspace) -> PathBuf {
    machine.join(format!("{}.tfstate", workspace.name()))
}

/// The commands of one execution.
pub struct Terraform {
    pub run: RunId,
    pub spec: Spec,
    machine: usize,
    machine_directory: PathBuf,
    /// The working directory of the current step.
    root: PathBuf,
    log: File,
    /// Set once a plan or an apply has begun.
    plan: Option<Plan>,
    state: State,
    /// The changes that remain to be applied, last first.
    remaining: Vec<(String, Option<usize>)>,
}

impl Terraform {
    pub fn new(directory: &Path, spec: Spec, machine: usize, machine_directory: PathBuf) -> Self {
        fs::create_dir_all(directory).unwrap();
        let log = spec.log.clone().unwrap_or_else(|| directory.join("log"));
        let log = File::options().create(true).append(true).open(log).unwrap();
        let run = spec.label.split('/').next().unwrap().parse().unwrap();
        let (root, state, remaining) = Default::default();
        Self { run, spec, machine, machine_directory, root, log, plan: None, state, remaining }
    }

    fn checkout(&self) -> Checkout {
        serde_json::from_slice(&fs::read(self.root.join(CHECKOUT)).unwrap()).unwrap()
    }

    fn workspace(&self, outside: &Outside) -> Workspace {
        outside.checkouts[&self.run].workspace
    }

    fn state_path(&self, outside: &Outside) -> PathBuf {
        if outside.settings.has(Feature::LocalBackend) {
            return backend_file(&self.machine_directory, self.workspace(outside));
        }
        state_in(&self.root)
    }

    fn read_state(&self, outside: &Outside) -> State {
        State::parse(&fs::read(self.state_path(outside)).unwrap_or_default())
    }

    /// Whether the step waits for the history to resume it.
    pub fn is_paused(&self, step: &Step, outside: &Outside) -> bool {
        let command = if step.name == APPLY { Command::Apply } else { Command::Plan };
        outside.slow.contains(&(self.workspace(outside), command))
    }

    /// Starts or continues a step. Returns its exit code once it has ended.
    pub fn execute(&mut self, step: &Step, is_disk_full: bool, outside: &mut Outside) -> Option<i32> {
        self.root.clone_from(step.working_dir.as_ref().unwrap_or(&self.spec.working_dir));
        match (step.name.as_str(), &step.stdout) {
            ("take-configuration", _) => {
                let request = serde_json::from_slice(&fs::read(&step.arguments[1]).unwrap()).unwrap();
                return Some(take(self.run, &request, outside));
            }
            ("terraform init", _) => self.init(step, outside),
            ("terraform plan", _) => return self.plan(step, outside),
            (APPLY, _) => return self.apply(step, is_disk_full, outside),
            ("terraform state rm (on a copy)", Stdout::File(path)) => {
                return Some(self.preview_removal(step, path, outside));
            }
            ("terraform state rm", _) => return Some(self.remove(step, outside)),
            ("after_apply hook smoke-test", _) => {
                let has_failed = outside.failing.remove(&(self.workspace(outside), Command::Hook));
                outside.ledger.run(self.run).has_failed_hook = has_failed;
                return Some(has_failed.into());
            }
            ("policy-check", _) => {
                outside.plans[&self.run].check_policies().write(&step.must_write[0]).unwrap()
            }
            ("terraform show", Stdout::File(path)) => {
                fs::write(path, outside.plans[&self.run].show().to_string()).unwrap()
            }
            ("terraform state pull", Stdout::File(path)) => {
                fs::write(path, self.read_state(outside).text()).unwrap()
            }
            (_, Stdout::File(path)) => fs::write(path, "{}").unwrap(),
            _ => {}
        }
        Some(0)
    }

    fn init(&self, step: &Step, outside: &mut Outside) {
        let environment = step.environment.as_ref().unwrap_or(&self.spec.environment);
        outside.executed.push((self.run, environment.get("CREDENTIALS").cloned().unwrap_or_default()));
        if outside.settings.has(Feature::LocalBackend) {
            let path = format!("/state/{}", self.workspace(outside).name());
            let record = json!({ "backend": { "type": "local", "config": { "path": path } } });
            runner::run_files::write_private(&self.root.join(runner::BACKEND_RECORD), &record).unwrap();
        }
    }

    /// A slow plan reads the infrastructure when it starts.
    fn plan(&mut self, step: &Step, outside: &mut Outside) -> Option<i32> {
        if self.plan.is_none() {
            let (plan, workspace) = (self.begin_plan(step, outside), self.workspace(outside));
            outside.ledger.begin_plan(self.run, workspace, &plan);
            outside.plans.insert(self.run, plan.clone());
            self.plan = Some(plan);
        }
        if self.is_paused(step, outside) {
            return None;
        }
        let plan = Plan { ended_at: now(), ..self.plan.take().unwrap() };
        self.log_plan(&plan, step);
        let code = if plan.has_failed() {
            1
        } else {
            plan.write(&step.must_write[0]);
            if plan.changes().is_empty() { 0 } else { 2 }
        };
        if code == 0 && !plan.destroys_all() {
            outside.ledger.write_off_unknown_objects(self.run);
        }
        outside.plans.insert(self.run, plan);
        outside.carry_confirmations(self.run);
        Some(code)
    }

    fn log_plan(&mut self, plan: &Plan, step: &Step) {
        let mut text = String::new();
        text.extend(plan.readings.iter().map(|reading| format!("{}: Reading...\n", reading.address())));
        if plan.is_broken {
            let key = variable(step, "key");
            text += &format!(
                "╷\n│ Error: Invalid value {key}\n│ \n│   with t.broken[{key}],\n│   on broken.tf line 7, in resource \"t\" \"broken\":\n\
                 │    7:   key = var.key\n│ \n│ {key} is not allowed.\n╵\n"
            );
        }
        let lacking = plan.readings.iter().find(|one| plan.lacks_output && one.workspace == Workspace::Net);
        text.extend(lacking.map(|reading| reading.missing("a")));
        self.log.write_all(text.as_bytes()).unwrap();
    }

    fn begin_plan(&self, step: &Step, outside: &mut Outside) -> Plan {
        let Checkout { workspace, directory, code, source } = self.checkout();
        let is_broken = outside.failing.remove(&(workspace, Command::Plan));
        let prior = self.read_state(outside);
        let (before, at) = (outside.ledger.refresh(&prior), now());
        let mut plan =
            Plan { started_at: at, ended_at: at, source, prior, before, is_broken, ..Plan::default() };
        match code {
            Code::Directory { resources, .. } => {
                plan.after.extend((0..resources).map(|index| (format!("t.{}r{index}", plan.source), 0)));
            }
            Code::Commit(commit) => evaluate(&mut plan, directory, commit, step, outside),
        }
        if step.arguments.iter().any(|argument| argument == "-destroy") {
            (plan.after, plan.outputs) = (Resources::new(), Outputs::new());
        }
        // Outputs change only along with a resource.
        if plan.changes().is_empty() {
            plan.outputs.clone_from(&plan.prior.outputs);
        }
        plan
    }

    fn apply(&mut self, step: &Step, is_disk_full: bool, outside: &mut Outside) -> Option<i32> {
        let workspace = self.workspace(outside);
        if self.plan.is_none() {
            let plan = Plan::read(&step.require[0].path);
            self.state = self.read_state(outside);
            outside.ledger.begin_apply(self.run, workspace, &plan);
            if self.state != plan.prior {
                return Some(1);
            }
            self.state.instances.retain(|address, _| plan.before.contains_key(address));
            self.remaining
                .extend(plan.changes().into_iter().map(|(address, value)| (address.to_owned(), value)));
            self.remaining.sort_by_key(|(_, value)| value.is_some());
            self.plan = Some(plan);
        }
        if self.is_paused(step, outside) {
            return None;
        }
        if outside.failing.remove(&(workspace, Command::Apply)) {
            return Some(1);
        }
        if outside.settings.has(Feature::GradualApplies) {
            return None;
        }
        std::iter::repeat_with(|| self.apply_next(is_disk_full, outside)).flatten().next()
    }

    fn preview_removal(&self, step: &Step, json: &Path, outside: &mut Outside) -> i32 {
        let request: Value = serde_json::from_str(&step.arguments[1]).unwrap();
        let (address, prior) = (request["edit"]["addresses"][0].as_str().unwrap(), self.read_state(outside));
        if !prior.instances.contains_key(address) {
            return 1;
        }
        let (before, outputs, at) = (outside.ledger.refresh(&prior), prior.outputs.clone(), now());
        let plan = Plan {
            started_at: at,
            ended_at: at,
            after: before.clone(),
            before,
            outputs,
            prior,
            ..Plan::default()
        };
        outside.ledger.begin_plan(self.run, self.workspace(outside), &plan);
        plan.write(&step.must_write[0]);
        fs::write(json, plan.show_removal(address).to_string()).unwrap();
        outside.plans.insert(self.run, plan);
        outside.carry_confirmations(self.run);
        0
    }

    fn remove(&self, step: &Step, outside: &mut Outside) -> i32 {
        let (plan, mut state) = (Plan::read(&step.require[0].path), self.read_state(outside));
        outside.ledger.begin_apply(self.run, self.workspace(outside), &plan);
        if state != plan.prior {
            return 1;
        }
        let forgotten = state.instances.remove(step.arguments.last().unwrap()).unwrap();
        outside.ledger.objects.entry(forgotten.object).and_modify(|object| object.was_forgotten = true);
        outside.ledger.is_disturbed = true;
        state.serial += 1;
        fs::write(self.state_path(outside), state.text()).unwrap();
        0
    }

    /// Changes one resource. Returns the exit code if the apply has ended.
    pub fn apply_next(&mut self, is_disk_full: bool, outside: &mut Outside) -> Option<i32> {
        let Some((address, value)) = self.remaining.pop() else { return Some(0) };
        let (workspace, ledger) = (self.workspace(outside), &mut outside.ledger);
        let Plan { source, outputs, .. } = self.plan.as_ref().unwrap();
        // They change with the first resource, so that an apply can fail after changing them.
        if self.state.outputs != *outputs {
            self.state.outputs.clone_from(outputs);
            ledger.write_outputs(workspace, outputs.clone(), Some(self.run));
        }
        match (self.state.instances.remove(&address), value) {
            (None, None) => unreachable!("{address} does not change"),
            (None, Some(value)) => {
                let object = ledger.create(self.run, self.machine, source, &address, value);
                let lines =
                    format!("{address}: Creating...\n{address}: Creation complete after 5s [id={object}]\n");
                self.log.write_all(lines.as_bytes()).unwrap();
                self.state.instances.insert(address, Instance { object, value });
            }
            (Some(Instance { object, .. }), Some(value)) => {
                ledger.update(&object, value);
                self.state.instances.insert(address, Instance { object, value });
            }
            (Some(Instance { object, .. }), None) => ledger.destroy(self.run, source, &object),
        }
        if is_disk_full {
            fs::write(self.root.join("errored.tfstate"), "").unwrap();
            writeln!(self.log, "{}\nError: Failed to create local state file", self.state.text()).unwrap();
            return Some(1);
        }
        if self.state.lineage.is_empty() {
            self.state.lineage = format!("lineage-{}", self.run);
        }
        self.state.serial += 1;
        let path = self.state_path(outside);
        fs::write(&path, self.state.text()).unwrap();
        if outside.settings.has(Feature::LocalBackend) && self.state.serial == 1 {
            fs::copy(&path, path.with_extension("first")).unwrap();
        }
        self.remaining.is_empty().then_some(0)
    }
}

/// Adds the commit's resources, outputs and errors. Every commit has `t.main` and the output `main`: the sum of all that it reads.
fn evaluate(plan: &mut Plan, workspace: Workspace, commit: Commit, step: &Step, outside: &Outside) {
    plan.readings = outside.read_outputs(workspace, commit);
    let sum = plan.readings.iter().flat_map(|reading| reading.outputs.values()).sum();
    plan.after.insert(format!("t.{}main", plan.source), sum);
    plan.outputs.insert("main".to_owned(), sum);
    let files = outside.repository.get(commit).files.iter();
    for ((_, file), content) in files.filter(|(path, _)| path.0 == workspace) {
        let mut address = format!("t.{}{}", plan.source, file.name());
        match file {
            repository::File::A => {
                plan.hotfix = variable(step, "size").as_u64().map(|value| value as usize);
                let value = plan.hotfix.unwrap_or(*content);
                plan.outputs.insert("a".to_owned(), value);
                plan.after.insert(address, value);
                continue;
            }
            repository::File::Keyed => address += &format!("[{}]", variable(step, "key")),
            repository::File::Broken => plan.is_broken = true,
            repository::File::NeedsNet => {
                plan.lacks_output = !outside.ledger.outputs(Workspace::Net).contains_key("a");
            }
            repository::File::NoMain => {
                plan.after.remove(&address);
                plan.outputs.remove("main");
                continue;
            }
            repository::File::B | repository::File::Forbidden => {}
        }
        plan.after.insert(address, *content);
    }
}

fn variable(step: &Step, name: &str) -> Value {
    let file = step.arguments.iter().find_map(|argument| argument.strip_prefix("-var-file="));
    let variables = file.map(|file| serde_json::from_slice::<Value>(&fs::read(file).unwrap()).unwrap());
    variables.unwrap_or_default()[name].clone()
}

fn state_in(root: &Path) -> PathBuf {
    let selected = fs::read_to_string(root.join("workspace"));
    let directory = selected.map(|name| format!("terraform.tfstate.d/{name}")).unwrap_or_default();
    root.join(directory).join("terraform.tfstate")
}

/// Fetches a run's configuration, and returns the exit code.
fn take(run: RunId, request: &FetchRequest, outside: &mut Outside) -> i32 {
    let code = match &request.source {
        Source::Git { reference, .. } if reference.len() == 40 => Code::Commit(Commit::parse(reference)),
        Source::Git { .. } if outside.forge.outage == Some(Outage::GitDown) => return 1,
        Source::Git { .. } => Code::Commit(outside.repository.main),
        Source::Archive { path } => {
            serde_json::from_slice(archive::unpack(&fs::read(path).unwrap())).unwrap()
        }
        Source::Revision => unreachable!("simulated configurations are small"),
        Source::Directory { path } => Code::Directory {
            is_moved: path.parent().unwrap().ends_with("moved"),
            resources: outside.declared,
        },
    };
    let (directory, root) = (&request.working_directory, request.work.join(&request.working_directory));
    let mut workspaces = outside.settings.workspaces.keys();
    let [workspace, files] = match workspaces.find(|one| request.workspace.starts_with(one.name())) {
        Some(workspace) => [*workspace; 2],
        None => [&request.workspace, directory].map(|text| Workspace::discovered_as(text)),
    };
    let is_missing = |commit| !outside.repository.directories(commit).contains(&files);
    if files.is_discovered() && code.commit().is_some_and(is_missing) {
        return 1;
    }
    fs::create_dir_all(&root).unwrap();
    let mut source = String::new();
    if let TerraformWorkspace::Configured(name) = &request.invocation.terraform_workspace {
        fs::write(root.join("workspace"), name).unwrap();
        fs::create_dir_all(state_in(&root).parent().unwrap()).unwrap();
        source = format!("{name}_");
    }
    if directory.starts_with("moved/") || matches!(code, Code::Directory { is_moved: true, .. }) {
        source += "moved_";
    }
    if directory.ends_with("inner") {
        source += "inner_";
    }
    let checkout = Checkout { workspace, directory: files, code, source };
    fs::write(root.join(CHECKOUT), serde_json::to_vec(&checkout).unwrap()).unwrap();
    outside.checkouts.insert(run, checkout);
    if let Some(path) = &request.archive {
        fs::write(path, archive::pack(&serde_json::to_vec(&code).unwrap())).unwrap();
    }
    let (state, state_file) = match outside.settings.has(Feature::LocalBackend) {
        true => (DetectedStorage::ByBackend { kind: "local".into() }, None),
        false => (DetectedStorage::ByDaemon, Some(state_in(&root))),
    };
    if let Some((from, to)) = request.state.as_ref().zip(state_file.as_ref()) {
        fs::write(to, fs::read(from).unwrap()).unwrap();
    }
    let commit = code.commit().filter(|_| matches!(request.source, Source::Git { .. }));
    let report = FetchReport {
        unit: None,
        in_var_files: Default::default(),
        format: source_fetch::FORMAT,
        root,
        commit: commit.map(|commit| source_fetch::Commit { sha: commit.hash(), message: None, author: None }),
        digest: None,
        state,
        state_file,
        git_ref: None,
        variables: BTreeMap::new(),
    };
    fs::write(&request.report, serde_json::to_vec(&report).unwrap()).unwrap();
    0
}
