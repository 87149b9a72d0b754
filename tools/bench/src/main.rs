//! Benchmarks Signalbox and prints a table (`just bench`). Arguments select the parts to run.
//!
//! Starts the release binary next to this executable with temporary configurations, and drives it through the API.
//! Policies and config files are evaluated in-process. Ratios compare interleaved samples from the same machine.
#![expect(clippy::print_stdout, reason = "printing the table is what this is for")]

mod config_file;
mod daemon;
mod load;
mod logs;
mod measure;
mod policies;
mod retention;
mod scale;
mod standin;

use measure::{confirm_latency, overhead, resident_memory, throughput};
use policies::{corpus, large_plan};
#[cfg(test)]
use workspace_hack as _;

/// The selectable benchmarks, in output order.
const PARTS: [&str; 10] = [
    "overhead",
    "confirm",
    "throughput",
    "memory",
    "scale",
    "logs",
    "load",
    "retention",
    "policies",
    "config",
];

#[tokio::main]
async fn main() -> anyhow::Result<()> {
    let mut wanted: Vec<String> = std::env::args().skip(1).collect();
    if wanted.is_empty() {
        wanted = PARTS.map(str::to_owned).to_vec();
    }
    let mut rows = Vec::new();
    for part in &wanted {
        match part.as_str() {
            "overhead" => overhead(&mut rows).await?,
            "confirm" => confirm_latency(&mut rows).await?,
            "throughput" => throughput(&mut rows).await?,
            "memory" => resident_memory(&mut rows).await?,
            "scale" => scale::measure(&mut rows).await?,
            "logs" => logs::measure(&mut rows).await?,
            "load" => load::measure(&mut rows).await?,
            "retention" => retention::measure(&mut rows).await?,
            "policies" => {
                large_plan(&mut rows)?;
                corpus(&mut rows)?;
            }
            "config" => config_file::measure(&mut rows)?,
            other => anyhow::bail!("unknown part {other}; the parts are {}", PARTS.join(", ")),
        }
    }
    let width = rows.iter().map(|(what, _)| what.chars().count()).max().unwrap_or_default();
    for (what, value) in rows {
        println!("{what:<width$}  {value}");
    }
    Ok(())
}
