//! Generates short histories. Each round follows a push, a pull request or a release, with every step optional.

use proptest::prelude::*;
use proptest::sample::{select, subsequence};

use super::actions::Action::{self, *};
use super::actions::Change::{self, *};
use super::actions::Edits;
use super::actions::Operation::{self, *};
use super::forge::{Author, Fault};
use super::outside::Command;
use super::repository::File::*;
use super::settings::Workspace::{self, *};
use super::settings::{Feature, Link, Mode, Settings};

type Step = BoxedStrategy<Option<Action>>;
type Workspaces = &'static [Workspace];

const EDITS: &[Edits] = &[
    &[(Net, A)],
    &[(Net, A)],
    &[(Net, B)],
    &[(App, A)],
    &[(App, B)],
    &[(App, Keyed)],
    &[(App, Forbidden)],
    &[(Net, Keyed), (Net, Forbidden)],
    &[(Net, Broken), (App, A)],
    &[(Net, B), (App, B)],
    &[(Net, A), (App, NeedsNet)],
    &[(Net, B), (Web, A)],
    &[(Db, A), (App, A), (Web, B)],
    &[(Prod, A)],
];

fn maybe(probability: f64, action: impl Strategy<Value = Action> + 'static) -> Step {
    prop::option::weighted(probability, action.no_shrink()).boxed()
}

fn edits(workspaces: Workspaces) -> impl Strategy<Value = Edits> {
    let is_relevant = |edits: &Edits| edits.iter().any(|(workspace, _)| workspaces.contains(workspace));
    prop_oneof![5 => select(Vec::from_iter(EDITS.iter().copied().filter(is_relevant))), 1 => select(EDITS)]
}

fn mode() -> impl Strategy<Value = Mode> {
    select(&[
        Mode::Auto,
        Mode::Auto,
        Mode::Auto,
        Mode::Manual,
        Mode::Reviewed,
        Mode::AutoAndReviewed,
        Mode::AutoAndReviewed,
    ])
}

fn user(workspaces: Workspaces, operations: &'static [Operation]) -> impl Strategy<Value = Action> {
    (select(workspaces), select(operations)).prop_map(|(workspace, operation)| User(workspace, operation))
}

fn git(changes: &'static [Change]) -> impl Strategy<Value = Action> {
    select(changes).prop_map(Git)
}

fn push(workspaces: Workspaces) -> impl Strategy<Value = Action> {
    prop_oneof![6 => edits(workspaces).prop_map(Push), 1 => edits(workspaces).prop_map(Amend), 3 => select(&[Revert, Rewind])]
        .prop_map(Git)
}

fn disturbance(workspaces: Workspaces) -> impl Strategy<Value = Action> {
    use Fault::{ApiDown, GitDown, LostReplies, LostWebhooks, RateLimit, RefusedWrites};
    let command = || (select(workspaces), select(&[Command::Plan, Command::Plan, Command::Apply]));
    prop_oneof![
        5 => select(&[ApiDown, GitDown, LostReplies, LostWebhooks, RateLimit, RefusedWrites]).prop_map(Inject),
        3 => command().prop_map(|(workspace, command)| Fail(workspace, command)),
        4 => command().prop_map(|(workspace, command)| Slow(workspace, command)),
        2 => (prop_oneof![3 => select(workspaces), 1 => Just(App)], mode()).prop_map(|(workspace, mode)| Configure(workspace, mode)),
        2 => prop_oneof![0..40_u32, 0..400_u32].prop_map(CrashAfter),
        3 => select(&[RotateSecret, RotateSecret, Stop, Connect]),
    ]
}

