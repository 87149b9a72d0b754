//! `signalbox search`.

use super::context::Context;
use super::failure::{Exit, Failure};
use super::table::{Cell, Table};
use super::{paint, terminal};

pub(super) async fn run(
    text: &str,
    limit: usize,
    Context { client, output }: &Context,
) -> Result<Exit, Failure> {
    let result = client.search(text, limit).await?;
    if output.json {
        output.document(&result, false)?;
    } else if result.workspaces.is_empty() {
        output.note("no workspaces match");
    } else {
        let mut table = Table::new(["WORKSPACE", "MATCH"]);
        for found in &result.workspaces {
            let more = found.count.saturating_sub(found.matches.len());
            let more = (more > 0).then(|| Cell::styled(format!("and {more} more"), paint::FAINT));
            for cell in found.matches.iter().map(|line| terminal::line(line).into()).chain(more) {
                table.row([terminal::line(&found.workspace).into(), cell]);
            }
        }
        output.print(&table.render(None, output.paint))?;
    }
    let Some(first) = result.unindexed.first() else { return Ok(Exit::Success) };
    let count = text::count(result.unindexed.len(), "workspace");
    Err(Failure::refused(
        format!("the result may be incomplete: the index is outdated for {count}, starting with {first}"),
        "search again; if this persists, the daemon's log has the cause",
    ))
}
