//! A workspace can access only its own data.

use std::path::Path;
use std::process::Command;

use client::Stage;
use serde_json::json;

use crate::support::{Setup, World, auto_apply, http, run_with_config_ok, terraform, token};

/// The files in a configuration archive.
pub fn names_in(world: &World, archive: &[u8]) -> Vec<String> {
    let path = world.path().join("download.tar.gz");
    std::fs::write(&path, archive).unwrap();
    let listed = Command::new("tar").arg("tvzf").arg(path).output().unwrap().stdout;
    let listed = String::from_utf8(listed).unwrap();
    let files = listed.lines().filter(|line| line.starts_with('-'));
    files.map(|line| line.rsplit(' ').next().unwrap().to_owned()).collect()
}

fn shell(command: &str) -> String {
    format!(
        "resource \"terraform_data\" \"shell\" {{\n  provisioner \"local-exec\" {{ command = {command:?} }}\n}}\n"
    )
}

fn commit_all(repository: &Path) {
    let commit =
        "git init -qb main && git add . && git -c user.name=t -c user.email=t@example.com commit -qm t";
    assert!(Command::new("sh").args(["-c", commit]).current_dir(repository).status().unwrap().success());
}

/// Sets environment variables for every workspace through the API.
async fn set_through_api(world: &World, variables: &[(&str, &str)]) {
    let set = world.create("organizations/acme/varsets", json!({ "name": "all", "global": true })).await;
    for (key, value) in variables {
        let variable = json!({ "category": "env", "key": key, "value": value });
        world.create(&format!("varsets/{set}/relationships/vars"), variable).await;
    }
}

#[tokio::test]
async fn configuration_download_omits_other_environments_secrets() {
    let settings = "working_directory = \"envs/dev\"\nvar_files = [\"../dev.tfvars\"]";
    let world = Setup::new().workspace_with("dev", "", |dev| dev.with(settings)).start();
    for (name, text) in [
        (".gitignore", "*.pem\n/build\n"),
        ("build/app.zip", "artifact"),
        ("envs/dev.tfvars", ""),
        ("envs/dev/main.tf", "output \"app\" { value = file(\"../../build/app.zip\") }"),
        ("envs/dev/own.pem", ""),
        ("envs/dev/terraform.tfvars", ""),
        ("envs/prod.tfvars", ""),
        ("envs/prod/.gitignore", "!public.pem\n"),
        ("envs/prod/key.pem", ""),
        ("envs/prod/main.tf", ""),
        ("envs/prod/public.pem", ""),
        ("envs/prod/terraform.tfstate", "{}"),
        ("envs/prod/terraform.tfstate.backup", "{}"),
        ("envs/prod/terraform.tfstate.d/eu/terraform.tfstate", "{}"),
        ("envs/prod/terraform.tfvars", ""),
        ("envs/prod/tfplan", ""),
    ] {
        let path = world.source("dev").join(name);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, text).unwrap();
    }
    let run = world.auto_applies("dev", "Applied").await;
    let version = run.id.replace("run-", "cv-");
    let url = format!("{}/api/v2/configuration-versions/{version}/download", world.daemon().address);
    let archive = http().build().unwrap().get(url).bearer_auth(token("owner")).send().await.unwrap();
    let expected = ".gitignore envs/dev/main.tf envs/dev/own.pem envs/dev/terraform.tfvars envs/dev.tfvars \
        envs/prod/.gitignore envs/prod/main.tf envs/prod/public.pem main.tf";
    assert_eq!(names_in(&world, &archive.bytes().await.unwrap()).join(" "), expected);
}

#[tokio::test]
async fn temporary_files_are_private_to_run() {
    let setup = Setup::new();
    let (gate, told) = (setup.gate("writer"), setup.shared("told").display().to_string());
    let writes = format!("f=$(mktemp); echo private-note > $f; echo $f > {told}; {}", gate.wait_command());
    let reads = format!("cat $(cat {told}) || echo refused-$((1 + 1))");
    let world = setup.workspace("writer", &shell(&writes)).workspace("reader", &shell(&reads)).start();
    let writer = world.queue_as("operator", "writer", auto_apply()).await;
    gate.reached().await;
    let log = world.log(&world.auto_applies("reader", "Applied").await, Stage::Apply).await;
    assert!(log.contains("refused-2") && !log.contains("private-note"), "{log}");
    gate.open();
    world.reaches(&writer, "Applied").await;
    let file = std::fs::read_to_string(told).unwrap();
    crate::support::wait_for("the file is deleted", async || {
        std::fs::metadata(file.trim()).is_err().then_some(())
    })
    .await;
}

#[tokio::test]
async fn api_variables_cannot_alter_fetch_or_expose_sockets() {
    let setup = Setup::new();
    let (repository, marker) = (setup.path().join("repository"), setup.shared("ran"));
    std::fs::create_dir(&repository).unwrap();
    let socket = setup.path().join("data/service.sock").display().to_string();
    let check = if test_host::has_namespaces() { format!("test ! -e {socket}") } else { "true".to_owned() };
    std::fs::write(repository.join("main.tf"), shell(&check)).unwrap();
    commit_all(&repository);
    let source = format!("source \"git\" {{ url = \"file://{}\" }}", repository.display());
    let world = setup
        .block(&format!("workspace \"net\" {{\n{source}\naccess = {{ operators = \"write\" }}\n}}"))
        .start();
    let _service = std::os::unix::net::UnixListener::bind(&socket).unwrap();
    // Any Git command that receives this variable writes its trace to the file.
    set_through_api(&world, &[("GIT_TRACE", marker.to_str().unwrap()), ("SSH_AUTH_SOCK", &socket)]).await;

    let run = world.auto_applies("net", "Applied").await;
    assert!(!marker.exists());
    assert!(world.log(&run, Stage::Plan).await.contains("SSH_AUTH_SOCK is ignored"));
}

#[tokio::test]
async fn backup_is_never_downloaded_with_a_configuration() {
    let setup = Setup::new();
    let repository = setup.path().join("repository");
    let source = format!("source \"git\" {{ url = \"file://{}\" }}", repository.display());
    let world = setup
        .workspace("copied", terraform::SIMPLE)
        .block(&format!("workspace \"committed\" {{\n{source}\naccess = {{ operators = \"write\" }}\n}}"))
        .start();
    let download = async |run: &client::Run| {
        let url = format!("{}/api/v2/runs/{}/configuration-version/download", world.daemon().address, run.id);
        http().build().unwrap().get(url).bearer_auth(token("owner")).send().await.unwrap()
    };
    world.auto_applies("copied", "Applied").await;
    let directory = world.source("copied");
    run_with_config_ok(&world, &["backup", directory.join("notes.txt").to_str().unwrap()]);

    let run = world.auto_applies("copied", "No Changes").await;
    assert!(world.log(&run, Stage::Plan).await.contains("Signalbox's own data, such as notes.txt"));
    assert_eq!(names_in(&world, &download(&run).await.bytes().await.unwrap()), ["main.tf"]);

    // This configuration is stored with the backup.
    std::fs::rename(directory, &repository).unwrap();
    commit_all(&repository);
    let refused = download(&world.auto_applies("committed", "Applied").await).await;
    assert_eq!(refused.status(), 404);
    let message = refused.text().await.unwrap();
    assert!(message.contains("notes.txt") && message.contains("is a backup"), "{message}");
}
