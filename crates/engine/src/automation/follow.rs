//! The two loops of a watched repository: one talks to git, the other to the forge.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::Semaphore;
use tokio::time::{Instant, sleep, sleep_until, timeout};

use super::delivery::{Reporter, pause_after};
use super::error::Error;
use super::pull_requests::PullRequests;
use super::pushes;
use super::reconcile::Reconciler;
use super::watched::{Live, Repository};
use crate::actors::supervise::jitter;
use crate::context::Context;
use crate::measure;

/// The least time between the starts of two fetches, however many webhooks arrive.
const FETCH_GAP: Duration = Duration::from_millis(200);
/// The same for passes that call the forge's API.
const REPORT_GAP: Duration = Duration::from_secs(1);
/// After this long, a slow fetch no longer keeps other repositories waiting.
const SLOW_FETCH: Duration = Duration::from_secs(10);

/// Follows a repository for as long as it is watched.
pub(super) async fn follow(context: Arc<Context>, key: String, live: Arc<Live>, permits: Arc<Semaphore>) {
    tokio::select! {
        () = fetch_for_ever(&context, &key, &live, &permits) => {}
        () = report_for_ever(&context, &key, &live) => {}
    }
}

async fn fetch_for_ever(context: &Context, key: &str, live: &Live, permits: &Semaphore) {
    let mut failures = 0;
    loop {
        let (round, began, registry) = (live.fetches.begin(), Instant::now(), context.watched.latest());
        let Some(repository) = registry.repositories.get(key) else { return };
        let before = live.refs();
        let error = fetch(context, repository, permits).await.err().map(|error| error.to_string());
        measure::fetched(error.is_none());
        if live.fetches.finish(round, error.as_ref()) {
            log(repository, "fetch the repository", error.as_deref());
        }
        live.listings.request();
        if live.refs() != before
            && let Err(error) = live.mirror.compact().await
        {
            tracing::warn!(repository = repository.remote.name(), %error, "cannot compact the mirror");
        }
        failures = if error.is_some() { failures + 1 } else { 0 };
        let interval = repository.remote.poll_interval(context.config().server.vcs_poll_interval);
        let pause = if error.is_some() { pause_after(failures).min(interval) } else { interval };
        drop(registry);
        let _ = timeout(pause.mul_f64(1.0 - jitter() / 5.0), live.fetches.requested()).await;
        sleep_until(began + FETCH_GAP).await;
    }
}

async fn fetch(context: &Context, repository: &Repository, permits: &Semaphore) -> Result<(), Error> {
    if context.low_space.borrow().is_some() {
        return Err(Error::Other("the data directory has less free space than min_free_space".to_owned()));
    }
    let (live, forge) = (&repository.live, repository.forge.as_deref());
    let access = repository
        .remote
        .access(forge, context.runner.host(), context.config().server.fetch_time_limit)
        .await?;
    let mut fetching = pin!(live.mirror.fetch(&access, repository.needs_default_branch));
    let permit = permits.acquire().await;
    let fetched = timeout(SLOW_FETCH, &mut fetching).await;
    drop(permit);
    let fetched = match fetched {
        Ok(fetched) => fetched,
        Err(_) => fetching.await,
    };
    if let (Err(_), Some(forge)) = (&fetched, forge) {
        forge.forget_git_login().await;
    }
    pushes::follow(context, repository, Arc::new(fetched?)).await
}

async fn report_for_ever(context: &Context, key: &str, live: &Live) {
    let mut reconciler = Reconciler::default();
    let (mut reporter, mut failures) = (Reporter::default(), 0);
    // After a failure, changes of runs wait for this time. Webhooks, polls and users do not.
    let mut retry_at: Option<Instant> = None;
    loop {
        tokio::select! {
            () = live.listings.requested() => {}
            () = live.report.notified(), if retry_at.is_none() => {}
            () = sleep_until(retry_at.unwrap_or_else(Instant::now)), if retry_at.is_some() => {}
        }
        let lists = live.listings.is_requested() || live.listings.error().is_some();
        let (round, registry) = (live.listings.begin(), context.watched.latest());
        let Some(repository) = registry.repositories.get(key) else { return };
        let Some(pull_requests) = PullRequests::of(context, repository) else {
            live.listings.finish(round, None);
            continue;
        };
        if lists {
            let error = pull_requests.list().await.err().map(|error| error.to_string());
            if live.listings.finish(round, error.as_ref()) {
                log(repository, "read pull requests", error.as_deref());
            }
        }
        let has_listed = lists && live.listings.error().is_none();
        let reported = async {
            let (records, pushes) = reconciler.settle(&pull_requests).await?;
            reporter.send(&pull_requests, &records, &pushes, has_listed).await
        };
        let error = reported.await.err().map(|error| error.to_string());
        if live.report_error.send_replace(error.clone()) != error {
            log(repository, "send statuses and comments", error.as_deref());
        }
        failures = if error.is_some() || live.listings.error().is_some() { failures + 1 } else { 0 };
        measure::reported(failures == 0);
        // One pull request or status that keeps failing must not slow the others down much.
        retry_at =
            (failures > 0).then(|| Instant::now() + pause_after(failures).min(Duration::from_secs(30)));
        drop(registry);
        sleep(REPORT_GAP).await;
    }
}

fn log(repository: &Repository, action: &str, error: Option<&str>) {
    let repository = repository.remote.name();
    if let Some(error) = error {
        tracing::warn!(repository, error, "cannot {action}; retrying");
    } else {
        tracing::info!(repository, "can {action} again");
    }
}
