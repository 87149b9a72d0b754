//! `signalbox agent-pool list`.

use jiff::Timestamp;

use super::context::Context;
use super::failure::Failure;
use super::json_output::SnakeCase;
use super::paint;
use super::table::{Cell, Table};
use super::{terminal, time};

pub(super) async fn list(context: &Context) -> Result<(), Failure> {
    let (pools, output) = (context.client.agent_pools().await?, context.output);
    if output.json {
        return output.document(&SnakeCase(&pools), false);
    }
    if pools.is_empty() {
        output.note("there are no agent pools; add an `agent_pool` block to the config file");
        return Ok(());
    }
    let mut table = Table::new(["POOL", "QUEUED", "AGENT", "STATUS", "JOBS", "LAST SEEN", "VERSION"]);
    for pool in &pools {
        let mut row = |name: Cell, [status, jobs, seen, version]: [String; 4]| {
            let (pool, queued) = (terminal::line(&pool.name), pool.queued_jobs.to_string());
            table.row([
                pool.into(),
                queued.into(),
                name,
                status.into(),
                jobs.into(),
                seen.into(),
                version.into(),
            ]);
        };
        if pool.agents.is_empty() {
            row(Cell::styled("no agents", paint::FAINT), Default::default());
        }
        for agent in &pool.agents {
            let (jobs, seen) =
                (format!("{}/{}", agent.jobs, agent.slots), time::ago(agent.last_ping_at, Timestamp::now()));
            row(
                terminal::line(&agent.name).into(),
                [agent.status.as_str().to_owned(), jobs, seen, terminal::line(&agent.version)],
            );
        }
    }
    output.print(&table.render(output.width, output.paint))
}
