//! What the audit log says about a week of work, and that nothing later changes it.

use axum::http::{Method, header};
use config::{Config, SystemHost, TokenDigest};
use jiff::Timestamp;
use serde_json::{Value, json};
use store::NewWorkspace;

use super::{LOG, export};
use crate::support::{Seeding, Server, TestResponse, body, create_workspace, request, send, token};

const OWN: &str = "/api/signalbox/v1";

/// `sam` is the name of the token of the user `sam`, if there is one.
fn config(sam: Option<&str>) -> String {
    let user =
        |name, of| format!("user \"{name}\" {{ token_sha256 = \"{}\" }}\n", TokenDigest::of(&token(of)));
    let mut text = "server { data_dir = \"data\" }\norganization = \"acme\"\n".to_owned();
    text.extend([user("owner", "owner"), user("ada", "ada"), user("operator", "operator")]);
    text += "team \"owners\" { members = [\"owner\"] }\n";
    if let Some(sam) = sam {
        text += &user("sam", sam);
        text += "team \"ops\" { members = [\"ada\", \"sam\"] }\n";
        text += "approval \"production\" {\nworkspaces = [\"prod-*\"]\ncount = 2\n}\n";
    }
    text
}

async fn restart(server: &mut Server, text: &str) {
    let loaded = Config::parse(text, &server.engine.config().file, &SystemHost);
    server.restart(loaded.unwrap_or_else(|diagnostics| panic!("{diagnostics}")).config).await;
}

/// Oldest first, without those about the config file.
async fn sentences(server: &Server, query: &str) -> Vec<String> {
    let page = server.get("owner", &format!("{LOG}/sentences?reads=true&{query}")).await.ok(200);
    let page: wire::AuditSentences = serde_json::from_value(page).unwrap();
    assert_eq!(page.next, None);
    let shown = page.entries.iter().rev().filter(|one| one.topic != wire::AuditTopic::ConfigFile);
    shown.map(wire::AuditSentence::text).collect()
}

async fn create(server: &Server, user: &str, path: &str, attributes: Value) -> Value {
    send(server, Method::POST, user, path, json!({ "data": { "attributes": attributes } }).to_string())
        .await
        .ok(201)["data"]
        .take()
}

fn id(resource: &Value) -> &str {
    resource["id"].as_str().unwrap()
}

async fn with_token(server: &Server, token: &Value, method: Method, path: &str) -> TestResponse {
    let mut request = request(method, "", &format!("/api/v2/{path}"), Some("{}".to_owned()));
    let bearer = format!("Bearer {}", token["attributes"]["token"].as_str().unwrap());
    request.headers_mut().insert(header::AUTHORIZATION, bearer.parse().unwrap());
    server.send(request).await
}

async fn rename(server: &Server, workspace: &str, name: &str) {
    let path = format!("workspaces/{workspace}");
    send(server, Method::PATCH, "owner", &path, body("workspaces", &json!({ "name": name }))).await.ok(200);
}

async fn sign_in(server: &Server, user: &str, description: &str) -> Value {
    let account = server.get(user, "/api/v2/account/details").await.ok(200);
    let path = format!("users/{}/authentication-tokens", id(&account["data"]));
    create(server, user, &path, json!({ "description": description })).await
}

