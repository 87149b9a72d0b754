//! The arguments of `signalbox api`.

use std::path::PathBuf;

use clap::{Args, ValueHint};

#[derive(Debug, Clone, Args)]
pub(crate) struct ApiArgs {
    /// A path relative to /api/v2, or one that starts with /api/. {organization} is replaced by your organization
    pub(crate) path: String,
    /// The HTTP method. Default: GET, or POST with fields or --input
    #[arg(long, short = 'X', value_name = "METHOD")]
    pub(crate) method: Option<String>,
    /// Add a string field; repeatable
    #[arg(long, short = 'f', value_name = "KEY=VALUE")]
    pub(crate) raw_field: Vec<String>,
    /// Add a typed field: true, false, null, an integer, @FILE, or @- for stdin; repeatable
    #[arg(long, short = 'F', value_name = "KEY=VALUE")]
    pub(crate) field: Vec<String>,
    /// Send this file as the body; - reads from stdin
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub(crate) input: Option<PathBuf>,
    /// Add a request header; repeatable
    #[arg(long, short = 'H', value_name = "NAME:VALUE")]
    pub(crate) header: Vec<String>,
    /// Replace {workspace} in the path with the ID of this workspace
    #[arg(long, short, value_name = "WORKSPACE")]
    pub(crate) workspace: Option<String>,
    /// Request every page of a list, and print one document per page
    #[arg(long, conflicts_with = "input")]
    pub(crate) paginate: bool,
    /// Print the status and headers before the body
    #[arg(long, short)]
    pub(crate) include: bool,
}
