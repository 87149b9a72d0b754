//! For each code that can be overridden, a run that has it.

use client::{Run, RunAction, RunFilter};

use super::{Forge, Setup, World, terraform, wait_for};

/// Defines a test for each scene, which calls `$check` with the scene's name.
#[macro_export]
macro_rules! for_each_obstacle {
    ($check:ident) => {
        $crate::for_each_obstacle!($check:
            upstream_unfinished upstream_failed upstream_hook_failed downstream_unfinished downstream_failed earlier_run
            earlier_run_needs_user earlier_run_held frozen needs_approval config_conflict policy_failed
            policy_failed_in_pull_request plan_failed_in_pull_request
        );
    };
    ($check:ident: $($scene:ident)*) => {
        $(
            #[tokio::test]
            async fn $scene() {
                Box::pin($check(&stringify!($scene).replace('_', "-"))).await;
            }
        )*
    };
}

/// A run of the workspace `net` that something holds back. `owner` may override it, and `planner` may not.
pub struct Obstacle {
    pub world: World,
    pub run: Run,
    pub code: String,
    /// The run that an override stops.
    pub earlier: Option<Run>,
    /// The run's state after an override.
    next_state: &'static str,
    forge: Option<Forge>,
}

const SOFT: &str =
    "policy \"soft\" {\n  query = \"data.p.deny\"\n  enforcement_level = \"soft-mandatory\"\n}\n";
const DENY: &str = "package p\nimport rego.v1\ndeny contains \"nothing is good enough\"\n";

impl Obstacle {
    /// Builds the scene of this name, and waits until its run has the code.
    pub async fn of(scene: &str) -> Self {
        let (setup, code) = (Setup::new(), scene.trim_end_matches("-in-pull-request"));
        let net = |setup: Setup| setup.workspace("net", terraform::SIMPLE);
        let mut forge = None;
        let (world, next_state) = match scene {
            "upstream-unfinished" | "upstream-failed" | "upstream-hook-failed" | "earlier-run-held" => {
                (behind_upstream(setup, scene).await, "Needs Confirmation")
            }
            "downstream-unfinished" | "downstream-failed" => {
                (behind_downstream(setup, scene).await, "Needs Confirmation")
            }
            "earlier-run" => {
                let hook = hook("before_plan", &setup.gate("plan").wait_command());
                (
                    queued(setup.workspace_with("net", terraform::SIMPLE, |net| net.with(&hook)), 2).await,
                    "Planning",
                )
            }
            "earlier-run-needs-user" => (queued(net(setup), 2).await, "Needs Confirmation"),
            "frozen" => {
                let freeze = "freeze \"incident\" {\nworkspaces = [\"net\"]\ncron = \"* * * * *\"\nreason = \"An <incident>\"\n}";
                (queued(net(setup).block(freeze), 1).await, "Applied")
            }
            "needs-approval" => {
                let rule =
                    "approval \"two\" {\nworkspaces = [\"net\"]\ncount = 2\noverride_teams = [\"owners\"]\n}";
                (queued(net(setup).block(rule), 1).await, "Applied")
            }
            "config-conflict" => {
                let repository =
                    forge.insert(Forge::start(setup.path(), &[("live/app/main.tf", terraform::SIMPLE)]));
                let roots = format!(
                    "workspace \"staging\" {{\n{}\ndiscover = [\"live/**\"]\n}}",
                    repository.source()
                );
                let setup = setup.block(&repository.connection()).block(&roots);
                let world = setup
                    .workspace_with("net", terraform::SIMPLE, |net| {
                        net.with("depends_on = [\"staging-db*\"]")
                    })
                    .start();
                world.workspace("net").await;
                start(&world, &["ne*"]);
                (world, "Needs Confirmation")
            }
            "policy-failed" => {
                (queued(net(setup).policy_set("rules", "net", SOFT, DENY), 1).await, "Policy Checked")
            }
            "policy-failed-in-pull-request" => {
                let repository = forge.insert(Forge::start(setup.path(), &[("main.tf", "# Empty.")]));
                (
                    proposed(setup.policy_set("rules", "net", SOFT, DENY), repository, terraform::SIMPLE),
                    "Policy Soft Failed",
                )
            }
            "plan-failed-in-pull-request" => {
                let repository = forge.insert(Forge::start(setup.path(), &[("main.tf", "# Empty.")]));
                (proposed(setup, repository, terraform::BROKEN_PLAN), "Plan Errored")
            }
            _ => panic!("there is no scene {scene}"),
        };
        let (run, earlier) = wait_for(&format!("a run has the code {code}"), async || {
            let mut runs = runs_of(&world, "net").await.into_iter();
            let run = runs.next()?;
            let overrides = world.client("owner").overrides(&run.id).await.expect("the run can be read");
            overrides
                .iter()
                .any(|one| one.code == code)
                .then(|| (run, runs.next().filter(|run| !run.is_final())))
        })
        .await;
        let forge = forge.filter(|_| run.plan_only);
        let obstacle = Self { world, run, code: code.to_owned(), earlier, next_state, forge };
        obstacle.reports("failure").await;
        obstacle
    }

