//! The loops of a watched repository: fetching, publishing modules, reconciling pull requests, reading commands, and sending reports.

use std::collections::HashSet;
use std::pin::pin;
use std::sync::{Arc, Weak};
use std::time::Duration;

use async_util::Backoff;
use tokio::sync::{Notify, Semaphore, watch};
use tokio::time::{Instant, sleep, sleep_until, timeout};
use watcher_rules::outbox::retry_pause;

use crate::delivery::{Reporter, Settled};
use crate::interruptions::{self, Obstacles, Tracker};
use crate::measure;
use crate::pull_requests::PullRequests;
use crate::{Watcher, commands, publishing, pushes};
use engine::WatcherPort;
use engine::repositories::Error;
use engine::repositories::{Flow, Live, Repository};
use engine::supervise::jitter;

/// The minimum interval between fetches, however many webhooks arrive. An apply's fetch does not wait for it.
const FETCH_GAP: Duration = Duration::from_millis(200);
/// The minimum interval between pull request reconciliations, which may call the forge's API.
const RECONCILE_GAP: Duration = Duration::from_secs(1);
/// After this long, a slow fetch no longer keeps other repositories waiting.
const SLOW_FETCH: Duration = Duration::from_secs(10);
/// A fetch that takes longer is an interruption, although it may still succeed.
const OVERDUE_FETCH: Duration = Duration::from_mins(1);
const FETCH_BACKOFF: Backoff = Backoff { first: Duration::from_secs(1), max: Duration::from_mins(5) };

/// The records to report, or why they could not be brought up to date. `None` until the first pass, and without a forge.
type Latest = Option<Result<Arc<Settled>, String>>;

/// Follows a repository for as long as it is watched.
pub(crate) async fn follow(watcher: Watcher, key: String, live: Arc<Live>, permits: Arc<Semaphore>) {
    let (context, (publish, latest), listed) = (&watcher.context, watch::channel(None), Notify::new());
    tokio::select! {
        () = fetch_loop(context, &key, &live, &permits) => {}
        () = Box::pin(publish_loop(context, &key, &live)) => {}
        () = reconcile_loop(context, &key, &live, &publish, &listed) => {}
        () = Box::pin(command_loop(&watcher, &key, &live, &listed)) => {}
        () = Box::pin(report_loop(context, &key, &live, latest)) => {}
    }
}

async fn fetch_loop(context: &WatcherPort, key: &str, live: &Live, permits: &Semaphore) {
    let (mut failures, mut tracker) = (0_u32, Tracker::new(context, key, Flow::Pushes));
    let mut listed_at = Instant::now();
    loop {
        let is_for_applies = live.fetches.is_only_for_applies();
        let (round, began, registry) =
            (live.fetches.begin(), Instant::now(), context.repositories().latest());
        let Some(repository) = registry.repositories.get(key) else { return };
        let before = live.refs();
        let interval = repository.remote.poll_interval(context.config().server.vcs_poll_interval);
        let grace = interruptions::grace(interval);
        let fetched = Box::pin(tracked_fetch(context, repository, permits, &mut tracker, grace)).await;
        let error = fetched.err().map(|error| error.to_string());
        measure::fetched(error.is_none());
        if live.fetches.finish(round, error.as_ref()) {
            log(repository, "fetch the repository", error.as_deref());
        }
        // The applies of a wide push must not use up the forge's rate limit.
        if !is_for_applies || live.refs() != before || listed_at.elapsed() >= interval {
            listed_at = Instant::now();
            live.listings.request();
            live.publications.request();
        }
        if live.refs() != before
            && let Err(error) = live.mirror.compact().await
        {
            tracing::warn!(repository = repository.remote.name(), %error, "cannot compact the mirror");
        }
        failures = if error.is_some() { failures + 1 } else { 0 };
        let pause = if error.is_some() {
            FETCH_BACKOFF.pause(failures.saturating_sub(1)).min(interval)
        } else {
            interval
        };
        drop(registry);
        let announcement = tracker.next_announcement(grace).unwrap_or(Duration::MAX).max(FETCH_BACKOFF.first);
        let _ =
            timeout(pause.mul_f64(1.0 - jitter() / 5.0).min(announcement), live.fetches.requested()).await;
        if !live.fetches.is_only_for_applies() {
            sleep_until(began + FETCH_GAP).await;
        }
    }
}

