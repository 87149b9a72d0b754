//! The options of `signalbox plan` that rehearse an upgrade or generate configuration.

use std::path::PathBuf;

use lifecycle::upgrade::Upgrade;

#[derive(Debug, Clone, clap::Args)]
pub(crate) struct RehearsalArgs {
    /// Plan with the newest allowed versions of these providers, or of all, in every workspace that uses them
    #[arg(long, value_name = "PROVIDER", num_args = 0.., value_parser = provider)]
    pub(crate) upgrade: Option<Vec<String>>,
    /// Write the new lock file of each root whose plan succeeds
    #[arg(long, requires = "upgrade")]
    pub(crate) write: bool,
    /// Plan every workspace with this version or constraint of its engine
    #[arg(long, value_name = "VERSION", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    pub(crate) terraform_version: Option<String>,
    /// Write configuration for the `import` blocks of one workspace to this new file, even if the plan then fails
    #[arg(long, value_name = "FILE", conflicts_with_all = ["upgrade", "terraform_version"])]
    pub(crate) generate_config_out: Option<PathBuf>,
}

impl RehearsalArgs {
    /// Whether it rehearses an upgrade of providers or of the engine.
    pub(crate) const fn is_upgrade(&self) -> bool {
        self.upgrade.is_some() || self.terraform_version.is_some()
    }

    pub(crate) fn upgrade(&self) -> Option<Upgrade> {
        self.upgrade.clone().map(|providers| Upgrade { providers, lock_file: self.write })
    }
}

fn provider(text: &str) -> Result<String, &'static str> {
    let why = "expected a provider such as `aws` or `hashicorp/aws`; name workspaces before --upgrade";
    Upgrade::is_provider(text).then(|| text.to_owned()).ok_or(why)
}
