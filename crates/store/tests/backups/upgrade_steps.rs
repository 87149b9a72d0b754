//! The steps that convert rows. The black-box tests run them on the data of each earlier release.

use encryption::Keyring;
use lifecycle::evidence::Applied;
use lifecycle::id::WorkspaceId;
use serde_json::json;
use sqlx::sqlite::SqliteConnectOptions;
use sqlx::{ConnectOptions as _, Executor as _, SqliteConnection};
use store::{Comment, NoteKind, ObjectFilter, Storage, Store, UpgradeStep, Waived, Waiver};

use super::DATABASE;
use super::fixture::populated;

const FORGET_CAUSES: &str =
    "INSERT INTO tracked (kind, owner, name, data) VALUES ('relabeling', '', '', 'null');
    UPDATE runs SET facts = json_remove(facts, '$.cause') WHERE json_valid(facts);
    DELETE FROM tracked WHERE kind = 'relabeling'";

/// More than two batches. The facts of the first copy are damaged.
const COPY_FINAL_RUN: &str = "CREATE TEMP TABLE copies AS
        WITH RECURSIVE numbers(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < 1100)
        SELECT run.* FROM (SELECT * FROM runs WHERE final = 1 LIMIT 1) run, numbers;
    UPDATE copies SET seq = 100 + rowid, id = 'copy-' || rowid, facts = iif(rowid = 1, '{spoiled', facts);
    INSERT INTO runs SELECT * FROM copies";

async fn without_cause(db: &mut SqliteConnection) -> Vec<String> {
    sqlx::query_scalar("SELECT id FROM runs WHERE facts NOT LIKE '%\"cause\"%'").fetch_all(db).await.unwrap()
}

#[tokio::test]
async fn rows_are_converted_once_and_past_a_damaged_one() {
    let dir = tempfile::tempdir().unwrap();
    let keys = Keyring::default();
    populated(dir.path(), &keys).await.close().await;
    let mut db = SqliteConnectOptions::new().filename(dir.path().join(DATABASE)).connect().await.unwrap();
    db.execute(FORGET_CAUSES).await.unwrap();
    db.execute("INSERT INTO upgrades_due VALUES (1), (2)").await.unwrap();
    // As after a crash between the migration and its steps.
    let report = store::examine(&Storage::local(dir.path(), &keys), true).await.unwrap();
    assert_eq!(report.problems, []);
    db.execute(COPY_FINAL_RUN).await.unwrap();

    let store = Store::open(dir.path()).await.unwrap();
    assert!(!store.is_upgrade_due(UpgradeStep::RunFacts).await.unwrap());
    store.close().await;
    assert_eq!(without_cause(&mut db).await, ["copy-1"]);
    let refused = db.execute("UPDATE runs SET error = 'later' WHERE final = 1").await.unwrap_err();
    assert!(refused.to_string().contains("a final run never changes"), "{refused}");

    db.execute(FORGET_CAUSES).await.unwrap();
    Store::open(dir.path()).await.unwrap().close().await;
    assert!(without_cause(&mut db).await.len() > 1100, "the step has run again");
}

#[tokio::test]
async fn message_of_a_triggered_run_loses_the_upstream_name() {
    let dir = tempfile::tempdir().unwrap();
    populated(dir.path(), &Keyring::default()).await.close().await;
    let mut db = SqliteConnectOptions::new().filename(dir.path().join(DATABASE)).connect().await.unwrap();
    let as_in_format_7 =
        "UPDATE copies SET message = iif(rowid = 2, 'Triggered by the apply of a colleague in dev',
            'Triggered by the apply of run-0123456789abcdef in hidden');
        UPDATE copies SET options = json_set(options, '$.message', message);
        INSERT INTO runs SELECT * FROM copies WHERE rowid > 1;
        INSERT INTO upgrades_due VALUES (6)";
    let (copy, _) = COPY_FINAL_RUN.rsplit_once(';').unwrap();
    db.execute(copy).await.unwrap();
    db.execute(as_in_format_7).await.unwrap();

    Store::open(dir.path()).await.unwrap().close().await;

    let select = "SELECT message FROM runs WHERE id LIKE 'copy-%'
        UNION SELECT options ->> 'message' FROM runs WHERE id LIKE 'copy-%' ORDER BY 1";
    let messages: Vec<String> = sqlx::query_scalar(select).fetch_all(&mut db).await.unwrap();
    assert_eq!(
        messages,
        ["Triggered by the apply of a colleague in dev", "Triggered by the apply of run-0123456789abcdef"]
    );
}