/// Fetches, and gives the tracker the result. A fetch that hangs counts as failed until it has one.
async fn tracked_fetch(
    context: &WatcherPort,
    repository: &Repository,
    permits: &Semaphore,
    tracker: &mut Tracker<'_>,
    grace: Duration,
) -> Result<(), Error> {
    let (began, ended, limit) = (context.now(), Notify::new(), OVERDUE_FETCH.min(grace));
    let attempt = async {
        let result = fetch(context, repository, permits).await;
        ended.notify_one();
        result
    };
    let watchdog = async {
        while timeout(limit, ended.notified()).await.is_err() {
            let why = format!("a fetch has been in progress for more than {}", text::time::took(limit));
            tracker.observe(began, Err(&Error::Other(why)), grace).await;
        }
    };
    let (result, ()) = tokio::join!(attempt, watchdog);
    tracker.observe(began, result.as_ref(), grace).await;
    result.map(drop)
}

async fn fetch(
    context: &WatcherPort,
    repository: &Repository,
    permits: &Semaphore,
) -> Result<Obstacles, Error> {
    // A first fetch can be large. The later ones go on, because a confirmed apply needs one.
    if context.is_low_on_space() && !repository.live.mirror.exists() {
        return Err(Error::LowSpace);
    }
    let (live, forge) = (&repository.live, repository.forge.as_deref());
    let access = repository
        .remote
        .access(forge, context.repositories().host(), context.config().server.fetch_time_limit)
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
    let refs = fetched.map_err(|error| repository.remote.explain(error))?;
    pushes::follow(context, repository, Arc::new(refs)).await
}

/// Publishes module versions in a separate loop, so that a long tag history does not delay runs.
async fn publish_loop(context: &WatcherPort, key: &str, live: &Live) {
    let mut reported = HashSet::new();
    loop {
        live.publications.requested().await;
        let (round, registry) = (live.publications.begin(), context.repositories().latest());
        let Some(repository) = registry.repositories.get(key) else { return };
        let published = publishing::publish_all(context, repository, &mut reported).await;
        let error = published.err().map(|error| error.to_string());
        if live.publications.finish(round, error.as_ref()) {
            log(repository, "publish modules", error.as_deref());
        }
    }
}

async fn reconcile_loop(
    context: &WatcherPort,
    key: &str,
    live: &Live,
    publish: &watch::Sender<Latest>,
    has_listed: &Notify,
) {
    let (mut listed, mut failures, mut retry_at) = (None, 0, None);
    loop {
        tokio::select! {
            () = live.listings.requested() => {}
            () = live.report.notified() => {}
            () = reached(retry_at) => {}
        }
        // Merging and planning pull requests would slow the recording of a wide push.
        drop(live.wide_push.read().await);
        // A change of a run does not repeat a failed listing early. Webhooks, polls and users do.
        let is_retry = retry_at.is_some_and(|at| at <= Instant::now());
        let lists = live.listings.is_requested() || (is_retry && live.listings.error().is_some());
        let (round, registry) = (live.listings.begin(), context.repositories().latest());
        let Some(repository) = registry.repositories.get(key) else { return };
        let Some(pull_requests) = PullRequests::of(context, repository) else {
            live.listings.finish(round, None);
            publish.send_replace(None);
            retry_at = None;
            continue;
        };
        if lists {
            let error = pull_requests.list().await.err().map(|error| error.to_string());
            if live.listings.finish(round, error.as_ref()) {
                log(repository, "read pull requests", error.as_deref());
            }
            has_listed.notify_one();
        }
        if lists && live.listings.error().is_none() {
            listed = Some((round, context.now()));
        }
        let settled = match pull_requests.reconcile(false).await {
            Ok((records, pushes)) => Ok(Arc::new(Settled { records, pushes, listed })),
            Err(error) => Err(error.to_string()),
        };
        if settled.is_ok() && live.listings.error().is_none() {
            (failures, retry_at) = (0, None);
        } else if is_retry || retry_at.is_none() {
            failures += 1;
            retry_at = Some(Instant::now() + retry_pause(failures));
        }
        let pushes = settled
            .as_ref()
            .map_or(0, |settled| settled.pushes.iter().filter(|push| !push.followed.ended).count());
        publish.send_replace(Some(settled));
        drop(registry);
        // Each pass reads the records of all pushes, so a backlog gets a millisecond for each.
        sleep(RECONCILE_GAP.max(Duration::from_millis(pushes as u64))).await;
    }
}

