//! An agent for the one job that its token names, as in a Kubernetes pod. Its disk disappears when it exits.

use std::sync::Arc;
use std::time::Duration;

use lifecycle::Stage;
use runner::protocol::{Order, Poll, Ticket};
use tokio::sync::{mpsc, watch};

use crate::daemon::{Daemon, Failure, backoff, retry_transient};
use crate::error::Error;
use crate::job;
use crate::owner::Shared;
use crate::setup::{Options, open};

/// Executes one job. A message on `stop` interrupts it, and kills it after `grace`; its result is still reported.
///
/// # Errors
/// If it cannot start, or the daemon does not give it the job or does not accept its result.
pub async fn run_single(
    options: Options,
    grace: Duration,
    mut stop: mpsc::Receiver<()>,
) -> Result<(), Error> {
    let (shared, poll, on_disk) = open(options)?;
    let shared = Arc::new(Shared { runner: shared.runner.for_single_job(), ..shared });
    // A persistent volume may also hold the claims of earlier pods.
    let ticket = match on_disk.iter().copied().find(|ticket| shared.token.contains(&format!(".{ticket}."))) {
        // The container restarted the agent after a crash.
        Some(ticket) => ticket,
        None => tokio::select! {
            ticket = claim(&*shared.daemon, &poll) => ticket?,
            Some(()) = stop.recv() => return Ok(()),
        },
    };
    let data_dir = &shared.data_dir;
    if !on_disk.contains(&ticket) {
        data_dir.add(ticket).map_err(|source| Error::DataDir { path: data_dir.path.clone(), source })?;
    }
    let orders = watch::Sender::new(Order::Run);
    let evict = async {
        while stop.recv().await.is_some() {
            tracing::warn!("interrupting the job; the agent exits when its result is stored");
            shared.eviction_grace.get_or_init(|| grace);
            shared.stopping.send_replace(true);
            raise(&orders, Order::Interrupt);
        }
        std::future::pending::<!>().await
    };
    let reported = tokio::select! {
        reported = Box::pin(job::run(shared.clone(), ticket, orders.subscribe())) => reported,
        never = follow_orders(&shared, poll, ticket, &orders) => match never {},
        never = evict => match never {},
    };
    let has_files = ticket.stage == Stage::Apply && shared.runner.run_dir(ticket.run).root().exists();
    if has_files && shared.eviction_grace.get().is_none() {
        tracing::error!(directory = %data_dir.path.display(), "the apply's state may exist only here; copy it, then delete the pod");
        stop.recv().await;
    }
    reported.map_err(|failure| Error::Rejected(failure.to_string()))
}

async fn claim(daemon: &dyn Daemon, poll: &Poll) -> Result<Ticket, Error> {
    let why = match retry_transient(|| daemon.poll(poll)).await.map(|news| news.claimed) {
        Ok(Some(ticket)) => return Ok(ticket),
        Ok(None) => "the daemon has no job for this token; --single-job needs a job's token".to_owned(),
        Err(Failure::Withdrawn) => "another pod has claimed this job, so this one does nothing".to_owned(),
        Err(Failure::Unauthorized) => {
            "the daemon rejected the job's token; the job has ended, or --address names another daemon"
                .to_owned()
        }
        Err(failure) => failure.to_string(),
    };
    Err(Error::Rejected(why))
}

/// Renews the lease, and passes on cancels.
async fn follow_orders(shared: &Shared, poll: Poll, ticket: Ticket, orders: &watch::Sender<Order>) -> ! {
    loop {
        let poll = Poll { jobs: vec![(ticket, *orders.borrow())], wait: true, ..poll.clone() };
        let poll = shared.status.add_to(poll);
        match retry_transient(|| shared.daemon.poll(&poll)).await {
            Ok(news) => news.orders.into_iter().for_each(|(_, order)| raise(orders, order)),
            Err(_) => {
                // An apply finishes even if the daemon no longer knows the job.
                if ticket.stage == Stage::Plan {
                    raise(orders, Order::Kill);
                }
                tokio::time::sleep(backoff(5)).await;
            }
        }
    }
}

fn raise(orders: &watch::Sender<Order>, order: Order) {
    orders.send_if_modified(|current| std::mem::replace(current, order.max(*current)) < order);
}