#[tokio::test]
async fn waiver_leaves_its_comment_and_still_counts() {
    let dir = tempfile::tempdir().unwrap();
    populated(dir.path(), &Keyring::default()).await.close().await;
    let mut db = SqliteConnectOptions::new().filename(dir.path().join(DATABASE)).connect().await.unwrap();
    let run: String = sqlx::query_scalar("SELECT min(id) FROM runs").fetch_one(&mut db).await.unwrap();
    let insert = "INSERT INTO objects (id, kind, organization, parent, data, created_at, updated_at)
        SELECT ?, kind, organization, ?, ?, created_at, updated_at FROM objects WHERE kind = 'comment-' LIMIT 1";
    for data in [
        r#"{"by":"a","body":"Released the run: \u0000","waiver":"order"}"#,
        r#"{"by":"b","body":"Waived the failed plan.","waiver":"failure","kind":"override"}"#,
        r#"{"by":"c","body":"\",\"waiver\":\"policies"}"#,
        r#"{"by":"waiver","body":"policies"}"#,
    ] {
        let id = lifecycle::id::CommentId::generate().to_string();
        sqlx::query(insert).bind(id).bind(&run).bind(data).execute(&mut db).await.unwrap();
    }
    db.execute("INSERT INTO upgrades_due VALUES (7), (17)").await.unwrap();

    let store = Store::open(dir.path()).await.unwrap();

    let run = run.parse().unwrap();
    let mut comments = store.all_matching::<Comment>(&ObjectFilter::within(run)).await.unwrap();
    comments.sort_by_key(|comment| comment.data.by.clone());
    let kinds = Vec::from_iter(comments.iter().map(|comment| comment.data.kind()));
    assert_eq!(kinds, [Some(NoteKind::Override), Some(NoteKind::Override), None, None]);
    assert_eq!(comments[0].data.decision.as_ref().unwrap().deed, "Released the run");
    assert_eq!(comments[0].data.body, "\0");
    let waived = |by: &str| Waived { run, by: by.to_owned(), at: comments[0].created_at };
    assert_eq!(store.waivers(Waiver::Order, &[run]).await.unwrap(), [waived("a")]);
    assert_eq!(store.waivers(Waiver::Failure, &[run]).await.unwrap(), [waived("b")]);
    assert_eq!(store.waivers(Waiver::Policies, &[run]).await.unwrap(), []);
}

/// Opens a data directory with one workspace and one failed plan, after these statements.
async fn edited(statements: &str) -> (tempfile::TempDir, Store, WorkspaceId) {
    let dir = tempfile::tempdir().unwrap();
    populated(dir.path(), &Keyring::default()).await.close().await;
    let mut db = SqliteConnectOptions::new().filename(dir.path().join(DATABASE)).connect().await.unwrap();
    let script = format!(
        "INSERT INTO tracked (kind, owner, name, data) VALUES ('relabeling', '', '', 'null');
        {statements};
        DELETE FROM tracked WHERE kind = 'relabeling'"
    );
    sqlx::raw_sql(sqlx::AssertSqlSafe(script)).execute(&mut db).await.unwrap();
    let store = Store::open(dir.path()).await.unwrap();
    let workspace = store.workspaces().await.unwrap()[0].id;
    (dir, store, workspace)
}

#[tokio::test]
async fn apply_is_recorded_from_a_run_that_the_record_types_cannot_read() {
    let plan = json!({
        "additions": 1, "changes": 2, "destructions": 3, "imports": 4,
        "basis": { "hazard": { "incomplete_apply": "run-0123456789abcdef" } },
        "reviewed": {
            "pull-request": { "number": 7, "title": "Grow", "author": "dan", "url": "u" },
            "run": "run-1111111111111111", "difference-count": 0,
        },
        "approvals": { "confirmations": [
            { "by": "bob", "seen": ["first-plan", "incomplete-apply run-0123456789abcdef"], "rules": { "two": true } },
            { "by": "ada", "rules": { "two": false } },
        ] },
    });
    let (_dir, store, _) = edited(&format!(
        r#"UPDATE runs SET state = 'applied', confirmed_by = 'bob', logs = 'of another form', plan = '{plan}',
            status_timestamps = '{{"applying-at":"2026-01-01T00:00:00Z"}}';
        INSERT INTO upgrades_due VALUES (5), (9)"#
    ))
    .await;

    let filter = store::AppliesFilter {
        organization: lifecycle::id::OrganizationId::CONFIG_FILE,
        visible: store::Visibility::All,
        workspaces: None,
        since: None,
        until: None,
        before: None,
    };
    let page = store.applies(&filter, 9).await.unwrap();
    assert_eq!(page.gaps, [""; 0]);
    let applied = json!(page.applies[0]);
    let warning =
        |words: &str| json!({ "by": "bob", "what": format!("Confirmed although {words}"), "why": null });
    let expected = json!({
        "kind": "apply", "result": "applied", "started_at": "2026-01-01T00:00:00Z",
        "counts": { "add": 1, "change": 2, "destroy": 3, "import": 4, "forget": 0, "move": 0 },
        "authors": ["dan"], "approvers": ["bob"], "uncounted_confirmers": ["ada"], "is_reviewed_plan": true,
        "overrides": [
            warning("no plan of the workspace was empty or confirmed yet"),
            warning("the apply of run-0123456789abcdef was incomplete"),
        ],
    });
    for (name, value) in expected.as_object().unwrap() {
        assert_eq!(applied[name], *value, "{name}");
    }
}

