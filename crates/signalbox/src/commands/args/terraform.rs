//! The arguments of `signalbox terraform`.

use std::path::PathBuf;

use clap::{Args, Subcommand, ValueHint};
use toolchain::{Constraint, Engine, Version};

#[derive(Debug, Subcommand)]
pub(crate) enum TerraformCommand {
    /// Install a version, and print the path of its binary
    ///
    /// Verifies the publisher's signature. An installed version is not downloaded again. The daemon automatically
    /// installs the versions that its runs need, unless its config file disables that.
    Install {
        /// A version such as 1.11.4, or a constraint such as '~> 1.11'. Default: the latest version
        #[arg(value_parser = parse_constraint)]
        version: Option<Constraint>,
        #[command(flatten)]
        place: ToolchainArgs,
        #[command(flatten)]
        publisher: PublisherArgs,
    },
    /// List installed versions, newest first
    List {
        /// List the versions available for download instead
        #[arg(long)]
        available: bool,
        #[command(flatten)]
        place: ToolchainArgs,
        #[command(flatten)]
        publisher: PublisherArgs,
    },
    /// Uninstall a version; it is reinstalled if a run needs it
    Uninstall {
        /// A version such as 1.11.4
        #[arg(value_parser = Version::parse)]
        version: Version,
        #[command(flatten)]
        place: ToolchainArgs,
    },
}

#[derive(Debug, Clone, Args)]
pub(crate) struct ToolchainArgs {
    /// The engine: terraform or tofu
    #[arg(long, value_name = "ENGINE", default_value_t)]
    pub(crate) engine: Engine,
    /// Manage the versions of the daemon with this config file. Default: the versions shared by all daemons that you
    /// start on this machine
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub(crate) config: Option<PathBuf>,
}

#[derive(Debug, Clone, Default, Args)]
pub(crate) struct PublisherArgs {
    /// A mirror of the publisher's releases. Default: SIGNALBOX_TERRAFORM_MIRROR, else the config file's setting
    #[arg(long, value_name = "URL", value_hint = ValueHint::Url)]
    pub(crate) mirror: Option<String>,
    /// A file with the OpenPGP key that signs the releases. Default: SIGNALBOX_TERRAFORM_KEY, else the publisher's key
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub(crate) key: Option<String>,
}

/// Parses a version constraint. Also accepts `latest`, like other version managers.
fn parse_constraint(text: &str) -> Result<Constraint, toolchain::BadConstraint> {
    if text == "latest" { ">= 0".parse() } else { text.parse() }
}