/// Reads comments after each listing, in a separate loop, because a command waits for another listing.
async fn command_loop(watcher: &Watcher, key: &str, live: &Live, has_listed: &Notify) {
    let (context, mut pinned_for, mut failures) = (&watcher.context, Weak::new(), 0);
    let mut retry_at = None;
    loop {
        tokio::select! {
            () = has_listed.notified() => {}
            () = reached(retry_at.take()) => {}
        }
        let (registry, config) = (context.repositories().latest(), Arc::downgrade(&context.config()));
        let Some(repository) = registry.repositories.get(key) else { return };
        let Some(of) = PullRequests::of(context, repository) else { continue };
        let mut result = commands::read(watcher, &of).await;
        // A login can pass to another person, so it is resolved when it is configured, not when it is first used.
        if result.is_ok() && repository.takes_commands() && !pinned_for.ptr_eq(&config) {
            result =
                context.repositories().linked_users(repository, of.forge).await.map(|_| pinned_for = config);
        }
        failures = if result.is_ok() { 0 } else { failures + 1 };
        retry_at = result.as_ref().err().map(|error| match error {
            Error::Forge(error) if error.is_permanent() => Instant::now() + FETCH_BACKOFF.pause(failures),
            // A command may be waiting, and it expires.
            error => Instant::now() + outage_pause(context, error, failures),
        });
        let error = result.err().map(|error| error.to_string());
        if live.command_error.send_replace(error.clone()) != error {
            log(repository, "read commands in comments", error.as_deref());
        }
    }
}

/// Sends reports in a separate loop, so that slow or rate-limited writes do not delay plans.
async fn report_loop(context: &WatcherPort, key: &str, live: &Live, mut latest: watch::Receiver<Latest>) {
    let (mut reporter, mut outages, mut next_pass) = (Reporter::default(), 0, None);
    let mut tracker = Tracker::new(context, key, Flow::Statuses);
    loop {
        tokio::select! {
            Ok(()) = latest.changed() => {}
            () = reached(next_pass.take()) => {}
        }
        let (settled, began) = (latest.borrow_and_update().clone(), context.now());
        let registry = context.repositories().latest();
        let Some(repository) = registry.repositories.get(key) else { return };
        let grace =
            interruptions::grace(repository.remote.poll_interval(context.config().server.vcs_poll_interval));
        let sent = match (PullRequests::of(context, repository), settled) {
            (Some(pull_requests), Some(Ok(settled))) => reporter.send(&pull_requests, &settled).await,
            (_, Some(Err(why))) => Err(Error::Other(why)),
            _ => {
                tracker.observe(began, Ok(&Obstacles::new()), grace).await;
                continue;
            }
        };
        outages = if sent.is_ok() { 0 } else { outages + 1 };
        let outage;
        (next_pass, outage) = match sent {
            Ok(next) => (next, reporter.outage().map(ToString::to_string)),
            Err(error) => {
                (Some(Instant::now() + outage_pause(context, &error, outages)), Some(error.to_string()))
            }
        };
        let error = outage.clone().or_else(|| reporter.error().map(ToString::to_string));
        let failure = live.listings.error().or(outage).map(Error::Other);
        let refused = reporter.refused_workspaces().iter();
        let refused: Obstacles = refused.map(|(id, error)| (*id, error.to_string())).collect();
        measure::reported(failure.is_none() && refused.is_empty());
        Box::pin(tracker.observe(began, failure.as_ref().map_or(Ok(&refused), Err), grace)).await;
        if live.report_error.send_replace(error.clone()) != error {
            log(repository, "send statuses and comments", error.as_deref());
        }
    }
}

/// Backs off, but not beyond the end of a rate limit.
fn outage_pause(context: &WatcherPort, error: &Error, outages: u32) -> Duration {
    let remaining = match error {
        Error::Forge(forge_client::Error::RateLimited(until)) => {
            until.duration_since(context.now()).try_into().ok()
        }
        _ => None,
    };
    remaining.unwrap_or(Duration::MAX).clamp(retry_pause(1), retry_pause(outages))
}

/// Sleeps until `time`, or forever if it is `None`.
async fn reached(time: Option<Instant>) {
    match time {
        Some(time) => sleep_until(time).await,
        None => std::future::pending().await,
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
