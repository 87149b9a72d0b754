//! The arguments of `signalbox audit`.

use clap::Args;
use jiff::Timestamp;

#[derive(Debug, Clone, Args)]
pub(crate) struct AuditArgs {
    /// Only entries from this time on: 2026-03-01T08:00:00Z, a UTC date, or an age such as 12h or 7d
    #[arg(long, value_name = "TIME", value_parser = |text: &str| text::time::period_start(text, Timestamp::now()))]
    pub(crate) since: Option<Timestamp>,
    /// Only entries after the one with this cursor, to continue an earlier export
    #[arg(long, value_name = "CURSOR")]
    pub(crate) after: Option<String>,
    /// Only entries about the workspaces that have or had this name or pattern, such as 'prod-*'; repeatable
    #[arg(long, short, value_name = "PATTERN", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    pub(crate) workspace: Vec<String>,
}
