//! Notification deliveries.

use jiff::Timestamp;
use lifecycle::id::NotificationId;
use store::{Delivery, Store};

pub(crate) async fn first_delivery_attempts_are_ordered(store: Store) {
    let now = Timestamp::UNIX_EPOCH;
    let (chat, pager) = (NotificationId::generate(), NotificationId::generate());
    let message = |id: &str, notification| Delivery {
        id: id.to_owned(),
        notification,
        body: String::new(),
        attempts: 0,
        due_at: Some(now),
        response: None,
    };
    let due =
        async || Vec::from_iter(store.deliveries_due(now, 10).await.unwrap().into_iter().map(|one| one.id));
    let all = [("created", chat), ("planning", chat), ("completed", chat), ("errored", pager)];
    store.follow_up(1, all.map(|(id, to)| message(id, to)).into()).await.unwrap();
    assert_eq!(due().await, ["created", "errored"]);
    store.record_delivery(Delivery { attempts: 1, due_at: None, ..message("created", chat) }).await.unwrap();
    assert_eq!(due().await, ["planning", "errored"]);
    store.record_delivery(Delivery { attempts: 1, ..message("planning", chat) }).await.unwrap();
    assert_eq!(due().await, ["planning", "completed", "errored"], "one that was refused holds up none");
}
