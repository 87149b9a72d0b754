//! The agent pools of an organization.

use askama::Template;
use axum::extract::Path;
use axum::response::Html;
use jiff::Timestamp;
use wire::{AgentAttributes, AgentPoolStatus};

use crate::frame::{Frame, page};
use crate::problem::Result;
use crate::session::Visitor;

#[derive(Template)]
#[template(path = "agents.html")]
struct AgentsPage {
    frame: Frame,
    pools: Vec<AgentPoolStatus>,
    now: Timestamp,
}

impl AgentsPage {
    fn last_seen(&self, agent: &AgentAttributes) -> String {
        text::time::ago(agent.last_ping_at, self.now)
    }
}

pub(crate) async fn show(visitor: Visitor, Path(organization): Path<String>) -> Result<Html<String>> {
    let pools = visitor.client.in_organization(&organization).agent_pools().await?;
    page(&AgentsPage { frame: Frame::new(&visitor, &organization, "agents"), pools, now: Timestamp::now() })
}
