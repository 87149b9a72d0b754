//! The messages between an agent and the daemon (docs/internals/agents.md).
//!
//! Increment [`VERSION`] when an older agent would misunderstand a message, including any new field of a [`JobSpec`]
//! that it cannot safely ignore. The daemon then refuses the older agents, so their applies must end before the upgrade.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use lifecycle::id::RunId;
use lifecycle::job::Availability;
use lifecycle::{Execution, RunVariable, Stage};
use serde::{Deserialize, Serialize};

use crate::job::JobSpec;
use crate::transfer::JobResult;

/// The version of this release's agents, and the only one that its daemon accepts.
pub const VERSION: &str = "9";
/// The `detail` of the daemon's own 401 response. Any other comes from a proxy, and says nothing about the token.
pub const UNAUTHORIZED: &str = "a valid token is required: Authorization: Bearer TOKEN";
/// The header with [`VERSION`].
pub const VERSION_HEADER: &str = "signalbox-agent-protocol";
/// The header with the secret that distinguishes the agents of a pool.
pub const KEY_HEADER: &str = "signalbox-agent-key";
/// The path prefix of all agent requests.
pub const PATH: &str = "/api/signalbox/v1/agent/";
/// The size limit of a message or a log chunk.
pub const MAX_MESSAGE_BYTES: u64 = 8 << 20;
/// The maximum number of concurrent jobs per agent.
pub const MAX_SLOTS: u32 = 256;

/// Names one claim of a job. Later claims of a run sort after earlier ones.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Ticket {
    /// The run.
    pub run: RunId,
    /// The plan or the apply.
    pub stage: Stage,
    /// See [`lifecycle::job::Job::epoch`].
    pub epoch: u32,
}

impl fmt::Display for Ticket {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}.{}", self.run, self.stage, self.epoch)
    }
}

impl FromStr for Ticket {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let parse = || {
            let (run, rest) = text.split_once('.')?;
            let (stage, epoch) = rest.split_once('.')?;
            let stage = [Stage::Plan, Stage::Apply].into_iter().find(|known| known.as_str() == stage)?;
            Some(Self { run: run.parse().ok()?, stage, epoch: epoch.parse().ok()? })
        };
        parse().ok_or("a job is named RUN.STAGE.EPOCH")
    }
}

/// The daemon's requested action for a job. It only escalates.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Order {
    /// Run the job.
    Run,
    /// Cancel the job gracefully.
    Interrupt,
    /// Kill the job's processes.
    Kill,
}

impl From<Order> for Execution {
    fn from(order: Order) -> Self {
        match order {
            Order::Run => Self::Running,
            Order::Interrupt => Self::Canceling,
            Order::Kill => Self::ForceCanceling,
        }
    }
}

/// Registers an agent, renews its leases, and asks for work.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Poll {
    /// The agent's display name.
    pub name: String,
    /// The agent's Signalbox version.
    pub version: String,
    /// The agent's operating system and architecture.
    pub platform: String,
    /// The agent's data directory.
    pub data_dir: String,
    /// The maximum number of concurrent jobs.
    pub slots: u32,
    /// Whether the agent accepts new jobs.
    pub availability: Availability,
    /// The agent's jobs, each with the last order received.
    pub jobs: Vec<(Ticket, Order)>,
    /// Whether to long-poll.
    pub wait: bool,
    /// The jobs whose execution is alive on this machine.
    pub running: Vec<Ticket>,
    /// The jobs that keep failing, each with its error.
    pub problems: Vec<(Ticket, String)>,
    /// The disk error that prevents the agent from accepting jobs.
    pub disk_problem: Option<String>,
}

impl Poll {
    /// How long the daemon may delay its reply. An agent with jobs has to renew their leases.
    #[must_use]
    pub const fn max_wait(&self) -> Duration {
        Duration::from_secs(if self.jobs.is_empty() { 20 } else { 8 })
    }
}

/// The reply to a [`Poll`].
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct PollResponse {
    /// A new job. It is repeated until a poll lists it.
    pub claimed: Option<Ticket>,
    /// Changed orders.
    pub orders: Vec<(Ticket, Order)>,
    /// A warning for the agent to log.
    pub warning: Option<String>,
}

/// The reply to `start`, and the only message with secrets.
#[derive(Clone, Serialize, Deserialize)]
pub struct Grant {
    /// The claim being granted.
    pub ticket: Ticket,
    /// The job.
    pub spec: JobSpec,
    /// The values to mask.
    pub secrets: Vec<String>,
    /// The run's own variables, which are masked if the configuration declares them secret.
    pub run_variables: Vec<RunVariable>,
    /// Whether an apply may follow, which needs the working directory.
    pub snapshot: bool,
}

/// The request to end a job.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Report {
    /// The job's result, whose files have already been uploaded.
    pub result: JobResult,
    /// The number of log bytes already uploaded.
    pub log_length: u64,
    /// The ID that this process uses to request the job's launch, or `None` if it cannot have launched the job.
    pub execution: Option<String>,
}

/// The reply to a [`Report`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Receipt {
    /// The daemon has stored every file whose digest the report names, so the agent may delete its copies.
    Stored,
    /// The agent has to send the log, the files and the report again.
    Incomplete,
}
