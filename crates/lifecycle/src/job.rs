//! The state of a plan or an apply that an agent executes.
//!
//! ```text
//! offered -> claimed -> started -> ended
//! offered | claimed -> revoked
//! claimed | started plan -> offered      the lease expired
//! started -> lost -> ended               an apply is lost only by a user's decision; its result may still arrive
//! ```
//!
//! Each claim increments the epoch, so an agent that lost its claim can neither start nor end the job.

use jiff::{SignedDuration, Timestamp};
use serde::{Deserialize, Serialize};

use crate::id::AgentId;
use crate::{Execution, Stage};

/// How long a claim lasts without renewal.
pub const LEASE: SignedDuration = SignedDuration::from_secs(30);

/// A plan that was claimed this often fails when its agent stops responding: the plan may be the cause.
const MAX_CLAIMS: u32 = 5;

/// Whether an agent accepts jobs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Availability {
    /// The agent accepts jobs while it has free slots.
    Available,
    /// The agent finishes its jobs, and then exits.
    Draining,
    /// The agent has stopped.
    Exited,
}

/// An agent's last known status.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum AgentStatus {
    /// The agent has no jobs.
    Idle,
    /// The agent has at least one job.
    Busy,
    /// The agent is finishing its jobs, and accepts no new ones.
    Draining,
    /// The agent has not contacted the daemon for two minutes.
    Unknown,
    /// The agent shut down cleanly.
    Exited,
}

impl AgentStatus {
    /// Every status.
    pub const ALL: [Self; 5] = [Self::Idle, Self::Busy, Self::Draining, Self::Unknown, Self::Exited];

    /// The name in the API.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Idle => "idle",
            Self::Busy => "busy",
            Self::Draining => "draining",
            Self::Unknown => "unknown",
            Self::Exited => "exited",
        }
    }
}

/// A job.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Job {
    /// The plan or the apply.
    pub stage: Stage,
    /// The number of claims so far.
    pub epoch: u32,
    /// The job's state.
    pub state: JobState,
}

/// The state of a job. The timestamps are lease expiry times.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum JobState {
    /// Any agent in the pool may claim the job.
    Offered,
    /// Reserved for this agent, which has received no secrets yet.
    Claimed(AgentId, Timestamp),
    /// This agent may be executing the job.
    Started(AgentId, Timestamp),
    /// This agent's result is stored.
    Ended(AgentId),
    /// The job was revoked before any agent started it.
    Revoked,
    /// This agent started the job and reported no result.
    Lost(AgentId),
}

/// An agent's claim to one epoch of a job.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Claim {
    /// The agent.
    pub agent: AgentId,
    /// The epoch assigned to the claim.
    pub epoch: u32,
}

/// An input to the job state machine.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum JobEvent {
    /// An agent claims the job.
    Claim(AgentId),
    /// The agent extends its lease.
    Renew(Claim),
    /// The agent receives the job's secrets and permission to execute it.
    Start(Claim),
    /// The agent reports its result.
    End(Claim),
    /// The lease has expired, and the job is offered again.
    Expire,
    /// The run no longer needs the job.
    Revoke,
    /// The daemon stops waiting for the agent.
    Abandon,
}

/// The execution status that an agent's report establishes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Evidence {
    /// The reporting machine did not start the execution.
    NotStarted,
    /// The execution is not running on the reporting machine, and left no result there.
    Inconclusive,
    /// The executor wrote a result.
    Finished,
}

/// A report from an agent with the current claim. Several machines can have that claim, if an agent's disk was copied.
#[derive(Debug, Clone, Copy)]
pub struct ReportFacts {
    /// The reported execution status.
    pub evidence: Evidence,
    /// Another process was allowed to launch the job: a copy of the agent, or the agent before a restart.
    pub launched_by_another: bool,
    /// The execution may have been alive within the last lease.
    pub recently_running: bool,
    /// The stored result's evidence, if the report lists a file that the stored result lacks.
    pub differs_from: Option<Evidence>,
}

/// How the daemon handles an agent's report.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Disposition {
    /// Store the report as the job's result.
    Store,
    /// Store the reported state, although the run is no longer waiting for it.
    StoreLate,
    /// Acknowledge the report, because its files are already stored.
    Acknowledge,
    /// Make the agent retry later.
    Defer,
    /// Reject the report, so that the agent retains any state.
    Refuse,
}

