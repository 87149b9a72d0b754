//! The audit log.

use jiff::Timestamp;
use store::{
    AuditEvent, AuditResource, Digest, Error, NewWorkspace, Store, audited, unaudited, with_current_audit,
};

fn event(action: &str) -> AuditEvent {
    AuditEvent { actor: "ada".to_owned(), action: action.to_owned(), ..AuditEvent::default() }
}

pub(crate) async fn event_commits_with_first_successful_write(store: Store) {
    let create = |name: &str| {
        let (store, new) = (store.clone(), NewWorkspace::named(name, Timestamp::UNIX_EPOCH));
        async move { store.create_workspace(new).await }
    };
    create("taken").await.unwrap();
    let (refused, unrecorded) = audited(event("refused"), create("taken")).await;
    assert!(refused.is_err() && unrecorded == Some(event("refused")));
    let (created, unrecorded) = audited(event("create"), async {
        create("taken").await.unwrap_err();
        // Bookkeeping neither takes the event nor adds an entry.
        let prepared = unaudited(create("prepared")).await.unwrap();
        store.record_source(prepared.id, Digest::of(b"source")).await.unwrap();
        store.put_run_files(Vec::new()).await.unwrap();
        let app = tokio::spawn(with_current_audit(create("app"))).await.unwrap().unwrap();
        store.untrack(Vec::new()).await.unwrap();
        [app, create("other").await.unwrap()]
    })
    .await;
    assert_eq!(unrecorded, None);
    let expected = created.map(|workspace| AuditEvent {
        resources: vec![AuditResource { name: Some(workspace.name), ..AuditResource::new(workspace.id) }],
        ..event("create")
    });
    let entries = store.audit_log(None, None, 10).await.unwrap();
    assert_eq!(Vec::from_iter(entries.into_iter().map(|entry| entry.event)), expected);
}

pub(crate) async fn cursors_survive_entry_expiry(store: Store) {
    store.record_config_audit(vec![event("old"); 2500], "first".to_owned()).await.unwrap();
    let old = store.audit_log(None, None, 1).await.unwrap()[0].cursor;
    let border = Timestamp::now();
    store.record_audit(event("new")).await.unwrap();
    let new = store.audit_log(None, Some(border), 10).await.unwrap();
    assert_eq!((new.len(), &new[0].event), (1, &event("new")));
    let foreign = "1-1".parse().unwrap();
    assert!(matches!(store.audit_log(Some(foreign), None, 1).await, Err(Error::Refused(_))));
    store.expire_audit_log(border).await.unwrap();
    assert_eq!(store.audit_log(None, None, 10).await.unwrap(), new);
    assert_eq!(store.audit_log(Some(old), None, 10).await.unwrap(), new);
    store.record_config_audit(Vec::new(), "second".to_owned()).await.unwrap();
    assert_eq!(store.config_audit_baseline().await.unwrap().as_deref(), Some("second"));
}

pub(crate) async fn large_entries_shorten_page(store: Store) {
    store.record_config_audit(vec![event(&"x".repeat(600_000)); 3], String::new()).await.unwrap();
    let first = store.audit_log(None, None, 10).await.unwrap();
    assert_eq!(first.len(), 2);
    assert_eq!(store.audit_log(Some(first[1].cursor), None, 10).await.unwrap().len(), 1);
}
