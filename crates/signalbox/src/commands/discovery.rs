//! `signalbox config discovery`.

use std::fmt::Write as _;

use cli::context::Context;
use cli::failure::{Exit, Failure};
use cli::{paint, terminal};
use serde_json::json;

pub(super) async fn run(context: &Context) -> Result<Exit, Failure> {
    let (blocks, output) = (context.client.discovery_status().await?, context.output);
    let exit =
        if blocks.iter().any(|block| block.problem().is_some()) { Exit::Errored } else { Exit::Success };
    if output.json {
        output.document(&json!(blocks), false)?;
        return Ok(exit);
    }
    let mut text =
        if blocks.is_empty() { "No workspace block has `discover`.\n".to_owned() } else { String::new() };
    for block in &blocks {
        let commit =
            block.commit.as_ref().map_or("not searched yet".to_owned(), |commit| format!("at {commit:.10}"));
        let _ = writeln!(
            text,
            "{}: {} in {}, {commit}",
            block.block,
            text::count(block.workspaces, "workspace"),
            terminal::line(&block.repository)
        );
        let kinds = [
            (paint::BAD, "error:", block.error.as_slice()),
            (paint::BAD, "no workspace:", &block.conflicts),
            (paint::ATTENTION, "ignored:", &block.ignored),
        ];
        for (style, kind, lines) in kinds {
            for line in lines {
                let _ = writeln!(text, "  {} {}", output.paint.with(style, kind), terminal::line(line));
            }
        }
    }
    output.print(&text)?;
    Ok(exit)
}