impl Job {
    /// Decides how to handle an agent's report.
    pub const fn disposition(self, report: ReportFacts) -> Disposition {
        let ReportFacts { evidence, launched_by_another, recently_running, differs_from } = report;
        match (self.state, self.stage, evidence) {
            (_, _, Evidence::NotStarted) if launched_by_another => Disposition::Refuse,
            (JobState::Started(..), Stage::Apply, Evidence::Inconclusive)
                if launched_by_another && recently_running =>
            {
                Disposition::Defer
            }
            (JobState::Started(..), ..) => Disposition::Store,
            (JobState::Lost(_), Stage::Apply, _) => Disposition::StoreLate,
            (JobState::Ended(_), stage, _) => match (stage, differs_from) {
                (Stage::Apply, Some(Evidence::Finished)) => Disposition::Refuse,
                (Stage::Apply, Some(_)) => Disposition::StoreLate,
                _ => Disposition::Acknowledge,
            },
            _ => Disposition::Refuse,
        }
    }

    /// Whether its agent has let the lease expire. Agents could not renew their leases before `listening_since`.
    pub fn has_expired(self, now: Timestamp, listening_since: Timestamp) -> bool {
        matches!(self.state, JobState::Claimed(_, until) | JobState::Started(_, until) if until <= now)
            && now.duration_since(listening_since) >= LEASE
    }

    /// A new job.
    pub const fn offered(stage: Stage) -> Self {
        Self { stage, epoch: 0, state: JobState::Offered }
    }

    /// The agent of the current epoch.
    pub const fn agent(self) -> Option<AgentId> {
        match self.state {
            JobState::Offered | JobState::Revoked => None,
            JobState::Claimed(agent, _)
            | JobState::Started(agent, _)
            | JobState::Ended(agent)
            | JobState::Lost(agent) => Some(agent),
        }
    }

    /// Whether this is the current claim.
    pub fn belongs_to(self, claim: Claim) -> bool {
        self.epoch == claim.epoch && self.agent() == Some(claim.agent)
    }

    /// The job after the event; `None` if the event is not legal.
    pub fn after(self, event: JobEvent, now: Timestamp) -> Option<Self> {
        use JobState::{Claimed, Ended, Lost, Offered, Revoked, Started};
        let lease = now.checked_add(LEASE).ok()?;
        let is_apply = self.stage == Stage::Apply;
        let state = match (self.state, event) {
            (Offered, JobEvent::Claim(agent)) => {
                return Some(Self {
                    epoch: self.epoch.checked_add(1)?,
                    state: Claimed(agent, lease),
                    ..self
                });
            }
            (_, JobEvent::Renew(claim) | JobEvent::Start(claim) | JobEvent::End(claim))
                if !self.belongs_to(claim) =>
            {
                return None;
            }
            (Claimed(agent, _), JobEvent::Renew(_)) => Claimed(agent, lease),
            (Claimed(agent, _), JobEvent::Start(_))
            | (Started(agent, _), JobEvent::Renew(_) | JobEvent::Start(_)) => Started(agent, lease),
            (Claimed(agent, _) | Started(agent, _), JobEvent::End(_)) => Ended(agent),
            (Lost(agent) | Ended(agent), JobEvent::End(_)) if is_apply => Ended(agent),
            (Claimed(_, until), JobEvent::Expire) if until <= now => Offered,
            (Started(_, until), JobEvent::Expire) if until <= now && !is_apply => Offered,
            (Offered | Claimed(..), JobEvent::Revoke) => Revoked,
            (Started(agent, _), JobEvent::Abandon) => Lost(agent),
            _ => return None,
        };
        Some(Self { state, ..self })
    }