    /// Waits for the effects of an override.
    pub async fn is_passed(&self) {
        self.world.reaches(&self.run, self.next_state).await;
        if let Some(earlier) = &self.earlier {
            assert!(["Discarded", "Canceled"].contains(&self.world.ends(earlier).await.state_name()));
        }
        self.reports("success").await;
    }

    /// Waits for this status, if the run plans a pull request.
    async fn reports(&self, state: &str) {
        let Some(forge) = &self.forge else { return };
        wait_for(&format!("the status is {state}"), async || {
            forge.status("signalbox/net").filter(|now| now == state)
        })
        .await;
    }
}

fn hook(when: &str, command: &str) -> String {
    format!("hook {when:?} {{\nwhen = {when:?}\ncommand = {command:?}\n}}")
}

/// The runs of a workspace, newest first.
async fn runs_of(world: &World, workspace: &str) -> Vec<Run> {
    let filter = RunFilter {
        workspace_id: Some(world.workspace(workspace).await.resource.id),
        ..RunFilter::default()
    };
    world.client("owner").runs(&filter, 1, 10).await.expect("the runs can be read").items
}

fn start(world: &World, arguments: &[&str]) {
    cli(world, &[&["run", "start"], arguments].concat());
}

fn cli(world: &World, arguments: &[&str]) {
    let output = world.cli("operator").args(arguments).output().expect("the binary starts");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}

async fn queued(setup: Setup, runs: usize) -> World {
    let world = setup.start();
    for _ in 0..runs {
        world.queue("net").await;
    }
    world
}

fn proposed(setup: Setup, forge: &Forge, main_tf: &str) -> World {
    let net = format!(
        "workspace \"net\" {{\n{}\nvcs {{\npull_requests {{}}\n}}\naccess = {{ operators = \"write\", planners = \"plan\" }}\n}}",
        forge.source()
    );
    let world = setup.block(&forge.connection()).block(&net).start();
    // A pull request that is open at the first poll is not planned.
    cli(&world, &["vcs", "sync"]);
    forge.propose(&[("main.tf", main_tf)]);
    cli(&world, &["vcs", "sync"]);
    world
}

async fn behind_upstream(setup: Setup, scene: &str) -> World {
    let is_broken = ["upstream-failed", "earlier-run-held"].contains(&scene);
    let base = if is_broken { terraform::BROKEN_PLAN } else { terraform::SIMPLE };
    let world = setup
        .workspace_with("base", base, |base| base.with(&hook("after_apply", "exit 1")))
        .workspace_with("net", terraform::SIMPLE, |net| net.with("depends_on = [\"base\"]"))
        .start();
    world.workspace("net").await;
    start(&world, &["*"]);
    if scene == "upstream-hook-failed" {
        world.confirm(&world.reaches(&runs_of(&world, "base").await[0], "Needs Confirmation").await).await;
    } else if scene == "earlier-run-held" {
        world.queue("net").await;
    }
    world
}

async fn behind_downstream(setup: Setup, scene: &str) -> World {
    let world = setup
        .workspace("net", terraform::SIMPLE)
        .workspace_with("app", terraform::SIMPLE, |app| app.with("depends_on = [\"net\"]"))
        .start();
    world.workspace("net").await;
    start(&world, &["*", "--auto-apply", "--follow"]);
    start(&world, &["*", "--destroy"]);
    if scene == "downstream-failed" {
        let destroy = world.reaches(&runs_of(&world, "app").await[0], "Needs Confirmation").await;
        world.act("operator", &destroy, RunAction::Discard).await.expect("the plan is discarded");
    }
    world
}
