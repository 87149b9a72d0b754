//! Sentinel benchmarks: one policy over a large plan, and the third-party corpus.

use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context as _, ensure};
use sentinel::terraform::{Documents, imports};
use sentinel::{Data, Environment, Evaluator, Policy, compile};
use sentinel_corpus::Repository;

use crate::measure::{Rows, median, milliseconds};

/// The environment variable for the corpus directory, which has one subdirectory per repository.
const CORPUS: &str = "SENTINEL_CORPUS";
const RESOURCES: usize = 20_000;

/// A typical policy, which filters changes, iterates over them and looks them up by address.
const POLICY: &str = r#"
import "tfplan/v2" as tfplan
import "strings"

changes = filter tfplan.resource_changes as _, rc {
	rc.mode is "managed" and
		rc.type is "cloud_server" and
		(rc.change.actions contains "create" or rc.change.actions contains "update")
}

violations = []
for changes as address, rc {
	if rc.change.after.size not in ["small", "medium", "large"] {
		append(violations, address)
	}
	again = tfplan.resource_changes[address]
	if again.change.after.tags.owner else "" is "" {
		append(violations, address + ": no owner")
	}
}

names_ok = rule { all changes as _, rc { strings.has_prefix(rc.change.after.name, "srv-") } }
main = rule { violations is empty and names_ok }
"#;

/// Generates `terraform show -json` output that creates `resources` resources.
fn plan(resources: usize) -> String {
    let change = |at: usize| {
        format!(
            r#"{{"address":"cloud_server.s[{at}]","mode":"managed","type":"cloud_server","name":"s","index":{at},"provider_name":"acme/cloud","change":{{"actions":["create"],"before":null,"after":{{"name":"srv-{at}","size":"medium","tags":{{"owner":"team","env":"dev"}},"disks":[{{"gb":10}},{{"gb":20}}]}},"after_unknown":{{"id":true}},"before_sensitive":false,"after_sensitive":{{}}}}}}"#
        )
    };
    let changes: Vec<String> = (0..resources).map(change).collect();
    format!(r#"{{"terraform_version":"1.11.4","resource_changes":[{}]}}"#, changes.join(","))
}

/// Times a policy over a large plan, first including JSON parsing and then with cached imports.
pub(crate) fn large_plan(rows: &mut Rows) -> anyhow::Result<()> {
    const ROUNDS: usize = 9;
    let text = plan(RESOURCES);
    let unit = compile("policy.sentinel", POLICY)?;
    let (mut first, mut further) = (Vec::new(), Vec::new());
    for _ in 0..ROUNDS {
        let started = Instant::now();
        let plan: Data = serde_json::from_str(&text)?;
        let mut environment = Environment::default();
        for (name, import) in imports(&Documents { plan, schemas: None, run: None }) {
            environment.set_import(name, import);
        }
        policy(&unit, &environment)?;
        first.push(started.elapsed());
        further.push(policy(&unit, &environment)?);
    }
    let resources = format!("{},{:03}", RESOURCES / 1000, RESOURCES % 1000);
    rows.push((
        format!("a Sentinel policy over {resources} resources, from the plan's JSON (median of {ROUNDS})"),
        milliseconds(median(first)),
    ));
    rows.push(("each further policy of the same run".into(), milliseconds(median(further))));
    Ok(())
}

fn policy(unit: &Arc<Policy>, environment: &Environment) -> anyhow::Result<Duration> {
    let result = Evaluator::new().environment(environment.clone()).evaluate(unit);
    ensure!(result.outcome.passed(), "the policy ended with {:?}", result.outcome);
    Ok(result.duration)
}

/// Times all test cases in the corpus, if one is configured.
pub(crate) fn corpus(rows: &mut Rows) -> anyhow::Result<()> {
    let Some(root) = std::env::var_os(CORPUS) else {
        rows.push(("the Sentinel corpus".into(), format!("not measured: {CORPUS} names no folder")));
        return Ok(());
    };
    let repositories =
        sentinel_corpus::run(Path::new(&root)).with_context(|| format!("{CORPUS} is {}", root.display()))?;
    let count = |at: usize| repositories.iter().map(|repository| repository.counts()[at]).sum::<usize>();
    let time: Duration = repositories.iter().map(|Repository { time, .. }| *time).sum();
    rows.push((
        format!("the Sentinel corpus: {} cases passed, {} failed, {} skipped", count(0), count(1), count(2)),
        milliseconds(time),
    ));
    Ok(())
}
