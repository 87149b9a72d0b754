//! Property tests: every run finishes through legal transitions, under any user actions, outcomes and crashes.

use std::time::Duration;

use authz::Principal;
use engine::{RunAction, RunRequest};
use executor::{Observation, Outcome};
use lifecycle::id::RunId;
use lifecycle::{Rule, Stage, State};
use policy::EnforcementLevel::{HardMandatory, SoftMandatory};
use proptest::prelude::*;
use proptest::sample::{Index, select};
use proptest::test_runner::RngSeed;

use crate::support::{
    Action, End, Interrupted, Point, Script, TestConfig, TestDaemon, World, assert_legal, assert_one_holder,
};

const WORKSPACES: [&str; 3] = ["net", "guarded", "other"];

#[derive(Debug, Clone)]
enum Op {
    Queue {
        workspace: &'static str,
        request: Box<RunRequest>,
        scripts: [Script; 3],
    },
    Act(Index, RunAction),
    Lock(&'static str),
    Unlock(&'static str),
    /// A running execution ends.
    End(Index),
    /// An executor dies.
    Lose(Index),
    /// An interrupt's grace period expires.
    Kill(Index),
    Quiet,
    /// The configuration is changed.
    Reconfigure(TestConfig),
    /// Time passes.
    Pass,
    /// Arms a panic at this fault point.
    Panic(&'static str),
    /// A call fails.
    Fail(Stage, Point),
    /// The daemon dies as soon as this many more calls were made to the executor.
    DieInCall(usize),
    DieNow,
}

fn scripts(ends: Vec<End>) -> impl Strategy<Value = Script> {
    let interrupted = select(vec![Interrupted::Ends, Interrupted::Finishes, Interrupted::Ignores]);
    (select(ends), any::<bool>(), interrupted).prop_map(|(end, gated, interrupted)| Script {
        end,
        gated,
        interrupted,
    })
}

fn queue() -> impl Strategy<Value = Op> {
    let plan =
        scripts(vec![End::Success, End::Success, End::Success, End::NoChanges, End::Fails("terraform plan")]);
    let check = scripts(vec![
        End::Success,
        End::Success,
        End::PolicyFails(SoftMandatory),
        End::PolicyFails(HardMandatory),
        End::Fails("policy-check"),
    ]);
    let apply = scripts(vec![End::Success, End::Success, End::Fails("terraform apply"), End::Lost]);
    let request = (any::<bool>(), 0..8_u8).prop_map(|(auto_apply, kind)| RunRequest {
        auto_apply: (kind != 0).then_some(auto_apply),
        plan_only: kind == 0,
        destroy: kind == 1,
        allow_empty_apply: kind == 2,
        ..RunRequest::default()
    });
    (select(&WORKSPACES[..]), request, plan, check, apply).prop_map(
        |(workspace, request, plan, check, apply)| Op::Queue {
            workspace,
            request: Box::new(request),
            scripts: [plan, check, apply],
        },
    )
}

fn op() -> impl Strategy<Value = Op> {
    let action = select(vec![
        RunAction::Apply,
        RunAction::Apply,
        RunAction::Discard,
        RunAction::Cancel,
        RunAction::ForceCancel,
        RunAction::OverridePolicies,
    ]);
    let shape = (1..4_usize, any::<bool>(), 0..4_usize).prop_map(|(slots, operator_writes, left)| {
        // Half of the configurations have all workspaces.
        let workspaces = WORKSPACES.iter().skip(left % WORKSPACES.len());
        let workspaces = workspaces.map(|name| (*name).to_owned()).collect();
        TestConfig { slots, operator_writes, workspaces, ..TestConfig::default() }
    });
    prop_oneof![
        6 => queue(),
        8 => (any::<Index>(), action).prop_map(|(run, action)| Op::Act(run, action)),
        1 => select(&WORKSPACES[..]).prop_map(Op::Lock),
        1 => select(&WORKSPACES[..]).prop_map(Op::Unlock),
        4 => any::<Index>().prop_map(Op::End),
        1 => any::<Index>().prop_map(Op::Lose),
        1 => any::<Index>().prop_map(Op::Kill),
        4 => Just(Op::Quiet),
        1 => shape.prop_map(Op::Reconfigure),
        2 => (0..12_usize).prop_map(Op::DieInCall),
        1 => Just(Op::DieNow),
    ]
}

/// Generates a fault inside the daemon.
fn fault() -> impl Strategy<Value = Op> {
    let point = select(vec![
        "run-actor",
        "run-actor-launch",
        "run-actor-conclude",
        "run-actor-record",
        "workspace-actor",
        "workspaces-actor",
    ]);
    let call = select(vec![
        Point::Attach,
        Point::Launch,
        Point::Claimed,
        Point::Wait,
        Point::Settle,
        Point::Interrupt,
    ]);
    prop_oneof![
        point.prop_map(Op::Panic),
        (select(&Stage::EXECUTED[..]), call).prop_map(|(stage, call)| Op::Fail(stage, call)),
        Just(Op::Pass),
    ]
}

fn carry_out(world: &World, daemon: &TestDaemon, runs: &mut Vec<RunId>, op: Op) {
    let executor = world.executor();
    let running = executor.running();
    match op {
        Op::Queue { workspace, request, scripts } => {
            // The workspace may be removed, or the operator may have lost access.
            let Ok(run) = daemon.try_queue_as("operator", workspace, &request) else { return };
            for (stage, script) in Stage::EXECUTED.into_iter().zip(scripts) {
                executor.script_of(run, stage, script);
            }
            runs.push(run);
        }
        // Illegal actions are rejected without effect.
        Op::Act(index, action) if !runs.is_empty() => drop(daemon.try_act("owner", *index.get(runs), action)),
        Op::Lock(workspace) => {
            let workspace = daemon.workspace(workspace).id;
            let _ = daemon.wait(
                "a lock",
                daemon.engine().lock_workspace(Principal::User("owner"), workspace, String::new()),
            );
        }
        Op::Unlock(workspace) => unlock(daemon, workspace),
        Op::End(index) if !running.is_empty() => {
            let (run, stage) = *index.get(&running);
            executor.end(run, stage);
        }
        Op::Lose(index) if !running.is_empty() => {
            let (run, stage) = *index.get(&running);
            executor.end_as(run, stage, End::Lost);
        }
        Op::Kill(index) if !running.is_empty() => {
            let (run, stage) = *index.get(&running);
            if executor.stops(run, stage).0 > 0 {
                executor.expire_grace(run, stage);
            }
        }
        Op::Quiet => daemon.wait_idle(),
        Op::Reconfigure(shape) => daemon.reconfigure(world.config(&shape)),
        Op::Pass => daemon.advance(Duration::from_secs(1)),
        Op::Panic(point) => world.arm(point, 1),
        Op::Fail(stage, point) => executor.at(stage, point, Action::Fail(1)),
        Op::DieInCall(calls) => executor.hold_call(calls),
        Op::Act(..) | Op::End(_) | Op::Lose(_) | Op::Kill(_) | Op::DieNow => {}
    }
}

fn unlock(daemon: &TestDaemon, workspace: &str) {
    let workspace = daemon.workspace(workspace).id;
    let _ =
        daemon.wait("no lock", daemon.engine().force_unlock_workspace(Principal::User("owner"), workspace));
}

/// Ends executions and decides waiting runs until none remain, advancing the clock by `time` in each round.
fn finish_all_runs(world: &World, daemon: &TestDaemon, runs: &[RunId], time: Duration) {
    for workspace in WORKSPACES {
        unlock(daemon, workspace);
    }
    let left = || daemon.wait("runs are read", daemon.store().non_final_runs()).unwrap();
    for _ in 0..10 * runs.len() + 10 {
        let left = left();
        if left.is_empty() {
            return;
        }
        world.executor().end_all();
        for (at, run) in left.iter().enumerate().filter(|(_, run)| run.state.waits_for_person()) {
            let action = if at % 2 == 0 { RunAction::Apply } else { RunAction::Discard };
            if daemon.try_act("owner", run.id, action).is_err() {
                // The run needs an override, or has already moved on.
                let _ = daemon.try_act("owner", run.id, RunAction::Discard);
            }
        }
        daemon.advance(time);
    }
    panic!("stuck: {:#?}\n{:#?}", left(), world.executor());
}

fn assert_invariants(world: &World, daemon: &TestDaemon, runs: &[RunId]) {
    let all: Vec<_> = runs.iter().map(|run| daemon.run(*run)).collect();
    for run in &all {
        assert_legal(run, &daemon.journal(run.id));
        world.assert_finished(daemon, run.id);
        let rules = daemon.rules(run.id);
        let apply = world.executor().observed(run.id, Stage::Apply);
        if world.executor().started(run.id).contains(&Stage::Apply) {
            let approved =
                [Rule::PlanAutoApplied, Rule::PlanConfirmed, Rule::CheckedAutoApplied, Rule::CheckedDecided];
            assert!(approved.iter().any(|rule| rules.contains(rule)), "{rules:?}");
            assert!(!run.facts.plan_only);
        }
        let succeeded = matches!(apply, Observation::Finished(end) if end.outcome == Outcome::Succeeded);
        assert_eq!(run.state == State::Applied, succeeded, "{run:#?}");
    }
    let journal = daemon.wait("the journal", daemon.store().journal_after(0, u32::MAX)).unwrap();
    assert_one_holder(&all, &journal);
}

/// Performs `ops`, restarting the daemon after each crash, and checks the invariants.
fn run_scenario(ops: Vec<Op>, time: Duration) {
    let world = World::new();
    let mut shape = TestConfig::default();
    let mut daemon = world.start_daemon();
    let mut runs = Vec::new();
    for op in ops {
        let dies = matches!(op, Op::DieNow);
        if let Op::Reconfigure(new) = &op {
            shape.clone_from(new);
        }
        carry_out(&world, &daemon, &mut runs, op);
        if dies || world.executor().holds() || daemon.has_ended() {
            daemon.crash();
            world.executor().disarm();
            daemon = world.start_daemon_with(&shape);
        }
    }
    world.disarm();
    if world.executor().is_armed() || world.executor().holds() {
        daemon.crash();
        world.executor().disarm();
        daemon = world.start_daemon_with(&shape);
    }
    daemon.reconfigure(world.config(&TestConfig::default()));
    finish_all_runs(&world, &daemon, &runs, time);
    assert_invariants(&world, &daemon, &runs);
}

/// Uses a fixed seed unless `PROPTEST_CASES` is set, optionally with `PROPTEST_RNG_SEED`.
fn config(seed: u64) -> ProptestConfig {
    let of_environment = ProptestConfig::default();
    let looks = std::env::var_os("PROPTEST_CASES").is_some();
    ProptestConfig {
        cases: if looks { of_environment.cases } else { 8 },
        rng_seed: if looks { of_environment.rng_seed } else { RngSeed::Fixed(seed) },
        max_shrink_iters: 200,
        max_shrink_time: 60_000,
        failure_persistence: None,
        ..of_environment
    }
}

proptest! {
    #![proptest_config(config(1))]

    #[test]
    fn runs_finish_legally_without_timers(
        ops in prop::collection::vec(op(), 1..40),
    ) {
        run_scenario(ops, Duration::ZERO);
    }
}

proptest! {
    #![proptest_config(config(2))]

    #[test]
    fn runs_finish_legally_despite_faults(
        ops in prop::collection::vec(prop_oneof![3 => op().boxed(), 1 => fault().boxed()], 1..40),
    ) {
        run_scenario(ops, Duration::from_secs(5));
    }
}
