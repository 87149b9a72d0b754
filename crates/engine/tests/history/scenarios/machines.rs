//! Faults of machines, agents and their networks during the applies of a directory source.

use lifecycle::State;
use store::Run;

use crate::actions::Action::{self, *};
use crate::actions::Edit;
use crate::actions::Operation::*;
use crate::actions::Target::{Daemon, Worker};
use crate::settings::Workspace::Local;
use crate::settings::{Feature, Kind, Link, Mode, Setup};
use crate::simulation::machine::Fault;
use crate::world::World;

const RUN: Action = User(Local, Queue(Kind::Normal));
/// No setting applies the first plan against an empty backend.
const FIRST_RUN: Action = User(Local, Queue(Kind::ConfirmedInAdvance));
const CONFIRM: Action = User(Local, Confirm);
const FORCE_CANCEL: Action = User(Local, ForceCancel);
const UNLOCK: Action = User(Local, Unlock);

fn setup(agents: usize, local_backend: bool) -> Setup {
    let mut features = vec![Feature::GradualApplies];
    features.extend(local_backend.then_some(Feature::LocalBackend));
    Setup { workspaces: vec![(Local, Mode::Auto)], link: Link::Independent, features, agents }
}

fn with_agents(agents: usize) -> World {
    World::new(setup(agents, false))
}

fn newest(world: &World) -> Run {
    world.unfinished_runs().pop().unwrap()
}

#[test]
fn unresponsive_apply_is_awaited() {
    for (agents, machine) in [(0, "daemon "), (1, "agent machine-2")] {
        for (fault, cause) in [(Fault::Suspended, "did not respond"), (Fault::IoErrors, "Input/output error")]
        {
            let mut world = with_agents(agents);
            let run = newest(world.perform(&[
                Declare(20),
                RUN,
                Inject(Worker, fault),
                User(Local, Cancel),
                Ticks(12),
            ]));
            let stall = run.stall.unwrap();
            assert!(stall.machine.starts_with(machine) && stall.cause.contains(cause), "{stall:?}");
            world.perform(&[Hours, Ticks(7), Heal]).recover_and_verify();
            assert_eq!(world.find_run(run.id).unwrap().state, State::Applied);
            assert!(world.read_workspace(Local).current_state_version.is_some());
        }
    }
}

#[test]
fn force_cancel_ends_unresponsive_apply() {
    for agents in [0, 1] {
        for fault in [Fault::Suspended, Fault::IoErrors] {
            let mut world = with_agents(agents);
            world.perform(&[Declare(20), RUN, Ticks(1), Inject(Worker, fault), FORCE_CANCEL, Ticks(4)]);
            assert_eq!(world.unfinished_runs(), []);
            assert_eq!(world.hosts[agents].machine.applying(), []);
            world.recover_and_verify();
        }
    }
}

#[test]
fn late_result_invalidates_waiting_plans() {
    for local_backend in [false, true] {
        for confirmed in [&[][..], &[Stop(Worker), CONFIRM]] {
            let mut world = World::new(setup(1, local_backend));
            world.perform(&[
                FIRST_RUN,
                Inject(Worker, Fault::BodyLimit),
                Ticks(3),
                FORCE_CANCEL,
                UNLOCK,
                Declare(4),
                RUN,
                Ticks(2),
            ]);
            // The agent's only slot and its working directory are free again.
            assert_eq!(newest(&world).state, State::NeedsConfirmation);
            world.perform(confirmed).perform(&[Heal, Ticks(6), UNLOCK, CONFIRM]).recover_and_verify();
        }
    }
}

#[test]
fn late_state_never_replaces_newer_state() {
    let mut world = with_agents(2);
    world.perform(&[
        Declare(1),
        RUN,
        Ticks(1),
        Declare(5),
        RUN,
        Inject(Worker, Fault::Partition),
        Ticks(4),
        FORCE_CANCEL,
    ]);
    world.perform(&[UNLOCK, Declare(2), RUN, CONFIRM, Ticks(1), Heal, Ticks(2)]);
    let lock = world.read_workspace(Local).lock.unwrap();
    world.recover_and_verify();
    assert!(lock.reason.contains("has changed since the apply was planned"), "{lock:?}");
}

