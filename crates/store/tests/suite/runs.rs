//! Run events and the journal.

use std::time::Duration;

use jiff::SignedDuration;
use lifecycle::id::{RunEventId, RunId, WorkspaceId};
use lifecycle::{
    Event, Execution, Facts, Illegal, PlanOptions, PlanOutcome, PolicyOutcome, Refresh, Rule, RunVariable,
    Stage, State, Work,
};
use store::{
    Actor, Cancel, Change, ConfigurationPurpose, Digest, Error, Lock, NewConfigurationVersion, NewRun,
    PlanSummary, PolicyCheckRecord, PolicyCounts, RecordError, RunEvent, RunOptions, RunUpdate, Store,
};

use super::{
    TO_CONFIRMATION, TO_NO_CHANGES, at, event, finished, new_run, queued, queued_plan_only, record, through,
    workspace,
};

pub(crate) async fn run_round_trips_with_options(store: Store) {
    let network = workspace(&store, "network").await;
    let new = NewRun {
        facts: Facts {
            destroy: true,
            consent: lifecycle::Consent::WorkspaceSetting,
            queued_with_apply_right: true,
            ..Facts::default()
        },
        options: RunOptions {
            change: Some(store::change_id(&["push"])),
            follows: None,
            agent_pool: None,
            commit: None,
            exclude_addrs: Vec::new(),
            force_unlock: None,
            state_edit: None,
            undoes: None,
            variable_names: vec!["password".into()],
            command_line_variables: Vec::new(),
            allow_new_state: false,
            generate_configuration: false,
            triggered_by: None,
            repeats: None,
            deleted_in: None,
            message: "größer; -- 'quoted' \u{0} \n".into(),
            plan: PlanOptions {
                refresh: Refresh::Minimal,
                refresh_only: true,
                target_addrs: vec!["module.a[\"x\"].terraform_data.b".into()],
                replace_addrs: vec!["terraform_data.c".into(), "terraform_data.d".into()],
                upgrade: None,
            },
            variables: vec![RunVariable { key: "password".into(), value: "\"hunter2\"".into() }],
        },
        source: "terraform+cloud".into(),
        ..new_run(&network, Facts::default())
    };
    let run = store.create_run(new.clone()).await.unwrap();
    let without_values = RunOptions { variables: Vec::new(), ..run.options.clone() };
    assert_eq!(store.run(run.id).await.unwrap(), store::Run { options: without_values, ..run.clone() });
    assert_eq!(
        (run.id, run.workspace, run.facts, &run.options),
        (new.id, new.workspace, new.facts, &new.options)
    );
    assert_eq!((run.source.as_str(), run.created_by.as_str()), ("terraform+cloud", "ada"));
    assert_eq!((run.state, run.version), (State::Pending, 1));
    assert_eq!((run.created_at, run.updated_at, run.state_changed_at), (at(1), at(1), at(1)));
    assert!(!format!("{run:?}").contains("hunter2"));

    let journal = store.journal(run.id).await.unwrap();
    let [first] = journal.as_slice() else { panic!("{journal:?}") };
    assert_eq!((first.from, first.to, first.rule), (None, State::Pending, None));
    assert_eq!((&first.by, first.at), (&Actor::User("ada".into()), at(1)));
}

pub(crate) async fn run_requires_workspace_and_unique_id(store: Store) {
    let network = workspace(&store, "network").await;
    let run = queued(&store, &network).await;
    let again = NewRun { id: run.id, ..new_run(&network, Facts::default()) };
    assert_eq!(store.create_run(again).await, Err(Error::Exists(run.id.to_string())));

    let nowhere = WorkspaceId::generate();
    let lost = NewRun { workspace: nowhere, ..new_run(&network, Facts::default()) };
    assert_eq!(store.create_run(lost.clone()).await, Err(Error::NotFound(nowhere.to_string())));
    assert_eq!(store.run(lost.id).await, Err(Error::NotFound(lost.id.to_string())));
    assert_eq!(store.queue(network.id).await.unwrap(), [run.entry()]);
}

pub(crate) async fn versions_follow_each_event(store: Store) {
    let run = queued(&store, &workspace(&store, "network").await).await;
    let planned = through(&store, &run, &TO_CONFIRMATION).await;
    assert_ne!(planned.version, run.version);
    let ids = Vec::from_iter(std::iter::repeat_with(RunId::generate).take(600).chain([run.id]));
    assert_eq!(store.run_versions(&ids).await.unwrap(), [(run.id, planned.version)].into());
}

