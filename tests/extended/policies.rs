//! Policy check behaviour that the lifecycle transition tests do not cover.

use client::{NewRun, Stage};
use serde_json::json;

use crate::support::policies::{ADVISORY, HARD, NEVER, PASSING, SOFT};
use crate::support::{Setup, terraform};

/// A `data.rules.never` policy that runs until it times out.
const ENDLESS: &str = "package rules\nimport rego.v1\nnever contains message if {\n  some a in numbers.range(1, 100000)\n  some b in numbers.range(1, 100000)\n  a * b == -1\n  message := \"x\"\n}\n";

#[tokio::test]
async fn policy_error_counts_as_failure() {
    let rego = "package rules\nimport rego.v1\nnever contains message if {\n  to_number(\"no number\") == 1\n  message := \"x\"\n}\n";
    let world =
        Setup::new().workspace("net", terraform::SIMPLE).policy_set("rules", "net", HARD.0, rego).start();
    let run = world.queue("net").await;
    world.reaches(&run, "Plan Errored").await;
}

#[tokio::test]
async fn policy_timeout_counts_as_failure() {
    let files = [("policies.hcl", SOFT.0), ("policy.rego", ENDLESS)];
    let world = Setup::new()
        .workspace("net", terraform::SIMPLE)
        .policy_set_of("rules", "net", "time_limit = \"300ms\"", &files)
        .start();
    let run = world.queue("net").await;
    let run = world.reaches(&run, "Policy Override").await;
    assert!(world.log(&run, Stage::PolicyCheck).await.contains("time"));
    world.assert_no_leaked_processes();
}

#[tokio::test]
async fn syntax_error_fails_run_with_position() {
    let world = Setup::new()
        .workspace("net", terraform::SIMPLE)
        .policy_set("rules", "net", SOFT.0, "package rules\nnever contains {\n")
        .start();
    let run = world.queue("net").await;
    let run = world.reaches(&run, "Plan Errored").await;
    let log = world.log(&run, Stage::PolicyCheck).await;
    assert!(log.contains("policy.rego:3:1"), "{log}");
    let again = world.queue("net").await;
    world.reaches(&again, "Plan Errored").await;
}

#[tokio::test]
async fn plan_only_run_finishes_after_policy_check() {
    let world = Setup::new()
        .workspace("passing", terraform::SIMPLE)
        .workspace("soft", terraform::SIMPLE)
        .policy_set("passing", "passing", PASSING.0, PASSING.1)
        .policy_set("soft", "soft", SOFT.0, SOFT.1)
        .start();
    let plan_only = || NewRun { plan_only: Some(true), ..NewRun::default() };
    let passing = world.queue_as("planner", "passing", plan_only()).await;
    let soft = world.queue_as("planner", "soft", plan_only()).await;
    world.reaches(&passing, "Planned and Finished").await;
    world.reaches(&soft, "Policy Soft Failed").await;
}

#[tokio::test]
async fn policy_input_includes_plan_and_run() {
    let rego = r#"package rules
import rego.v1
never contains message if {
  input.run.workspace.name == "net"
  input.run.organization.name == "acme"
  input.run.is_destroy == false
  some change in input.plan.resource_changes
  message := sprintf("%s by %s: %q", [change.address, input.run.created_by, input.run.message])
}
"#;
    let world =
        Setup::new().workspace("net", terraform::SIMPLE).policy_set("rules", "net", ADVISORY.0, rego).start();
    let run = NewRun { message: Some("for the record".into()), ..NewRun::default() };
    let run = world.queue_as("operator", "net", run).await;
    let run = world.reaches(&run, "Policy Checked").await;
    let log = world.log(&run, Stage::PolicyCheck).await;
    assert!(log.contains("terraform_data.thing by operator: \"for the record\""), "{log}");
}

/// Uploads raw bytes to `url`.
async fn put(url: &str, user: Option<&str>, bytes: Vec<u8>) {
    let request = crate::support::http().build().unwrap().put(url).body(bytes);
    let request = match user {
        Some(user) => request.bearer_auth(crate::support::token(user)),
        None => request,
    };
    let answer = request.send().await.unwrap();
    assert!(answer.status().is_success(), "{}", answer.text().await.unwrap());
}

