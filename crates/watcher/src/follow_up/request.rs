//! Sends requests to one URL, and records the answers.

use std::collections::HashSet;

use chat::{RunEvent, Service};
use engine::WatcherPort;
use jiff::{SignedDuration, Timestamp};
use store::{Delivery, Notification, Object};

use super::queues::Queued;
use super::{attempt, outdated};

/// How long a URL rests after an error of the store, and a delivery whose secrets could not be read.
const STORE_PAUSE: SignedDuration = SignedDuration::from_secs(1);
const UNREADABLE_PAUSE: SignedDuration = SignedDuration::from_secs(30);

/// One POST, and the deliveries that it serves.
pub(super) struct Request {
    notification: Object<Notification>,
    body: String,
    served: Vec<Queued>,
}

/// What a URL's later requests must take into account.
#[derive(Default)]
pub(crate) struct Outcome {
    pub(super) paused_until: Option<Timestamp>,
    /// The service of a chat message, and one of its events.
    pub(super) chat: Option<(Service, Option<RunEvent>)>,
}

impl Request {
    /// Serves one delivery, or several with equal events. Returns `None` if there is none.
    pub(super) fn of(served: Vec<Queued>) -> Option<Self> {
        let first = served.first()?;
        let events = Vec::from_iter(served.iter().filter_map(|one| one.event.as_ref()));
        let combined =
            first.service().zip(chat::combined(&events)).map(|(service, message)| service.body(&message));
        let body = combined.unwrap_or_else(|| first.delivery.body.clone());
        Some(Self { notification: first.notification.clone(), body, served })
    }

    /// Ends the deliveries whose chat events are outdated. `None` if all are.
    async fn without_outdated(self, context: &WatcherPort) -> Result<Option<Self>, store::Error> {
        let events = Vec::from_iter(self.served.iter().filter_map(Queued::chat_event));
        if events.is_empty() {
            return Ok(Some(self));
        }
        let mut verdicts = outdated::among(context.store(), &events, context.now()).await?.into_iter();
        let (ended, rest): (Vec<_>, Vec<_>) = self
            .served
            .into_iter()
            .partition(|one| one.chat_event().is_some() && verdicts.next() == Some(true));
        if !ended.is_empty() {
            let ended = ended.into_iter().map(|one| Delivery { due_at: None, ..one.delivery });
            context.store().record_deliveries(ended.collect()).await?;
        }
        Ok(Self::of(rest))
    }

    /// Returns whether the receiver accepted it.
    async fn send(self, context: &WatcherPort, outcome: &mut Outcome) -> Result<bool, store::Error> {
        let answer = match context.send_notification(&self.notification.data, &self.body).await {
            Ok(answer) => answer,
            // A secret of this notification is unreadable. Let the others at its URL pass.
            Err(error) => {
                let due_at = Some(context.now().checked_add(UNREADABLE_PAUSE).unwrap_or(Timestamp::MAX));
                let later = self.served.into_iter().map(|one| Delivery { due_at, ..one.delivery });
                return context.store().record_deliveries(later.collect()).await.and(Err(error));
            }
        };
        // The receiver counts from its response, not from the request.
        let took = context.now().duration_since(answer.sent_at);
        outcome.paused_until = answer.retry_at().and_then(|at| at.checked_add(took).ok());
        outcome.chat = self.served.first().and_then(|one| Some((one.service()?, one.event.clone())));
        let (response, mut answered) = (serde_json::to_value(&answer).ok(), HashSet::new());
        let tried =
            Vec::from_iter(self.served.into_iter().rev().map(|Queued { delivery, notification, .. }| {
                // A notification shows the response once, however many of its deliveries the request served.
                let response = response.clone().filter(|_| answered.insert(notification.id));
                attempt::after(
                    Delivery { response, ..delivery },
                    &answer,
                    notification.data.enabled,
                    context.now(),
                )
            }));
        if !answer.successful {
            let (why, code, is_over) =
                (&answer.body, answer.code, tried.iter().any(|one| one.due_at.is_none()));
            tracing::warn!(notification = %self.notification.id, ?code, %why, is_over, "a notification was not accepted");
        }
        context.store().record_deliveries(tried).await?;
        Ok(answer.successful)
    }
}

/// Sends the requests in order, until one fails.
pub(super) async fn send_all(context: &WatcherPort, requests: Vec<Request>) -> Outcome {
    let mut outcome = Outcome::default();
    for request in requests {
        let sent = async {
            match request.without_outdated(context).await? {
                Some(request) => request.send(context, &mut outcome).await,
                None => Ok(true),
            }
        };
        match sent.await {
            Ok(true) => {}
            Ok(false) => break,
            Err(error) => {
                tracing::error!(%error, "can't send a notification or record its delivery; it will be sent again");
                outcome.paused_until = outcome.paused_until.max(context.now().checked_add(STORE_PAUSE).ok());
                break;
            }
        }
    }
    outcome
}
