//! Reads the unfinished deliveries, and sorts them by URL.

use std::collections::{HashMap, HashSet};

use chat::{RunEvent, Service};
use engine::WatcherPort;
use store::{Delivery, Digest, Notification, Object};

/// An unfinished delivery.
pub(super) struct Queued {
    pub(super) delivery: Delivery,
    pub(super) notification: Object<Notification>,
    /// An event that cannot be decoded is left out, so that its delivery is sent on its own.
    pub(super) event: Option<RunEvent>,
}

impl Queued {
    pub(super) const fn service(&self) -> Option<Service> {
        Service::of(self.notification.data.destination)
    }

    /// Its event, unless the notification has since become a generic one.
    pub(super) fn chat_event(&self) -> Option<&RunEvent> {
        self.service().and(self.event.as_ref())
    }
}

/// A webhook URL. It is a secret, so it cannot be printed.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(crate) struct SecretUrl(String);

/// Remembers the URLs in use by their blobs. Equal URLs can have different blobs.
#[derive(Default)]
pub(super) struct Queues {
    urls: HashMap<Digest, SecretUrl>,
}

impl Queues {
    /// The deliveries of each URL, oldest first. The URLs are in the order of their oldest deliveries.
    pub(super) async fn read(
        &mut self,
        context: &WatcherPort,
    ) -> Result<Vec<(SecretUrl, Vec<Queued>)>, store::Error> {
        let deliveries = context.store().unfinished_deliveries().await?;
        if deliveries.is_empty() {
            self.urls.clear();
            return Ok(Vec::new());
        }
        let all = context.store().readable_objects::<Notification>().await?;
        let notifications: HashMap<_, _> = all.iter().map(|one| (one.id, one)).collect();
        let used = deliveries.iter().filter_map(|one| Some(notifications.get(&one.notification)?.data.url));
        self.resolve(context, used.collect()).await;

        let (mut queues, mut places) = (Vec::new(), HashMap::new());
        for delivery in deliveries {
            let Some(notification) = notifications.get(&delivery.notification).copied().cloned() else {
                end_if_deleted(context, delivery).await?;
                continue;
            };
            let Some(url) = self.urls.get(&notification.data.url) else { continue };
            let place = *places.entry(url).or_insert_with(|| {
                queues.push((url.clone(), Vec::new()));
                queues.len() - 1
            });
            let event = delivery.event.clone().and_then(|event| serde_json::from_value(event).ok());
            queues[place].1.push(Queued { delivery, notification, event });
        }
        Ok(queues)
    }

    /// A URL that cannot be read holds back only its own deliveries.
    async fn resolve(&mut self, context: &WatcherPort, mut blobs: HashSet<Digest>) {
        self.urls.retain(|blob, _| blobs.remove(blob));
        for blob in blobs {
            match context.store().blobs().read_secret(blob).await {
                Ok(url) => drop(self.urls.insert(blob, SecretUrl(url))),
                Err(error) => {
                    tracing::error!(%error, "can't read a notification's URL; trying again");
                }
            }
        }
    }
}

/// A notification that is only damaged keeps its deliveries.
async fn end_if_deleted(context: &WatcherPort, delivery: Delivery) -> Result<(), store::Error> {
    match context.store().object::<Notification>(delivery.notification).await {
        Err(store::Error::NotFound(_)) => {
            context.store().record_deliveries(vec![Delivery { due_at: None, ..delivery }]).await
        }
        Ok(_) | Err(_) => Ok(()),
    }
}
