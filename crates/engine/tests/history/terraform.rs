//! A simulated Terraform, which reads and writes the same files as the real one.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::Write as _;
use std::path::{Path, PathBuf};

use executor::{Spec, Stdout, Step};
use lifecycle::id::RunId;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use source::{DetectedStorage, FetchReport, FetchRequest, Source, TerraformWorkspace};
use zip::write::SimpleFileOptions;

use crate::ledger::Ledger;

pub const PROVIDER: &str = r#"provider["terraform.io/builtin/terraform"]"#;
pub const VERSION: &str = "1.11.4";
/// In every state, and never in a log that a user can read.
pub const SECRET: &str = "only-in-the-state";

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct State {
    lineage: String,
    serial: u64,
    /// IDs by name.
    pub resources: BTreeMap<String, String>,
}

impl State {
    pub fn parse(bytes: &[u8]) -> Self {
        let Ok(state) = serde_json::from_slice::<Value>(bytes) else { return Self::default() };
        let text = |value: &Value| value.as_str().unwrap().to_owned();
        let resources = state["resources"].as_array().unwrap().iter();
        let resources =
            resources.map(|one| (text(&one["name"]), text(&one["instances"][0]["attributes"]["id"])));
        Self {
            lineage: text(&state["lineage"]),
            serial: state["serial"].as_u64().unwrap(),
            resources: resources.collect(),
        }
    }

    fn resources_json(&self) -> Value {
        let resource = |(name, id)| json!({ "mode": "managed", "type": "t", "name": name, "provider": PROVIDER, "instances": [{ "attributes": { "id": id, "key": SECRET } }] });
        self.resources.iter().map(resource).collect()
    }

    fn text(&self) -> String {
        let (Self { lineage, serial, .. }, resources) = (self, self.resources_json());
        format!(
            "{{\n  \"version\": 4,\n  \"terraform_version\": {VERSION:?},\n  \"serial\": {serial},\n  \"lineage\": {lineage:?},\n  \
             \"outputs\": {{}},\n  \"resources\": {resources}\n}}\n"
        )
    }
}

#[derive(Default, Serialize, Deserialize)]
struct Plan {
    source: String,
    prior: State,
    destroys_all: bool,
    /// The names of the resources that remain to be changed, last first, each with its action.
    changes: Vec<(String, String)>,
}

/// The commands of one execution.
pub struct Terraform {
    pub run: RunId,
    pub spec: Spec,
    machine: usize,
    /// The state file of `backend "local"`, which each machine has for itself.
    backend: Option<PathBuf>,
    log: File,
    plan: Plan,
    state: State,
}

impl Terraform {
    pub fn new(directory: &Path, spec: Spec, machine: usize, backend: Option<PathBuf>) -> Self {
        fs::create_dir_all(directory).unwrap();
        let log = spec.log.clone().unwrap_or_else(|| directory.join("log"));
        let log = File::options().create(true).append(true).open(log).unwrap();
        let run = spec.label.split('/').next().unwrap().parse().unwrap();
        Self { run, spec, machine, backend, log, plan: Plan::default(), state: State::default() }
    }

    fn state_path(&self) -> PathBuf {
        let selected = fs::read_to_string(self.spec.working_dir.join("workspace"));
        let directory = selected.map(|name| format!("terraform.tfstate.d/{name}")).unwrap_or_default();
        self.backend
            .clone()
            .unwrap_or_else(|| self.spec.working_dir.join(directory).join("terraform.tfstate"))
    }

    fn read_state(&self) -> State {
        State::parse(&fs::read(self.state_path()).unwrap_or_default())
    }

    /// Runs any step except the apply, and returns its exit code.
    pub fn command(&mut self, step: &Step, ledger: &mut Ledger) -> i32 {
        match (step.name.as_str(), &step.stdout) {
            ("take-configuration", _) => {
                self.take(&serde_json::from_slice(&fs::read(&step.arguments[1]).unwrap()).unwrap())
            }
            ("terraform init", _) if self.backend.is_some() => {
                let record = json!({ "backend": { "type": "local", "config": { "path": "/state" } } });
                runner::run_files::write_private(
                    &self.spec.working_dir.join(runner::BACKEND_RECORD),
                    &record,
                )
                .unwrap();
            }
            ("terraform plan", _) => return self.plan(step, ledger),
            ("terraform show", Stdout::File(path)) => fs::write(path, self.plan_json().to_string()).unwrap(),
            ("terraform state pull", Stdout::File(path)) => {
                fs::write(path, self.read_state().text()).unwrap()
            }
            (_, Stdout::File(path)) => fs::write(path, "{}").unwrap(),
            _ => {}
        }
        0
    }

