//! Generates histories. Uniformly random actions rarely get far, so each round follows a run, with every step optional.

use proptest::prelude::*;
use proptest::sample::select;

use crate::actions::{Action, Edit, Kind, Target};
use crate::machine::Fault;
use crate::world::Setup;

fn edit() -> impl Strategy<Value = Action> {
    select(&[Edit::Source, Edit::AutoApply, Edit::Pool, Edit::Rename, Edit::ReuseName])
        .prop_map(Action::Config)
}

fn queue() -> impl Strategy<Value = Action> {
    let other = select(&[Kind::ConfirmedInAdvance, Kind::Destroy, Kind::Saved, Kind::PlanOnly]);
    prop_oneof![2 => Just(Kind::Normal), 1 => other].prop_map(Action::Queue)
}

fn fault() -> impl Strategy<Value = Action> {
    use Fault::{
        BodyLimit, BrokenDisk, DiskFull, DuplicatedRequests, IoErrors, LostReplies, Partition, Suspended,
    };
    let target = || select(&[Target::Worker, Target::Worker, Target::Daemon, Target::FirstAgent]);
    let lasting = select(&[
        Partition,
        Partition,
        BodyLimit,
        BrokenDisk,
        DiskFull,
        IoErrors,
        Suspended,
        LostReplies,
        DuplicatedRequests,
    ]);
    prop_oneof![
        9 => lasting.prop_map(|fault| Action::Inject(Target::Worker, fault)),
        1 => target().prop_map(Action::Stop),
        1 => target().prop_map(Action::Restart),
        1 => target().prop_map(Action::Reboot),
        2 => (target(), prop_oneof![0..30_u32, 0..400_u32]).prop_map(|(target, wakes)| Action::CrashAfter(target, wakes)),
        5 => select(&[Action::ProviderError, Action::LoseAgent, Action::CopyAgent, Action::Restore]),
    ]
}

fn lost_replies() -> impl Strategy<Value = Action> {
    select(&[Fault::LostReplies, Fault::LostReplies, Fault::LostLaunchReplies])
        .prop_map(|fault| Action::Inject(Target::Worker, fault))
}

fn anything() -> impl Strategy<Value = Action> {
    use Action::{
        Backup, Cancel, Confirm, Discard, ForceCancel, ForceExecute, Heal, PushState, Restore, Unlock,
    };
    prop_oneof![
        edit(),
        queue(),
        fault(),
        select(&[
            Backup,
            Cancel,
            Confirm,
            Discard,
            ForceCancel,
            ForceExecute,
            Heal,
            PushState,
            Restore,
            Unlock
        ])
    ]
}

fn round() -> impl Strategy<Value = Vec<Option<Action>>> {
    fn maybe(
        probability: f64,
        action: impl Strategy<Value = Action> + 'static,
    ) -> BoxedStrategy<Option<Action>> {
        prop::option::weighted(probability, action).boxed()
    }
    vec![
        maybe(0.1, Just(Action::Backup)),
        maybe(0.15, Just(Action::RewindBackend)),
        maybe(0.6, (1..6_usize).prop_map(Action::Declare)),
        maybe(0.3, edit()),
        maybe(0.2, fault()),
        maybe(0.15, lost_replies()),
        maybe(0.95, queue()),
        maybe(0.2, anything()),
        maybe(0.3, Just(Action::Heal)),
        maybe(0.3, Just(Action::Unlock)),
        maybe(0.15, lost_replies()),
        maybe(0.7, Just(Action::Confirm)),
        maybe(0.8, Just(Action::AwaitLaunch)),
        maybe(0.7, (1..4_u32).prop_map(Action::Ticks)),
        maybe(0.7, fault()),
        maybe(0.15, Just(Action::Cancel)),
        maybe(0.04, Just(Action::Hours)),
        maybe(0.6, (1..5_u32).prop_map(Action::Ticks)),
        maybe(0.2, anything()),
        maybe(0.6, Just(Action::ForceCancel)),
        maybe(0.8, Just(Action::Unlock)),
    ]
}

pub fn history() -> impl Strategy<Value = (Setup, Vec<Action>)> {
    let setup = (select(&[0, 1, 2, 2]), prop::bool::weighted(0.25))
        .prop_map(|(agents, local_backend)| Setup { agents, local_backend });
    (
        setup,
        prop::collection::vec(round(), 1..=4)
            .prop_map(|rounds| rounds.into_iter().flatten().flatten().collect()),
    )
}
