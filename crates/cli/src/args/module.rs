//! Arguments of `signalbox module`.

#[derive(Debug, clap::Subcommand)]
pub(crate) enum ModuleCommand {
    /// List the modules, each with its latest version
    List,
    /// List a module's versions, and report moved tags and refused versions
    Versions {
        /// The module, as NAME/PROVIDER
        module: String,
    },
}
