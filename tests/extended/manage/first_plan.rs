//! Each command says the warning of a first plan once.

use std::process::Stdio;

use super::{json_of, ok, piped};
use crate::support::{Setup, Terminal, World, terraform, wait_for};

const WARNING: &str = "first plan";

fn world() -> World {
    Setup::new().workspace_with("net", terraform::SIMPLE, |net| net.with("confirm_first_plan = true")).start()
}

fn at_terminal(world: &World, arguments: &[&str]) -> Terminal {
    let mut command = world.cli("owner");
    command.args(arguments);
    Terminal::start(command)
}

#[tokio::test]
async fn follower_without_a_terminal_gets_one_warning_and_one_command() {
    let world = world();
    world.workspace("net").await;
    let path = world.path().join("followed");
    let file = std::fs::File::create(&path).unwrap();
    let mut command = world.cli("owner");
    command.args(["run", "start", "net", "--follow"]).stdin(Stdio::null());
    let mut follower = command.stdout(file.try_clone().unwrap()).stderr(file).spawn().unwrap();
    let printed = || std::fs::read_to_string(&path).unwrap();
    wait_for("the commands", async || printed().contains("signalbox run discard").then_some(())).await;

    let id = json_of(&world, "run show net")["id"].as_str().unwrap().to_owned();
    let (status, stdout, stderr) = piped(&world, "owner", &format!("run confirm {id} --follow"), "");

    assert_eq!((status, (stdout + &stderr).matches(WARNING).count()), (0, 1), "{stderr}");
    assert!(follower.wait().unwrap().success());
    let counts = [WARNING, "signalbox run confirm"].map(|text| printed().matches(text).count());
    assert_eq!(counts, [1, 1], "{}", printed());
    // The log has it for the Terraform CLI, and for later readers.
    for command in ["logs net", "logs net --follow"] {
        assert_eq!(ok(&world, command).matches(WARNING).count(), 1, "{command}");
    }
}

#[tokio::test]
async fn prompts_have_the_only_warning() {
    let world = world();
    world.workspace("net").await;

    let mut start = at_terminal(&world, &["run", "start", "net", "--follow"]);
    start.shows("applies it", 1).await;
    assert_eq!(start.screen().matches(WARNING).count(), 1, "{}", start.screen());
    start.interrupts();
    start.ends().await;

    let mut confirm = at_terminal(&world, &["run", "confirm", "net", "--follow"]);
    confirm.shows("applies it", 1).await;
    confirm.types("yes\n");
    assert!(confirm.ends().await.success());
    assert_eq!(confirm.screen().matches(WARNING).count(), 1, "{}", confirm.screen());
}

#[tokio::test]
async fn freeze_does_not_repeat_the_warning() {
    let world = world();
    world.workspace("net").await;
    ok(&world, "freeze start net --reason outage");

    let mut start = at_terminal(&world, &["run", "start", "net", "--follow"]);
    start.shows("applies it", 1).await;

    let screen = start.screen();
    assert_eq!(screen.matches(WARNING).count(), 1, "{screen}");
    assert_eq!(screen.matches("outage").count(), 1, "{screen}");
    start.interrupts();
    start.ends().await;
}