#[test]
fn checkpoint_survives_agent_loss() {
    let mut world = with_agents(1);
    world
        .perform(&[Declare(5), RUN, Ticks(3), Inject(Worker, Fault::Partition), Ticks(1), LoseAgent])
        .recover_and_verify();
    assert_eq!(
        world.outside.lock().ledger.objects.values().filter(|object| object.must_be_recoverable).count(),
        2
    );
}

#[test]
fn cloned_agent_neither_repeats_nor_ends_apply() {
    with_agents(1).perform(&[RUN, CopyAgent, Ticks(1)]).recover_and_verify();
    let mut world = with_agents(1);
    world.perform(&[RUN, Inject(Worker, Fault::Partition), Stop(Daemon), CopyAgent]);
    world.hosts[2].machine.set_fault(Some(Fault::IoErrors));
    world.perform(&[Restart(Daemon), Hours]).recover_and_verify();
}

#[test]
fn state_is_recovered_from_log() {
    for (agents, ticks) in [(0, 0), (0, 1), (1, 0), (1, 1)] {
        let mut world = with_agents(agents);
        world.perform(&[RUN, Ticks(ticks), Inject(Worker, Fault::DiskFull), Ticks(1), Heal, Ticks(5), RUN]);
        let is_planned = (0..60).any(|_| {
            world.perform(&[Ticks(1)]).unfinished_runs().iter().all(|run| run.state.waits_for_person())
        });
        assert!(is_planned, "{:?}", world.unfinished_runs());
        world.perform(&[CONFIRM]).recover_and_verify();
        assert_eq!(world.outside.lock().ledger.objects.len(), 3);
    }
}

#[test]
fn agent_with_full_disk_claims_no_job() {
    let mut world = with_agents(1);
    let run = newest(world.perform(&[Inject(Worker, Fault::DiskFull), RUN, Ticks(11)]));
    assert_eq!((run.state.execution(), run.stall.unwrap().machine.as_str()), (None, "agent machine-2"));
    world.recover_and_verify();
    assert_eq!(world.find_run(run.id).unwrap().state, State::Applied);
}

#[test]
fn unexpected_empty_state_blocks_auto_apply() {
    World::new(setup(1, true))
        .perform(&[FIRST_RUN, Ticks(3), LoseAgent, User(Local, Queue(Kind::Destroy))])
        .recover_and_verify();
}

#[test]
fn changed_source_blocks_auto_apply() {
    for edit in [Edit::ReuseName, Edit::TerraformWorkspace] {
        with_agents(0).perform(&[RUN, Ticks(3), Config(Local, edit)]).recover_and_verify();
    }
}

#[test]
fn restore_neither_loses_nor_repeats_apply() {
    with_agents(1)
        .perform(&[Backup, RUN, Ticks(1), Restore, Ticks(3), User(Local, Queue(Kind::Destroy))])
        .recover_and_verify();
}

#[test]
fn disabling_auto_apply_stops_queued_apply() {
    let mut world = with_agents(1);
    world.perform(&[Inject(Worker, Fault::LostReplies), RUN]);
    let is_queued =
        (0..40).any(|_| newest(world.perform(&[Ticks(1)])).state == State::Applying(lifecycle::Work::Queued));
    assert!(is_queued);
    world.perform(&[Config(Local, Edit::AutoApply)]).recover_and_verify();
}

#[test]
fn source_revert_after_partial_apply_needs_confirmation() {
    let change = Config(Local, Edit::Path);
    with_agents(0)
        .perform(&[RUN, Ticks(3), change, RUN, CONFIRM, Ticks(1), ProviderError, change])
        .recover_and_verify();
}

