//! A data directory with every kind of blob reference.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use encryption::Keyring;
use lifecycle::id::{ConfigurationVersionId, OrganizationId, RunTaskId, StateVersionId};
use lifecycle::{Event, PlanOutcome, PolicyOutcome, Stage};
use serde_json::{Value, json};
use store::{
    ConfigurationPurpose, ConfigurationResult, Digest, Lock, NewConfigurationVersion, NewStateVersion,
    NewWorkspace, Object, ObjectData, PolicyCheckRecord, PolicyCounts, RecordedOutputs, RunEvent, RunUpdate,
    StateMeta, StateUpload, Store,
};

use crate::suite::{at, event, queued, through};

/// The files of a directory by relative path.
pub(super) type Files = BTreeMap<PathBuf, Vec<u8>>;

pub(super) fn read_files(root: &Path) -> Files {
    let mut files = Files::new();
    let mut pending = vec![root.to_owned()];
    while let Some(path) = pending.pop() {
        if path.is_dir() {
            pending.extend(fs::read_dir(path).unwrap().map(|entry| entry.unwrap().path()));
        } else {
            files.insert(path.strip_prefix(root).unwrap().to_owned(), fs::read(&path).unwrap());
        }
    }
    files
}

pub(super) fn write_files(root: &Path, files: &Files) {
    for (path, bytes) in files {
        fs::create_dir_all(root.join(path).parent().unwrap()).unwrap();
        fs::write(root.join(path), bytes).unwrap();
    }
}

async fn object<D: ObjectData>(store: &Store, data: Value) {
    let data: D = serde_json::from_value(data).unwrap();
    store
        .create(Object::new(OrganizationId::CONFIG_FILE, OrganizationId::CONFIG_FILE, None, data, at(0)))
        .await
        .unwrap();
}

/// Every blob that this stores is required. The records also hold digests that name no blob.
pub(super) async fn populated(data_dir: &Path, keys: &Keyring) -> Store {
    let store = Store::open_with(data_dir, keys.clone()).await.unwrap();
    let blob = async |content: &str| store.blobs().put_bytes(content.repeat(9)).await.unwrap().digest;
    let no_blob = Digest::of(b"not a blob");
    let mut new = NewWorkspace::named("net", at(0));
    new.settings.backend_secrets.insert("password".into(), blob("backend secret").await);
    let net = store.create_workspace(new).await.unwrap();
    store.set_outputs(net.id, RecordedOutputs { blob: blob("outputs").await, state: None }).await.unwrap();
    store.set_state_secrets(net.id, Some(blob("former secrets").await)).await.unwrap();

    let configuration = NewConfigurationVersion {
        id: ConfigurationVersionId::generate(),
        workspace: net.id,
        source: "tfe-api".into(),
        purpose: ConfigurationPurpose::default(),
        created_by: None,
        created_at: at(0),
    };
    let uploaded =
        ConfigurationResult::Uploaded { digest: blob("configuration").await, size: 1, commit: None };
    store.put_configuration_version(configuration, uploaded, at(0)).await.unwrap();

    let run = through(&store, &queued(&store, &net).await, &[Event::Start, Event::Launch]).await;
    let plan = json!({
        "facts": lifecycle::PlanFacts::default(),
        "plan-digest": blob("plan").await, "plan-json": blob("plan JSON").await,
        "masked-plan-json": blob("masked plan").await, "provider-schemas": blob("schemas").await,
        "plain-variables": blob("run variables").await,
    });
    let update = RunUpdate {
        plan: Some(serde_json::from_value(plan).unwrap()),
        log: Some((Stage::Plan, blob("log").await)),
        policy: Some(PolicyCheckRecord {
            outcome: PolicyOutcome::Passed,
            report: blob("report").await,
            counts: PolicyCounts::default(),
        }),
        failure: Some(lifecycle::Failure {
            saved_states: vec![blob("rejected state").await.to_string()],
            ..format!("image sha256:{no_blob}").into()
        }),
        ..RunUpdate::default()
    };
    let failed = Event::PlanEnded { outcome: PlanOutcome::Failed, policies: false };
    store.record(RunEvent { update, ..event(&run, failed) }).await.unwrap();

    let state = NewStateVersion {
        id: StateVersionId::generate(),
        workspace: net.id,
        run: Some(run.id),
        meta: StateMeta { serial: 1, lineage: "a".into(), terraform_version: "1.11.4".into() },
        digest: blob("state").await,
        size: 1,
        created_at: at(0),
        created_by: "operator".into(),
        json: Some(blob("state JSON").await),
    };
    store.add_state_version(state).await.unwrap();
    let reason = format!("its content is saved as blob {}", blob("unreadable state").await);
    store.lock_out(net.id, Lock { by: Lock::DAEMON.into(), reason, at: at(0) }).await.unwrap();
    let upload = StateUpload {
        id: StateVersionId::generate(),
        workspace: net.id,
        serial: Some(2),
        lineage: None,
        md5: None,
        force: false,
        json: Some(blob("uploaded JSON").await),
        created_at: at(0),
        created_by: "operator".into(),
    };
    store.create_state_upload(upload).await.unwrap();

    for value in [json!({ "sensitive": blob("variable").await }), json!({ "clear": no_blob })] {
        let data =
            json!({ "key": "k", "category": "env", "description": no_blob, "hcl": false, "value": value });
        object::<store::Variable>(&store, data).await;
    }
    let notification = json!({
        "destination": "generic", "enabled": true, "triggers": [],
        "url": blob("webhook URL").await, "token": blob("webhook token").await,
    });
    object::<store::Notification>(&store, notification).await;
    let task = json!({
        "description": "", "enabled": true, "url": blob("task URL").await, "hmac-key": blob("task key").await,
    });
    object::<store::RunTask>(&store, task).await;
    let result = json!({
        "stage": lifecycle::TaskStage::PrePlan, "task": RunTaskId::generate(), "task-name": "t",
        "is-mandatory": true, "status": "passed", "message": no_blob, "attempts": 0,
        "url": blob("result URL").await, "hmac-key": blob("result key").await, "token": blob("result token").await,
    });
    object::<store::TaskResult>(&store, result).await;
    object::<store::SshKey>(&store, json!({ "value": blob("SSH key").await })).await;
    object::<store::SigningKey>(&store, json!({ "key": blob("signing key").await })).await;
    object::<store::Policy>(&store, json!({ "code": blob("policy").await })).await;
    object::<store::PolicySetVersion>(&store, json!({ "content": blob("policy set").await })).await;
    object::<store::Comment>(&store, json!({ "by": "operator", "body": no_blob })).await;
    let token = json!({ "digest": no_blob, "who": "operator", "description": "", "created-by": "operator" });
    object::<store::Token>(&store, token).await;
    store
}
