//! Fixed histories, so that each rule is exercised whatever the seed.

use lifecycle::State;
use store::Run;

use crate::actions::Action::{self, *};
use crate::actions::Target::{Daemon, Worker};
use crate::actions::{Edit, Kind};
use crate::machine::Fault;
use crate::world::{Setup, World};

const RUN: Action = Queue(Kind::Normal);

fn with_agents(agents: usize) -> World {
    World::new(Setup { agents, local_backend: false })
}

fn newest(world: &mut World) -> Run {
    world.unfinished_runs().pop().unwrap()
}

#[test]
fn unresponsive_apply_is_awaited() {
    for (agents, machine) in [(0, "daemon "), (1, "agent machine-2")] {
        for (fault, cause) in [(Fault::Suspended, "did not respond"), (Fault::IoErrors, "Input/output error")]
        {
            let mut world = with_agents(agents);
            let run = newest(world.perform(&[Declare(20), RUN, Inject(Worker, fault), Cancel, Ticks(12)]));
            let stall = run.stall.unwrap();
            assert!(stall.machine.starts_with(machine) && stall.cause.contains(cause), "{stall:?}");
            world.perform(&[Hours, Ticks(7), Heal]).recover_and_verify();
            assert_eq!(world.find_run(run.id).unwrap().state, State::Applied);
            assert!(world.read_workspace().current_state_version.is_some());
        }
    }
}

#[test]
fn force_cancel_ends_unresponsive_apply() {
    for agents in [0, 1] {
        for fault in [Fault::Suspended, Fault::IoErrors] {
            let mut world = with_agents(agents);
            world.perform(&[Declare(20), RUN, Ticks(1), Inject(Worker, fault), ForceCancel, Ticks(4)]);
            assert_eq!(world.unfinished_runs(), []);
            assert_eq!(world.hosts[agents].machine.applying(), []);
            world.recover_and_verify();
        }
    }
}

#[test]
fn late_result_invalidates_waiting_plans() {
    for local_backend in [false, true] {
        for confirmed in [&[][..], &[Stop(Worker), Confirm]] {
            let mut world = World::new(Setup { agents: 1, local_backend });
            world.perform(&[
                RUN,
                Inject(Worker, Fault::BodyLimit),
                Ticks(3),
                ForceCancel,
                Unlock,
                Declare(4),
                RUN,
                Ticks(2),
            ]);
            // The agent's only slot and its working directory are free again.
            assert_eq!(newest(&mut world).state, State::NeedsConfirmation);
            world.perform(confirmed).perform(&[Heal, Ticks(6), Unlock, Confirm]).recover_and_verify();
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
        ForceCancel,
    ]);
    world.perform(&[Unlock, Declare(2), RUN, Confirm, Ticks(1), Heal, Ticks(2)]);
    let lock = world.read_workspace().lock.unwrap();
    world.recover_and_verify();
    assert!(lock.reason.contains("has changed since the apply was planned"), "{lock:?}");
}

#[test]
fn checkpoint_survives_agent_loss() {
    let mut world = with_agents(1);
    world
        .perform(&[Declare(5), RUN, Ticks(3), Inject(Worker, Fault::Partition), Ticks(1), LoseAgent])
        .recover_and_verify();
    assert_eq!(world.ledger().objects.values().filter(|object| object.must_be_recoverable).count(), 2);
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
        world.perform(&[Confirm]).recover_and_verify();
        assert_eq!(world.ledger().objects.len(), 3);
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
    World::new(Setup { agents: 1, local_backend: true })
        .perform(&[RUN, Ticks(3), LoseAgent, Queue(Kind::Destroy)])
        .recover_and_verify();
}

#[test]
fn changed_source_blocks_auto_apply() {
    for edit in [Edit::ReuseName, Edit::TerraformWorkspace] {
        with_agents(0).perform(&[RUN, Ticks(3), Config(edit)]).recover_and_verify();
    }
}

#[test]
fn restore_neither_loses_nor_repeats_apply() {
    with_agents(1)
        .perform(&[Backup, RUN, Ticks(1), Restore, Ticks(3), Queue(Kind::Destroy)])
        .recover_and_verify();
}

#[test]
fn disabling_auto_apply_stops_queued_apply() {
    let mut world = with_agents(1);
    world.perform(&[Inject(Worker, Fault::LostReplies), RUN]);
    let is_queued =
        (0..40).any(|_| newest(world.perform(&[Ticks(1)])).state == State::Applying(lifecycle::Work::Queued));
    assert!(is_queued);
    world.perform(&[Config(Edit::AutoApply)]).recover_and_verify();
}

#[test]
fn source_revert_after_partial_apply_needs_confirmation() {
    let change = Config(Edit::Source);
    with_agents(0)
        .perform(&[RUN, Ticks(3), change, RUN, Confirm, Ticks(1), ProviderError, change])
        .recover_and_verify();
}

#[test]
fn state_push_invalidates_saved_plan() {
    with_agents(0)
        .perform(&[RUN, Ticks(3), Declare(4), Queue(Kind::Saved), PushState, Confirm])
        .recover_and_verify();
}

#[test]
fn stale_or_foreign_state_blocks_auto_apply() {
    let (setup, switch) = (Setup { agents: 1, local_backend: true }, Config(Edit::Pool));
    World::new(setup).perform(&[RUN, Ticks(3), RewindBackend]).recover_and_verify();
    World::new(setup)
        .perform(&[RUN, Ticks(3), switch, Declare(4), RUN, Confirm, Ticks(4), switch])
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
    assert!(world.read_workspace().current_state_version.is_some());
}

#[test]
fn unobserved_apply_leaves_no_claim() {
    let unobserved =
        [Config(Edit::AutoApply), RUN, Inject(Worker, Fault::IoErrors), Confirm, ForceCancel, Ticks(8)];
    with_agents(1).perform(&unobserved).recover_and_verify();
}

#[test]
fn agent_restart_before_launch_still_applies() {
    let mut world = with_agents(1);
    let run = newest(world.perform(&[
        Config(Edit::AutoApply),
        RUN,
        Inject(Worker, Fault::LostLaunchReplies),
        Confirm,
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
    assert_eq!(world.ledger().lost_launch_replies, 1);
    world.perform(&[Ticks(2)]).recover_and_verify();
    assert_eq!(world.find_run(run.id).unwrap().state, State::Applied);
}

/// Every other lock is refused while a run holds the workspace, or also ends or outdates that run.
#[test]
fn lock_stops_confirmed_apply() {
    let mut world = with_agents(0);
    let run =
        newest(world.perform(&[Config(Edit::AutoApply), RUN, Inject(Daemon, Fault::IoErrors), Confirm]));
    world.perform(&[InterruptAdoption, Heal]).recover_and_verify();
    let error = world.find_run(run.id).unwrap().error.unwrap();
    assert!(error.contains("the workspace is locked"), "{error}");
}
