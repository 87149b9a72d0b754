//! Warns owners that the daemon is not using its current config file.

use jiff::Timestamp;

use super::context::Context;
use super::{paint, terminal, time};

/// Prints a warning if the last reload was rejected, or discovery has a problem. Users who are not owners get an error that is ignored.
pub async fn warn(context: &Context) {
    let output = context.output;
    if output.json {
        return;
    }
    let (status, blocks) = tokio::join!(context.client.config_status(), context.client.discovery_status());
    for block in blocks.iter().flatten().filter(|block| block.problem().is_some()) {
        let warning = output.notes.with(paint::ATTENTION, "warning:");
        output.note(&format!(
            "{warning} the block {} may lack workspaces; see `signalbox config discovery`",
            block.block
        ));
    }
    let Some(rejected) = status.ok().and_then(|status| status.rejected_reload) else { return };
    output.note(&format!(
        "{} a config reload was rejected {}, so the daemon still uses the previous configuration",
        output.notes.with(paint::ATTENTION, "warning:"),
        time::ago(rejected.at, Timestamp::now()),
    ));
    rejected.errors.iter().take(1).for_each(|error| output.note(&format!("  {}", terminal::line(error))));
    if rejected.error_count > 1 {
        output.note(&format!("  `signalbox config diff` lists all {} errors", rejected.error_count));
    }
}
