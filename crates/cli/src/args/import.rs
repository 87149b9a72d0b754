//! The arguments of `signalbox import`.

use clap::{Args, Subcommand, ValueHint};

#[derive(Debug, Subcommand)]
pub(crate) enum ImportCommand {
    /// Copy an organization from HCP Terraform or Terraform Enterprise
    ///
    /// Set TFE_TOKEN to an owner's token for the source. Without --apply, this only shows a preview. Repeat the command to
    /// resume after an interruption. The exit status is 1 if a step failed, or if --state left a workspace unmoved.
    Tfe(TfeArgs),
}

#[derive(Debug, Args)]
pub(crate) struct TfeArgs {
    /// Hostname or URL of the source, such as app.terraform.io
    #[arg(value_hint = ValueHint::Url)]
    pub(crate) host: String,
    /// Name of the organization in the source
    pub(crate) organization: String,
    /// Copy the settings into locked workspaces. This does not change the source
    #[arg(long)]
    pub(crate) apply: bool,
    /// Also lock each workspace in the source, copy its state, and unlock it in Signalbox
    #[arg(long, requires = "apply")]
    pub(crate) state: bool,
    /// Import only the workspaces that match, such as 'network-*'; repeatable
    #[arg(long, short, value_name = "PATTERN")]
    pub(crate) workspace: Vec<String>,
    /// Move workspaces despite the findings whose ID matches, such as 'policy-sets/*'; repeatable
    #[arg(long, value_name = "PATTERN")]
    pub(crate) ignore: Vec<String>,
}
