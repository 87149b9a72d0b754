//! The agent pools of an organization.

use askama::Template;
use axum::extract::Path;
use axum::response::Html;
use jiff::Timestamp;
use wire::{AgentAttributes, AgentPoolStatus};

use crate::frame::{Layout, page};
use crate::problem::Result;
use crate::session::CurrentUser;

#[derive(Template)]
#[template(path = "agents.html")]
struct AgentsPage {
    frame: Layout,
    pools: Vec<AgentPoolStatus>,
    now: Timestamp,
}

impl AgentsPage {
    fn last_seen(&self, agent: &AgentAttributes) -> String {
        text::time::ago(agent.last_ping_at, self.now)
    }
}

pub(crate) async fn show(visitor: CurrentUser, Path(organization): Path<String>) -> Result<Html<String>> {
    let pools = visitor.client.in_organization(&organization).agent_pools().await?;
    page(&AgentsPage { frame: Layout::new(&visitor, &organization, "agents"), pools, now: Timestamp::now() })
}
