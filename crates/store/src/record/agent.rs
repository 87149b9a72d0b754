//! Agents, and the jobs that they execute.

use jiff::Timestamp;
use lifecycle::id::{AgentId, AgentPoolId, RunId};
use lifecycle::job::Job;
use serde::{Deserialize, Serialize};

/// An agent that has contacted the daemon.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Agent {
    /// Derived from its pool and its secret key.
    pub id: AgentId,
    /// Its pool.
    pub pool: AgentPoolId,
    /// The agent's self-reported metadata.
    pub description: AgentDescription,
    /// Its last recorded contact.
    pub last_seen: Timestamp,
}

/// See [`Agent::description`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct AgentDescription {
    /// For display; not unique.
    pub name: String,
    /// Its Signalbox version.
    pub version: String,
    /// Such as `linux_x86_64`.
    pub platform: String,
    /// Its data directory.
    pub data_dir: String,
    /// How many jobs it executes at once.
    pub slots: u32,
    /// Whether the agent accepts jobs.
    pub availability: lifecycle::job::Availability,
}

impl AgentDescription {
    /// Returns the platform and data directory, which must match between a plan's agent and its apply's.
    pub fn site(&self) -> String {
        format!("{} {}", self.platform, self.data_dir)
    }
}

/// A plan or an apply for an agent.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct JobRecord {
    /// Its run.
    pub run: RunId,
    /// The pool that it is offered to.
    pub pool: AgentPoolId,
    /// Its stage and state.
    pub job: Job,
    /// The [site](AgentDescription::site) of its last claim. An apply is offered with its plan's.
    pub site: Option<String>,
    /// Where the output of its last start begins in the stage's log.
    pub log_start: Option<u64>,
    /// The ID of the one execution that its current claim was allowed to launch.
    pub execution: Option<String>,
    /// The agent's result, as JSON.
    pub result: Option<String>,
}

/// The fields to update with a job's event. `None` leaves a field unchanged.
#[derive(Debug, Clone, Default)]
pub struct JobUpdate {
    /// The pool of the agent that claims the job. The event fails if the job has moved to another one.
    pub pool: Option<AgentPoolId>,
    /// See [`JobRecord::site`].
    pub site: Option<String>,
    /// See [`JobRecord::log_start`].
    pub log_start: Option<u64>,
    /// See [`JobRecord::execution`]. The job's event fails if it has another one.
    pub execution: Option<String>,
    /// See [`JobRecord::result`].
    pub result: Option<String>,
}