#[tokio::test]
async fn reads_the_same_after_its_users_and_workspaces_are_gone() {
    let seeding = Seeding::with_config(&config(Some("sam"))).await;
    for name in ["prod-db", "dev"] {
        seeding.store.create_workspace(NewWorkspace::named(name, Timestamp::now())).await.unwrap();
    }
    let ruled = seeding.planned("prod-db", b"{}").await;
    let unruled = seeding.planned("dev", b"{}").await;
    let mut server = seeding.start_engine(crate::support::PUBLIC_URL).await;
    let prod = ruled.workspace.to_string();
    let dev = unruled.workspace.to_string();
    let ops = authz::config_team_id("ops");

    for workspace in [&prod, &dev] {
        let related =
            json!({ "team": { "data": { "id": ops } }, "workspace": { "data": { "id": workspace } } });
        let grant = json!({ "data": { "attributes": { "access": "admin" }, "relationships": related } });
        send(&server, Method::POST, "owner", "team-workspaces", grant.to_string()).await.ok(201);
    }
    sign_in(&server, "sam", wire::SESSION_DESCRIPTION).await;
    sign_in(&server, "sam", "laptop").await;
    let spare = sign_in(&server, "ada", "laptop").await;
    server.post("owner", &format!("{OWN}/tokens/{}/actions/revoke", id(&spare)), "{}").await.ok(200);
    let freeze = json!({ "workspaces": ["prod-*", "dev"], "reason": "Incident 42" });
    let freeze =
        server.post("owner", &format!("{OWN}/freezes"), freeze.to_string()).await.ok(200)["name"].take();
    server.post("sam", &format!("{OWN}/runs/{}/actions/confirm", ruled.id), "{}").await.ok(202);
    server.post("sam", &format!("{OWN}/runs/{}/actions/confirm", unruled.id), "{}").await.ok(202);
    server.post("ada", &format!("/api/v2/runs/{}/actions/discard", unruled.id), "{}").await.ok(202);
    server
        .post("owner", &format!("{OWN}/freezes/actions/end"), json!({ "name": freeze }).to_string())
        .await
        .ok(202);
    let secret = json!({ "key": "password", "value": "hunter2", "sensitive": true });
    let variable = create(&server, "sam", &format!("workspaces/{dev}/vars"), secret).await;
    let path = format!("workspaces/{dev}/vars/{}", id(&variable));
    send(&server, Method::PATCH, "sam", &path, body("vars", &json!({ "key": "db_password" }))).await.ok(200);
    let tags = json!({ "data": [{ "type": "tags", "attributes": { "name": "cdn" } }] });
    send(&server, Method::POST, "ada", &format!("workspaces/{dev}/relationships/tags"), tags.to_string())
        .await
        .ok(204);
    let source = json!({ "data": { "relationships": { "sourceable": { "data": { "type": "workspaces", "id": dev } } } } });
    let path = format!("workspaces/{prod}/run-triggers");
    let trigger = send(&server, Method::POST, "ada", &path, source.to_string()).await.ok(201);
    send(&server, Method::DELETE, "ada", &format!("run-triggers/{}", id(&trigger["data"])), "").await.ok(204);
    let team = create(&server, "owner", "organizations/acme/teams", json!({ "name": "payments" })).await;
    let team = format!("teams/{}", id(&team));
    let sam = json!({ "data": [{ "id": admin::membership_id(lifecycle::id::OrganizationId::CONFIG_FILE, "sam") }] });
    let path = format!("{team}/relationships/organization-memberships");
    send(&server, Method::POST, "owner", &path, sam.to_string()).await.ok(204);
    let of_ops = create(&server, "owner", &format!("teams/{ops}/authentication-tokens"), json!({})).await;
    with_token(&server, &of_ops, Method::POST, &format!("workspaces/{dev}/actions/lock")).await.ok(200);
    send(&server, Method::DELETE, "owner", &format!("authentication-tokens/{}", id(&of_ops)), "")
        .await
        .ok(204);
    rename(&server, &dev, "staging").await;

    let freeze = format!("a freeze ({}) of prod-* and dev: “Incident 42”", freeze.as_str().unwrap());
    let week = sentences(&server, "").await;
    assert_eq!(
        week,
        [
            "owner gave the team ops admin access to prod-db",
            "owner gave the team ops admin access to dev",
            "sam signed in",
            "sam created an API token",
            "ada created an API token",
            &format!("owner revoked the token {} of ada", id(&spare)),
            &format!("owner started {freeze}"),
            "sam approved a change in prod-db",
            "sam confirmed a change in dev",
            "ada discarded a change in dev",
            &format!("owner ended {freeze}"),
            "sam created the sensitive variable password of dev",
            "sam changed the variable password of dev, renaming it to db_password",
            "ada added to the tags of dev: cdn",
            "ada created a run trigger of prod-db, after each apply in dev",
            "ada deleted a run trigger of prod-db, after each apply in dev",
            "owner created the team payments",
            "owner added sam to the team payments",
            "owner created a token for the team ops",
            "A token of the team ops locked dev",
            &format!("owner revoked the token {} of the team ops", id(&of_ops)),
            "owner changed the workspace dev, renaming it to staging",
        ]
    );
    let exported = export(&server, "").await;

    for user in ["sam", "ada"] {
        server.post("owner", &format!("{OWN}/users/{user}/actions/suspend"), "").await.ok(200);
    }
    for path in [team, format!("workspaces/{prod}"), format!("workspaces/{dev}")] {
        send(&server, Method::DELETE, "owner", &path, "").await.ok(204);
    }
    assert_eq!(sentences(&server, "").await[..week.len()], week);
    // Sam leaves with the team and the rule, and someone else gets the name.
    restart(&mut server, &config(None)).await;
    restart(&mut server, &config(Some("newcomer"))).await;
    sign_in(&server, "newcomer", "laptop").await;

    let all = sentences(&server, "").await;
    assert_eq!(all[..week.len()], week);
    assert_eq!(export(&server, "").await[..exported.len()], exported);
    assert_eq!(
        all[week.len()..],
        [
            "owner suspended sam",
            "owner suspended ada",
            "owner deleted the team payments",
            "owner canceled the unfinished runs of prod-db to prepare a deletion",
            "owner deleted the workspace prod-db",
            "owner deleted the workspace staging",
            "The config file ended the access of sam",
            "The config file gave the name sam to another person",
            "sam (no. 2) created an API token",
        ]
    );
}

