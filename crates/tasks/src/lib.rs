//! Spawns Tokio tasks with their types erased.
//!
//! Tokio compiles its task machinery again for each future or closure that it is given. These functions box their argument,
//! so it is compiled once.

use std::any::Any;
use std::marker::PhantomData;
use std::pin::Pin;
use std::task::{Context, Poll};

use tokio::task::{JoinError, JoinHandle};

type Erased = Box<dyn Any + Send>;

/// Like [`tokio::spawn`], for a task without a result.
pub fn spawn(task: impl Future<Output = ()> + Send + 'static) -> JoinHandle<()> {
    spawn_boxed(Box::pin(task))
}

fn spawn_boxed(task: Pin<Box<dyn Future<Output = ()> + Send>>) -> JoinHandle<()> {
    tokio::spawn(task)
}

/// Like [`tokio::task::spawn_blocking`]: the work starts at once, and continues if the handle is dropped.
pub fn spawn_blocking<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> Blocking<T> {
    Blocking { task: spawn_blocking_boxed(Box::new(|| Box::new(work()))), result: PhantomData }
}

fn spawn_blocking_boxed(work: Box<dyn FnOnce() -> Erased + Send>) -> JoinHandle<Erased> {
    tokio::task::spawn_blocking(work)
}

/// The handle that [`spawn_blocking`] returns.
pub struct Blocking<T> {
    task: JoinHandle<Erased>,
    result: PhantomData<fn() -> T>,
}

impl<T: 'static> Future for Blocking<T> {
    type Output = Result<T, JoinError>;

    #[expect(clippy::expect_used, reason = "only `spawn_blocking` creates this handle, and it boxes a `T`")]
    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        let result = std::task::ready!(Pin::new(&mut self.task).poll(context))?;
        Poll::Ready(Ok(*result.downcast().expect("the task returns its own type")))
    }
}

#[cfg(test)]
mod tests {
    use tokio::sync::oneshot;

    use super::*;

    #[tokio::test]
    async fn blocking_work_returns_its_result_or_its_panic() {
        assert_eq!(spawn_blocking(|| vec![7]).await.unwrap(), [7]);
        let panic = spawn_blocking::<()>(|| panic!("on purpose")).await.unwrap_err().into_panic();
        assert_eq!(panic.downcast_ref(), Some(&"on purpose"));
    }

    #[tokio::test]
    async fn work_runs_without_its_handle() {
        let ((first, from_first), (second, from_second)) = (oneshot::channel(), oneshot::channel());
        drop(spawn_blocking(|| first.send(1)));
        drop(spawn(async { second.send(2).unwrap() }));
        assert_eq!((from_first.await, from_second.await), (Ok(1), Ok(2)));
    }
}
