//! The pools of the config file and of the API, with their agents.

use wire::AgentPoolStatus;

use crate::document::agent::attributes;
use crate::jsonapi::Result;
use crate::operation::{AuthorizedRequest, OnOrganization, Plain};

pub(super) async fn list(on: OnOrganization, _: AuthorizedRequest) -> Result<Plain<Vec<AgentPoolStatus>>> {
    let pools =
        on.reader.api.engine().agent_pools().await?.into_iter().filter(|pool| pool.organization == on.id);
    let shown = pools.map(|pool| AgentPoolStatus {
        id: pool.id.to_string(),
        name: pool.name,
        in_config_file: pool.in_config_file,
        queued_jobs: pool.queued_jobs,
        agents: pool.agents.iter().map(attributes).collect(),
    });
    Ok(Plain(shown.collect()))
}
