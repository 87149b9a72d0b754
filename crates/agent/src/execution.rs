//! Connects the supervisor to an agent's job.

use std::time::Duration;

use executor::{Running, Spec};
use lifecycle::{Stage, StageError};
use runner::Ended;
use runner::protocol::{Grant, Order, Ticket};
use runner::supervisor::{Caller, Request, RetryState, Supervisor, Turn};
use tokio::sync::watch;
use tokio::time::{Instant, timeout};

use crate::daemon::retry_transient;
use crate::execution_id::ExecutionId;
use crate::owner::{JobOwner, Shared};
use crate::status::Activity;

/// The grace period for an apply whose grant is no longer available.
const DEFAULT_CANCEL_GRACE: Duration = Duration::from_secs(300);

const VANISHED: &str = "the records of its execution have disappeared from the agent's disk";

struct AgentStage<'a> {
    shared: &'a Shared,
    ticket: Ticket,
    execution: &'a mut ExecutionId,
    grant: Option<&'a Grant>,
    orders: watch::Receiver<Order>,
    /// Whether the daemon has let this process launch the job.
    may_launch: bool,
}

/// Supervises the execution until all its processes have exited. `Err` holds the reason it never started.
///
/// `grant` is `None` if the daemon has withdrawn the job, which may have started before the agent restarted.
pub(crate) async fn execute(
    shared: &Shared,
    ticket: Ticket,
    execution: &mut ExecutionId,
    grant: Option<&Grant>,
    orders: watch::Receiver<Order>,
) -> Result<Ended, String> {
    let directory = shared.runner.run_dir(ticket.run).execution(ticket.stage);
    let mut stage = AgentStage { shared, ticket, execution, grant, orders, may_launch: false };
    let (mut supervisor, mut retries) = (Supervisor::new(shared.executor.clone()), RetryState::default());
    let mut gave_up: Option<String> = None;
    loop {
        let request = stage.request(gave_up.is_some());
        let error = match supervisor.turn(&directory, request, &mut stage).await {
            Ok(Turn::Again) => continue,
            Ok(Turn::Refused(why)) if shared.status.is_running(ticket) => return Ok(Ended::Unknown(why)),
            Ok(Turn::Refused(why)) => return Err(why),
            Ok(Turn::Ended(ended)) if ended.never_ran() && shared.status.is_running(ticket) => {
                return Ok(Ended::Unknown(VANISHED.to_owned()));
            }
            // Otherwise a copy of the agent with a bad disk would end an apply that runs elsewhere.
            Ok(Turn::Ended(Ended::Unknown(why))) if stage.never_ran_here() => return Err(why),
            Ok(Turn::Ended(ended)) => tokio::select! {
                exited = supervisor.wait_for_exit(&directory, request) => match exited {
                    Ok(()) => return gave_up.filter(|_| ended.never_ran()).map_or(Ok(ended), Err),
                    Err(error) => error,
                },
                () = stage.request_changed() => continue,
            },
            Err(error) => error,
        };
        let retry = retries.failed(Instant::now(), error.is_transient(), request.effective_action());
        tracing::warn!(%error, "cannot continue the job; retrying");
        shared.status.failed(ticket, Activity::Execution, &error);
        if retry.give_up {
            gave_up.get_or_insert_with(|| error.to_string());
        }
        let _ = timeout(retry.pause, stage.woken()).await;
    }
}

impl AgentStage<'_> {
    /// An executor creates the log before its first step.
    fn never_ran_here(&self) -> bool {
        let log = self.shared.runner.run_dir(self.ticket.run).log(self.ticket.stage);
        !self.may_launch
            && !self.shared.status.is_running(self.ticket)
            && matches!(log.try_exists(), Ok(false))
    }

    fn request(&mut self, has_given_up: bool) -> Request {
        let order = *self.orders.borrow_and_update();
        let order =
            if self.grant.is_none() && self.ticket.stage == Stage::Plan { Order::Kill } else { order };
        let grace = self.grant.map_or(DEFAULT_CANCEL_GRACE, |grant| grant.spec.limits.cancel_grace);
        let grace = self.shared.eviction_grace.get().map_or(grace, |limit| grace.min(*limit));
        Request { stage: self.ticket.stage, action: order.into(), grace, has_given_up }
    }
}

impl Caller for AgentStage<'_> {
    async fn prepare(&mut self) -> Result<Option<Spec>, StageError> {
        let Self { shared, ticket, grant, .. } = *self;
        let grant =
            grant.ok_or_else(|| StageError::Permanent("the daemon has withdrawn the job".to_owned()))?;
        if shared.status.is_running(ticket) {
            return Err(StageError::Permanent(VANISHED.to_owned()));
        }
        let execution = &mut *self.execution;
        let prepare = async {
            let data_dir = &shared.data_dir;
            data_dir
                .remove_earlier(ticket)
                .map_err(|error| StageError::file("remove earlier claims from", &data_dir.path, &error))?;
            let spec = shared.runner.prepare(&grant.spec, &JobOwner { shared, ticket }).await?;
            // Do this last: after a reboot between here and the launch, the agent cannot prove that nothing ran.
            let execution = &execution
                .get_or_create()
                .map_err(|error| StageError::file("write to", &data_dir.path, &error))?;
            let launch = || async {
                shared.status.track(ticket, Activity::Request, shared.daemon.launch(ticket, execution).await)
            };
            retry_transient(launch).await.map_err(|failure| {
        tracing::warn!("the daemon refused the launch: the run was canceled, or another process with this agent's key has the job");
        StageError::Permanent(failure.to_string())
    })?;
            Ok(Some(spec))
        };
        tokio::select! {
            spec = Box::pin(prepare) => spec.inspect(|_| self.may_launch = true),
        Ok(()) = self.orders.changed() => Ok(None),
                }
    }

    async fn woken(&mut self) {
        self.request_changed().await;
    }

    async fn request_changed(&mut self) {
        if self.orders.changed().await.is_err() {
            std::future::pending::<()>().await;
        }
    }

    fn observe(&mut self, _: &Running) {
        self.shared.status.set_running(self.ticket);
        self.execution.retire();
    }
}
