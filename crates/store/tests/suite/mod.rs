//! The conformance suite for every database. Each test gets an empty store.

pub(crate) mod across_workspaces;
pub(crate) mod applies;
pub(crate) mod audit;
pub(crate) mod configurations;
pub(crate) mod consent_inputs;
pub(crate) mod deliveries;
pub(crate) mod lists;
pub(crate) mod objects;
pub(crate) mod property;
pub(crate) mod retention;
pub(crate) mod runs;
pub(crate) mod settings;
pub(crate) mod states;
pub(crate) mod workspaces;

use jiff::{SignedDuration, Timestamp};
use lifecycle::consent::Decision;
use lifecycle::id::RunId;
use lifecycle::{Event, Facts, PlanOutcome, State};
use store::{
    Actor, NewRun, NewWorkspace, RecordError, Run, RunEvent, RunOptions, RunUpdate, Store, Workspace,
};

/// Generates a test with `$attribute` for each listed function. `$open` is an async function that returns a store and a
/// guard that must outlive it. An unlisted function causes a dead code warning.
macro_rules! conformance {
    ($open:path, $attribute:meta; $($group:ident: $($rule:ident)*;)*) => {$(
        mod $group {
            $(
                #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
                #[$attribute]
                async fn $rule() {
                    let (store, _bed) = $open().await;
                    crate::suite::$group::$rule(store.clone()).await;
                    assert_eq!(store.repair_blob_refs().await, Ok(0), "a write left blob_refs outdated");
                }
            )*
        }
    )*};
}

macro_rules! conformance_of {
    ($open:path, $attribute:meta) => {
        crate::suite::conformance! { $open, $attribute;
            workspaces:
                name_of_a_removed_empty_workspace_starts_anew
                readded_workspace_does_not_regain_old_access
                sync_preserves_api_managed_workspaces
                removed_workspace_rejects_only_new_runs
                removed_workspace_access_has_grace_period
                concurrent_locks_have_one_winner
                unlock_requires_holder_or_force
                active_run_prevents_locking;
            runs:
                run_round_trips_with_options
                run_requires_workspace_and_unique_id
                versions_follow_each_event
                concurrent_decisions_have_one_winner
                force_cancel_uses_stored_cool_off
                final_run_rejects_all_events
                rejected_event_changes_nothing
                writes_made_together_fail_together
                journal_records_every_transition
                run_updates_accumulate
                last_applied_run_requires_launch_or_no_changes
                only_manual_confirmation_records_user
                runs_start_in_queue_order
                lock_blocks_all_but_plan_only_runs
                dropped_write_still_commits
                changes_are_published_after_commit
                lagging_subscriber_catches_up_from_journal;
            consent_inputs:
                change_after_the_check_holds_the_launch
                agent_keeps_its_claim_while_an_outdated_launch_is_checked_again
                rejection_elsewhere_holds_the_launch
                other_work_does_not_hold_the_launch;
            lists:
                concurrent_runs_have_consistent_order
                large_history_paginates_correctly
                finished_runs_leave_queue
                current_run_is_unfinished_or_newest_finished
                run_filters_work_alone_and_combined
                lists_respect_team_visibility
                workspaces_filter_by_name_and_run_state
                workspaces_sort_in_requested_order
                text_preserves_control_characters_and_byte_order
                runs_and_workspaces_filter_by_agent_pool
                search_escapes_wildcards
                pages_are_newest_first_with_total;
            configurations:
                configuration_version_finishes_once
                current_configuration_is_newest_non_speculative_upload
                run_rejects_other_workspaces_configuration;
            states:
                state_must_succeed_current_version
                adding_same_state_is_idempotent
                states_are_independent_per_workspace
                concurrent_states_have_one_winner
                workspace_reports_newest_state;
            retention:
                expiry_deletes_records_and_frees_blobs
                plans_of_working_trees_displace_no_other_run
                expiry_retains_what_later_runs_read
                waivers_last_as_long_as_their_run
                active_runs_and_current_state_never_expire
                only_soft_deleted_data_is_restorable
                parts_are_kept_as_long_as_a_list_names_them
                sweep_retains_blob_named_in_error
                puts_succeed_during_sweep;
            objects:
                tokens_and_access_round_trip
                duplicate_team_access_is_rejected
                deletion_cascades_to_tokens_and_access
                object_requires_existing_parent
                module_version_is_immutable
                blob_is_retained_while_referenced;
            audit:
                event_commits_with_first_successful_write
                cursors_survive_entry_expiry
                large_entries_shorten_page;
            across_workspaces:
                change_lists_visible_current_runs
                workspaces_sort_by_plan_counts
                inventory_tracks_workspace_changes
                resource_history_matches_whole_addresses;
            applies:
                records_outlive_their_runs_and_workspace
                pages_cover_the_period_of_the_applies_once
                policy_override_has_its_user_and_reason
                restore_leaves_a_gap_after_the_last_record;
            settings:
                queries_track_workspace_lifecycle;
            deliveries:
                deliveries_stay_in_order_until_finished;
            property:
                random_runs_match_model;
        }
    };
}
pub(crate) use {conformance, conformance_of};

