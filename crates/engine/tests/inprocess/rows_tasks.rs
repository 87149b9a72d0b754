//! Run task transitions. A local thread accepts each request, and tests deliver callbacks through the engine.

use std::io::{Read as _, Write as _};
use std::net::TcpListener;

use admin::{Admin, RunTaskChange, TaskAnswer};
use engine::RunAction;
use lifecycle::Rule::{self, Launched, TasksDue, TasksFailed, TasksPassed};
use lifecycle::id::{OrganizationId, RunId};
use lifecycle::{Stage, State, TaskStage};
use store::{Object, ObjectFilter, TaskResult, TaskStatus, TaskTerms};

use crate::support::{FETCH, Life, World, auto, plain};

/// Starts an endpoint that accepts every request, and returns its URL.
fn taker() -> String {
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
fn ask(life: &Life, name: &str, stages: &[TaskStage], is_mandatory: bool) {
    let change =
        RunTaskChange { name: Some(name.to_owned()), url: Some(taker()), ..RunTaskChange::default() };
    let admin = Admin::new(life.engine().clone());
    let made = admin.create_run_task(OrganizationId::OF_FILE, change);
    let task = life.wait("a run task", made).unwrap();
    let terms = TaskTerms { stages: stages.to_vec(), is_mandatory };
    let workspace = life.workspace("net");
    life.wait("it is attached", admin.attach_run_task(&workspace, task.id, terms)).unwrap();
}

/// Waits until the task's request has been delivered, and returns its result record.
fn asked(life: &Life, run: RunId, stage: TaskStage, name: &str) -> Object<TaskResult> {
    life.wait("somebody is asked", async {
        loop {
            let all: Vec<Object<TaskResult>> =
                life.store().all_matching(&ObjectFilter::within(run)).await.unwrap();
            let is_it = |one: &Object<TaskResult>| one.data.stage == stage && one.data.task_name == name;
            if let Some(one) = all.into_iter().find(|one| is_it(one) && one.data.asked_at.is_some()) {
                return one;
            }
            tokio::task::yield_now().await;
        }
    })
}

fn answers(life: &Life, result: &Object<TaskResult>, status: TaskStatus, message: &str) {
    let answer = TaskAnswer { status, message: Some(message.to_owned()), details: None };
    life.wait("an answer", Admin::new(life.engine().clone()).answer_task(result, answer)).unwrap();
}

#[test]
fn tasks_due_run_waits_for_all_results() {
    let world = World::new();
    let life = world.live();
    ask(&life, "costs", &[TaskStage::PostPlan], true);
    ask(&life, "style", &[TaskStage::PostPlan], false);
    let run = life.queue("net", &plain());
    life.reaches(run, State::Tasks(TaskStage::PostPlan));
    answers(&life, &asked(&life, run, TaskStage::PostPlan, "style"), TaskStatus::Failed, "ugly");
    answers(&life, &asked(&life, run, TaskStage::PostPlan, "costs"), TaskStatus::Running, "counting");
    life.advance(std::time::Duration::from_secs(60));
    assert_eq!(life.run(run).state, State::Tasks(TaskStage::PostPlan));
    answers(&life, &asked(&life, run, TaskStage::PostPlan, "costs"), TaskStatus::Passed, "cheap");
    // An advisory failure does not block the run.
    life.reaches_in_time(run, State::NeedsConfirmation);
    assert_eq!(life.rules(run), [Rule::T1, Launched, TasksDue, Rule::T8]);
}

#[test]
fn tasks_passed_every_stage_survives_restart() {
    let world = World::new();
    let mut life = world.live();
    ask(&life, "gate", &TaskStage::ALL, true);
    let run = life.queue("net", &auto());
    for stage in TaskStage::ALL {
        life.reaches_in_time(run, State::Tasks(stage));
        asked(&life, run, stage, "gate");
        life.die();
        life = world.live();
        assert_eq!(life.found(run), Some(State::Tasks(stage)));
        answers(&life, &asked(&life, run, stage, "gate"), TaskStatus::Passed, "");
    }
    life.reaches_in_time(run, State::Applied);
    let rules = [
        &[Rule::T1, Launched, Rule::Fetched, TasksPassed, Launched, TasksDue, Rule::T7][..],
        &[TasksPassed, Launched, Rule::T18, TasksPassed],
    ];
    assert_eq!(life.rules(run), rules.concat());
    assert_eq!(world.executor().started(run), [FETCH, Stage::Plan, Stage::Apply]);
}

#[test]
fn tasks_failed_before_apply_errors_run() {
    let world = World::new();
    let life = world.live();
    ask(&life, "freeze", &[TaskStage::PreApply], true);
    let run = life.queue("net", &plain());
    life.reaches(run, State::NeedsConfirmation);
    life.act(run, RunAction::Apply);
    answers(&life, &asked(&life, run, TaskStage::PreApply, "freeze"), TaskStatus::Failed, "not on a Friday");
    let ended = life.reaches_in_time(run, State::PlanErrored(Stage::Apply));
    assert_eq!(ended.error.as_deref(), Some("the run task freeze objects: not on a Friday"));
    assert_eq!(life.rules(run).last(), Some(&TasksFailed));
    assert_eq!(world.executor().started(run), [Stage::Plan]);
    // Its workspace is free.
    let next = life.queue("net", &plain());
    life.reaches(next, State::NeedsConfirmation);
}

#[test]
fn tasks_failed_on_timeout_unless_canceled() {
    let world = World::new();
    let life = world.live();
    ask(&life, "silent", &[TaskStage::PrePlan], true);
    let run = life.queue("net", &plain());
    asked(&life, run, TaskStage::PrePlan, "silent");
    life.act(run, RunAction::Cancel);
    life.reaches(run, State::Canceled(Stage::Pending));
    let run = life.queue("net", &plain());
    let result = asked(&life, run, TaskStage::PrePlan, "silent");
    // Backdate the request by ten minutes.
    let before = life.engine().now() - jiff::SignedDuration::from_mins(10);
    let long_ago = move |object: &mut Object<TaskResult>| {
        (object.data.asked_at, object.data.heard_at) = (Some(before), Some(before));
        Ok::<_, store::Error>(())
    };
    life.wait("time", life.store().change(result.id, before, long_ago)).unwrap();
    let ended = life.reaches_in_time(run, State::PlanErrored(Stage::Pending));
    let why = "the run task silent did not answer: it sent no result for 10 minutes";
    assert_eq!(ended.error.as_deref(), Some(why));
    assert_eq!(world.executor().started(run), [FETCH]);
}
