//! The record of what was applied.

use lifecycle::evidence::{Applied, AppliedKind, AppliedResult};
use lifecycle::id::{OrganizationId, StateVersionId};
use lifecycle::retention::Retention;
use lifecycle::{ApplyOutcome, Event, Facts, PlanOutcome, PolicyOutcome};
use store::{
    AppliesFilter, Error, Lock, NewRun, NewStateVersion, Run, RunEvent, StateMeta, Store, Visibility,
    Workspace,
};

use super::{TO_CONFIRMATION, at, event, finished, new_run, queued, through, workspace};

const DAY: i64 = 24 * 60 * 60;
const TO_APPLY: [Event; 2] = [Event::Confirm, Event::Launch];
const SUCCESS: Event = Event::ApplyEnded(ApplyOutcome::Succeeded);
const FAILURE: Event = Event::ApplyEnded(ApplyOutcome::Failed);

fn everything() -> AppliesFilter {
    AppliesFilter {
        organization: OrganizationId::CONFIG_FILE,
        visible: Visibility::All,
        workspaces: None,
        since: None,
        until: None,
        before: None,
    }
}

async fn listed(store: &Store, filter: AppliesFilter) -> Vec<Applied> {
    store.applies(&filter, 100).await.unwrap().applies
}

/// Its apply starts five seconds after `second`.
async fn applying(store: &Store, workspace: &Workspace, second: i64) -> Run {
    let new = NewRun { created_at: at(second), ..new_run(workspace, Facts::default()) };
    let planned = through(store, &store.create_run(new).await.unwrap(), &TO_CONFIRMATION).await;
    through(store, &planned, &TO_APPLY).await
}

async fn push(store: &Store, workspace: &Workspace, second: i64) {
    let content = store.blobs().put_bytes("a state").await.unwrap();
    let lock = Lock { by: "cy".into(), reason: String::new(), at: at(second) };
    store.lock_workspace(workspace.id, lock).await.unwrap();
    let new = NewStateVersion {
        id: StateVersionId::generate(),
        workspace: workspace.id,
        run: None,
        meta: StateMeta { serial: 1, lineage: "a".into(), terraform_version: "1.11.4".into() },
        digest: content.digest,
        size: content.size,
        created_at: at(second),
        created_by: "cy".into(),
        json: None,
    };
    store.push_state_version(new, false, None).await.unwrap();
}

pub(crate) async fn records_outlive_their_runs_and_workspace(store: Store) {
    let prod = workspace(&store, "prod").await;
    finished(&store, &prod).await;
    for (second, end) in [(10, &[SUCCESS][..]), (20, &[FAILURE]), (30, &[Event::Cancel, FAILURE])] {
        let run = applying(&store, &prod, second).await;
        assert_eq!(listed(&store, everything()).await[0].result, AppliedResult::Applying);
        through(&store, &run, end).await;
    }
    push(&store, &prod, 40).await;
    let before = listed(&store, everything()).await;
    let own = || AppliesFilter { visible: Visibility::Workspaces(vec![prod.id]), ..everything() };
    assert_eq!(listed(&store, own()).await, before);

    let renamed = store.change_workspace(prod.id, None, at(50), |workspace, _| {
        "old".clone_into(&mut workspace.name);
        Ok::<_, Error>(())
    });
    renamed.await.unwrap();
    store.delete_workspace(prod.id, at(60)).await.unwrap();
    assert_eq!(listed(&store, own()).await, []);
    store.expire(prod.id, Retention::DELETED, Default::default(), at(9 * DAY)).await.unwrap();

    assert!(store.workspace(prod.id).await.is_err());
    assert_eq!(listed(&store, everything()).await, before);
    let names = store.applied_names(OrganizationId::CONFIG_FILE, &Visibility::All).await.unwrap();
    assert_eq!(names, [(prod.id, "prod".to_owned())]);
    let found =
        Vec::from_iter(before.iter().map(|one| (one.kind, one.result, &*one.started_by, one.approval())));
    let by_grace = |result| (AppliedKind::Apply, result, "ada", "grace".to_owned());
    let pushed = (AppliedKind::StatePush, AppliedResult::Applied, "cy", String::new());
    let ended = [AppliedResult::Canceled, AppliedResult::Failed, AppliedResult::Applied].map(by_grace);
    assert_eq!((&found[0], &found[1..]), (&pushed, &ended[..]));
    // Like those of an earlier release, these plans have not recorded their authors.
    assert!(
        before[1].authors.is_empty() && before[1].notes[0].contains("Its authors are unknown"),
        "{before:?}"
    );
}

pub(crate) async fn pages_cover_the_period_of_the_applies_once(store: Store) {
    let mut ids = Vec::new();
    // Three start at the same moment.
    for (place, second) in [0, 10, 10, 10, 20].into_iter().enumerate() {
        ids.push(
            applying(&store, &workspace(&store, &format!("w{place}")).await, second).await.id.to_string(),
        );
    }
    let mut filter = AppliesFilter { since: Some(at(15)), until: Some(at(25)), ..everything() };
    let mut found = Vec::new();
    loop {
        let page = store.applies(&filter, 2).await.unwrap();
        found.extend(page.applies.into_iter().map(|one| one.id));
        filter.before = page.next;
        if filter.before.is_none() {
            break;
        }
    }
    ids[1..4].sort_by(|one, other| other.cmp(one));
    assert_eq!(found, ids[1..4]);
    let elsewhere = AppliesFilter { organization: OrganizationId::generate(), ..everything() };
    assert_eq!(listed(&store, elsewhere).await, []);
}

pub(crate) async fn policy_override_has_its_user_and_reason(store: Store) {
    let run = queued(&store, &workspace(&store, "prod").await).await;
    let planned = Event::PlanEnded { outcome: PlanOutcome::Changes, policies: true };
    let failed = [Event::Start, Event::Launch, planned, Event::PolicyCheckEnded(PolicyOutcome::SoftFailed)];
    let run = through(&store, &run, &failed).await;
    let run =
        store.record(RunEvent { why: Some("a: b".into()), ..event(&run, Event::Override) }).await.unwrap();
    through(&store, &run, &TO_APPLY).await;

    let overrides = listed(&store, everything()).await.remove(0).overrides;

    assert_eq!(
        Vec::from_iter(overrides.iter().map(ToString::to_string)),
        ["Overrode the failed policies (grace: a: b)"]
    );
}

pub(crate) async fn restore_leaves_a_gap_after_the_last_record(store: Store) {
    applying(&store, &workspace(&store, "prod").await, 10).await;
    store.record_recovery(Vec::new(), at(100)).await.unwrap();
    for (since, until, gaps) in [(0, 12, 0), (0, 50, 1), (90, 200, 1), (100, 200, 0)] {
        let filter = AppliesFilter { since: Some(at(since)), until: Some(at(until)), ..everything() };
        assert_eq!(store.applies(&filter, 1).await.unwrap().gaps.len(), gaps, "{since} to {until}");
    }
}
