//! The audit log. `authorisation` checks the entry of every operation, with its fixtures.

mod busy_week;

use std::collections::BTreeSet;

use api::Audit;
use axum::http::{Method, header};
use serde_json::{Value, json};
use store::{AuditEvent, Digest};

use crate::support::{Seeding, Server, body, create_workspace, request, send, token};

const LOG: &str = "/api/signalbox/v1/audit-log";

async fn export(server: &Server, query: &str) -> Vec<Value> {
    let answer = server.get("owner", &format!("{LOG}?{query}")).await;
    assert_eq!(answer.status, 200, "{}", answer.text());
    assert_eq!(answer.headers[header::CONTENT_TYPE], "application/x-ndjson");
    answer.text().lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

async fn last(server: &Server) -> Value {
    export(server, "").await.pop().unwrap()
}

fn names(entry: &Value) -> BTreeSet<&str> {
    entry["resources"].as_array().unwrap().iter().filter_map(|one| one["name"].as_str()).collect()
}

#[test]
fn mutations_are_audited_or_exempt() {
    let mut listed = String::new();
    for operation in api::operations() {
        let (method, path) = (&operation.method, operation.path);
        match operation.audit {
            Audit::Exempt(reason) => listed += &format!("exempt    {method} {path}: {reason}\n"),
            Audit::Recorded if method == Method::GET => listed += &format!("download  {path}\n"),
            Audit::Recorded => {}
            Audit::NotNeeded => assert_eq!(method, Method::GET, "{path} is neither recorded nor exempt"),
        }
    }
    insta::assert_snapshot!(listed);
}

#[tokio::test]
async fn entries_omit_variable_values() {
    let server = Seeding::begin().await.start().await;
    let workspace = create_workspace(&server, "acme", &json!({ "name": "app" })).await;
    assert_eq!(last(&server).await["resources"], json!([{ "id": workspace, "name": "app" }]));
    let all = format!("workspaces/{workspace}/vars");
    let new = json!({ "key": "password", "value": "hunter2", "sensitive": true, "hunter3": 1 });
    let created = send(&server, Method::POST, "owner", &all, body("vars", &new)).await.ok(201);
    assert_eq!(last(&server).await["attributes"], json!(["key", "sensitive", "value"]));
    let one = format!("{all}/{}", created["data"]["id"].as_str().unwrap());
    send(&server, Method::PATCH, "owner", &one, body("vars", &json!({ "value": "hunter4" }))).await.ok(200);
    let changed = last(&server).await;
    let digest = Digest::of(token("owner").as_bytes()).to_string();
    assert_eq!(
        (&changed["actor"], &changed["token"]),
        (&json!("owner"), &json!(format!("sha256:{digest:.8}")))
    );
    assert_eq!(changed["action"], "PATCH /api/v2/workspaces/{workspace}/vars/{variable}");
    assert_eq!(
        (&changed["target"], &changed["attributes"]),
        (&json!(format!("/api/v2/{one}")), &json!(["value"]))
    );
    send(&server, Method::DELETE, "owner", &one, "").await.ok(204);
    send(&server, Method::DELETE, "owner", "organizations/acme/workspaces/app", "").await.ok(204);
    let entries = export(&server, "").await;
    let [.., variable, workspace] = &entries[..] else { panic!("{entries:?}") };
    assert!(names(variable).iter().any(|name| name.contains("password")), "{variable}");
    assert_eq!(names(workspace), ["app"].into());
    assert!(!json!(entries).to_string().contains("hunter"));
}

#[tokio::test]
async fn entries_identify_tokens_and_grants() {
    let server = Seeding::begin().await.start().await;
    let workspace = create_workspace(&server, "acme", &json!({ "name": "app" })).await;
    let team = authz::config_team_id("admins");
    let relationships =
        json!({ "team": { "data": { "id": team } }, "workspace": { "data": { "id": workspace } } });
    let grant = json!({ "data": { "attributes": { "access": "admin" }, "relationships": relationships } });
    let grant = send(&server, Method::POST, "owner", "team-workspaces", grant.to_string()).await.ok(201);
    let tokens = format!("teams/{team}/authentication-tokens");
    let created = send(&server, Method::POST, "owner", &tokens, body("tokens", &json!({}))).await.ok(201);
    let (id, secret) = (&created["data"]["id"], created["data"]["attributes"]["token"].as_str().unwrap());
    assert!(last(&server).await["resources"].as_array().unwrap().iter().any(|one| one["id"] == *id));

    let path = format!("/api/v2/team-workspaces/{}", grant["data"]["id"].as_str().unwrap());
    let mut revoke = request(Method::DELETE, "", &path, None);
    revoke.headers_mut().insert(header::AUTHORIZATION, format!("Bearer {secret}").parse().unwrap());
    server.send(revoke).await.ok(204);
    let entry = last(&server).await;
    assert_eq!((&entry["actor"], &entry["token"]), (&json!(format!("team:{team}")), id));
    assert_eq!(names(&entry), ["admins", "app"].into());
    assert!(!json!(export(&server, "").await).to_string().contains(secret));
}

#[tokio::test]
async fn export_resumes_from_cursor_or_time() {
    let seeding = Seeding::begin().await;
    let events = (0..1200).map(|n| AuditEvent { target: n.to_string(), ..AuditEvent::default() });
    seeding.store.record_config_audit(events.collect(), String::new()).await.unwrap();
    let server = seeding.start().await;
    let after = |page: &[Value]| format!("after={}", page.last().unwrap()["cursor"].as_str().unwrap());
    let first = export(&server, "").await;
    let second = export(&server, &after(&first)).await;
    assert_eq!((first.len(), second.len(), &second[0]["target"]), (1000, 201, &json!("1000")));
    assert!(export(&server, &after(&second)).await.is_empty());
    let since = format!("since={}", second[200]["time"].as_str().unwrap());
    assert_eq!(export(&server, &since).await, second[200..]);
    for (query, status) in [("after=1", 400), ("since=today", 400), ("after=5-1", 409), ("after=9999-1", 409)]
    {
        server.get("owner", &format!("{LOG}?{query}")).await.ok(status);
    }
}

#[tokio::test]
async fn expires_old_entries_and_reports_damaged_ones() {
    let server = Seeding::begin().await.start().await;
    let ago = |days: i64| jiff::Timestamp::now() - jiff::SignedDuration::from_hours(24 * days);
    let (old, young) = (ago(401), ago(399));
    server
        .sql(&format!("INSERT INTO audit_log (at, event) VALUES ('{old:.9}', ''), ('{young:.9}', '')"))
        .await;
    server.engine.sweep().await.unwrap();
    let entries = export(&server, "").await;
    assert_eq!(entries.len(), 2);
    assert_eq!((&entries[1]["time"], &entries[1]["action"]), (&json!(young), &json!("damaged")));
}
