//! Blocks database reads, and releases them one at a time.

use std::pin::Pin;
use std::task::{Context, Waker};

use super::TestDaemon;

/// The size of the store's read pool.
const READERS: usize = 4;

/// A guard that blocks all database reads, including the test's. Writes still work.
pub struct HeldReads<'l> {
    life: &'l TestDaemon,
    /// Reads that each hold or await a connection.
    held: Vec<Pin<Box<dyn Future<Output = ()>>>>,
}

impl TestDaemon {
    /// Keeps the daemon from reading, from now on.
    pub fn hold_reads(&self) -> HeldReads<'_> {
        let mut held = HeldReads { life: self, held: Vec::new() };
        (0..READERS).for_each(|_| held.hold());
        held.settle();
        held
    }
}

impl Drop for HeldReads<'_> {
    fn drop(&mut self) {
        let held = std::mem::take(&mut self.held);
        self.life.wait("all reads are given up", async { drop(held) });
    }
}

impl HeldReads<'_> {
    /// Releases one waiting read, if any.
    pub fn let_one_read(&mut self) {
        let first = self.held.remove(0);
        self.life.wait("a read is given up", async { drop(first) });
        // Queue up again behind the waiting read.
        self.hold();
        self.settle();
    }

    /// Runs the daemon until only reads remain.
    pub fn settle(&self) {
        self.life.wait("all that can be done without reading", async {
            for _ in 0..3 {
                for _ in 0..40 {
                    tokio::task::yield_now().await;
                }
                tokio::task::spawn_blocking(|| ()).await.unwrap();
            }
        });
    }

    fn hold(&mut self) {
        let store = self.life.store().clone();
        let mut read = Box::pin(async move { drop(store.queue_stamps().await) });
        self.life.wait("a read begins", async {
            // Poll once to join the connection queue.
            let _ = read.as_mut().poll(&mut Context::from_waker(Waker::noop()));
        });
        self.held.push(read);
    }
}
