//! Rate limits. A forge applies them to a credential, so all clients in the process that use one share its state.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::Duration;

use jiff::{SignedDuration, Timestamp};
use reqwest::header::HeaderMap;
use tokio::time::{Instant, sleep_until};
use url::Url;
use vcs_types::{Connection, Credentials};

use crate::error::Error;

/// The backoff for a rate limit without a reset time. Doubles while the limit recurs.
const DEFAULT_PAUSE: SignedDuration = SignedDuration::from_mins(1);
const MAX_PAUSE: SignedDuration = SignedDuration::from_hours(1);
/// GitHub requires this much time between writes.
const WRITE_GAP: Duration = Duration::from_secs(1);
/// GitHub allows this many content-creating requests an hour.
const MAX_WRITES: usize = 500;
const HOUR: Duration = Duration::from_hours(1);

/// The identity that a forge rate-limits.
#[derive(PartialEq)]
struct Account {
    api_url: Url,
    credentials: Credentials,
    /// The owner of a GitHub App's installation.
    installation: Option<String>,
}

/// The rate limit state of one account.
#[derive(Debug, Default)]
pub(crate) struct Quota {
    is_paced: bool,
    /// The pause of all requests.
    pub(crate) requests: Pause,
    /// The pause of GraphQL queries, which have a limit of their own.
    pub(crate) queries: Pause,
    /// Locked during a write.
    writes: tokio::sync::Mutex<Writes>,
}

/// The end and the length of the last pause.
#[derive(Debug, Default)]
pub(crate) struct Pause(Mutex<(Timestamp, SignedDuration)>);

/// When writes ended.
#[derive(Debug, Default)]
struct Writes {
    last: Option<Instant>,
    /// The most recent ones that may have created content.
    counted: VecDeque<Instant>,
}

/// The limit that a request counts towards.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Cost {
    Read,
    Query,
    Write,
}

/// The backoff requested by a rate-limited response.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Limit {
    Seconds(i64),
    Unspecified,
}

impl Quota {
    /// Returns the quota for requests about a repository.
    pub(crate) fn of_repository(connection: &Connection, identifier: &str) -> Arc<Self> {
        let is_app = matches!(connection.credentials, Credentials::App(_));
        let owner = identifier.split('/').next().filter(|_| is_app).map(str::to_lowercase);
        Self::shared(connection, owner, connection.site.kind.profile().limits_writes)
    }

    /// Returns the quota for requests signed with a GitHub App's key, which is separate from its installations' quotas.
    pub(crate) fn of_app(connection: &Connection) -> Arc<Self> {
        Self::shared(connection, None, false)
    }

    fn shared(connection: &Connection, installation: Option<String>, is_paced: bool) -> Arc<Self> {
        static ALL: Mutex<Vec<(Account, Weak<Quota>)>> = Mutex::new(Vec::new());
        let account = Account {
            api_url: connection.site.api_url.clone(),
            credentials: connection.credentials.clone(),
            installation,
        };
        let mut all = lock(&ALL);
        all.retain(|(_, quota)| quota.strong_count() > 0);
        let known = all.iter().find(|(other, _)| *other == account).and_then(|(_, quota)| quota.upgrade());
        known.unwrap_or_else(|| {
            let quota = Arc::new(Self { is_paced, ..Self::default() });
            all.push((account, Arc::downgrade(&quota)));
            quota
        })
    }

    /// Runs a request, unless the account is paused. A paced write waits for its turn. A refused one creates nothing, so that
    /// its retries do not use up the hour's allowance.
    pub(crate) async fn spend<T>(
        &self,
        cost: Cost,
        request: impl Future<Output = Result<T, Error>>,
        is_refused: impl FnOnce(&T) -> bool,
    ) -> Result<T, Error> {
        self.requests.check()?;
        if cost == Cost::Query {
            self.queries.check()?;
        }
        if !(cost == Cost::Write && self.is_paced) {
            return request.await;
        }
        let mut writes = self.writes.lock().await;
        if let Some(last) = writes.last {
            sleep_until(last + WRITE_GAP).await;
        }
        self.requests.check()?;
        let response = request.await;
        writes.last = Some(Instant::now());
        if !response.as_ref().is_ok_and(is_refused) {
            if writes.counted.len() == MAX_WRITES {
                writes.counted.pop_front();
            }
            writes.counted.push_back(Instant::now());
        }
        response
    }

    /// Returns how long it takes until the last hour has fewer paced writes than `allowance`.
    pub(crate) fn write_delay(&self, allowance: usize) -> Duration {
        let Ok(writes) = self.writes.try_lock() else { return WRITE_GAP };
        let oldest = writes.counted.len().checked_sub(allowance).and_then(|index| writes.counted.get(index));
        oldest.map_or(Duration::ZERO, |oldest| HOUR.saturating_sub(oldest.elapsed()))
    }
}

impl Pause {
    fn check(&self) -> Result<(), Error> {
        let (until, _) = *lock(&self.0);
        if until > Timestamp::now() { Err(Error::RateLimited(until)) } else { Ok(()) }
    }

