//! A parallel map that streams its results in order.

use std::collections::HashMap;
use std::num::NonZeroUsize;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc;
use std::thread;

/// Runs `work` for each index in `0..pieces` on up to `threads` threads. `read` receives a blocking iterator over the
/// results, in index order.
///
/// # Panics
/// If `work` panics, so that no result is silently lost.
pub(crate) fn in_order<T: Send, R>(
    threads: NonZeroUsize,
    pieces: usize,
    work: impl Fn(usize) -> T + Sync,
    read: impl FnOnce(&mut dyn Iterator<Item = T>) -> R,
) -> R {
    let (next, work) = (&AtomicUsize::new(0), &work);
    let (send, ended) = mpsc::channel();
    thread::scope(|scope| {
        for send in std::iter::repeat_n(send, threads.get().min(pieces)) {
            let mine = std::iter::repeat_with(|| next.fetch_add(1, Ordering::Relaxed));
            scope.spawn(move || {
                mine.take_while(|at| *at < pieces).try_for_each(|at| send.send((at, work(at))))
            });
        }
        let mut early = HashMap::new();
        read(&mut (0..pieces).map_while(|wanted| {
            while !early.contains_key(&wanted) {
                let (at, result) = ended.recv().ok()?;
                early.insert(at, result);
            }
            early.remove(&wanted)
        }))
    })
}

#[cfg(test)]
mod tests {
    use std::sync::Mutex;
    use std::time::Duration;

    use super::*;

    const TWO: NonZeroUsize = NonZeroUsize::new(2).unwrap();

    /// Returns a `(signal, wait)` pair.
    fn gate() -> (impl Fn() + Sync, impl Fn() + Sync) {
        let (open, opened) = mpsc::channel();
        let opened = Mutex::new(opened);
        (
            move || open.send(()).unwrap(),
            move || opened.lock().unwrap().recv_timeout(Duration::from_secs(30)).unwrap(),
        )
    }

    #[test]
    fn streams_ordered_results_while_work_continues() {
        let ((last_has_begun, wait_for_last), (first_was_read, wait_for_reader)) = (gate(), gate());
        let work = |at| {
            match at {
                0 => wait_for_last(),
                3 => {
                    last_has_begun();
                    wait_for_reader();
                }
                _ => assert!(at < 3, "there is no such piece"),
            }
            at
        };
        let read: Vec<_> = in_order(TWO, 4, work, |results| results.inspect(|_| first_was_read()).collect());
        assert_eq!(read, [0, 1, 2, 3]);
    }

    #[test]
    #[should_panic = "a scoped thread panicked"]
    fn worker_panic_is_propagated() {
        in_order(TWO, 3, |at| assert_ne!(at, 1), |results| results.count());
    }
}
