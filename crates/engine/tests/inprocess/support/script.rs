//! Scripted executions, which write the same files as real steps.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use executor::{
    ExecutionResult, FORMAT, Outcome, Salvaged, SalvagedFile, Spec, Stdout, Step, StepEnd, StepResult,
};
use jiff::Timestamp;
use policy::{EnforcementLevel, PolicyReport, PolicyResult, SetReport, Verdict};
use serde_json::{Value, json};
use source_fetch::{DetectedStorage, FetchReport, FetchRequest};
use store::Digest;

/// The behaviour of a scripted execution.
#[derive(Debug, Clone)]
pub struct Script {
    pub end: End,
    /// Whether the execution runs until the test ends it.
    pub gated: bool,
    /// The reaction to an interrupt.
    pub interrupted: Interrupted,
}

/// The outcome of an uninterrupted execution.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum End {
    /// A plan has changes, policies pass, an apply succeeds.
    Success,
    /// The plan changes nothing.
    NoChanges,
    /// Planning exits normally, but the plan is marked as errored.
    PlanErrored,
    /// This step exits with 1.
    Fails(&'static str),
    /// A policy of this level fails.
    PolicyFails(EnforcementLevel),
    /// Succeeds with this action, or `import`, on the object with these attributes.
    Object(&'static str, Value),
    /// The executor dies.
    Lost,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Interrupted {
    /// Stops early.
    Ends,
    /// Finishes with its scripted outcome.
    Finishes,
    /// Keeps running until killed.
    Ignores,
    /// Keeps running even when killed.
    Survives,
}

impl Script {
    pub fn ends(end: End) -> Self {
        Self { end, gated: false, interrupted: Interrupted::Ends }
    }

    /// Succeeds when the test ends it.
    pub fn gated() -> Self {
        Self { gated: true, ..Self::ends(End::Success) }
    }

    /// Like [`Self::gated`], but ignores interrupts.
    pub fn ignores_interrupt() -> Self {
        Self { interrupted: Interrupted::Ignores, ..Self::gated() }
    }

    /// Like [`Self::gated`], but ignores interrupts and kills.
    pub fn ignores_kill() -> Self {
        Self { interrupted: Interrupted::Survives, ..Self::gated() }
    }

    /// Like [`Self::gated`], but succeeds when interrupted.
    pub fn succeeds_on_interrupt() -> Self {
        Self { interrupted: Interrupted::Finishes, ..Self::gated() }
    }
}

/// Simulates the steps up to the first failure.
pub fn simulate(spec: &Spec, end: &End) -> ExecutionResult {
    let mut steps = Vec::new();
    let mut outcome = Outcome::Succeeded;
    for step in &spec.steps {
        let ended = match (&outcome, missing(step)) {
            (Outcome::Succeeded, None) => {
                let fails = matches!(end, End::Fails(name) if *name == step.name);
                StepEnd::Exited { code: run(spec, step, end, fails) }
            }
            (Outcome::Succeeded, Some(why)) => StepEnd::NotStarted { why },
            _ => StepEnd::NotStarted { why: "a step before it failed".to_owned() },
        };
        if outcome == Outcome::Succeeded
            && !matches!(&ended, StepEnd::Exited { code } if step.continue_on.contains(code))
        {
            let why = match &ended {
                StepEnd::Exited { code } => format!("{} exited with {code}", step.name),
                other => format!("{} did not start: {other:?}", step.name),
            };
            outcome = Outcome::Failed { step: step.name.clone(), why };
        }
        steps.push(result_of(&step.name, ended));
    }
    result(spec, outcome, steps)
}

/// Simulates an execution that is stopped during its main step.
pub fn simulate_interrupted(spec: &Spec, killed: bool) -> ExecutionResult {
    let main = ["terraform plan", "policy-check", "terraform apply", "take-configuration"];
    let name = main.into_iter().find(|main| spec.steps.iter().any(|step| step.name == *main)).unwrap();
    let ExecutionResult { steps, .. } = simulate(spec, &End::Fails(name));
    ExecutionResult { interrupted: true, killed, ..result(spec, Outcome::Interrupted, steps) }
}

fn result(spec: &Spec, outcome: Outcome, steps: Vec<StepResult>) -> ExecutionResult {
    ExecutionResult {
        format: FORMAT,
        label: spec.label.clone(),
        outcome,
        exit_code: steps.iter().filter_map(StepResult::exit_code).next_back(),
        steps,
        interrupted: false,
        killed: false,
        swept: 0,
        salvaged: salvaged(spec),
        started_at: Timestamp::now(),
        ended_at: Timestamp::now(),
    }
}

/// Returns the result of a revoked execution.
pub fn revoked() -> ExecutionResult {
    let spec = Spec::new("", "/");
    ExecutionResult { interrupted: true, ..result(&spec, Outcome::Interrupted, Vec::new()) }
}

/// The files of the spec's `salvage`.
pub fn salvaged(spec: &Spec) -> Vec<Salvaged> {
    let describe = |path: &PathBuf| {
        let file = match fs::read(path) {
            Ok(bytes) => {
                SalvagedFile::Present { size: bytes.len() as u64, sha256: Digest::of(&bytes).to_string() }
            }
            Err(_) => SalvagedFile::Absent,
        };
        Salvaged { path: path.clone(), file }
    };
    spec.salvage.iter().map(describe).collect()
}

fn result_of(name: &str, ended: StepEnd) -> StepResult {
    let started_at = (!matches!(ended, StepEnd::NotStarted { .. })).then(Timestamp::now);
    StepResult {
        name: name.to_owned(),
        ended,
        started_at,
        duration_ms: 1,
        user_cpu_ms: 0,
        system_cpu_ms: 0,
        peak_memory_bytes: 0,
    }
}

/// Returns an error if a required file is missing or has the wrong digest.
fn missing(step: &Step) -> Option<String> {
    let other = step.require.iter().find(|required| {
        fs::read(&required.path).map(|bytes| Digest::of(&bytes).to_string()).ok().as_ref()
            != Some(&required.sha256)
    })?;
    Some(format!("{} is not the file that was expected", other.path.display()))
}

/// Simulates a step, and returns its exit code.
fn run(spec: &Spec, step: &Step, end: &End, fails: bool) -> i32 {
    match step.name.as_str() {
        "take-configuration" if !fails => take(Path::new(&step.arguments[1])),
        "terraform plan" if !fails => {
            fs::write(&step.must_write[0], format!("the plan of {}", spec.label)).unwrap();
            return if *end == End::NoChanges { 0 } else { 2 };
        }
        "terraform show" if !fails => {
            let Stdout::File(path) = &step.stdout else { panic!("it writes into the log") };
            fs::write(path, plan_json(end).to_string()).unwrap();
        }
        "terraform providers schema" if !fails => {
            let Stdout::File(path) = &step.stdout else { panic!("it writes into the log") };
            fs::write(path, "{}").unwrap();
        }
        "policy-check" if !fails => report(end).write(&step.must_write[0]).unwrap(),
        // A failed apply also writes state.
        "terraform apply" => write_state(spec, end),
        _ => {}
    }
    i32::from(fails)
}

fn take(request: &Path) {
    let request: FetchRequest = serde_json::from_slice(&fs::read(request).unwrap()).unwrap();
    let root = request.work.join(&request.working_directory);
    fs::create_dir_all(&root).unwrap();
    fs::write(root.join("main.tf"), "").unwrap();
    if let Some(state) = &request.state {
        fs::copy(state, root.join("terraform.tfstate")).unwrap();
    }
    if let Some(archive) = &request.archive {
        fs::write(archive, "an archive").unwrap();
    }
    let report = FetchReport {
        unit: None,
        in_var_files: Default::default(),
        variables: Default::default(),
        format: source_fetch::FORMAT,
        root,
        commit: None,
        digest: None,
        state: DetectedStorage::ByDaemon,
        state_file: None,
        git_ref: None,
    };
    fs::write(&request.report, serde_json::to_vec(&report).unwrap()).unwrap();
}

fn plan_json(end: &End) -> Value {
    let change = match end {
        End::NoChanges => json!({ "actions": ["no-op"] }),
        End::Object("import", object) => json!({ "actions": ["no-op"], "importing": {}, "before": object }),
        End::Object(action, object) if *action != "create" => {
            json!({ "actions": [action], "before": object })
        }
        _ => json!({ "actions": ["create"] }),
    };
    json!({
        "format_version": "1.2",
        "terraform_version": "1.11.4",
        "errored": *end == End::PlanErrored,
        "resource_changes": [{ "address": "a.b", "mode": "managed", "type": "a", "name": "b", "provider_name": "p", "change": change }],
    })
}

fn report(end: &End) -> PolicyReport {
    let policy = |name: &str, level, verdict| PolicyResult {
        query: None,
        name: name.to_owned(),
        level,
        description: None,
        verdict,
        prints: Vec::new(),
        trace: String::new(),
        rules: Vec::new(),
        duration_ms: 1,
    };
    let mut policies = vec![policy("always", EnforcementLevel::HardMandatory, Verdict::Passed)];
    if let End::PolicyFails(level) = end {
        policies.push(policy("never", *level, Verdict::Failed { messages: vec!["no".to_owned()] }));
    }
    let set =
        SetReport { name: "baseline".to_owned(), engine: None, error: None, warnings: Vec::new(), policies };
    PolicyReport::new(vec![set], Duration::from_millis(1))
}

/// Creates the state, or increments its serial.
fn write_state(spec: &Spec, end: &End) {
    let path = spec.salvage.iter().find(|path| path.ends_with("terraform.tfstate")).unwrap();
    let before: Option<Value> = fs::read(path).ok().map(|bytes| serde_json::from_slice(&bytes).unwrap());
    let serial = before.as_ref().map_or(0, |state| state["serial"].as_u64().unwrap());
    let lineage = before.map_or_else(|| spec.label.clone(), |s| s["lineage"].as_str().unwrap().to_owned());
    let instances = match end {
        End::Object("delete" | "forget", _) => json!([]),
        End::Object(_, object) => json!([{ "attributes": object }]),
        _ => json!([{}]),
    };
    let state = json!({
        "version": 4,
        "terraform_version": "1.11.4",
        "serial": serial + 1,
        "lineage": lineage,
        "outputs": {},
        "resources": [{ "made_by": spec.label, "mode": "managed", "type": "a", "name": "b", "instances": instances }],
    });
    fs::write(path, state.to_string()).unwrap();
}