pub(crate) async fn concurrent_decisions_have_one_winner(store: Store) {
    let network = workspace(&store, "network").await;
    let run = through(&store, &queued(&store, &network).await, &TO_CONFIRMATION).await;
    let racers = (0..20).map(|n| {
        let decision = if n % 2 == 0 { Event::Confirm } else { Event::Discard };
        let (store, event) = (store.clone(), event(&run, decision));
        tokio::spawn(async move { store.record(event).await })
    });
    let mut won = Vec::new();
    for racer in racers.collect::<Vec<_>>() {
        match racer.await.unwrap() {
            Ok(run) => won.push(run),
            // The winner has already changed the state.
            Err(RecordError::Illegal(illegal)) => assert_ne!(illegal.state, run.state),
            Err(other) => panic!("{other}"),
        }
    }
    assert_eq!(won, [store.run(run.id).await.unwrap()]);
    assert_eq!(store.journal(run.id).await.unwrap().len(), 5);
}

pub(crate) async fn force_cancel_uses_stored_cool_off(store: Store) {
    let network = workspace(&store, "network").await;
    let run = through(&store, &queued(&store, &network).await, &TO_CONFIRMATION[..2]).await;
    let update = RunUpdate { force_cancel_from: Some(at(30)), ..RunUpdate::default() };
    let run = store.record(RunEvent { update, ..event(&run, Event::Cancel) }).await.unwrap();
    // The store ignores the caller's cool-off flag.
    for (claimed, time, accepted) in [(true, at(29), false), (false, at(30), true)] {
        let force = Event::ForceCancel { cool_off_over: claimed };
        let recorded = store.record(RunEvent { at: time, ..event(&run, force) }).await;
        assert_eq!(recorded.is_ok(), accepted, "{recorded:?}");
    }
    let cancel = store.run(run.id).await.unwrap().cancel.unwrap();
    assert_eq!((cancel.by.as_str(), cancel.forced_at), ("grace", Some(at(30))));
}

pub(crate) async fn final_run_rejects_all_events(store: Store) {
    let network = workspace(&store, "network").await;
    let run = finished(&store, &network).await;
    for happened in Event::all() {
        let refused = RecordError::Illegal(Illegal { state: run.state, event: happened });
        let recorded = record(&store, &run, happened).await;
        // A force-cancel's error has the recomputed cool-off flag.
        assert!(recorded == Err(refused) || matches!(happened, Event::ForceCancel { .. }), "{recorded:?}");
        assert!(recorded.is_err());
    }
    assert_eq!(store.run(run.id).await.unwrap(), run);
}

pub(crate) async fn rejected_event_changes_nothing(store: Store) {
    let network = workspace(&store, "network").await;
    let run = queued(&store, &network).await;
    let mut changes = store.changes();
    let update = RunUpdate { failure: Some("nothing".to_owned().into()), ..RunUpdate::default() };
    let illegal = RunEvent { update, ..event(&run, Event::Confirm) };
    let refused = RecordError::Illegal(Illegal { state: State::Pending, event: Event::Confirm });
    assert_eq!(store.record(illegal.clone()).await, Err(refused));
    let unknown = RunId::generate();
    let missing = RecordError::Store(Error::NotFound(unknown.to_string()));
    assert_eq!(store.record(RunEvent { run: unknown, ..illegal }).await, Err(missing));

    assert_eq!(store.run(run.id).await.unwrap(), run);
    assert_eq!(store.journal(run.id).await.unwrap().len(), 1);
    assert!(changes.try_recv().is_err());
}

pub(crate) async fn journal_records_every_transition(store: Store) {
    let network = workspace(&store, "network").await;
    let run = through(&store, &queued(&store, &network).await, &TO_CONFIRMATION).await;
    let confirm = RunEvent { why: Some("looks right".into()), ..event(&run, Event::Confirm) };
    let run = store.record(confirm).await.unwrap();

    let journal = store.journal(run.id).await.unwrap();
    let executing = State::Planning(Work::Executing(Execution::Running));
    let (system, grace) = (Actor::System, Actor::User("grace".into()));
    let expected = [
        (None, State::Pending, None, &Actor::User("ada".into()), at(1)),
        (Some(State::Pending), State::Planning(Work::Queued), Some(Rule::Started), &system, at(2)),
        (Some(State::Planning(Work::Queued)), executing, Some(Rule::Launched), &system, at(3)),
        (Some(executing), State::NeedsConfirmation, Some(Rule::ConfirmationDue), &system, at(4)),
        (
            Some(State::NeedsConfirmation),
            State::Applying(Work::Queued),
            Some(Rule::PlanConfirmed),
            &grace,
            at(5),
        ),
    ];
    let seen: Vec<_> = journal.iter().map(|e| (e.from, e.to, e.rule, &e.by, e.at)).collect();
    assert_eq!(seen, expected);
    assert_eq!(journal[4].why.as_deref(), Some("looks right"));
    assert!(journal.iter().all(|entry| entry.run == run.id));

    assert_eq!(store.journal_entry(journal[3].id).await.unwrap(), journal[3]);
    let unknown = RunEventId::generate();
    assert_eq!(store.journal_entry(unknown).await, Err(Error::NotFound(unknown.to_string())));
}