#[tokio::test]
async fn workspace_filter_takes_patterns_and_follows_renames() {
    let server = Seeding::begin().await.start().await;
    let first = create_workspace(&server, "acme", &json!({ "name": "db" })).await;
    rename(&server, &first, "prod-db").await;
    let second = create_workspace(&server, "acme", &json!({ "name": "db" })).await;
    let freeze = json!({ "workspaces": ["prod-*"], "reason": "Sale" }).to_string();
    let freeze = server.post("owner", &format!("{OWN}/freezes"), freeze).await.ok(200)["name"].take();
    server
        .post("owner", &format!("{OWN}/freezes/actions/end"), json!({ "name": freeze }).to_string())
        .await
        .ok(202);
    for workspace in [first, second] {
        send(&server, Method::DELETE, "owner", &format!("workspaces/{workspace}"), "").await.ok(204);
    }
    let all = sentences(&server, "").await;
    let cursors =
        Vec::from_iter(export(&server, "").await.into_iter().skip(1).map(|one| one["cursor"].clone()));
    assert_eq!((all.len(), cursors.len()), (7, 7), "{all:#?}");

    for (filter, expected) in [
        ("prod-db", &[0, 1, 3, 4, 5][..]),
        ("pro*", &[0, 1, 3, 4, 5]),
        ("db", &[0, 1, 2, 3, 4, 5, 6]),
        ("prod-db,*-d?", &[0, 1, 3, 4, 5]),
    ] {
        let query = format!("workspace={filter}");
        let found = sentences(&server, &query).await;
        assert_eq!(found, Vec::from_iter(expected.iter().map(|place| all[*place].clone())), "{filter}");
        let found =
            Vec::from_iter(export(&server, &query).await.into_iter().map(|one| one["cursor"].clone()));
        assert_eq!(found, Vec::from_iter(expected.iter().map(|place| cursors[*place].clone())), "{filter}");
    }
    for mistyped in ["d", "%25", "prod-web,db", "nothing-*"] {
        server.get("owner", &format!("{OWN}/audit-log?workspace={mistyped}")).await.ok(400);
    }
}

