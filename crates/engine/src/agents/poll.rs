//! An agent's poll: records it, renews its leases, and waits for a job or an order.

use jiff::SignedDuration;
use lifecycle::Stage;
use lifecycle::job::{Availability, JobEvent, JobState};
use runner::protocol::{MAX_SLOTS, Order, Poll, PollResponse, Ticket};
use store::{Agent, AgentDescription, JobUpdate};

use super::caller::{AgentCaller, AgentError, Credential};
use super::launcher::ticket_of;
use super::status::is_online;
use crate::Engine;
use crate::capacity::board::required_site;
use crate::context::Context;

/// How old an agent's last recorded contact may be before it is written again.
const RECORD_EVERY: SignedDuration = SignedDuration::from_secs(50);

impl Engine {
    /// Handles an agent's long poll. Cancel-safe.
    pub async fn poll_for_agent(&self, caller: AgentCaller, poll: Poll) -> Result<PollResponse, AgentError> {
        let context = &*self.context;
        let description = describe(&poll).map_err(AgentError::Rejected)?;
        let site = description.site();
        let warning = match caller.credential {
            Credential::Job(ticket) => {
                if poll.jobs.iter().any(|(held, _)| *held != ticket) {
                    return Err(AgentError::Unauthorized);
                }
                claim_own(context, caller, ticket, &site).await?;
                None
            }
            Credential::Pool(_) if poll.wait => None,
            Credential::Pool(_) => site_warning(context, caller, &description).await?,
        };
        let is_available = description.availability == Availability::Available;
        record(context, caller, description).await?;
        context.capacity.board.health().record_disk(caller.id, caller.pool, &poll, context.now());
        if let (Credential::Job(ticket), []) = (caller.credential, poll.jobs.as_slice()) {
            return Ok(PollResponse { claimed: Some(ticket), ..PollResponse::default() });
        }
        let mut board = context.capacity.board.watch();
        let mut tokens = context.authz.subscribe();
        let mut news = PollResponse { warning, ..PollResponse::default() };
        let mut used_slots = 0;
        for (ticket, seen) in &poll.jobs {
            let state = match caller.job(context, *ticket).await {
                Err(AgentError::Withdrawn) => None,
                record => Some(record?.job.state),
            };
            if matches!(state, Some(JobState::Claimed(..) | JobState::Started(..))) {
                context.capacity.board.health().record_job(*ticket, &poll, context.now());
            }
            // No run waits for such a job, and its agent only keeps trying to deliver the result.
            let is_parked = matches!(state, None | Some(JobState::Lost(_) | JobState::Ended(_)))
                && poll.problems.iter().any(|(job, _)| job == ticket)
                && !poll.running.contains(ticket);
            used_slots += u32::from(!is_parked);
            let posted = board.borrow().get(&ticket.run).map(|posted| posted.order);
            news.orders.extend(
                renew(context, caller, *ticket, state, posted)
                    .await?
                    .filter(|order| order > seen)
                    .map(|order| (*ticket, order)),
            );
        }
        let has_slot = matches!(caller.credential, Credential::Pool(_))
            && is_available
            && used_slots < poll.slots
            && poll.jobs.len() < MAX_SLOTS as usize;
        let deadline = tokio::time::sleep(poll.max_wait());
        tokio::pin!(deadline);
        loop {
            if let Credential::Pool(token) = caller.credential
                && tokens.borrow_and_update().authenticate_pool(&token, context.now()) != Some(caller.pool)
            {
                return Err(AgentError::Unauthorized);
            }
            let undelivered = {
                let jobs = board.borrow_and_update();
                news.orders.extend(poll.jobs.iter().filter_map(|(ticket, seen)| {
                    let posted = jobs
                        .get(&ticket.run)
                        .filter(|posted| posted.ticket == *ticket && posted.order > *seen)?;
                    Some((*ticket, posted.order))
                }));
                let claimed = jobs
                    .values()
                    .filter(|posted| posted.is_claimed_by(caller.id))
                    .map(|posted| posted.ticket);
                claimed.filter(|ticket| poll.jobs.iter().all(|(held, _)| held != ticket)).min()
            };
            if has_slot {
                news.claimed = claim(context, caller, &site, undelivered).await?;
            }
            if !poll.wait || news.claimed.is_some() || !news.orders.is_empty() {
                return Ok(news);
            }
            tokio::select! {
                () = &mut deadline => return Ok(news),
                Ok(()) = board.changed() => {}
                Ok(()) = tokens.changed() => {}
            }
        }
    }
}

fn describe(poll: &Poll) -> Result<AgentDescription, String> {
    let Poll { name, version, platform, data_dir, slots, availability, jobs, .. } = poll.clone();
    let is_unfit = availability == Availability::Available && poll.disk_problem.is_some();
    let availability = if is_unfit { Availability::Draining } else { availability };
    for (field, text, limit) in [
        ("name", &name, 100),
        ("version", &version, 100),
        ("platform", &platform, 100),
        ("data directory", &data_dir, 1000),
    ] {
        if text.is_empty() || text.len() > limit || text.contains(char::is_control) {
            return Err(format!("the agent's {field} must be one line of 1 to {limit} bytes"));
        }
    }
    if slots > MAX_SLOTS || jobs.len() > MAX_SLOTS as usize {
        return Err(format!("an agent has at most {MAX_SLOTS} slots"));
    }
    Ok(AgentDescription { name, version, platform, data_dir, slots, availability })
}