#[test]
fn state_push_invalidates_saved_plan() {
    with_agents(0)
        .perform(&[
            RUN,
            Ticks(3),
            Declare(4),
            User(Local, Queue(Kind::Saved)),
            User(Local, PushState),
            CONFIRM,
        ])
        .recover_and_verify();
}

#[test]
fn stale_or_foreign_state_blocks_auto_apply() {
    let (setup, switch) = (setup(1, true), Config(Local, Edit::Pool));
    World::new(setup.clone()).perform(&[FIRST_RUN, Ticks(3), RewindBackend(Local)]).recover_and_verify();
    World::new(setup)
        .perform(&[FIRST_RUN, Ticks(3), switch, Declare(4), RUN, CONFIRM, Ticks(4), switch])
        .recover_and_verify();
}

#[test]
fn state_is_delivered_after_inconclusive_report() {
    let mut world = with_agents(1);
    let run =
        newest(world.perform(&[Declare(1), RUN, Stop(Worker), Inject(Worker, Fault::BrokenDisk), Ticks(1)]));
    // Without this file, the agent cannot find the state.
    let report = runner::RunDir::new(&world.hosts[1].machine.data_dir(), run.id).fetch_report();
    let content = std::fs::read(&report).unwrap();
    std::fs::write(&report, "").unwrap();
    // The daemon stores a report without the state, and the agent restarts before it has marked that state as retained.
    world.perform(&[Restart(Worker), Hours, Stop(Worker)]);
    assert_eq!(world.find_run(run.id).unwrap().state, State::ApplyErrored);
    std::fs::write(&report, content).unwrap();
    world.recover_and_verify();
    assert!(world.read_workspace(Local).current_state_version.is_some());
}

#[test]
fn unobserved_apply_leaves_no_claim() {
    let unobserved = [
        Config(Local, Edit::AutoApply),
        RUN,
        Inject(Worker, Fault::IoErrors),
        CONFIRM,
        FORCE_CANCEL,
        Ticks(8),
    ];
    with_agents(1).perform(&unobserved).recover_and_verify();
}

#[test]
fn agent_restart_before_launch_still_applies() {
    let mut world = with_agents(1);
    let run = newest(world.perform(&[
        Config(Local, Edit::AutoApply),
        RUN,
        Inject(Worker, Fault::LostLaunchReplies),
        CONFIRM,
    ]))
    .id;
    let is_granted = (0..40).any(|_| {
        let job = world
            .perform(&[Ticks(1)])
            .call_engine(async |engine| engine.store().job(run, lifecycle::Stage::Apply).await);
        job.unwrap().is_some_and(|job| job.execution.is_some())
    });
    assert!(is_granted && world.hosts[1].machine.applying().is_empty());
    world.perform(&[Restart(Worker)]).recover_and_verify();
    assert_eq!(world.find_run(run).unwrap().state, State::Applied);
}

#[test]
fn lost_launch_reply_applies_once() {
    let mut world = with_agents(1);
    let run = newest(world.perform(&[Inject(Worker, Fault::LostReplies), RUN, AwaitLaunch]));
    assert_eq!(world.outside.lock().lost_launch_replies, 1);
    world.perform(&[Ticks(2)]).recover_and_verify();
    assert_eq!(world.find_run(run.id).unwrap().state, State::Applied);
}

/// Every other lock is refused while a run holds the workspace, or also ends or outdates that run.
#[test]
fn lock_stops_confirmed_apply() {
    let mut world = with_agents(0);
    let run = newest(world.perform(&[
        Config(Local, Edit::AutoApply),
        RUN,
        Inject(Daemon, Fault::IoErrors),
        CONFIRM,
    ]));
    world.perform(&[InterruptAdoption, Heal]).recover_and_verify();
    let error = world.find_run(run.id).unwrap().error().unwrap();
    assert!(error.contains("the workspace is locked"), "{error}");
}
