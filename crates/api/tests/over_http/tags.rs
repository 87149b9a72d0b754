//! Tag names, tag bindings and their inheritance.

use axum::http::Method;
use lifecycle::id::OrganizationId;
use serde_json::{Value, json};

use crate::support::{Seeding, Server, create_workspace, get, request, send};

fn bindings(pairs: &[(&str, &str)]) -> Value {
    let one = |(key, value): &(&str, &str)| json!({ "type": "tag-bindings", "attributes": { "key": key, "value": value } });
    json!({ "data": pairs.iter().map(one).collect::<Value>() })
}

fn pairs(document: &Value) -> Value {
    let all = document["data"].as_array().unwrap().iter().map(|one| &one["attributes"]);
    all.map(|tag| (tag["key"].as_str().unwrap(), tag["value"].clone())).collect()
}

async fn patch(server: &Server, path: &str, body: Value) -> Value {
    send(server, Method::PATCH, "owner", path, body.to_string()).await.ok(200)
}

#[tokio::test]
async fn names_and_bindings_change_independently() {
    let server = Seeding::begin().await.start().await;
    let path = format!("workspaces/{}", create_workspace(&server, "acme", &json!({ "name": "app" })).await);
    let name = async |method| {
        let body = json!({ "data": [{ "type": "tags", "attributes": { "name": "env" } }] }).to_string();
        send(&server, method, "owner", &format!("{path}/relationships/tags"), body).await.ok(204);
    };
    let both = async || {
        let names = get(&server, &path).await["data"]["attributes"]["tag-names"].take();
        (names, pairs(&get(&server, &format!("{path}/effective-tag-bindings")).await))
    };
    patch(&server, &format!("{path}/tag-bindings"), bindings(&[("env", "prod"), ("empty", "")])).await;
    name(Method::POST).await;
    assert_eq!(both().await, (json!(["env"]), json!({ "env": "prod", "empty": "" })));
    name(Method::DELETE).await;
    assert_eq!(both().await, (json!([]), json!({ "env": "prod", "empty": "" })));
    name(Method::POST).await;
    patch(&server, &path, json!({ "data": { "relationships": { "tag-bindings": bindings(&[]) } } })).await;
    assert_eq!(both().await, (json!(["env"]), json!({})));
}

#[tokio::test]
async fn relationship_patch_replaces_and_collection_patch_adds() {
    let server = Seeding::begin().await.start().await;
    let workspace =
        format!("workspaces/{}", create_workspace(&server, "acme", &json!({ "name": "app" })).await);
    for owner in [workspace, format!("projects/{}", OrganizationId::CONFIG_FILE.default_project())] {
        let (add, replace) = (format!("{owner}/tag-bindings"), format!("{owner}/relationships/tag-bindings"));
        patch(&server, &add, bindings(&[("a", "1")])).await;
        assert_eq!(
            pairs(&patch(&server, &add, bindings(&[("b", "2")])).await),
            json!({ "a": "1", "b": "2" })
        );
        assert_eq!(pairs(&patch(&server, &replace, bindings(&[("b", "3")])).await), json!({ "b": "3" }));
        assert_eq!(pairs(&patch(&server, &replace, bindings(&[])).await), json!({}));
    }
}

#[tokio::test]
async fn only_inherited_bindings_name_their_project() {
    let server = Seeding::begin().await.start().await;
    let id = OrganizationId::CONFIG_FILE.default_project();
    let project = format!("projects/{id}");
    let workspace =
        format!("workspaces/{}", create_workspace(&server, "acme", &json!({ "name": "app" })).await);
    patch(&server, &format!("{project}/tag-bindings"), bindings(&[("a", "1"), ("b", "1")])).await;
    patch(&server, &format!("{workspace}/tag-bindings"), bindings(&[("b", "2")])).await;
    let inherited = |tags: &Value| -> Vec<Value> {
        let source = |tag: &Value| {
            let related = tag["relationships"].get("inherited-from")?;
            Some(json!([tag["attributes"]["key"], related["data"]["id"], tag["links"]["inherited-from"]]))
        };
        tags.as_array().unwrap().iter().filter_map(source).collect()
    };
    let expected = [json!(["a", id, format!("/api/v2/{project}")])];
    let listed = get(&server, &format!("{workspace}/effective-tag-bindings")).await;
    assert_eq!(
        (inherited(&listed["data"]), pairs(&listed)),
        (expected.to_vec(), json!({ "a": "1", "b": "2" }))
    );
    let included = get(&server, &format!("{workspace}?include=effective_tag_bindings")).await;
    assert_eq!(inherited(&included["included"]), expected);
    assert!(inherited(&get(&server, &format!("{project}/effective-tag-bindings")).await["data"]).is_empty());
}

/// Terraform repeats this request, which needs admin access, until its tag is both a name and a binding.
#[tokio::test]
async fn terraform_valueless_binding_becomes_tag_name() {
    let server = Seeding::begin().await.start().await;
    let path = format!("workspaces/{}", create_workspace(&server, "acme", &json!({ "name": "app" })).await);
    let body = bindings(&[("shop", ""), ("env", "prod")]).to_string();
    let mut add = request(Method::PATCH, "owner", &format!("/api/v2/{path}/tag-bindings"), Some(body));
    add.headers_mut().insert("terraform-version", "1.11.4".parse().unwrap());
    assert_eq!(pairs(&server.send(add).await.ok(200)), json!({ "shop": "", "env": "prod" }));
    assert_eq!(get(&server, &path).await["data"]["attributes"]["tag-names"], json!(["shop"]));
    assert_eq!(pairs(&get(&server, &format!("{path}/tag-bindings")).await), json!({ "env": "prod" }));
}
