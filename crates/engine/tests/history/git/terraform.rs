//! The simulated steps of a run whose configuration is a commit.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::time::Duration;

use executor::{Spec, Stdout, Step};
use lifecycle::id::RunId;
use policy::{EnforcementLevel, PolicyReport, PolicyResult, SetReport, Verdict};
use serde_json::{Value, json};
use source::{DetectedStorage, FetchReport, FetchRequest, Source};

use super::forge::Fault;
use super::outside::{Command, Outside, Plan, Resources};
use super::repository::{Commit, File};
use super::settings::Workspace;
use crate::process::now;
use crate::terraform::{PROVIDER, VERSION};

/// Returns the exit code, or `None` while the step is slow.
pub fn execute(outside: &mut Outside, spec: &Spec, step: &Step) -> Option<i32> {
    let run: RunId = spec.label.split('/').next().unwrap().parse().unwrap();
    match (step.name.as_str(), &step.stdout) {
        ("take-configuration", _) => {
            return Some(take(
                outside,
                run,
                &serde_json::from_slice(&fs::read(&step.arguments[1]).unwrap()).unwrap(),
            ));
        }
        ("terraform init", _) => {
            let environment = step.environment.as_ref().unwrap_or(&spec.environment);
            outside.executed.push((run, environment.get("CREDENTIALS").cloned().unwrap_or_default()));
        }
        ("terraform plan", _) => return plan(outside, run, spec, step),
        ("terraform apply", _) => return apply(outside, run, spec),
        ("policy-check", _) => check(&outside.plans[&run]).write(&step.must_write[0]).unwrap(),
        ("terraform show", Stdout::File(path)) => {
            fs::write(path, show(&outside.plans[&run]).to_string()).unwrap()
        }
        (_, Stdout::File(path)) => fs::write(path, "{}").unwrap(),
        _ => {}
    }
    Some(0)
}

fn take(outside: &mut Outside, run: RunId, request: &FetchRequest) -> i32 {
    let commit = match &request.source {
        Source::Git { reference, .. } if reference != "main" => Commit::parse(reference),
        Source::Git { .. } if outside.forge.fault == Some(Fault::GitDown) => return 1,
        Source::Git { .. } => outside.repository.main,
        Source::Archive { path } | Source::Directory { path } => {
            Commit::parse(&fs::read_to_string(path).unwrap())
        }
    };
    let workspace = *outside.settings.workspaces.keys().find(|one| one.name() == request.workspace).unwrap();
    outside.checkouts.insert(run, (workspace, commit));
    let root = request.work.join(&request.working_directory);
    let state_file = root.join("terraform.tfstate");
    fs::create_dir_all(&root).unwrap();
    if let Some(archive) = &request.archive {
        fs::write(archive, commit.hash()).unwrap();
    }
    if let Some(state) = &request.state {
        fs::write(&state_file, fs::read(state).unwrap()).unwrap();
    }
    let report = FetchReport {
        unit: None,
        format: source::FORMAT,
        root,
        commit: matches!(request.source, Source::Git { .. }).then(|| source::Commit {
            sha: commit.hash(),
            message: None,
            author: None,
        }),
        digest: None,
        state: DetectedStorage::ByDaemon,
        state_file: Some(state_file),
        git_ref: None,
        variables: BTreeMap::new(),
    };
    fs::write(&request.report, serde_json::to_vec(&report).unwrap()).unwrap();
    0
}

