//! The arguments of `signalbox freeze`.

use clap::Subcommand;
use jiff::Timestamp;

#[derive(Debug, Subcommand)]
pub(crate) enum FreezeCommand {
    /// Stop applies from starting; needs an owner
    ///
    /// Plans continue, and running applies finish. The freeze survives restarts.
    Start {
        /// Names or patterns of workspaces, such as 'prod-*'
        #[arg(required_unless_present = "projects", value_name = "PATTERN")]
        workspaces: Vec<String>,
        /// Also freeze the workspaces of this project; can be repeated
        #[arg(long = "project", value_name = "NAME")]
        projects: Vec<String>,
        /// Why applies are frozen; every user sees it
        #[arg(long)]
        reason: String,
        /// End it at this time, such as 2027-01-04T09:00Z
        #[arg(long, value_name = "TIME", value_parser = time)]
        until: Option<Timestamp>,
    },
    /// End a freeze that was started with `freeze start`; needs an owner
    ///
    /// Names the applies that start as a result.
    End {
        /// The freeze's name, or its only pattern or project. Default: the only one
        #[arg(value_name = "FREEZE")]
        name: Option<String>,
        /// Only name the applies, and keep the freeze
        #[arg(long)]
        dry_run: bool,
    },
    /// List the current and future freezes
    List,
}

fn time(text: &str) -> Result<Timestamp, &'static str> {
    text.parse()
        .map_err(|_| "write a time with its offset, such as 2027-01-04T09:00Z or 2027-01-04T10:00+01:00")
}
