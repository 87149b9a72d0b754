//! The plans of the simulated Terraform, their files, and their policy checks.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::Write as _;
use std::path::Path;
use std::time::Duration;

use jiff::Timestamp;
use policy::{EnforcementLevel, PolicyReport, PolicyResult, SetReport, Verdict};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use zip::write::SimpleFileOptions;

use super::outputs::{Outputs, Reading};
use super::state::{Resources, State, VERSION, name_and_key};

/// An execution of `terraform plan`.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Plan {
    pub started_at: Timestamp,
    pub ended_at: Timestamp,
    /// The prefix of the resource names of its source.
    pub source: String,
    pub prior: State,
    /// The resources of `prior` that exist, with their actual values.
    pub before: Resources,
    pub after: Resources,
    /// The outputs after the apply.
    pub outputs: Outputs,
    pub readings: Vec<Reading>,
    /// The value that a variable of the run gives to the resource of the file `A`.
    pub hotfix: Option<usize>,
    /// Whether it has an error that no other workspace can resolve.
    pub is_broken: bool,
    /// Whether it needs the output `a` of `Net`, which does not exist.
    pub lacks_output: bool,
}

impl Plan {
    /// The new value at each address that changes.
    pub fn changes(&self) -> BTreeMap<&str, Option<usize>> {
        let addresses = self.before.keys().chain(self.after.keys());
        let changed = addresses.filter(|address| self.before.get(*address) != self.after.get(*address));
        changed.map(|address| (address.as_str(), self.after.get(address).copied())).collect()
    }

    pub const fn has_failed(&self) -> bool {
        self.is_broken || self.lacks_output
    }

    /// The names of the outputs that change.
    pub fn changed_outputs(&self) -> BTreeSet<&str> {
        let names = self.prior.outputs.keys().chain(self.outputs.keys());
        let changed = names.filter(|name| self.prior.outputs.get(*name) != self.outputs.get(*name));
        changed.map(String::as_str).collect()
    }

    pub fn destroys_all(&self) -> bool {
        self.after.is_empty()
    }

    pub fn write(&self, path: &Path) {
        // Without IDs in the form of a state's, so that a plan does not count as a copy of one.
        let header = State { instances: BTreeMap::new(), ..self.prior.clone() };
        let options = SimpleFileOptions::default().compression_method(zip::CompressionMethod::Stored);
        let mut archive = zip::ZipWriter::new(File::create(path).unwrap());
        for (name, content) in [("tfplan", serde_json::to_string(self).unwrap()), ("tfstate", header.text())]
        {
            archive.start_file(name, options).unwrap();
            archive.write_all(content.as_bytes()).unwrap();
        }
        archive.finish().unwrap();
    }

    pub fn read(path: &Path) -> Self {
        let mut archive = zip::ZipArchive::new(File::open(path).unwrap()).unwrap();
        serde_json::from_str(&std::io::read_to_string(archive.by_name("tfplan").unwrap()).unwrap()).unwrap()
    }

    /// The output of `terraform show -json`.
    pub fn show(&self) -> Value {
        let addresses = BTreeSet::from_iter(self.before.keys().chain(self.after.keys()));
        let changes = addresses.into_iter().map(|address| {
            let mut change = change(address, self.before.get(address), self.after.get(address));
            // Not as `id`, so that a plan does not count as a copy of a state.
            if let Some(instance) =
                self.prior.instances.get(address).filter(|_| !self.after.contains_key(address))
            {
                change["change"]["before"]["arn"] = json!(instance.object);
            }
            change
        });
        let drift = self.prior.instances.iter().filter_map(|(address, instance)| {
            let (recorded, actual) = (Some(&instance.value), self.before.get(address));
            (recorded != actual).then(|| change(address, recorded, actual))
        });
        let mut prior = vec![json!({ "mode": "managed" }); self.before.len()];
        prior.extend(self.readings.iter().map(Reading::show));
        let outputs = self.prior.outputs.keys().chain(self.outputs.keys()).map(|name| {
            let (before, after) = (self.prior.outputs.get(name), self.outputs.get(name));
            (name.clone(), json!({ "actions": [action(before, after)], "before": before, "after": after }))
        });
        json!({
            "format_version": "1.2",
            "terraform_version": VERSION,
            "configuration": { "root_module": { "variables": { "key": { "sensitive": true }, "size": {} } } },
            "resource_changes": Value::from_iter(changes),
            "resource_drift": Value::from_iter(drift),
            "output_changes": Value::Object(outputs.collect()),
            "prior_state": { "values": { "root_module": { "resources": prior } } },
        })
    }

    /// What a repair shows instead, if it removes this address from the state.
    pub fn show_removal(&self, address: &str) -> Value {
        let mut change = change(address, Some(&0), None);
        change["change"]["actions"] = json!(["forget"]);
        let prior = vec![json!({ "mode": "managed" }); self.prior.instances.len()];
        json!({
            "format_version": "1.2",
            "terraform_version": VERSION,
            "configuration": { "root_module": {} },
            "resource_changes": [change],
            "prior_state": { "values": { "root_module": { "resources": prior } } },
        })
    }

    pub fn check_policies(&self) -> PolicyReport {
        let policy = PolicyResult {
            query: None,
            name: "allowed-types".to_owned(),
            level: EnforcementLevel::SoftMandatory,
            description: None,
            verdict: match self.changes().keys().any(|address| address.ends_with("forbidden")) {
                true => Verdict::Failed { messages: self.after.keys().cloned().collect() },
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
}

fn action(before: Option<&usize>, after: Option<&usize>) -> &'static str {
    match (before, after) {
        (None, _) => "create",
        (_, None) => "delete",
        _ if before == after => "no-op",
        _ => "update",
    }
}

fn change(address: &str, before: Option<&usize>, after: Option<&usize>) -> Value {
    let action = action(before, after);
    let [before, after] = [before, after].map(|side| side.map(|value| json!({ "value": value })));
    let (name, key) = name_and_key(address);
    json!({
        "address": address, "mode": "managed", "type": "t", "name": name, "index": key, "provider_name": "p",
        "change": { "actions": [action], "before": before, "after": after },
    })
}
