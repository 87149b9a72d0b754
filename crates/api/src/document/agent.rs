//! Agent resources.

use store::Agent;
use wire::{AgentAttributes, AgentStatus};

pub(crate) fn attributes((agent, status, jobs): &(Agent, AgentStatus, usize)) -> AgentAttributes {
    let own = agent.description.clone();
    AgentAttributes {
        name: own.name,
        status: *status,
        last_ping_at: agent.last_seen,
        version: own.version,
        platform: own.platform,
        jobs: *jobs,
        slots: own.slots,
    }
}
