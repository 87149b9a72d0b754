//! A state is accepted only if terraform can load it.

use std::process::{Command, Output};

use serde_json::{Value, json};

use crate::support::{Setup, World, terraform};

fn state() -> Value {
    json!({
        "version": 4, "terraform_version": "1.11.4", "serial": 1, "lineage": "l", "check_results": null,
        "outputs": { "o": { "value": { "a": [1] }, "type": ["object", { "a": ["list", "number"] }] } },
        "resources": [{
            "module": "module.m[\"a.\\\"]\"].module.n[0]", "mode": "managed", "type": "terraform_data", "name": "é",
            "provider": "provider[\"terraform.io/builtin/terraform\"]",
            "instances": [{ "index_key": 0 }, {
                "index_key": 1, "status": "tainted", "deposed": "", "schema_version": 0, "attributes": { "id": "x" },
                "sensitive_attributes": [[{ "type": "get_attr", "value": "id" }]], "private": "bnVsbA==",
                "dependencies": ["module.m.data.a.b"],
            }],
        }],
    })
}

fn push(world: &World, content: &[u8]) -> Output {
    let file = world.path().join("terraform.tfstate");
    std::fs::write(&file, content).unwrap();
    world.cli("admin").args(["state", "push", "net", "--force"]).arg(&file).output().unwrap()
}

#[tokio::test]
async fn state_validation_matches_terraform() {
    let with = |pointer: &str, value: Value| {
        let mut state = state();
        *state.pointer_mut(pointer).unwrap() = value;
        state.to_string().into_bytes()
    };
    let instance = |member: &str, value| with(&format!("/resources/0/instances/1/{member}"), value);
    let text = state().to_string();
    let nested = |depth| text.replace("\"x\"", &("[".repeat(depth) + &"]".repeat(depth))).into_bytes();
    let table = [
        (text.clone().into_bytes(), None),
        (nested(9_000), None),
        (with("/outputs", Value::Null), None),
        (with("/terraform_version", Value::Null), None),
        (with("/resources/0/instances", Value::Null), None),
        (with("/resources", Value::Null), None),
        (nested(100_000), Some("nested more than")),
        (format!("\u{feff}{text}").into_bytes(), Some("byte order mark")),
        (text.encode_utf16().flat_map(u16::to_le_bytes).collect(), Some("UTF-16")),
        (with("/terraform_version", json!("latest")), Some("not a version")),
        (with("/resources", json!({})), Some("expected a sequence")),
        (with("/resources/0", Value::Null), Some("expected an object")),
        (with("/resources/0/mode", json!("MANAGED")), Some("MANAGED")),
        (with("/resources/0/module", json!("m")), Some("module address")),
        (with("/outputs/o/type", json!("text")), Some("invalid type")),
        (with("/outputs/o/value/a/0", json!("x")), Some("does not match")),
        (with("/check_results", json!(1)), Some("expected a sequence")),
        (instance("index_key", json!(0)), Some("twice")),
        (instance("index_key", json!(true)), Some("index_key")),
        (instance("status", json!("ready")), Some("status")),
        (instance("deposed", json!("a")), Some("deposed")),
        (instance("schema_version", json!("0")), Some("invalid type")),
        (instance("private", json!("?")), Some("base64")),
        (instance("dependencies", json!(["a"])), Some("dependency")),
        (instance("sensitive_attributes", json!([[{}]])), Some("sensitive_attributes")),
    ];
    let world = Setup::new().workspace("net", terraform::SIMPLE).start();
    let current = async || {
        world.workspace("net").await.relationships.current_state_version.to_one().map(|it| it.id.clone())
    };
    for (row, (content, cause)) in table.iter().enumerate() {
        let before = current().await;
        let pushed = push(&world, content);
        let said = String::from_utf8_lossy(&pushed.stderr);
        let mut bare = Command::new("terraform");
        bare.current_dir(world.path()).env("CHECKPOINT_DISABLE", "1").args(["state", "list"]);
        let loads = bare.output().unwrap().status.success();
        assert_eq!((loads, pushed.status.success()), (cause.is_none(), cause.is_none()), "row {row}: {said}");
        if let Some(cause) = cause {
            assert!(said.contains(cause), "row {row}: {said}");
            assert_eq!(current().await, before, "row {row}");
        } else {
            for command in [&["state", "list", "net"][..], &["output", "net"]] {
                assert!(
                    world.cli("admin").args(command).output().unwrap().status.success(),
                    "row {row}: {command:?}"
                );
            }
        }
    }
    // Terraform loads these, but loses the resource or a character.
    let latin1 = text.chars().map(|c| u8::try_from(c).unwrap()).collect();
    for (content, cause) in
        [(with("/resources/0/provider", json!("aws")), "provider address"), (latin1, "not UTF-8")]
    {
        assert!(String::from_utf8_lossy(&push(&world, &content).stderr).contains(cause), "{cause}");
    }
    let run = world
        .waits_for_review(crate::support::auto_apply(), "admin rolled the state back or replaced it")
        .await;
    world.confirm(&run).await;
    world.reaches(&run, "Applied").await;
}

#[tokio::test]
async fn oversized_state_is_rejected_unread() {
    let world = Setup::new().server("max_state_size = \"1 MiB\"").workspace("net", terraform::SIMPLE).start();
    let huge = world.path().join("huge.tfstate");
    std::fs::File::create(&huge).unwrap().set_len(1 << 40).unwrap();
    for file in [huge.to_str().unwrap(), "-"] {
        let mut push = world.cli("admin");
        let refused = push
            .args(["state", "push", "net", file])
            .stdin(std::fs::File::open(&huge).unwrap())
            .output()
            .unwrap();
        let said = String::from_utf8_lossy(&refused.stderr);
        assert!(refused.status.code() == Some(2) && said.contains("max_state_size"), "{said}");
    }
}