    /// Returns the event that the daemon must apply now, given the run's cancellation status.
    pub fn due(self, requested: Execution, now: Timestamp, listening_since: Timestamp) -> Option<JobEvent> {
        let has_expired = self.has_expired(now, listening_since);
        match (self.state, self.stage, requested) {
            (
                JobState::Offered | JobState::Claimed(..),
                _,
                Execution::Canceling | Execution::ForceCanceling,
            ) => Some(JobEvent::Revoke),
            (JobState::Claimed(..), ..) if has_expired => Some(JobEvent::Expire),
            (JobState::Started(..), stage, requested) if has_expired => match (stage, requested) {
                (_, Execution::ForceCanceling) => Some(JobEvent::Abandon),
                (Stage::Apply, _) => None,
                (_, Execution::Running) if self.epoch < MAX_CLAIMS => Some(JobEvent::Expire),
                _ => Some(JobEvent::Abandon),
            },
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::HashSet;

    use super::*;

    const START: Timestamp = Timestamp::UNIX_EPOCH;

    fn claim(agent: u8, epoch: u32) -> Claim {
        Claim { agent: AgentId::from_entropy([agent; 16]), epoch }
    }

    fn started(stage: Stage) -> Job {
        let claimed = Job::offered(stage).after(JobEvent::Claim(claim(1, 1).agent), START).unwrap();
        claimed.after(JobEvent::Start(claim(1, 1)), START).unwrap()
    }

    /// Returns the maximum number of claims started by any event sequence. Each event occurs after the lease has
    /// expired.
    fn max_starts(job: Job, now: Timestamp, starts: &HashSet<u32>, depth: u32) -> usize {
        let claims = [claim(1, 1), claim(1, 2), claim(2, 1), claim(2, 2)];
        let of_agents = claims.into_iter().flat_map(|one| {
            [JobEvent::Claim(one.agent), JobEvent::Renew(one), JobEvent::Start(one), JobEvent::End(one)]
        });
        let events =
            of_agents.chain([JobEvent::Expire, JobEvent::Revoke, JobEvent::Abandon]).filter(|_| depth > 0);
        let outcomes = events.filter_map(|event| {
            let next = job.after(event, now)?;
            let mut starts = starts.clone();
            starts.extend(matches!(event, JobEvent::Start(_)).then_some(next.epoch));
            Some(max_starts(next, now + LEASE, &starts, depth - 1))
        });
        outcomes.max().unwrap_or(starts.len())
    }

    #[test]
    fn apply_never_starts_twice() {
        assert_eq!(max_starts(Job::offered(Stage::Apply), START, &HashSet::new(), 7), 1);
        assert_eq!(max_starts(Job::offered(Stage::Plan), START, &HashSet::new(), 7), 2);
    }

    #[test]
    fn stale_claims_are_rejected() {
        let offered = started(Stage::Plan).after(JobEvent::Expire, START + LEASE).unwrap();
        let again = offered.after(JobEvent::Claim(claim(1, 0).agent), START + LEASE).unwrap();
        for stale in [claim(1, 1), claim(2, 2)] {
            for event in [JobEvent::Renew(stale), JobEvent::Start(stale), JobEvent::End(stale)] {
                assert_eq!(again.after(event, START + LEASE), None, "{event:?}");
            }
        }
        assert!(again.after(JobEvent::Start(claim(1, 2)), START + LEASE).is_some());
    }

    #[test]
    fn only_force_cancel_abandons_apply() {
        let (apply, later) = (started(Stage::Apply), START + LEASE * 1000);
        assert_eq!(apply.due(Execution::Running, later, START), None);
        assert_eq!(apply.due(Execution::Canceling, later, START), None);
        assert_eq!(apply.due(Execution::ForceCanceling, START, START - LEASE), None);
        assert_eq!(apply.due(Execution::ForceCanceling, later, START), Some(JobEvent::Abandon));
        let lost = apply.after(JobEvent::Abandon, later).unwrap();
        assert_eq!(lost.after(JobEvent::Start(claim(1, 1)), later), None);
        assert_eq!(
            lost.after(JobEvent::End(claim(1, 1)), later).unwrap().state,
            JobState::Ended(claim(1, 1).agent)
        );
    }

    #[test]
    fn expired_plan_has_limited_retries() {
        let (plan, later) = (started(Stage::Plan), START + LEASE * 10);
        assert_eq!(plan.due(Execution::Running, later, START), Some(JobEvent::Expire));
        assert_eq!(plan.due(Execution::Running, later, later), None);
        assert_eq!(plan.due(Execution::Canceling, later, START), Some(JobEvent::Abandon));
        assert_eq!(
            Job { epoch: MAX_CLAIMS, ..plan }.due(Execution::Running, later, START),
            Some(JobEvent::Abandon)
        );
    }
}
