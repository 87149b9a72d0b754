//! Remembers what git has said about commits. The runs of a wide change all ask the same questions.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use tokio::sync::OnceCell;

/// All answers are forgotten when they and their questions exceed this size.
const MAX_BYTES: usize = 8 << 20;

#[derive(Debug, Default)]
pub(crate) struct Answers(Mutex<Known>);

#[derive(Debug, Default)]
struct Known {
    /// The mirror's refs, as git lists them.
    refs: String,
    /// By git's arguments.
    answers: HashMap<String, Arc<OnceCell<Arc<str>>>>,
    bytes: usize,
}

impl Answers {
    /// Forgets everything if a ref has moved, since the fetch may have added ancestors to a shallow history.
    pub(crate) fn keep_while(&self, refs: &str) {
        let mut known = self.lock();
        if known.refs != refs {
            *known = Known { refs: refs.to_owned(), ..Known::default() };
        }
    }

    /// The known answer, or that of `ask`. Concurrent callers share one call. A failure is not remembered.
    pub(crate) async fn get<E>(
        &self,
        question: String,
        ask: impl Future<Output = Result<String, E>>,
    ) -> Result<Arc<str>, E> {
        let answer = self.lock().answers.entry(question.clone()).or_default().clone();
        let ask = || async move {
            let text = ask.await;
            self.count(question.len() + text.as_ref().map_or(0, String::len));
            text.map(Arc::from)
        };
        answer.get_or_try_init(ask).await.cloned()
    }

    fn count(&self, bytes: usize) {
        let mut known = self.lock();
        known.bytes += bytes;
        if known.bytes > MAX_BYTES {
            known.answers.clear();
            known.bytes = 0;
        }
    }

    /// Ignores poisoning, because a panic cannot leave a wrong answer.
    fn lock(&self) -> MutexGuard<'_, Known> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
