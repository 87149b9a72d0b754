//! The actor that owns a run's driver.

use std::sync::Arc;

use lifecycle::id::RunId;
use ractor::{Actor, ActorProcessingErr, ActorRef};
use tokio::sync::Notify;
use tokio::task::{AbortHandle, JoinError};

use crate::context::Context;
use crate::drive::driver::{Driver, Mode};

/// Owns and wakes the [`Driver`] of one run. Message handling never blocks on the driver.
pub(crate) struct Run;

pub(crate) struct RunState {
    wake: Arc<Notify>,
    driver: AbortHandle,
}

pub(crate) enum RunMessage {
    /// The run may have changed. Repeated messages are coalesced.
    Reconcile,
    /// The driver has ended.
    Ended(Result<(), JoinError>),
}

impl Actor for Run {
    type Msg = RunMessage;
    type State = RunState;
    type Arguments = (Arc<Context>, RunId, Mode);

    async fn pre_start(
        &self,
        myself: ActorRef<Self::Msg>,
        (context, run, mode): Self::Arguments,
    ) -> Result<RunState, ActorProcessingErr> {
        let wake = Arc::new(Notify::new());
        let driving = async_util::spawn(Driver::new(context, run, mode, wake.clone()).drive());
        let driver = driving.abort_handle();
        async_util::spawn(async move {
            let ended = driving.await;
            // The actor may have stopped already.
            let _ = myself.send_message(RunMessage::Ended(ended));
        });
        Ok(RunState { wake, driver })
    }

    async fn handle(
        &self,
        myself: ActorRef<Self::Msg>,
        message: RunMessage,
        state: &mut RunState,
    ) -> Result<(), ActorProcessingErr> {
        match message {
            RunMessage::Reconcile => state.wake.notify_one(),
            RunMessage::Ended(Ok(())) => myself.stop(None),
            RunMessage::Ended(Err(failed)) => return Err(panic_message(failed).into()),
        }
        Ok(())
    }
}

impl Drop for RunState {
    fn drop(&mut self) {
        // Stops only the driver. The executor keeps running.
        self.driver.abort();
    }
}

fn panic_message(failed: JoinError) -> String {
    match failed.try_into_panic() {
        Ok(panic) => text::panic_message(&*panic).to_owned(),
        Err(canceled) => canceled.to_string(),
    }
}