async fn record(
    context: &Context,
    caller: AgentCaller,
    description: AgentDescription,
) -> Result<(), store::Error> {
    let now = context.now();
    let known = context.store.agent(caller.id).await?;
    if known.is_some_and(|known| {
        known.description == description && now.duration_since(known.last_seen).abs() < RECORD_EVERY
    }) {
        return Ok(());
    }
    context.store.put_agent(Agent { id: caller.id, pool: caller.pool, description, last_seen: now }).await
}

async fn site_warning(
    context: &Context,
    caller: AgentCaller,
    own: &AgentDescription,
) -> Result<Option<String>, store::Error> {
    let mut others = context
        .store
        .agents()
        .await?
        .into_iter()
        .filter(|other| other.pool == caller.pool && other.id != caller.id);
    Ok(others.find(|other| is_online(other, context.now()) && other.description.site() != own.site()).map(|other| {
        let AgentDescription { name, platform, data_dir, .. } = other.description;
        format!(
            "agent {name} of this pool uses {data_dir} on {platform}. The two cannot apply each other's plans, and `abspath` \
             differs between them; use one data directory and platform throughout a pool"
        )
    }))
}

/// Extends the lease. Returns an order for a job that the agent no longer holds.
async fn renew(
    context: &Context,
    caller: AgentCaller,
    ticket: Ticket,
    state: Option<JobState>,
    posted: Option<Order>,
) -> Result<Option<Order>, AgentError> {
    Ok(match (state, ticket.stage) {
        (Some(JobState::Claimed(..) | JobState::Started(..)), _) => {
            // A force-cancel ends within one lease, whatever the agent does.
            if posted != Some(Order::Kill) {
                let event = JobEvent::Renew(caller.claim(ticket));
                context
                    .store
                    .change_job(ticket.run, ticket.stage, event, context.now(), JobUpdate::default())
                    .await?;
            }
            None
        }
        (Some(JobState::Ended(_)), _) => None,
        (Some(JobState::Lost(_)), Stage::Apply) => Some(Order::Interrupt),
        // After a restore, the daemon may not know an apply that is running.
        (_, Stage::Apply) => None,
        _ => Some(Order::Kill),
    })
}

/// Claims a job for the agent. `undelivered` is an earlier claim whose response was lost.
async fn claim(
    context: &Context,
    caller: AgentCaller,
    site: &str,
    undelivered: Option<Ticket>,
) -> Result<Option<Ticket>, store::Error> {
    if let Some(ticket) = undelivered
        && let Some(record) = context.store.job(ticket.run, ticket.stage).await?
        && matches!(record.job.state, JobState::Claimed(..))
        && record.job.belongs_to(caller.claim(ticket))
    {
        return Ok(Some(ticket));
    }
    let may_start = |run| !context.capacity.withheld.contains(run);
    while let Some(Ticket { run, stage, .. }) =
        context.capacity.board.take_offer(caller.pool, site, may_start)
    {
        let update =
            JobUpdate { pool: Some(caller.pool), site: Some(site.to_owned()), ..JobUpdate::default() };
        if let Some(record) =
            context.store.change_job(run, stage, JobEvent::Claim(caller.id), context.now(), update).await?
        {
            return Ok(Some(Ticket { run, stage, epoch: record.job.epoch }));
        }
    }
    Ok(None)
}

/// Claims the job of a single-job token, or checks that the caller holds it. Of the agents that share the token, the first wins.
async fn claim_own(
    context: &Context,
    caller: AgentCaller,
    ticket: Ticket,
    site: &str,
) -> Result<(), AgentError> {
    let Ticket { run, stage, .. } = ticket;
    let record = context.store.job(run, stage).await?.filter(|record| ticket_of(record) == ticket);
    let record = record.ok_or(AgentError::Unauthorized)?;
    let job = match (record.job.state, stage) {
        (JobState::Offered, _) => {
            if let Some(required) = required_site(&record).filter(|required| *required != site) {
                return Err(AgentError::Rejected(format!(
                    "the plan's platform and data directory were {required}, and this agent's are {site}; start a new run"
                )));
            }
            let update =
                JobUpdate { pool: Some(caller.pool), site: Some(site.to_owned()), ..JobUpdate::default() };
            let claimed =
                context.store.change_job(run, stage, JobEvent::Claim(caller.id), context.now(), update);
            claimed.await?.ok_or(AgentError::Withdrawn)?.job
        }
        // The state of a lost apply is still wanted.
        (JobState::Claimed(..) | JobState::Started(..), _) | (JobState::Lost(_), Stage::Apply) => record.job,
        (JobState::Ended(_) | JobState::Revoked | JobState::Lost(_), _) => {
            return Err(AgentError::Unauthorized);
        }
    };
    if job.belongs_to(caller.claim(ticket)) { Ok(()) } else { Err(AgentError::Withdrawn) }
}
