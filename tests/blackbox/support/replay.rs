//! Workspaces whose Terraform replays the recorded plans of the reference configuration.

use std::process::Command;

use super::{Setup, World, terraform};

pub const ENVIRONMENTS: [&str; 3] = ["dev", "staging", "prod"];

/// Embedded, because the user who runs the tests may be unable to read the checkout.
const ARCHIVE: &[u8] = include_bytes!("../../plans/plans.tar.gz");

const SCRIPT: &str = r#"
case "$1" in
  show) exec cat recorded.json ;;
  plan) terraform "$@" >/dev/null; status=$?; cat recorded.log; exit $status ;;
esac"#;

/// Starts a daemon with a workspace for each environment. Their plans must not be applied.
pub fn start() -> World {
    ENVIRONMENTS.into_iter().fold(Setup::new(), workspace).start()
}

/// Adds a workspace that replays what [`select`] chooses.
pub fn workspace(setup: Setup, name: &str) -> Setup {
    setup.workspace_with_script(name, terraform::SIMPLE, SCRIPT)
}

/// Makes the workspace's next plan that of a recording, such as `default-tag/dev`.
pub fn select(world: &World, workspace: &str, recording: &str) {
    let archive = world.path().join("plans.tar.gz");
    std::fs::write(&archive, ARCHIVE).expect("a file");
    let read = |extension: &str| {
        let name = format!("terraform/{recording}.{extension}");
        let output = Command::new("tar").arg("-xzOf").arg(&archive).arg(name).output();
        output.ok().filter(|output| output.status.success()).map(|output| output.stdout)
    };
    for (file, content) in
        [("recorded.json", read("json")), ("recorded.log", read("log").or_else(|| read("txt")))]
    {
        std::fs::write(world.source(workspace).join(file), content.expect("a recording")).expect("a file");
    }
}

/// Selects an edit that was recorded in every environment.
pub fn select_all(world: &World, edit: &str) {
    ENVIRONMENTS.iter().for_each(|name| select(world, name, &format!("{edit}/{name}")));
}
