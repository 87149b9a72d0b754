//! The forms and pages of the web UI, without a browser.

use serde_json::json;

use super::{WITH_SECRET, apply_two_sizes, each, json_of, ok};
use crate::page::Visitor;
use crate::support::{Setup, World, terraform};

const APP: &str = "/app/acme/workspaces/app";
const NET: &str = "/app/acme/workspaces/net";
const MARKUP: &str = "\"></textarea><img/src=x>";

fn id(world: &World, command: &str) -> String {
    json_of(world, command)["id"].as_str().unwrap().to_owned()
}

#[tokio::test]
async fn forms_require_permission_and_api_managed_workspace() {
    let world = Setup::new().workspace("net", terraform::SIMPLE).start();
    ok(&world, &format!("workspace create app --tag {MARKUP} --description {MARKUP}"));
    let access = id(&world, "team-access set app readers read");
    let variable = id(&world, &format!("variable set size {MARKUP} -w app --description {MARKUP}"));
    let notification = id(
        &world,
        &format!(
            "notification create {MARKUP} -w app --type slack --url http://127.0.0.1/hunter2 --enabled=false"
        ),
    );
    let set_id = id(&world, &format!("variable-set create {MARKUP} --description {MARKUP}"));
    let set = format!("/app/acme/variable-sets/{set_id}");
    let shared = id(&world, &format!("variable set size {MARKUP} -s {set_id}"));
    ok(&world, &format!("variable-set attach {set_id} -w app"));
    let objects = [
        format!("{APP}/access/{access}"),
        format!("{APP}/variables/{variable}"),
        format!("{APP}/notifications/{notification}"),
        format!("{set}/variables/{shared}"),
    ];
    let mut forms = objects.to_vec();
    let of_app = [
        "settings/edit",
        "settings/tags",
        "settings/delete",
        "variables/new",
        "notifications/new",
        "access/new",
    ];
    forms.extend(of_app.map(|form| format!("{APP}/{form}")));
    forms.extend(["edit", "attach", "variables/new"].map(|form| format!("{set}/{form}")));
    forms.extend(["new-workspace", "variable-sets/new/edit"].map(|form| format!("/app/acme/{form}")));
    let lists = [
        "/app/acme/workspaces",
        "/app/acme/variable-sets",
        &set,
        &format!("{APP}/settings"),
        &format!("{APP}/variables"),
    ];

    let (owner, reader) = (Visitor::sign_in(&world, "owner").await, Visitor::sign_in(&world, "reader").await);
    let (mut for_owner, mut for_reader) = (String::new(), String::new());
    for path in lists {
        for_owner += &owner.get(path).await.1;
        for_reader += &reader.get(path).await.1;
    }
    for path in &forms {
        let link = format!("href=\"{path}\"");
        assert!(for_owner.contains(&link) && !for_reader.contains(&link), "{path}");
        assert_eq!(reader.get(path).await.0, 403, "{path}");
        reader.post(path, "name=x&key=x&confirmation=app").await.unwrap_err();
        let (status, page) = owner.get(path).await;
        assert_eq!(status, 200, "{path}: {page}");
        for_owner += &page;
    }
    assert!(!for_owner.contains("<img/src") && !for_owner.contains("hunter2"));
    let deletions = objects.iter().map(|path| format!("{path}/delete"));
    for path in deletions.chain([format!("{set}/delete")]) {
        reader.post(&path, "").await.unwrap_err();
    }
    reader.post(&format!("{set}/detach"), "").await.unwrap_err();

    // Only the admins of its project can add variables to a workspace of the config file.
    let admin = Visitor::sign_in(&world, "admin").await;
    for (user, form) in [
        (&owner, "settings/edit"),
        (&owner, "settings/delete"),
        (&admin, "variables/new"),
        (&owner, "access/new"),
    ] {
        let page = user.post(&format!("{NET}/{form}"), "key=x&confirmation=net").await.unwrap_err();
        assert!(page.contains("signalbox.hcl:"), "{form}: {page}");
    }
    for (user, tab) in [(&owner, "settings"), (&admin, "variables")] {
        let page = user.get(&format!("{NET}/{tab}")).await.1;
        assert!(
            page.contains("is defined in") && !page.contains("/edit\"") && !page.contains("variables/new"),
            "{page}"
        );
    }
}

