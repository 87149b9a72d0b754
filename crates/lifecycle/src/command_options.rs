//! Workspace settings that become command-line options of terraform.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::option_kinds::{self, Kind};

macro_rules! command_options {
    ($(#[$doc:meta] $name:ident: $kind:ident $reference:tt)*) => {
        /// The options that apply to every run of a workspace. Holds no secrets.
        #[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
        #[serde(rename_all = "kebab-case", default)]
        pub struct CommandOptions {
            $(#[$doc] pub $name: <option_kinds::$kind as Kind>::Value,)*
            /// Backend arguments. They override the files.
            pub backend_config: BTreeMap<String, Value>,
            /// Whether the working directory is a Terragrunt unit, which supplies further options.
            #[serde(skip_serializing_if = "std::ops::Not::not")]
            pub terragrunt: bool,
        }
    };
}
crate::workspace_options!(command_options);

impl CommandOptions {
    /// The variable and backend files, relative to the working directory.
    pub fn files(&self) -> Vec<String> {
        [&self.var_files[..], &self.backend_config_files].concat()
    }
}
