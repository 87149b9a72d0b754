//! Shares one lookup between the runs of a wide push, which all ask at once. Failures are shared too.

use std::collections::HashMap;
use std::time::Duration;

use tokio::sync::Mutex;
use tokio::time::Instant;

use crate::error::Error;

pub(crate) const LIFETIME: Duration = Duration::from_secs(8);

/// The results of the last few seconds, by key.
#[derive(Debug, Default)]
pub(crate) struct Recent<T>(Mutex<HashMap<String, Entry<T>>>);

type Entry<T> = (Instant, Result<T, Error>);

impl<T: Clone> Recent<T> {
    pub(crate) async fn get(
        &self,
        key: &str,
        lookup: impl Future<Output = Result<T, Error>>,
    ) -> Result<T, Error> {
        let mut all = self.0.lock().await;
        all.retain(|_, (at, _)| at.elapsed() < LIFETIME);
        if let Some((_, known)) = all.get(key) {
            return known.clone();
        }
        let result = lookup.await;
        all.insert(key.to_owned(), (Instant::now(), result.clone()));
        result
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn failure_is_shared_until_it_expires() {
        let (recent, failure) = (Recent::default(), Err(Error::Unreachable(String::new())));
        assert_eq!(recent.get("a", async { failure.clone() }).await, failure);
        assert_eq!(recent.get("a", async { Ok(1) }).await, failure);
        assert_eq!(recent.get("b", async { Ok(2) }).await, Ok(2));
        tokio::time::advance(LIFETIME).await;
        assert_eq!(recent.get("a", async { Ok(3) }).await, Ok(3));
    }
}
