//! Queries that filter workspaces by their settings.

use lifecycle::id::{OAuthClientId, SshKeyId, WorkspaceId};
use serde_json::{Value, json};
use store::{Declared, Error, FileWorkspaces, NewWorkspace, Settings, Store, SyncMode, WorkspaceBlock};

use super::at;

const KEY: &str = "sshkey-1111111111111111";

/// Settings, each with the [`matching_queries`] that it should have.
pub(crate) fn cases() -> Vec<(Value, &'static str)> {
    let repo = json!({
        "client": OAuthClientId::generate(), "identifier": "acme/infra", "branch": "", "ingress-submodules": false,
    });
    let all = json!({
        "global-remote-state": true, "project-remote-state": true, "assessments-enabled": true,
        "vcs-repo": repo, "ssh-key": KEY,
    });
    vec![
        (json!({ "global-remote-state": true, "description": "a \0 and a \\u0000" }), "global"),
        (json!({ "project-remote-state": true }), "project"),
        (json!({ "assessments-enabled": true }), "automated"),
        (json!({ "vcs-repo": repo }), "automated"),
        (json!({ "ssh-key": KEY }), "key"),
        (json!({ "ssh-key": SshKeyId::generate(), "vcs-repo": null, "global-remote-state": false }), ""),
        (json!({ "notes": all, "description": KEY }), ""),
        (all, "global project automated key"),
    ]
}

/// Names the queries that return the workspace.
pub(crate) async fn matching_queries(store: &Store, id: WorkspaceId) -> String {
    let name = store.workspace(id).await.unwrap().name;
    let queries = [
        ("global", store.workspaces_with_global_state().await.unwrap().contains(&id)),
        ("project", store.workspaces_with_project_state().await.unwrap().contains(&id)),
        ("automated", store.automated_workspaces().await.unwrap().iter().any(|(found, _)| found.id == id)),
        ("key", store.workspaces_with_ssh_key(KEY.parse().unwrap()).await.unwrap().contains(&name)),
    ];
    Vec::from_iter(queries.into_iter().filter_map(|(query, matches)| matches.then_some(query))).join(" ")
}

pub(crate) async fn queries_track_workspace_lifecycle(store: Store) {
    let updated = super::workspace(&store, "updated").await.id;
    for (settings, expected) in cases() {
        let settings: Settings = serde_json::from_value(settings).unwrap();
        let new = NewWorkspace { settings: settings.clone(), ..NewWorkspace::named("created", at(0)) };
        let created = store.create_workspace(new).await.unwrap().id;
        assert_eq!(matching_queries(&store, created).await, expected);
        store.delete_workspace(created, at(1)).await.unwrap();
        assert_eq!(matching_queries(&store, created).await, "");

        let update = store.change_workspace(updated, None, at(1), |_, stored| {
            *stored = settings;
            Ok::<_, Error>(())
        });
        update.await.unwrap();
        assert_eq!(matching_queries(&store, updated).await, expected);
    }

    let block = WorkspaceBlock { adopt: true, ..WorkspaceBlock::default() };
    let file = FileWorkspaces { blocks: [("updated".to_owned(), block)].into(), blocked_by: None };
    store.sync_config_file(file, SyncMode::Commit, at(2), |_| Declared::default()).await.unwrap();
    assert_eq!(matching_queries(&store, updated).await, "");
}