    /// Starts a pause, and returns its end.
    pub(crate) fn start(&self, limit: Limit, now: Timestamp) -> Timestamp {
        let mut pause = lock(&self.0);
        let (until, last) = *pause;
        let has_recurred = (until..until + DEFAULT_PAUSE).contains(&now);
        let length = match limit {
            Limit::Seconds(seconds) => SignedDuration::from_secs(seconds.max(1)),
            Limit::Unspecified if has_recurred => DEFAULT_PAUSE.max(last * 2),
            Limit::Unspecified => DEFAULT_PAUSE,
        };
        let length = length.min(MAX_PAUSE);
        *pause = (until, last).max((now + length, length));
        pause.0
    }
}

impl Limit {
    /// Reads a failed request. GitHub also uses 403, or 200 for a query, and may name a secondary limit only in the message.
    pub(crate) fn read(status: u16, headers: &HeaderMap, message: &str, now: Timestamp) -> Option<Self> {
        let number = |name: &str| headers.get(name)?.to_str().ok()?.parse::<i64>().ok();
        let until = |reset: i64| Self::Seconds(reset.saturating_sub(now.as_second()));
        let retry_after = number("retry-after").map(Self::Seconds);
        let exhausted = number("x-ratelimit-reset").filter(|_| number("x-ratelimit-remaining") == Some(0));
        let timed = retry_after.or(exhausted.map(until));
        let message = message.to_lowercase();
        let is_named = ["rate limit", "rate_limit", "abuse detection", "submitted too quickly"]
            .iter()
            .any(|sign| message.contains(sign));
        match status {
            429 => timed.or(number("ratelimit-reset").map(until)).or(Some(Self::Unspecified)),
            200 | 403 | 422 if is_named => timed.or(Some(Self::Unspecified)),
            200 | 403 => timed,
            503 => retry_after,
            _ => None,
        }
    }
}

pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rate_limits_differ_from_other_refusals() {
        let limit = |status: u16, headers: &[(&'static str, &str)], message| {
            let headers =
                headers.iter().map(|(name, value)| (name.parse().unwrap(), value.parse().unwrap())).collect();
            Limit::read(status, &headers, message, Timestamp::UNIX_EPOCH)
        };
        let remaining = |count| [("x-ratelimit-remaining", count), ("x-ratelimit-reset", "90")];
        assert_eq!(limit(429, &[], ""), Some(Limit::Unspecified));
        assert_eq!(
            limit(429, &[("retry-after", "7"), ("ratelimit-reset", "90")], ""),
            Some(Limit::Seconds(7))
        );
        assert_eq!(limit(403, &remaining("0"), ""), Some(Limit::Seconds(90)));
        assert_eq!(limit(403, &remaining("5"), "a secondary rate limit"), Some(Limit::Unspecified));
        assert_eq!(limit(403, &remaining("5"), "Forbidden"), None);
        assert_eq!(limit(403, &[("ratelimit-reset", "90")], ""), None);
        assert_eq!(limit(200, &remaining("0"), ""), Some(Limit::Seconds(90)));
        assert_eq!(limit(200, &remaining("5"), "NOT_FOUND"), None);
        assert_eq!(limit(404, &remaining("0"), ""), None);
    }

    #[test]
    fn recurring_limit_doubles_pause() {
        let pause = Pause::default();
        let end = |limit, now| pause.start(limit, Timestamp::from_second(now).unwrap()).as_second();
        assert_eq!(
            [1000, 1070, 1200, 2000].map(|now| end(Limit::Unspecified, now)),
            [1060, 1190, 1440, 2060]
        );
        assert_eq!(end(Limit::Seconds(1), 2001), 2060);
        assert_eq!(end(Limit::Seconds(i64::MAX), 3000), 6600);
    }

    #[tokio::test(start_paused = true)]
    async fn writes_are_paced_and_leave_reserve() {
        let (quota, began) = (Quota { is_paced: true, ..Quota::default() }, Instant::now());
        for _ in 0..400 {
            assert_eq!(quota.write_delay(400), Duration::ZERO);
            for cost in [Cost::Write, Cost::Read] {
                quota.spend(cost, async { Ok(()) }, |()| false).await.unwrap();
            }
        }
        assert_eq!(began.elapsed().as_secs(), 399);
        assert_eq!(began.elapsed() + quota.write_delay(400), HOUR);
        assert_eq!(quota.write_delay(1), HOUR);
    }

    #[tokio::test(start_paused = true)]
    async fn refused_writes_are_paced_but_leave_the_allowance() {
        let quota = Quota { is_paced: true, ..Quota::default() };
        let began = Instant::now();
        for _ in 0..3 {
            quota.spend(Cost::Write, async { Ok(()) }, |()| true).await.unwrap();
        }
        assert_eq!((began.elapsed().as_secs(), quota.write_delay(1)), (2, Duration::ZERO));
    }
}
