//! Changes, the order by plan, the search index, and the history of resources.

use lifecycle::{Event, Facts, State};
use serde_json::json;
use store::{
    ChangeSource, Inventory, PageRequest, ResourceChange, Run, Store, Visibility, Workspace, WorkspaceFilter,
    WorkspaceOrder,
};

use super::{PLANNED, at, event, new_run, through, workspace};

async fn discarded_plan(store: &Store, workspace: &Workspace, change: &str, destructions: u64) -> Run {
    let mut new = new_run(workspace, Facts::default());
    new.options.change = Some(store::change_id(&[change]));
    let run = through(store, &store.create_run(new).await.unwrap(), &[Event::Start, Event::Launch]).await;
    let file = store.blobs().put_bytes("plan").await.unwrap().digest;
    let mut planned = event(&run, PLANNED);
    let plan = json!({
        "facts": lifecycle::PlanFacts { has_changes: true, counts: lifecycle::Counts { additions: 1, destructions, ..Default::default() }, ..Default::default() },
        "plan-digest": file,
    });
    planned.update.plan = serde_json::from_value(plan).unwrap();
    through(store, &store.record(planned).await.unwrap(), &[Event::Discard]).await
}

pub(crate) async fn change_lists_visible_current_runs(store: Store) {
    let (app, vault) = (workspace(&store, "app").await, workspace(&store, "vault").await);
    discarded_plan(&store, &vault, "both", 0).await;
    let first = discarded_plan(&store, &app, "both", 0).await;
    let retry = discarded_plan(&store, &app, "both", 0).await;
    let hidden = discarded_plan(&store, &vault, "hidden", 0).await;
    let (visible, page) = (Visibility::Workspaces(vec![app.id]), PageRequest::first(1));
    let (outline, runs) =
        store.change_with_runs(store::change_id(&["both"]), &visible).await.unwrap().unwrap();
    assert_eq!((&outline.first, runs), (&first, vec![retry]));
    assert!(matches!(outline.states[..], [(State::Discarded(_), 1)]));
    let listed = store.newest_changes(&visible, page).await.unwrap();
    assert_eq!((listed.items, listed.more), (vec![outline], false));
    let listed = store.newest_changes(&Visibility::All, page).await.unwrap();
    assert_eq!((&listed.items[0].first, listed.more), (&hidden, true));
}

pub(crate) async fn workspaces_sort_by_plan_counts(store: Store) {
    workspace(&store, "a").await;
    for (name, destructions) in [("b", 9), ("c", 0), ("d", 10)] {
        discarded_plan(&store, &workspace(&store, name).await, "", destructions).await;
    }
    let page = store
        .list_workspaces(&WorkspaceFilter::default(), WorkspaceOrder::Plan, true, PageRequest::first(9))
        .await;
    assert_eq!(Vec::from_iter(page.unwrap().items.into_iter().map(|one| one.name)), ["d", "b", "c", "a"]);
}

pub(crate) async fn inventory_tracks_workspace_changes(store: Store) {
    let app = workspace(&store, "app").await;
    let inventory = Inventory { components: String::new(), resources: "a.B[\"\\%\"]\n".to_owned() };
    let outdated = async || store.outdated_inventories(&Visibility::All).await.unwrap();
    let scan = async || {
        let mut found = Vec::new();
        store.scan_inventories(&Visibility::All, "b[\"\\%", &mut |_, one| found.push(one)).await.unwrap();
        found
    };
    for key in ["old", "key"] {
        assert_eq!(outdated().await, []);
        let (all, mark) = store.active_since(None).await.unwrap();
        assert_eq!(all, [app.id]);
        assert_eq!(store.active_since(Some(mark)).await.unwrap(), (Vec::new(), mark));
        let run = discarded_plan(&store, &app, "", 0).await;
        assert_eq!(store.active_since(Some(mark)).await.unwrap().0, [app.id]);
        let sources = outdated().await[0];
        assert_eq!((sources.planned, sources.succeeded), (Some(run.id), None));
        store
            .set_inventory(sources, inventory.clone(), [key, "kept"].map(str::to_owned).into())
            .await
            .unwrap();
        let objects = ["key".to_owned()].into();
        let import =
            lifecycle::claims::Import { workspace: app.id, at: at(5), is_unfinished: false, objects };
        store.record_import(run.id, import.clone(), false).await.unwrap();
        store.record_import(run.id, import.clone(), false).await.unwrap();
        assert_eq!(store.imports_since(at(5)).await.unwrap().last(), Some(&import));
    }
    assert_eq!(store.imports_of(&[app.id]).await.unwrap().len(), 2);
    assert_eq!(store.imports_under_way(at(6)).await.unwrap(), []);
    let holders = async || Vec::from_iter(store.holders(&["old", "key"]).await.unwrap());
    assert_eq!(holders().await, [(app.id, vec!["key".to_owned()])]);
    assert_eq!(scan().await, [inventory]);
    store.delete_workspace(app.id, at(9)).await.unwrap();
    assert_eq!(scan().await, []);
    assert_eq!(holders().await, []);
}

pub(crate) async fn resource_history_matches_whole_addresses(store: Store) {
    let (app, address) = (workspace(&store, "app").await, "a.b[\"%_\\\"]");
    let change = |address: &str, moved_from: Option<&str>| ResourceChange {
        address: address.to_owned(),
        moved_from: moved_from.map(str::to_owned),
        ..ResourceChange::default()
    };
    let all = [change(address, None), change(&address.to_uppercase(), None), change("a.c", Some(address))];
    discarded_plan(&store, &app, "", 0).await;
    for (index, change) in (1..).zip(all.clone()) {
        let run = super::finished(&store, &app).await;
        for _ in 0..2 {
            store.index_changes(ChangeSource::Run(run.id), at(index), vec![change.clone()]).await.unwrap();
        }
    }

    let history = store.resource_history(app.id, address, at(9), 9).await.unwrap();

    assert_eq!(
        Vec::from_iter(history.into_iter().map(|event| event.change)),
        [all[2].clone(), all[0].clone()]
    );
    assert!(store.unindexed_changes(app.id, 9).await.unwrap().is_empty());
    assert_eq!(store.newest_audit_entries(None, None, &["%".to_owned()], 9).await.unwrap().len(), 0);
}