fn pull_request(workspaces: Workspaces) -> Vec<Step> {
    use Author::{Dependabot, Fork, Member, Renovate};
    let open = || {
        let author = select(&[Member, Member, Member, Member, Fork, Fork, Dependabot, Renovate]);
        (author, 0..2_u8, edits(workspaces))
            .prop_map(|(author, behind, edits)| Git(Open(author, behind, edits)))
    };
    let end = || git(&[Merge(0), Merge(1), Squash(0), Squash(1), Close(0)]);
    vec![
        maybe(0.95, open()),
        maybe(0.3, open()),
        maybe(0.6, user(workspaces, &[Approve])),
        maybe(0.3, disturbance(workspaces)),
        maybe(0.3, push(workspaces)),
        maybe(0.2, edits(workspaces).prop_map(|edits| Git(Update(0, edits)))),
        maybe(
            0.4,
            user(workspaces, &[RetryPlan(0), RetryPlan(0), RetryPlan(1), ApplyPlan, Replan, Override]),
        ),
        maybe(0.6, end()),
        maybe(0.2, end()),
        maybe(0.5, git(&[Reopen])),
    ]
}

fn release() -> Vec<Step> {
    let tag = || {
        (select(&[1, 2, 9, 10]), select(&[0, 0, 1])).prop_map(|(version, behind)| Git(Tag(version, behind)))
    };
    let push = || git(&[Push(&[(Prod, A)])]);
    vec![
        maybe(0.9, push()),
        maybe(0.9, tag()),
        maybe(0.6, push()),
        maybe(0.5, tag()),
        maybe(0.3, git(&[DeleteHighestTag])),
        maybe(0.3, tag()),
    ]
}

fn round(workspaces: Workspaces) -> impl Strategy<Value = Vec<Action>> {
    let pushes = vec![maybe(0.95, push(workspaces)), maybe(0.3, push(workspaces))];
    let change = match workspaces {
        [Prod] => release().boxed(),
        _ => prop_oneof![pushes, pull_request(workspaces)].boxed(),
    };
    let reaction = vec![
        maybe(0.4, Just(Heal)),
        maybe(0.15, Just(StartChange)),
        maybe(0.5, Just(Review)),
        maybe(0.3, Just(ConfirmReviewed)),
        maybe(0.8, user(workspaces, &[Confirm, Confirm, Discard, Discard, Cancel, Cancel, Release])),
        maybe(0.2, disturbance(workspaces)),
        maybe(0.5, Just(Resume)),
        maybe(0.3, Just(ConfirmReviewed)),
        maybe(0.5, user(workspaces, &[Queue, Queue, QueueConfirmed, Retry(0), Retry(0), Retry(1)])),
        maybe(0.3, user(workspaces, &[Confirm, Discard, Cancel, Release])),
    ];
    (maybe(0.6, disturbance(workspaces)), change, reaction).prop_map(|(first, change, reaction)| {
        [first].into_iter().chain(change).chain(reaction).flatten().collect()
    })
}

fn history_of(workspaces: Workspaces) -> impl Strategy<Value = (Settings, Vec<Action>)> {
    let modes = Vec::from_iter(workspaces.iter().map(|workspace| (Just(*workspace), mode())));
    let link = select(&[Link::DependsOn, Link::Triggers]);
    let features = subsequence(&[Feature::Supersede, Feature::Policies, Feature::DistrustBots], 0..=3);
    let settings = (modes, link, features, prop::bool::weighted(0.05)).prop_map(
        |(modes, link, mut features, is_plain)| {
            features.extend(is_plain.then_some(Feature::NoConnection));
            Settings { workspaces: modes.into_iter().collect(), link, features, rotations: 0 }
        },
    );
    let rounds = if workspaces.len() == 1 { 1..=3 } else { 1..=2 };
    (settings, prop::collection::vec(round(workspaces), rounds).prop_map(|rounds| rounds.concat()))
}

pub fn history() -> impl Strategy<Value = (Settings, Vec<Action>)> {
    prop_oneof![
        5 => history_of(&[Net]), 3 => history_of(&[Prod]), 8 => history_of(&[Net, App]),
        1 => history_of(&[Net, App, Web]),
        1 => history_of(&[Net, Db, App, Web]),
    ]
}
