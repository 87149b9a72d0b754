//! Run task transitions. A local thread accepts each request, and tests deliver callbacks through the engine.

use std::io::{Read as _, Write as _};
use std::net::TcpListener;

use admin::{Admin, RunTaskCallback, RunTaskChange};
use engine::RunAction;
use lifecycle::Rule::{self, Launched, TasksDue, TasksFailed, TasksPassed};
use lifecycle::id::{OrganizationId, RunId};
use lifecycle::{Stage, State, TaskStage};
use store::{Object, ObjectFilter, TaskResult, TaskStatus, TaskTerms};

use crate::support::{FETCH, TestDaemon, World, auto, plain};

/// Starts an endpoint that accepts every request, and returns its URL.
fn start_endpoint() -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}/", listener.local_addr().unwrap());
    std::thread::spawn(move || {
        for mut connection in listener.incoming().flatten() {
            let mut question = vec![0; 1 << 16];
            let _ = connection.read(&mut question);
            let _ =
                connection.write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 0\r\nconnection: close\r\n\r\n");
        }
    });
    url
}

/// Attaches a new run task to `net` at these stages.
fn attach_task(daemon: &TestDaemon, name: &str, stages: &[TaskStage], is_mandatory: bool) {
    let change = RunTaskChange {
        name: Some(name.to_owned()),
        url: Some(start_endpoint()),
        ..RunTaskChange::default()
    };
    let admin = Admin::new(daemon.engine().clone());
    let created = admin.create_run_task(OrganizationId::CONFIG_FILE, change);
    let task = daemon.wait("a run task", created).unwrap();
    let terms = TaskTerms { stages: stages.to_vec(), is_mandatory };
    let workspace = daemon.workspace("net");
    daemon.wait("it is attached", admin.attach_run_task(&workspace, task.id, terms)).unwrap();
}

/// Waits until the task's request has been delivered, and returns its result record.
fn wait_for_request(daemon: &TestDaemon, run: RunId, stage: TaskStage, name: &str) -> Object<TaskResult> {
    daemon.wait("somebody is asked", async {
        loop {
            let all: Vec<Object<TaskResult>> =
                daemon.store().all_matching(&ObjectFilter::within(run)).await.unwrap();
            let is_it = |one: &Object<TaskResult>| one.data.stage == stage && one.data.task_name == name;
            if let Some(one) = all.into_iter().find(|one| is_it(one) && one.data.asked_at.is_some()) {
                return one;
            }
            tokio::task::yield_now().await;
        }
    })
}

fn send_callback(daemon: &TestDaemon, result: &Object<TaskResult>, status: TaskStatus, message: &str) {
    let answer =
        RunTaskCallback { status, message: Some(message.to_owned()), details: None, outcomes: Vec::new() };
    let run = daemon.wait("the run", daemon.store().run(result.parent.parse().unwrap())).unwrap();
    let admin = Admin::new(daemon.engine().clone());
    daemon.wait("an answer", admin.record_task_callback(&run, result, answer)).unwrap();
}

#[test]
fn tasks_due_run_waits_for_all_results() {
    let world = World::new();
    let daemon = world.start_daemon();
    attach_task(&daemon, "costs", &[TaskStage::PostPlan], true);
    attach_task(&daemon, "style", &[TaskStage::PostPlan], false);
    let run = daemon.queue("net", &plain());
    daemon.reaches(run, State::Tasks(TaskStage::PostPlan));
    send_callback(
        &daemon,
        &wait_for_request(&daemon, run, TaskStage::PostPlan, "style"),
        TaskStatus::Failed,
        "ugly",
    );
    send_callback(
        &daemon,
        &wait_for_request(&daemon, run, TaskStage::PostPlan, "costs"),
        TaskStatus::Running,
        "counting",
    );
    daemon.advance(std::time::Duration::from_secs(60));
    assert_eq!(daemon.run(run).state, State::Tasks(TaskStage::PostPlan));
    send_callback(
        &daemon,
        &wait_for_request(&daemon, run, TaskStage::PostPlan, "costs"),
        TaskStatus::Passed,
        "cheap",
    );
    // An advisory failure does not block the run.
    daemon.reaches_in_time(run, State::NeedsConfirmation);
    assert_eq!(daemon.rules(run), [Rule::Started, Launched, TasksDue, Rule::ConfirmationDue]);
}