#[tokio::test]
async fn forms_update_only_edits_and_hide_secrets() {
    let world = Setup::new().start();
    ok(&world, "workspace create app");
    let owner = Visitor::sign_in(&world, "owner").await;
    // The form was opened while auto-apply was on.
    let stale = "name=app&was.name=app&auto-apply=on&was.auto-apply=on&description=a%0D%0Ab&was.description=";
    owner.post(&format!("{APP}/settings/edit"), stale).await.unwrap();
    let workspace = world.workspace("app").await;
    assert_eq!((workspace.auto_apply, workspace.description.as_deref()), (false, Some("a\nb")));

    let new = format!("{APP}/variables/new");
    let page = owner
        .post(&new, &format!("key={MARKUP}&value=hunter2&sensitive=on&description=kept&was.key=&was.value=&was.sensitive=&was.description="))
        .await
        .unwrap_err();
    assert!(page.contains("kept") && page.contains("Enter them again"), "{page}");
    assert!(!page.contains("hunter2") && !page.contains("<img/src"), "{page}");
    owner.post(&new, "key=size&value=&was.value=&sensitive=on").await.unwrap_err();
    owner.post(&new, "key=size&value=hunter2&sensitive=on").await.unwrap();
    let variables = json_of(&world, "variable list -w app")["variables"].clone();
    assert_eq!(each(&variables, "sensitive"), json!([true]));
    let edit = format!("{APP}/variables/{}", variables[0]["id"].as_str().unwrap());
    let page = owner.post(&edit, "key=&value=hunter3").await.unwrap_err();
    assert!(!page.contains("hunter"), "{page}");
}

#[tokio::test]
async fn filters_lists_diffs_states_and_retries_runs() {
    let world = Setup::new().workspace_with("net", WITH_SECRET, |net| net.with("auto_apply = true")).start();
    let shop = world.create("organizations/acme/projects", json!({ "name": "shop" })).await;
    ok(&world, "workspace create app --project shop --tag env=prod");
    apply_two_sizes(&world);
    let run = crate::support::newest(&world).await;
    let (owner, reader) = (Visitor::sign_in(&world, "owner").await, Visitor::sign_in(&world, "reader").await);
    for filter in [format!("project={shop}"), "tag=env%3Dprod".to_owned()] {
        let page = owner.get(&format!("/app/acme/workspaces?{filter}")).await.1;
        assert!(page.contains(APP) && page.contains(">env=prod<") && !page.contains(NET), "{page}");
    }
    for (filter, is_found) in [
        ("status=applied&user=owner&q=CLI", true),
        ("status=errored", false),
        ("operation=destroy", false),
        ("user=reader", false),
    ] {
        let page = reader.get(&format!("{NET}/runs?{filter}")).await.1;
        assert_eq!(
            page.lines().any(|line| line.contains(&run.id) && !line.contains("Paused")),
            is_found,
            "{filter}"
        );
    }

    let (status, page) = reader.get(&format!("{NET}/state/diff")).await;
    assert!(
        status == 200 && page.contains("input.size") && page.contains("large") && !page.contains("hunter"),
        "{page}"
    );
    let download = format!(
        "{NET}/state/{}/download",
        json_of(&world, "state history net")["states"][0]["id"].as_str().unwrap()
    );
    assert_eq!(reader.get(&download).await.0, 404);
    assert_eq!(owner.get(&download).await.1, ok(&world, "state pull net"));
    assert_eq!(Visitor::sign_in(&world, "stranger").await.get(&download).await.0, 404);
    assert_eq!(owner.get(&download.replace(NET, APP)).await.0, 404);

    // Any user with plan access can retry a run that has no run variables.
    let run = world.auto_applies("net", "Needs Confirmation").await;
    world.confirm(&run).await;
    world.reaches(&run, "Applied").await;
    ok(&world, "run start net --auto-apply --follow --var size=large");
    let retry = format!("{NET}/runs/{}/retry", run.id);
    assert!(!reader.get(&format!("{NET}/runs/{}", run.id)).await.1.contains(&retry));
    reader.post(&retry, "").await.unwrap_err();
    owner.post(&retry, &owner.shown(&format!("{NET}/runs/{}", run.id), "/retry").await).await.unwrap();
    world.reaches(&crate::support::newest(&world).await, "Needs Confirmation").await;
}
