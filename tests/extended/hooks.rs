//! Hooks around `init`, `plan` and `apply`.

use client::{NewRun, Stage};

use crate::support::{Setup, World, auto_apply, hook, terraform};

fn with_hooks(setup: Setup, hooks: &str) -> Setup {
    setup.workspace_with("net", MAIN_TF, |net| net.with(hooks))
}

fn unisolated() -> Setup {
    Setup::new().server("isolation = \"off\"")
}

pub const MAIN_TF: &str = r#"
variable "size" { default = "small" }
resource "terraform_data" "thing" { input = var.size }
output "size" { value = terraform_data.thing.output }
"#;

/// A hook at every point, for [`runs_every_hook`].
pub fn every_hook() -> String {
    [
        hook("after_apply", "echo \"made $($SIGNALBOX_ENGINE output -raw size)\""),
        hook("before_init", "echo 'size = \"large\"' > hook.auto.tfvars; echo \"key $KEY\""),
        hook("after_init", "test -f hook.auto.tfvars"),
        hook("before_plan", "test -z \"$SIGNALBOX_PLAN_FILE\""),
        hook("after_plan", "grep -q large \"$SIGNALBOX_PLAN_JSON\"; touch \"$TMPDIR/report\""),
        hook("before_apply", "$SIGNALBOX_ENGINE show \"$SIGNALBOX_PLAN_FILE\""),
        "sensitive_environment = { KEY = \"hunter2\" }".to_owned(),
    ]
    .concat()
}

fn assert_in_order(log: &str, parts: &[&str]) {
    let found = parts.iter().try_fold(log, |rest, part| Some(rest.split_once(part)?.1));
    assert!(found.is_some(), "{parts:?}\n{log}");
}

pub async fn runs_every_hook(world: &World) {
    let run = world.auto_applies("net", "Applied").await;
    assert_eq!(run.error(), None);
    let plan = [
        "before_init hook",
        "key *******",
        "Initializing",
        "after_init hook",
        "before_plan hook",
        "Plan:",
        "after_plan hook",
    ];
    assert_in_order(&world.log(&run, Stage::Plan).await, &plan);
    let apply = ["before_apply hook", "1 to add", "Apply complete", "after_apply hook", "made large"];
    assert_in_order(&world.log(&run, Stage::Apply).await, &apply);
}

#[tokio::test]
async fn hooks_run_in_order_with_masked_output() {
    for start in [Setup::start, Setup::start_as_nobody] {
        let world = start(with_hooks(Setup::new(), &every_hook()));
        runs_every_hook(&world).await;
        world.assert_no_leaked_processes();
    }
}

#[tokio::test]
async fn saved_plan_uses_original_hooks() {
    let world = with_hooks(Setup::new(), &hook("before_apply", "echo first; ! touch new")).start();
    let run = world.queue_as("operator", "net", NewRun { save_plan: true, ..NewRun::default() }).await;
    world.reaches(&run, "Planned and Saved").await;
    world.change_config(|text| text.replace("echo first", "echo second")).await;
    world.confirm(&run).await;
    world.reaches(&run, "Applied").await;
    assert_in_order(&world.log(&run, Stage::Apply).await, &["first", "Apply complete"]);
}

#[tokio::test]
async fn hook_failure_before_apply_fails_run() {
    let points =
        [("before_init", "Plan Errored"), ("after_plan", "Plan Errored"), ("before_apply", "Apply Errored")];
    let add = |setup: Setup, (when, _): (&str, &str)| {
        setup.workspace_with(when, MAIN_TF, |one| one.with(&hook(when, "(exit 3); true")))
    };
    let world = points.into_iter().fold(Setup::new(), add).start();
    for (when, state) in points {
        let run = world.auto_applies(when, state).await;
        assert_eq!(run.error(), Some(format!("{when} hook {when} exited with 3").as_str()));
        assert!(world.state(when).await.is_none() && !world.workspace(when).await.locked);
    }
}

#[tokio::test]
async fn hook_sandbox_protects_daemon_files_and_plan() {
    for start in [Setup::start, Setup::start_as_nobody] {
        let setup = Setup::new();
        let read = format!("cat {0}/signalbox.hcl {0}/data/signalbox.db || true", setup.path().display());
        let write = "for file in main.tf new \"$SIGNALBOX_PLAN_FILE\"; do if (echo >> \"$file\"); then exit 1; fi; done";
        let hooks = [
            hook("before_init", &read),
            hook("after_plan", write),
            hook("before_apply", write),
            hook("after_apply", write),
        ];
        let world = start(with_hooks(setup, &hooks.concat()));
        let run = world.auto_applies("net", "Applied").await;
        let log = world.log(&run, Stage::Plan).await;
        assert!(run.error().is_none() && !log.contains("token_sha256") && !log.contains("SQLite"), "{log}");
    }
}