#[tokio::test]
async fn api_managed_policies_are_enforced() {
    let world = Setup::new().workspace("net", terraform::SIMPLE).workspace("free", terraform::SIMPLE).start();
    let (net, free) = (world.workspace("net").await.resource.id, world.workspace("free").await.resource.id);
    // A set with no policies yet blocks nothing.
    let later = json!({ "name": "later", "kind": "opa", "global": true });
    world.create("organizations/acme/policy-sets", later).await;
    let policy = json!({ "name": "small", "kind": "sentinel", "enforcement-level": "soft-mandatory" });
    let policy = world.create("organizations/acme/policies", policy).await;
    let code = "import \"tfplan/v2\" as tfplan\nparam most\nmain = rule { length(tfplan.resource_changes) < most }\n";
    let upload = format!("{}/api/v2/policies/{policy}/upload", world.daemon().address);
    put(&upload, Some("owner"), code.into()).await;
    let set = json!({ "data": {
        "attributes": { "name": "basics", "kind": "sentinel", "global": true },
        "relationships": {
            "policies": { "data": [{ "type": "policies", "id": policy }] },
            "workspace-exclusions": { "data": [{ "type": "workspaces", "id": free }] },
        },
    } });
    let (status, set) = world.api("owner", "POST", "organizations/acme/policy-sets", set).await;
    assert_eq!(status, 201, "{set}");
    let set = set["data"]["id"].as_str().unwrap();
    let parameter = json!({ "key": "most", "value": "1", "category": "policy-set" });
    let parameter = world.create(&format!("policy-sets/{set}/parameters"), parameter).await;

    let left_out = world.queue("free").await;
    world.reaches(&left_out, "Policy Checked").await;
    let run = world.queue("net").await;
    world.reaches(&run, "Policy Override").await;
    world.override_policies("owner", &run).await.unwrap();
    world.reaches(&run, "Policy Checked").await;
    world.act("operator", &run, client::RunAction::Discard).await.unwrap();
    let more = json!({ "data": { "attributes": { "value": "2" } } });
    world.api("owner", "PATCH", &format!("policy-sets/{set}/parameters/{parameter}"), more).await;
    let run = world.queue("net").await;
    world.reaches(&run, "Policy Checked").await;
    world.act("operator", &run, client::RunAction::Discard).await.unwrap();

    // Upload a policy set archive that applies to this workspace only.
    let folder = world.path().join("set");
    std::fs::create_dir(&folder).unwrap();
    std::fs::write(folder.join("policies.hcl"), HARD.0).unwrap();
    std::fs::write(folder.join("policy.rego"), HARD.1).unwrap();
    let packed =
        std::process::Command::new("tar").args(["-cz", "-C"]).arg(&folder).arg(".").output().unwrap().stdout;
    let whole = json!({ "data": {
        "attributes": { "name": "whole", "kind": "opa" },
        "relationships": { "workspaces": { "data": [{ "type": "workspaces", "id": net }] } },
    } });
    let (_, whole) = world.api("owner", "POST", "organizations/acme/policy-sets", whole).await;
    let versions = format!("policy-sets/{}/versions", whole["data"]["id"].as_str().unwrap());
    let (_, version) = world.api("owner", "POST", &versions, serde_json::Value::Null).await;
    // The upload URL needs no token, so only policy managers can see it.
    let one = format!("policy-set-versions/{}", version["data"]["id"].as_str().unwrap());
    for (user, is_told) in [("owner", true), ("reader", false)] {
        let (status, shown) = world.api(user, "GET", &one, serde_json::Value::Null).await;
        assert_eq!((status, shown["data"]["links"]["upload"].is_string()), (200, is_told), "{user}: {shown}");
    }
    let upload = version["data"]["links"]["upload"].as_str().unwrap();
    put(upload, None, packed).await;
    // A second upload does not replace the first.
    put(upload, None, Vec::new()).await;
    let run = world.queue("net").await;
    world.reaches(&run, "Plan Errored").await;
    assert!(world.log(&run, Stage::PolicyCheck).await.contains("nothing is ever good enough"));
}

#[tokio::test]
async fn opa_override_requires_overridable_set() {
    let world = Setup::new().workspace("net", terraform::SIMPLE).start();
    let policy = json!({ "name": "never", "kind": "opa", "query": "data.rules.never", "enforcement-level": "mandatory" });
    let policy = world.create("organizations/acme/policies", policy).await;
    put(&format!("{}/api/v2/policies/{policy}/upload", world.daemon().address), Some("owner"), NEVER.into())
        .await;
    let set = world
        .create("organizations/acme/policy-sets", json!({ "name": "rules", "kind": "opa", "global": true }))
        .await;
    let policies = json!({ "data": [{ "type": "policies", "id": policy }] });
    world.api("owner", "POST", &format!("policy-sets/{set}/relationships/policies"), policies).await;
    let run = world.reaches(&world.queue("net").await, "Plan Errored").await;
    assert!(world.log(&run, Stage::PolicyCheck).await.contains("never (hard-mandatory)"));
    for code in [&[][..], &["policy-failed", "--reason=urgent"]] {
        let output = world.cli("owner").args(["run", "override", &run.id]).args(code).output().unwrap();
        let error = String::from_utf8_lossy(&output.stderr);
        assert!(error.contains("a hard-mandatory failure cannot be overridden"), "{error}");
    }
    for change in [json!({ "overridable": true }), json!({ "description": "it stays so" })] {
        world
            .api("owner", "PATCH", &format!("policy-sets/{set}"), json!({ "data": { "attributes": change } }))
            .await;
    }
    world.reaches(&world.queue("net").await, "Policy Override").await;
}

#[tokio::test]
async fn mandatory_policy_without_code_fails_run() {
    let world = Setup::new().workspace("net", terraform::SIMPLE).start();
    let policy = json!({ "name": "small", "kind": "sentinel", "enforcement-level": "hard-mandatory" });
    let policy = world.create("organizations/acme/policies", policy).await;
    let set = json!({ "data": {
        "attributes": { "name": "basics", "kind": "sentinel", "global": true },
        "relationships": { "policies": { "data": [{ "type": "policies", "id": policy }] } },
    } });
    let (status, set) = world.api("owner", "POST", "organizations/acme/policy-sets", set).await;
    assert_eq!(status, 201, "{set}");

    let run = world.queue("net").await;
    let run = world.reaches(&run, "Plan Errored").await;
    let shown = format!("{run:?}");
    assert!(shown.contains("the mandatory policy small of the policy set basics has no code"), "{shown}");

    let upload = format!("{}/api/v2/policies/{policy}/upload", world.daemon().address);
    put(&upload, Some("owner"), "main = true\n".into()).await;
    let run = world.queue("net").await;
    world.reaches(&run, "Policy Checked").await;
}