#[tokio::test]
async fn refused_requests_are_not_logged_as_done() {
    let server = Seeding::begin().await.start().await;
    let workspace = create_workspace(&server, "acme", &json!({ "name": "app" })).await;
    let upload =
        create(&server, "owner", &format!("workspaces/{workspace}/configuration-versions"), json!({})).await;
    let known = sentences(&server, "").await.len();

    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/", listener.local_addr().unwrap());
    tokio::spawn(axum::serve(listener, axum::Router::new()).into_future());
    let notification = json!({ "name": "ops", "destination-type": "generic", "url": url, "enabled": true });
    let path = format!("workspaces/{workspace}/notification-configurations");
    send(&server, Method::POST, "owner", &path, body("notification-configurations", &notification))
        .await
        .ok(400);

    let url = upload["attributes"]["upload-url"]
        .as_str()
        .unwrap()
        .strip_prefix(crate::support::PUBLIC_URL)
        .unwrap();
    server.send(request(Method::PUT, "", url, Some("no archive".to_owned()))).await.ok(422);

    let twice = json!({ "data": [{ "attributes": { "key": "a" } }, { "attributes": { "key": "a" } }] });
    let set = json!({ "data": { "attributes": { "name": "set" }, "relationships": { "vars": twice } } });
    send(&server, Method::POST, "owner", "organizations/acme/varsets", set.to_string()).await.ok(422);

    let teams = json!({ "teams": { "data": [{ "id": authz::config_team_id("owners") }] } });
    let invitation =
        json!({ "data": { "attributes": { "email": "eve@example.com" }, "relationships": teams } });
    send(
        &server,
        Method::POST,
        "owner",
        "organizations/acme/organization-memberships",
        invitation.to_string(),
    )
    .await
    .ok(422);

    assert_eq!(
        sentences(&server, "").await[known..],
        [
            "owner sent a test message for the notification ops of app; it was not accepted, and nothing changed",
            "An upload was refused as a configuration of app",
        ]
    );
}

#[tokio::test]
async fn failure_after_a_change_gets_an_entry() {
    let server = Seeding::begin().await.start().await;
    server.sql("CREATE TRIGGER no_tags BEFORE INSERT ON tags BEGIN SELECT RAISE(ABORT, 'no'); END").await;
    let tags = json!({ "tag-bindings": { "data": [{ "attributes": { "key": "env" } }] } });
    let project = json!({ "data": { "attributes": { "name": "shop" }, "relationships": tags } });
    let status =
        send(&server, Method::POST, "owner", "organizations/acme/projects", project.to_string()).await.status;

    let [.., created, failed] = &export(&server, "").await[..] else { panic!("too few entries") };
    assert_eq!(failed["action"], "request.fail");
    assert_eq!(failed["facts"], json!({ "request": created["action"], "status": status.as_u16() }));
}

#[tokio::test]
async fn last_activity_outlives_sessions() {
    let server =
        Seeding::with_config(&config(Some("sam"))).await.start_engine(crate::support::PUBLIC_URL).await;
    let last_active = async |server: &Server| {
        let user = server.get("owner", &format!("{OWN}/users/sam")).await.ok(200);
        serde_json::from_value::<wire::UserAccess>(user).unwrap().user.last_used_at
    };
    let session = sign_in(&server, "sam", wire::SESSION_DESCRIPTION).await;
    let signed_in = last_active(&server).await;
    with_token(&server, &session, Method::GET, "account/details").await.ok(200);
    let active = last_active(&server).await;
    assert!(active > signed_in);

    server.post("owner", &format!("{OWN}/users/sam/actions/suspend"), "").await.ok(200);
    server.get("sam", "/api/v2/account/details").await.ok(401);
    assert_eq!(last_active(&server).await, active);
}

#[tokio::test]
async fn upgrade_takes_last_activity_from_tokens_once() {
    let mut server = Seeding::begin().await.start_engine(crate::support::PUBLIC_URL).await;
    let at = jiff::Timestamp::from_second(1_700_000_000).unwrap();
    let used = store::TokenUse { digest: store::Digest::of(crate::support::token("reader").as_bytes()), at };
    server.store.track(vec![store::Tracked::saved(&used, store::ACCOUNTS)]).await.unwrap();
    for (is_due, expected) in [(false, None), (true, Some(at)), (false, Some(at))] {
        if is_due {
            server.sql("INSERT INTO upgrades_due VALUES (11)").await;
        }
        server.restart_with("").await;
        assert_eq!(server.engine.token_uses().last_of_user("reader"), expected);
        assert!(!server.store.is_upgrade_due(store::UpgradeStep::UserActivity).await.unwrap());
    }
}