/// Returns a fixed time with nanosecond precision, plus `seconds`.
pub(crate) fn at(seconds: i64) -> Timestamp {
    let base: Timestamp = "2026-03-01T12:00:00.123456789Z".parse().unwrap();
    base + SignedDuration::from_secs(seconds)
}

pub(crate) async fn workspace(store: &Store, name: &str) -> Workspace {
    store.create_workspace(NewWorkspace::named(name, at(0))).await.unwrap()
}

pub(crate) fn new_run(workspace: &Workspace, facts: Facts) -> NewRun {
    NewRun {
        id: RunId::generate(),
        workspace: workspace.id,
        facts,
        options: RunOptions::default(),
        source: "tfe-api".into(),
        created_by: "ada".into(),
        created_at: at(1),
        configuration_version: None,
    }
}

pub(crate) async fn queued(store: &Store, workspace: &Workspace) -> Run {
    store.create_run(new_run(workspace, Facts::default())).await.unwrap()
}

pub(crate) async fn queued_plan_only(store: &Store, workspace: &Workspace) -> Run {
    store.create_run(new_run(workspace, Facts { plan_only: true, ..Facts::default() })).await.unwrap()
}

/// Builds an event dated one second after the run's last update.
pub(crate) fn event(run: &Run, event: Event) -> RunEvent {
    RunEvent {
        controls: Default::default(),
        run: run.id,
        event,
        auto_apply: Decision::Allowed,
        by: if event.is_action() { Actor::User("grace".into()) } else { Actor::System },
        why: None,
        at: run.updated_at + SignedDuration::from_secs(1),
        update: RunUpdate::default(),
    }
}

pub(crate) async fn record(store: &Store, run: &Run, happened: Event) -> Result<Run, RecordError> {
    submit(store, event(run, happened)).await
}

/// Records any event. A launch gets a fresh check of its consent.
pub(crate) async fn submit(store: &Store, happened: RunEvent) -> Result<Run, RecordError> {
    if happened.event == Event::Launch {
        store.launch(checked(store, happened)).await
    } else {
        store.record(happened).await
    }
}

pub(crate) fn checked(store: &Store, happened: RunEvent) -> store::Launch {
    let RunEvent { run, auto_apply, controls, why, at, .. } = happened;
    store::Launch { run, checked_at: store.consent_inputs().revision(), auto_apply, controls, why, at }
}

/// Records the events in order, panicking if one is rejected.
pub(crate) async fn through(store: &Store, run: &Run, events: &[Event]) -> Run {
    let mut run = run.clone();
    for event in events {
        run = record(store, &run, *event).await.unwrap();
    }
    run
}

pub(crate) const PLANNED: Event = Event::PlanEnded { outcome: PlanOutcome::Changes, policies: false };
pub(crate) const UNCHANGED: Event = Event::PlanEnded { outcome: PlanOutcome::NoChanges, policies: false };
pub(crate) const TO_CONFIRMATION: [Event; 3] = [Event::Start, Event::Launch, PLANNED];
pub(crate) const TO_NO_CHANGES: [Event; 3] = [Event::Start, Event::Launch, UNCHANGED];

/// Creates a run that finishes with no changes.
pub(crate) async fn finished(store: &Store, workspace: &Workspace) -> Run {
    let run = through(store, &queued(store, workspace).await, &TO_NO_CHANGES).await;
    assert_eq!(run.state, State::NoChanges);
    run
}