pub(crate) async fn run_updates_accumulate(store: Store) {
    let network = workspace(&store, "network").await;
    let configuration = NewConfigurationVersion {
        id: lifecycle::id::ConfigurationVersionId::generate(),
        workspace: network.id,
        source: "git".into(),
        purpose: ConfigurationPurpose::default(),
        created_by: None,
        created_at: at(0),
    };
    store.create_configuration_version(configuration.clone()).await.unwrap();
    let run = queued(&store, &network).await;

    let run = through(&store, &run, &TO_CONFIRMATION[..2]).await;
    assert_eq!((run.version, run.updated_at, run.state_changed_at), (3, at(3), at(3)));
    let counts = lifecycle::Counts { additions: 3, changes: 1, imports: 1, ..Default::default() };
    let facts = lifecycle::PlanFacts {
        has_changes: true,
        counts,
        terraform_version: "1.11.4".into(),
        ..Default::default()
    };
    let plan =
        PlanSummary { plan_json: Some(Digest::of(b"json")), ..PlanSummary::new(facts, Digest::of(b"plan")) };
    let planned = Event::PlanEnded { outcome: PlanOutcome::Changes, policies: true };
    let update = RunUpdate {
        plan: Some(plan.clone()),
        configuration_version: Some(configuration.id),
        log: Some((Stage::Plan, Digest::of(b"plan log"))),
        ..RunUpdate::default()
    };
    let run = store.record(RunEvent { update, ..event(&run, planned) }).await.unwrap();

    let cancel = Cancel { by: "grace".into(), at: at(5), force_available_at: at(30), forced_at: None };
    let update = RunUpdate { force_cancel_from: Some(at(30)), ..RunUpdate::default() };
    let run = store.record(RunEvent { update, ..event(&run, Event::Cancel) }).await.unwrap();
    assert_eq!(run.state, State::PolicyCheck(Execution::Canceling));

    let policy = PolicyCheckRecord {
        outcome: PolicyOutcome::SoftFailed,
        report: Digest::of(b"report"),
        counts: PolicyCounts { passed: 1, hard_failed: 0, soft_failed: 2, advisory_failed: 3 },
    };
    let update = RunUpdate {
        policy: Some(policy.clone()),
        failure: Some("why not".to_owned().into()),
        log: Some((Stage::PolicyCheck, Digest::of(b"check log"))),
        ..RunUpdate::default()
    };
    let ended = Event::PolicyCheckEnded(PolicyOutcome::SoftFailed);
    let run = store.record(RunEvent { update, ..event(&run, ended) }).await.unwrap();

    assert_eq!(store.run(run.id).await.unwrap(), run);
    assert_eq!(run.error().as_deref(), Some("why not"));
    assert_eq!((run.plan, run.cancel, run.policy), (Some(plan), Some(cancel), Some(policy)));
    assert_eq!(run.configuration_version, Some(configuration.id));
    let logs = [(Stage::Plan, Digest::of(b"plan log")), (Stage::PolicyCheck, Digest::of(b"check log"))];
    assert_eq!(run.logs, logs.into());
    let keys: Vec<_> = run.timestamps.keys().map(String::as_str).collect();
    assert_eq!(keys, ["canceled-at", "plan-queued-at", "planned-at", "planning-at"]);
    assert_eq!(run.timestamps["plan-queued-at"], at(2));
}

pub(crate) async fn only_manual_confirmation_records_user(store: Store) {
    let network = workspace(&store, "network").await;
    let run = through(&store, &queued(&store, &network).await, &TO_CONFIRMATION).await;
    let run = record(&store, &run, Event::Confirm).await.unwrap();
    assert_eq!(run.confirmed_by.as_deref(), Some("grace"));

    let auto = Facts {
        consent: lifecycle::Consent::WorkspaceSetting,
        queued_with_apply_right: true,
        ..Facts::default()
    };
    let storage = workspace(&store, "storage").await;
    let run = store.create_run(new_run(&storage, auto)).await.unwrap();
    let run = through(&store, &run, &TO_CONFIRMATION).await;
    assert_eq!((run.state, run.confirmed_by), (State::Applying(Work::Queued), None));
}