    fn take(&self, request: &FetchRequest) {
        let Source::Directory { path } = &request.source else { panic!("{request:?}") };
        let mut source = path.file_name().unwrap().to_str().unwrap().to_owned();
        if let TerraformWorkspace::Configured(name) = &request.invocation.terraform_workspace {
            fs::write(request.work.join("workspace"), name).unwrap();
            fs::create_dir_all(self.state_path().parent().unwrap()).unwrap();
            source.insert_str(0, name);
        }
        for file in request.archive.iter().chain([&request.work.join("source")]) {
            fs::write(file, &source).unwrap();
        }
        let state_file = self.backend.is_none().then(|| self.state_path());
        if let Some((from, to)) = request.state.as_ref().zip(state_file.as_ref()) {
            fs::write(to, fs::read(from).unwrap()).unwrap();
        }
        let state = if self.backend.is_some() {
            DetectedStorage::ByBackend { kind: "local".into() }
        } else {
            DetectedStorage::ByDaemon
        };
        let (format, root, variables) = (source::FORMAT, request.work.clone(), BTreeMap::new());
        let report = FetchReport {
            unit: None,
            format,
            root,
            commit: None,
            digest: None,
            state,
            state_file,
            git_ref: None,
            variables,
        };
        fs::write(&request.report, serde_json::to_vec(&report).unwrap()).unwrap();
    }

    fn plan(&mut self, step: &Step, ledger: &mut Ledger) -> i32 {
        let source = fs::read_to_string(self.spec.working_dir.join("source")).unwrap();
        let (prior, destroys_all) =
            (self.read_state(), step.arguments.iter().any(|argument| argument == "-destroy"));
        let declared = Vec::from_iter(
            (0..ledger.declared).filter(|_| !destroys_all).map(|index| format!("{source}{index}")),
        );
        let deleted = prior
            .resources
            .keys()
            .filter(|name| !declared.contains(name))
            .map(|name| (name.clone(), "delete".to_owned()));
        let created = declared
            .iter()
            .filter(|name| !prior.resources.contains_key(*name))
            .map(|name| (name.clone(), "create".to_owned()));
        let changes = Vec::from_iter(deleted.chain(created));
        ledger.run(self.run).planned_at = ledger.moment;
        ledger.run(self.run).known = prior.resources.values().cloned().collect();
        if changes.is_empty() && !destroys_all {
            ledger.write_off_unknown_objects(self.run);
        }
        self.plan = Plan { source, prior, destroys_all, changes };
        // Without IDs in the form of a state's, so that a plan does not count as a copy of one.
        let header = State { resources: BTreeMap::new(), ..self.plan.prior.clone() };
        let mut archive = zip::ZipWriter::new(File::create(&step.must_write[0]).unwrap());
        for (name, content) in [("tfplan", json!(self.plan).to_string()), ("tfstate", header.text())] {
            archive
                .start_file(
                    name,
                    SimpleFileOptions::default().compression_method(zip::CompressionMethod::Stored),
                )
                .unwrap();
            archive.write_all(content.as_bytes()).unwrap();
        }
        archive.finish().unwrap();
        if self.plan.changes.is_empty() { 0 } else { 2 }
    }

    fn plan_json(&self) -> Value {
        let Plan { prior, changes, .. } = &self.plan;
        let mut actions =
            BTreeMap::from_iter(prior.resources.keys().map(|name| (name.clone(), "no-op".to_owned())));
        actions.extend(changes.clone());
        let change = |(name, action)| json!({ "address": format!("t.{name}"), "mode": "managed", "type": "t", "name": name, "provider_name": "p", "change": { "actions": [action] } });
        json!({
            "format_version": "1.2",
            "terraform_version": VERSION,
            "resource_changes": Value::from_iter(actions.iter().map(change)),
            "prior_state": { "values": { "root_module": { "resources": vec![json!({ "mode": "managed" }); prior.resources.len()] } } },
        })
    }

    /// Returns false if the plan is stale.
    pub fn begin_apply(&mut self, step: &Step, ledger: &mut Ledger) -> bool {
        let mut archive = zip::ZipArchive::new(File::open(&step.require[0].path).unwrap()).unwrap();
        self.plan = serde_json::from_reader(archive.by_name("tfplan").unwrap()).unwrap();
        self.state = self.read_state();
        ledger.begin_apply(self.run, self.plan.destroys_all);
        self.state == self.plan.prior
    }

    /// Changes one resource. Returns the exit code if the apply has ended.
    pub fn apply_next(&mut self, is_disk_full: bool, ledger: &mut Ledger) -> Option<i32> {
        let (name, action) = self.plan.changes.pop().unwrap();
        if action == "create" {
            let id = ledger.create(self.run, self.machine, &name);
            writeln!(self.log, "t.{name}: Creating...\nt.{name}: Creation complete after 5s [id={id}]")
                .unwrap();
            ledger.objects.get_mut(&id).unwrap().must_be_recoverable = true;
            self.state.resources.insert(name, id);
        } else {
            ledger.destroy(self.run, &self.plan.source, &self.state.resources.remove(&name).unwrap());
        }
        if is_disk_full {
            fs::write(self.spec.working_dir.join("errored.tfstate"), "").unwrap();
            writeln!(self.log, "{}\nError: Failed to create local state file", self.state.text()).unwrap();
            return Some(1);
        }
        if self.state.lineage.is_empty() {
            self.state.lineage = format!("lineage-{}", self.run);
        }
        self.state.serial += 1;
        fs::write(self.state_path(), self.state.text()).unwrap();
        if let Some(backend) = self.backend.as_ref().filter(|_| self.state.serial == 1) {
            fs::copy(backend, backend.with_extension("first")).unwrap();
        }
        self.plan.changes.is_empty().then_some(0)
    }
}
