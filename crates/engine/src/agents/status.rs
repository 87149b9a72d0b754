//! Pools and their agents, for the CLI, the web UI and metrics.

use std::collections::HashMap;

use authz::config_pool_id;
use jiff::{SignedDuration, Timestamp};
use lifecycle::id::{AgentId, AgentPoolId, OrganizationId};
use lifecycle::job::{AgentStatus, Availability, JobState};
use store::{Agent, AgentPool};

use crate::Engine;

/// An agent not seen for this long has missed several polls.
const OFFLINE_AFTER: SignedDuration = SignedDuration::from_secs(120);

/// A pool with its agents.
#[derive(Debug, Clone)]
pub struct PoolStatus {
    /// The pool's ID.
    pub id: AgentPoolId,
    /// The organization that owns the pool.
    pub organization: OrganizationId,
    /// The pool's name.
    pub name: String,
    /// Whether the config file defines it.
    pub in_config_file: bool,
    /// The jobs that no agent has claimed.
    pub queued_jobs: usize,
    /// The agents, sorted by name, each with its status and job count.
    pub agents: Vec<(Agent, AgentStatus, usize)>,
}

pub(super) fn is_online(agent: &Agent, now: Timestamp) -> bool {
    !matches!(status(agent, 0, now), AgentStatus::Exited | AgentStatus::Unknown)
}

fn status(agent: &Agent, jobs: usize, now: Timestamp) -> AgentStatus {
    match agent.description.availability {
        Availability::Exited => AgentStatus::Exited,
        _ if now.duration_since(agent.last_seen) > OFFLINE_AFTER => AgentStatus::Unknown,
        Availability::Draining => AgentStatus::Draining,
        Availability::Available if jobs > 0 => AgentStatus::Busy,
        Availability::Available => AgentStatus::Idle,
    }
}

impl Engine {
    /// The pools that have jobs waiting and no agent online, and that do not start their own on Kubernetes.
    pub async fn deserted_pools(&self) -> Result<Vec<AgentPoolId>, store::Error> {
        let config = self.config();
        let is_deserted = |pool: &PoolStatus| {
            let launches = pool.in_config_file
                && config.agent_pools.get(&pool.name).is_some_and(|own| own.kubernetes.is_some());
            pool.queued_jobs > 0
                && !launches
                && !pool.agents.iter().any(|(agent, ..)| is_online(agent, self.now()))
        };
        Ok(self.agent_pools().await?.into_iter().filter(is_deserted).map(|pool| pool.id).collect())
    }

    /// Returns the pools of all organizations, config file pools first.
    pub async fn agent_pools(&self) -> Result<Vec<PoolStatus>, store::Error> {
        let (store, config) = (&self.context.store, self.config());
        let of_file = config
            .agent_pools
            .keys()
            .map(|name| (config_pool_id(name), OrganizationId::CONFIG_FILE, name.clone(), true));
        let stored = store.readable_objects::<AgentPool>().await?;
        let stored = stored.iter().map(|pool| (pool.id, pool.organization, pool.name().to_owned(), false));
        let open = store.open_jobs().await?;
        let mut jobs = HashMap::<AgentId, usize>::new();
        for agent in open.iter().filter_map(|record| record.job.agent()) {
            *jobs.entry(agent).or_default() += 1;
        }
        let mut agents = store.agents().await?;
        agents.sort_by(|a, b| a.description.name.cmp(&b.description.name));
        let mut by_pool = HashMap::<AgentPoolId, Vec<_>>::new();
        let on_kubernetes = config.agent_pools.values().filter(|pool| pool.kubernetes.is_some());
        let on_kubernetes: Vec<_> = on_kubernetes.map(|pool| config_pool_id(&pool.name)).collect();
        for agent in agents {
            let jobs = jobs.get(&agent.id).copied().unwrap_or_default();
            // A pod ends with its job.
            if jobs == 0 && on_kubernetes.contains(&agent.pool) {
                continue;
            }
            let status = status(&agent, jobs, self.context.now());
            by_pool.entry(agent.pool).or_default().push((agent, status, jobs));
        }
        let pools = of_file.chain(stored).map(|(id, organization, name, in_config_file)| PoolStatus {
            id,
            organization,
            name,
            in_config_file,
            queued_jobs: open
                .iter()
                .filter(|record| record.pool == id && record.job.state == JobState::Offered)
                .count(),
            agents: by_pool.remove(&id).unwrap_or_default(),
        });
        Ok(pools.collect())
    }
}