/// A slow plan reads the infrastructure when it starts.
fn plan(outside: &mut Outside, run: RunId, spec: &Spec, step: &Step) -> Option<i32> {
    let (workspace, commit) = outside.checkouts[&run];
    let variables = step.arguments.iter().find_map(|argument| argument.strip_prefix("-var-file=")).unwrap();
    let key = &serde_json::from_slice::<Value>(&fs::read(variables).unwrap()).unwrap()["key"];
    if !outside.plans.contains_key(&run) {
        let mut has_failed = outside.failing.remove(&(workspace, Command::Plan));
        let mut after = Resources::from([("t.main".to_owned(), outside.input(workspace))]);
        for ((_, file), content) in
            outside.repository.get(commit).files.iter().filter(|(path, _)| path.0 == workspace)
        {
            let index = if *file == File::Keyed { format!("[{key}]") } else { String::new() };
            after.insert(format!("t.{}{index}", file.name()), *content);
            has_failed |= *file == File::Broken
                || *file == File::NeedsNet && !outside.resources(Workspace::Net).contains_key("t.a");
        }
        outside
            .plans
            .insert(run, Plan { at: now(), before: outside.resources(workspace), after, has_failed });
    }
    if outside.slow.contains(&(workspace, Command::Plan)) {
        return None;
    }
    let plan = outside.plans.get_mut(&run).unwrap();
    plan.at = now();
    if plan.has_failed {
        let error = format!(
            "╷\n│ Error: Invalid value {key}\n│ \n│   with t.broken[{key}],\n│   on broken.tf line 7, in resource \"t\" \"broken\":\n\
             │    7:   key = var.key\n│ \n│ {key} is not allowed.\n╵\n"
        );
        fs::write(spec.log.as_ref().unwrap(), error).unwrap();
        return Some(1);
    }
    fs::write(&step.must_write[0], run.to_string()).unwrap();
    Some(if plan.changes().is_empty() { 0 } else { 2 })
}

fn name_and_key(address: &str) -> (&str, Option<&str>) {
    (address.split(['.', '[']).nth(1).unwrap(), address.split('"').nth(1))
}

fn show(plan: &Plan) -> Value {
    let change = |address: &String| {
        let [before, after] =
            [&plan.before, &plan.after].map(|side| side.get(address).map(|value| json!({ "value": value })));
        let action = match (&before, &after) {
            (None, _) => "create",
            (_, None) => "delete",
            _ if before == after => "no-op",
            _ => "update",
        };
        let (name, key) = name_and_key(address);
        json!({
            "address": address, "mode": "managed", "type": "t", "name": name, "index": key, "provider_name": "p",
            "change": { "actions": [action], "before": before, "after": after },
        })
    };
    let addresses = BTreeSet::from_iter(plan.before.keys().chain(plan.after.keys()));
    let prior = vec![json!({ "mode": "managed" }); plan.before.len()];
    json!({
        "format_version": "1.2",
        "terraform_version": VERSION,
        "resource_changes": Value::from_iter(addresses.into_iter().map(change)),
        "prior_state": { "values": { "root_module": { "resources": prior } } },
    })
}

fn check(plan: &Plan) -> PolicyReport {
    let policy = PolicyResult {
        query: None,
        name: "allowed-types".to_owned(),
        level: EnforcementLevel::SoftMandatory,
        description: None,
        verdict: match plan.changes().contains_key("t.forbidden") {
            true => Verdict::Failed { messages: plan.after.keys().cloned().collect() },
            false => Verdict::Passed,
        },
        prints: Vec::new(),
        trace: String::new(),
        rules: Vec::new(),
        duration_ms: 0,
    };
    let set = SetReport {
        name: "rules".to_owned(),
        engine: None,
        error: None,
        warnings: Vec::new(),
        policies: vec![policy],
    };
    PolicyReport::new(vec![set], Duration::ZERO)
}

fn apply(outside: &mut Outside, run: RunId, spec: &Spec) -> Option<i32> {
    let (workspace, _) = outside.checkouts[&run];
    if outside.slow.contains(&(workspace, Command::Apply)) {
        return None;
    }
    assert!(outside.applies.insert(run), "{run} was applied twice");
    if outside.failing.remove(&(workspace, Command::Apply)) {
        return Some(1);
    }
    let plan = &outside.plans[&run];
    assert_eq!(plan.before, outside.resources(workspace), "{run} has a stale plan");
    outside.infrastructure.insert(workspace, plan.after.clone());
    let resource = |(address, value): (&String, _)| {
        let (name, key) = name_and_key(address);
        let instance = json!({ "index_key": key, "attributes": { "value": value } });
        json!({ "mode": "managed", "type": "t", "name": name, "provider": PROVIDER, "instances": [instance] })
    };
    let state = json!({
        "version": 4, "terraform_version": VERSION, "serial": outside.applies.len(), "lineage": workspace.name(),
        "outputs": {}, "resources": Value::from_iter(plan.after.iter().map(resource)),
    });
    fs::write(spec.working_dir.join("terraform.tfstate"), state.to_string()).unwrap();
    Some(0)
}