#[test]
fn tasks_passed_every_stage_survives_restart() {
    let world = World::new();
    let mut daemon = world.start_daemon();
    attach_task(&daemon, "gate", &TaskStage::ALL, true);
    let run = daemon.queue("net", &auto());
    for stage in TaskStage::ALL {
        daemon.reaches_in_time(run, State::Tasks(stage));
        wait_for_request(&daemon, run, stage, "gate");
        daemon.crash();
        daemon = world.start_daemon();
        assert_eq!(daemon.state_at_startup(run), Some(State::Tasks(stage)));
        send_callback(&daemon, &wait_for_request(&daemon, run, stage, "gate"), TaskStatus::Passed, "");
    }
    daemon.reaches_in_time(run, State::Applied);
    let rules = [
        &[Rule::Started, Launched, Rule::Fetched, TasksPassed, Launched, TasksDue, Rule::PlanAutoApplied][..],
        &[TasksPassed, Launched, Rule::ApplySucceeded, TasksPassed],
    ];
    assert_eq!(daemon.rules(run), rules.concat());
    assert_eq!(world.executor().started(run), [FETCH, Stage::Plan, Stage::Apply]);
}

#[test]
fn tasks_failed_before_apply_errors_run() {
    let world = World::new();
    let daemon = world.start_daemon();
    attach_task(&daemon, "freeze", &[TaskStage::PreApply], true);
    let run = daemon.queue("net", &plain());
    daemon.reaches(run, State::NeedsConfirmation);
    daemon.act(run, RunAction::Apply);
    send_callback(
        &daemon,
        &wait_for_request(&daemon, run, TaskStage::PreApply, "freeze"),
        TaskStatus::Failed,
        "not on a Friday",
    );
    let ended = daemon.reaches_in_time(run, State::PlanErrored(Stage::Apply));
    assert_eq!(ended.error().as_deref(), Some("the run task freeze objects: not on a Friday"));
    assert_eq!(daemon.rules(run).last(), Some(&TasksFailed));
    assert_eq!(world.executor().started(run), [Stage::Plan]);
    // Its workspace is free.
    let next = daemon.queue("net", &plain());
    daemon.reaches(next, State::NeedsConfirmation);
}

#[test]
fn tasks_failed_on_timeout_unless_canceled() {
    let world = World::new();
    let daemon = world.start_daemon();
    attach_task(&daemon, "silent", &[TaskStage::PrePlan], true);
    let run = daemon.queue("net", &plain());
    wait_for_request(&daemon, run, TaskStage::PrePlan, "silent");
    daemon.act(run, RunAction::Cancel);
    daemon.reaches(run, State::Canceled(Stage::Pending));
    let run = daemon.queue("net", &plain());
    let result = wait_for_request(&daemon, run, TaskStage::PrePlan, "silent");
    // Backdate the request by ten minutes.
    let before = daemon.engine().now() - jiff::SignedDuration::from_mins(10);
    let long_ago = move |object: &mut Object<TaskResult>| {
        (object.data.asked_at, object.data.heard_at) = (Some(before), Some(before));
        Ok::<_, store::Error>(())
    };
    daemon.wait("time", daemon.store().change(result.id, before, long_ago)).unwrap();
    let ended = daemon.reaches_in_time(run, State::PlanErrored(Stage::Pending));
    let why = "the run task silent did not answer: it sent no result for 10 minutes";
    assert_eq!(ended.error().as_deref(), Some(why));
    assert_eq!(world.executor().started(run), [FETCH]);
}