#[tokio::test]
async fn location_gets_its_parts_and_keeps_its_fingerprint() {
    let fingerprint = store::Digest::of(b"a location");
    let description = "s3: bucket b, key k, Terraform workspace default, partition aws";
    let (_dir, store, workspace) = edited(&format!(
        "UPDATE workspaces SET backend_fingerprint = '{fingerprint}', backend_parts = '{description}';
        INSERT INTO upgrades_due VALUES (12)"
    ))
    .await;

    let location = store.state_binding(workspace).await.unwrap().backend.unwrap();
    assert_eq!(location.fingerprint, fingerprint);
    assert_eq!(location.parts.to_string(), description);
    assert!(location.parts.has_namespace("partition"));
}

#[tokio::test]
async fn first_people_include_those_of_the_history() {
    let (_dir, store, _) = edited("INSERT INTO upgrades_due VALUES (14)").await;
    let tokens = vec![store::Digest::of(b"a token")];
    let operator = store::Person { name: "operator".into(), tokens, ..Default::default() };

    store.record_first_people(vec![operator.clone()]).await.unwrap();

    assert!(!store.is_upgrade_due(UpgradeStep::FirstPeople).await.unwrap());
    assert!(store.person("ada").await.unwrap().is_some());
    let token = store.all_objects::<store::Token>().await.unwrap().remove(0);
    assert_eq!(token.data.made_with, Vec::from_iter(operator.credentials()));
}

#[tokio::test]
async fn fingerprints_are_replaced_in_the_baseline_and_in_final_runs() {
    let fingerprints = |source: &str| json!({ "source": source, "var_files": "kept", "location": null, "values": { source: { "url": "u" } } });
    let (_dir, store, workspace) = edited(&format!(
        "UPDATE workspaces SET baseline = '{}'; UPDATE runs SET plan = json_set(plan, '$.basis', json('{}'))",
        json!({ "fingerprints": fingerprints("old") }),
        json!({ "fingerprints": fingerprints("old"), "respelled": ["older"] }),
    ))
    .await;

    let new = [("old".into(), "new".into()), ("older".into(), "newer".into())];
    store.replace_fingerprints(workspace, new.into()).await.unwrap();

    assert_eq!(json!(store.baseline(workspace).await.unwrap().fingerprints), fingerprints("new"));
    let run = store.current_state(workspace).await.unwrap().unwrap().run.unwrap();
    let run = store.run(run).await.unwrap();
    assert_eq!(json!(run.basis().unwrap().fingerprints), fingerprints("new"));
    assert_eq!(run.basis().unwrap().respelled, ["newer"]);
}

#[tokio::test]
async fn uploader_leaves_the_notes_of_an_apply() {
    let notes = ["It targets only a.b.", "Its code was uploaded by a.b."].map(str::to_owned).to_vec();
    let mut old = serde_json::to_value(Applied { notes, ..Applied::default() }).unwrap();
    old.as_object_mut().unwrap().remove("uploaded_by");
    let (dir, store, _) = edited(&format!(
        "INSERT INTO applies (id, organization, workspace, name, place, data)
            SELECT 'old', organization, id, name, 'old', '{old}' FROM workspaces;
        INSERT INTO upgrades_due VALUES (19)"
    ))
    .await;
    store.close().await;

    let mut db = SqliteConnectOptions::new().filename(dir.path().join(DATABASE)).connect().await.unwrap();
    let select = sqlx::query_scalar("SELECT data FROM applies WHERE id = 'old'");
    let data: String = select.fetch_one(&mut db).await.unwrap();
    let applied: Applied = serde_json::from_str(&data).unwrap();
    assert_eq!(applied.uploaded_by.as_deref(), Some("a.b"));
    assert_eq!(applied.notes, ["It targets only a.b."]);
}