pub(crate) async fn runs_start_in_queue_order(store: Store) {
    let network = workspace(&store, "network").await;
    let (first, second) = (queued(&store, &network).await, queued(&store, &network).await);
    let wait = Err(RecordError::NotNextInQueue(second.id));
    assert_eq!(record(&store, &second, Event::Start).await, wait);
    let first = through(&store, &first, &TO_CONFIRMATION).await;
    assert_eq!(record(&store, &second, Event::Start).await, wait);
    through(&store, &first, &[Event::Discard]).await;
    through(&store, &second, &TO_CONFIRMATION).await;
}

pub(crate) async fn lock_blocks_all_but_plan_only_runs(store: Store) {
    let network = workspace(&store, "network").await;
    let (run, speculative) = (queued(&store, &network).await, queued_plan_only(&store, &network).await);
    let lock = Lock { by: "ada".into(), reason: String::new(), at: at(2) };
    store.lock_workspace(network.id, lock).await.unwrap();
    assert_eq!(record(&store, &run, Event::Start).await, Err(RecordError::NotNextInQueue(run.id)));
    record(&store, &speculative, Event::Start).await.unwrap();
    store.unlock_workspace(network.id, "ada", at(3)).await.unwrap();
    record(&store, &run, Event::Start).await.unwrap();
}

pub(crate) async fn dropped_write_still_commits(store: Store) {
    let network = workspace(&store, "network").await;
    let mut changes = store.changes();
    let new = new_run(&network, Facts::default());
    let id = new.id;
    {
        let mut create = std::pin::pin!(store.create_run(new));
        // Poll once, then drop the future.
        let asked = std::future::poll_fn(|cx| std::task::Poll::Ready(create.as_mut().poll(cx).is_ready()));
        assert!(!asked.await);
    }
    let told = tokio::time::timeout(Duration::from_secs(20), changes.recv()).await.unwrap();
    assert_eq!(told, Ok(Change::Run { workspace: network.id, run: id }));
    assert_eq!(store.run(id).await.unwrap().id, id);
}

pub(crate) async fn changes_are_published_after_commit(store: Store) {
    let network = workspace(&store, "network").await;
    let mut changes = store.changes();
    let writer = tokio::spawn({
        let store = store.clone();
        async move { through(&store, &queued(&store, &network).await, &TO_NO_CHANGES).await }
    });
    for seen in 1..=4 {
        let Change::Run { run, .. } = changes.recv().await.unwrap() else { panic!("no run") };
        assert!(store.run(run).await.unwrap().version >= seen);
    }
    writer.await.unwrap();
}

pub(crate) async fn lagging_subscriber_catches_up_from_journal(store: Store) {
    let network = workspace(&store, "network").await;
    let first = finished(&store, &network).await;
    let seen = store.journal(first.id).await.unwrap().last().unwrap().seq;
    let second = finished(&store, &network).await;
    assert_eq!(store.journal_after(seen, 100).await.unwrap(), store.journal(second.id).await.unwrap());
    let all = store.journal_after(0, 100).await.unwrap();
    assert_eq!(all.len(), 8);
    assert!(all.is_sorted_by_key(|entry| entry.seq));
    assert_eq!(store.journal_after(all[1].seq, 2).await.unwrap(), all[2..4]);
    assert!(all.iter().all(|entry| entry.at < at(1) + SignedDuration::from_mins(1)));
}

pub(crate) async fn last_applied_run_requires_launch_or_no_changes(store: Store) {
    let network = workspace(&store, "network").await;
    let last = async || store.last_applied_run(network.id).await.unwrap().map(|run| run.id);
    assert_eq!(last().await, None);
    let unchanged = finished(&store, &network).await;
    let run = through(&store, &queued(&store, &network).await, &TO_CONFIRMATION).await;
    let mut run = record(&store, &run, Event::Confirm).await.unwrap();
    assert_eq!(last().await, Some(unchanged.id));
    for event in [Event::Launch, Event::Cancel, Event::ApplyEnded(lifecycle::ApplyOutcome::Failed)] {
        run = record(&store, &run, event).await.unwrap();
        assert_eq!(last().await, Some(run.id));
    }
}

pub(crate) async fn writes_made_together_fail_together(store: Store) {
    let run = queued(&store, &workspace(&store, "network").await).await;
    let run = through(&store, &run, &TO_CONFIRMATION).await;
    let confirm =
        || store::RunWrite::Event { decided_in: None, happened: Box::new(event(&run, Event::Confirm)) };

    // The confirmation moves the run out of the state in which the second write was decided.
    let outdated = store::RunWrite::of_record(&run, Vec::new(), Vec::new());
    let refused = store.record_together(vec![confirm(), outdated]).await;
    assert!(matches!(refused, Err(RecordError::StateChanged(_))), "{refused:?}");
    assert_eq!(store.run(run.id).await.unwrap(), run);

    assert!(store.record_together(vec![confirm()]).await.unwrap()[0].state.is_apply_queued());
}
