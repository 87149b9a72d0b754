//! Secret files, uploads and other input are read correctly, or refused with the cause.

use std::io::{BufRead as _, BufReader, Write as _};

use serde_json::json;

use crate::support::{Block, Setup, TerraformClient, auto_apply, terraform, wait_for};

#[tokio::test]
async fn secret_file_strips_bom_and_reloads() {
    let main = "variable \"secret\" {}\noutput \"length\" { value = length(var.secret) }";
    let setup = Setup::new();
    let file = setup.path().join("secrets/password");
    std::fs::create_dir(file.parent().unwrap()).unwrap();
    std::fs::write(&file, "\u{feff}hunter2\r\n").unwrap();
    let setting = r#"sensitive_variables = { secret = file("secrets/password") }"#;
    let world = setup.workspace_with("net", main, |net| net.with(setting)).start();
    let length = async |state| {
        world.auto_applies("net", state).await;
        world.state("net").await.unwrap()["outputs"]["length"]["value"].clone()
    };
    let writes = async |content: &[u8], logged: &str| {
        std::fs::write(&file, content).unwrap();
        wait_for(logged, async || world.daemon().log().contains(logged).then_some(())).await;
    };
    assert_eq!(length("Applied").await, 7);
    writes(b"", "is now empty").await;
    writes(b"\xff\xfea\0", "UTF-16").await;
    assert_eq!(length("No Changes").await, 7);
    writes(b"a longer one\n", "reloaded the config file").await;
    assert_eq!(length("Applied").await, 12);
}

#[tokio::test]
async fn badly_encoded_var_file_fails_plan() {
    let world = Setup::new()
        .workspace_with("net", terraform::SIMPLE, |net| net.with(r#"var_files = ["a.tfvars"]"#))
        .start();
    let file = world.source("net").join("a.tfvars");
    for (content, cause) in
        [(&b"# sizes\rsize = \"large\"\r"[..], "carriage return"), (b"\xff\xfe#\0", "UTF-16")]
    {
        std::fs::write(&file, content).unwrap();
        let run = world.reaches(&world.queue_as("operator", "net", auto_apply()).await, "Plan Errored").await;
        assert!(run.error().unwrap().contains(cause), "{:?}", run.error());
    }
    std::fs::write(&file, b"\xef\xbb\xbf# caf\xe9\r\nsize = \"large\"\r\n").unwrap();
    world.auto_applies("net", "Applied").await;
    assert_eq!(world.state("net").await.unwrap()["outputs"]["size"]["value"], "large");
}

#[tokio::test]
async fn rejects_oversized_environment_variable() {
    let largest = "x".repeat(128 * 1024 - "BIG=\0".len());
    let setting = format!("environment = {{ BIG = \"{largest}\" }}");
    let world = Setup::new().workspace_with("net", terraform::SIMPLE, |net| net.with(&setting)).start();
    world.auto_applies("net", "Applied").await;

    let config = std::fs::read_to_string(world.config_file()).unwrap().replace("BIG = \"", "BIG = \"x");
    let file = world.path().join("other.hcl");
    std::fs::write(&file, config).unwrap();
    let checked = world.cli("owner").args(["config", "check"]).arg(&file).output().unwrap();
    assert!(String::from_utf8_lossy(&[checked.stdout, checked.stderr].concat()).contains("BIG is too large"));

    let workspace = world.create("organizations/acme/workspaces", json!({ "name": "made" })).await;
    let variable =
        json!({ "data": { "attributes": { "key": "BIG", "category": "env", "value": largest + "x" } } });
    let (status, answer) =
        world.api("owner", "POST", &format!("workspaces/{workspace}/vars"), variable).await;
    assert!(status == 422 && answer.to_string().contains("BIG is too large"), "{answer}");
}

#[tokio::test]
async fn terraform_shows_upload_rejection_reason() {
    let world =
        Setup::new().server("max_configuration_size = \"1 MiB\"").workspace_without_source("net").start();
    let mut random = fastrand::Rng::with_seed(1);
    let incompressible: String = std::iter::repeat_with(|| random.alphanumeric()).take(2 << 20).collect();
    for (block, content) in [(Block::Cloud, incompressible), (Block::Remote, "\0".repeat(2 << 20))] {
        let desk = TerraformClient::init_net(&world, block, terraform::SIMPLE).await;
        desk.write("large.bin", &content);
        let said = desk.terraform(&["apply", "-auto-approve"]).await.exits(1);
        assert!(said.contains("max_configuration_size"), "{said}");
    }
    let path = format!("workspaces/{}/configuration-versions", world.workspace("net").await.id);
    let (_, versions) = world.api("owner", "GET", &path, serde_json::Value::Null).await;
    assert_eq!([0, 1].map(|at| versions["data"][at]["attributes"]["status"].clone()), ["errored"; 2]);
}

#[tokio::test]
async fn proxy_error_includes_status() {
    let proxy = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let client = client::Client::new(&format!("http://{}", proxy.local_addr().unwrap()), "token").unwrap();
    std::thread::spawn(move || {
        let (mut stream, _) = proxy.accept().unwrap();
        BufReader::new(&stream).lines().find(|line| line.as_ref().unwrap().is_empty());
        stream.write_all(b"HTTP/1.1 413 Too Large\r\ncontent-length: 6\r\n\r\n<html>").unwrap();
    });
    let error = client.organizations().await.unwrap_err().to_string();
    assert!(error.contains("proxy") && error.contains("413") && error.contains("size limit"), "{error}");
}