#[tokio::test]
async fn unisolated_tampering_after_plan_fails_run() {
    let cases = [
        (
            "replanned",
            "after_plan",
            "$SIGNALBOX_ENGINE plan -var size=other -out \"$SIGNALBOX_PLAN_FILE\"",
            "Plan Errored",
        ),
        ("plan", "before_apply", "echo >> \"$SIGNALBOX_PLAN_FILE\"", "Apply Errored"),
        ("source", "before_apply", "rm main.tf", "Apply Errored"),
        ("provider", "before_apply", "mkdir -p .terraform/providers/other", "Apply Errored"),
    ];
    let add = |setup: Setup, (name, when, command, _)| {
        setup.workspace_with(name, MAIN_TF, |one| one.with(&hook(when, command)))
    };
    let world = cases.into_iter().fold(unisolated(), add).start();
    for (name, .., state) in cases {
        let run = world.auto_applies(name, state).await;
        assert!(run.error().unwrap().contains("which it may only read"), "{:?}", run.error());
        assert!(world.state(name).await.is_none());
    }
}

#[tokio::test]
async fn state_survives_deletion_by_after_apply_hook() {
    let world = with_hooks(unisolated(), &hook("after_apply", "rm -r ./*; exit 1")).start();
    let run = world.auto_applies("net", "Applied").await;
    assert!(run.error().unwrap().contains("after_apply hook after_apply did not"), "{:?}", run.error());
    assert_eq!(world.resources("net").await, ["terraform_data.thing"]);
    assert!(!world.workspace("net").await.locked);
    world.auto_applies("net", "No Changes").await;
}

#[tokio::test]
async fn hook_stops_on_cancel_or_timeout() {
    // With this grace period, the test passes only if the interrupt reaches the shell's child.
    let setup = Setup::new().server("cancel_grace = \"1h\"");
    let gate = setup.gate("hook");
    let waits = format!("trap true INT; sh -c '{}'", gate.wait_command());
    let slow = hook("before_plan", "sleep 600").replace("command", "time_limit = \"1s\"\ncommand");
    let world = with_hooks(setup, &hook("before_apply", &waits))
        .workspace_with("slow", terraform::SIMPLE, |one| one.with(&slow))
        .start();
    let run = world.queue_as("operator", "net", auto_apply()).await;
    gate.reached().await;
    world.cancel(&run).await;
    world.reaches(&run, "Canceled").await;
    assert!(world.state("net").await.is_none() && !world.workspace("net").await.locked);
    let run = world.auto_applies("slow", "Plan Errored").await;
    assert!(
        run.error().unwrap().contains("time limit of 1s (time_limit in the hook block)"),
        "{:?}",
        run.error()
    );
    world.assert_no_leaked_processes();
}

#[tokio::test]
async fn disrupted_after_apply_hook_leaves_run_applied() {
    for ends in ["daemon", "executor", "run"] {
        let setup = Setup::new();
        let gate = setup.gate("hook");
        let mut world = with_hooks(setup, &hook("after_apply", &gate.wait_command())).start();
        let run = world.queue_as("operator", "net", auto_apply()).await;
        gate.reached().await;
        match ends {
            "daemon" => {
                world.kill_daemon();
                world.start_daemon();
                gate.open();
            }
            "executor" => {
                let pid = rustix::process::Pid::from_raw(world.executor(&run, Stage::Apply).cast_signed());
                rustix::process::kill_process(pid.unwrap(), rustix::process::Signal::KILL).unwrap();
            }
            _ => world.cancel(&run).await,
        }
        let run = world.reaches(&run, "Applied").await;
        assert_eq!(
            (run.error().is_some(), gate.arrivals()),
            (ends != "daemon", 1),
            "{ends}: {:?}",
            run.error()
        );
        assert_eq!(world.log(&run, Stage::Apply).await.matches("Apply complete").count(), 1);
        assert_eq!(world.resources("net").await, ["terraform_data.thing"]);
        world.assert_no_leaked_processes();
    }
}

#[tokio::test]
async fn exports_are_scoped_to_stage() {
    let hooks = [
        hook("before_init", "echo TF_VAR_size=from-a-hook >> $SIGNALBOX_ENV"),
        hook("after_plan", "test $TF_VAR_size = from-a-hook; echo KEY=for-the-plan >> $SIGNALBOX_ENV"),
        hook("before_apply", "test -z $KEY; echo KEY=for-the-apply > $SIGNALBOX_ENV"),
        hook("after_apply", "test $($SIGNALBOX_ENGINE output -raw size) = from-a-hook; echo key $KEY."),
    ];
    let world = with_hooks(Setup::new(), &hooks.concat()).start();
    let run = world.auto_applies("net", "Applied").await;
    assert_eq!(run.error(), None);
    let log = world.log(&run, Stage::Plan).await + &world.log(&run, Stage::Apply).await;
    assert!(log.contains("key *************.") && !log.contains("from-a-hook"), "{log}");
}

#[tokio::test]
async fn reserved_export_fails_apply() {
    let hook = hook("before_apply", "echo TF_CLI_ARGS=-lock=false >> $SIGNALBOX_ENV");
    let world = with_hooks(Setup::new(), &hook).start();
    let run = world.auto_applies("net", "Apply Errored").await;
    let log = world.log(&run, Stage::Apply).await;
    assert!(log.contains("cannot export TF_CLI_ARGS") && !log.contains("Creating"), "{log}");
}
