//! The agent pools of an organization.

use askama::Template;
use axum::extract::Path;
use axum::response::Html;
use jiff::Timestamp;
use wire::{AgentAttributes, AgentPoolStatus};

use crate::layout::{Layout, page};
use crate::problem::Result;
use crate::session::CurrentUser;

#[derive(Template)]
#[template(path = "agents.html")]
struct AgentsPage {
    layout: Layout,
    pools: Vec<AgentPoolStatus>,
    now: Timestamp,
}

impl AgentsPage {
    fn last_seen(&self, agent: &AgentAttributes) -> String {
        text::time::ago(agent.last_ping_at, self.now)
    }
}

pub(crate) async fn show(user: CurrentUser, Path(organization): Path<String>) -> Result<Html<String>> {
    let pools = user.client.in_organization(&organization).agent_pools().await?;
    page(&AgentsPage { layout: Layout::new(&user, &organization, "agents"), pools, now: Timestamp::now() })
}
