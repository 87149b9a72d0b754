//! Repairs of a state that no block of a configuration can make.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

const MAX_ADDRESSES: usize = 100;
const MAX_ADDRESS_BYTES: usize = 1024;

/// A command that changes a workspace's state, and no infrastructure.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "command", rename_all = "kebab-case", deny_unknown_fields)]
pub enum StateEdit {
    /// `terraform untaint`.
    Untaint {
        /// The resource instance.
        address: String,
    },
    /// `terraform state rm`.
    Rm {
        /// The instances, resources and modules to forget.
        addresses: Vec<String>,
    },
    /// `terraform state mv`.
    Mv {
        /// The current address of an instance, a resource or a module.
        from: String,
        /// Its new address.
        to: String,
    },
}

impl StateEdit {
    /// The engine's subcommand.
    pub const fn subcommand(&self) -> &'static str {
        match self {
            Self::Untaint { .. } => "untaint",
            Self::Rm { .. } => "state rm",
            Self::Mv { .. } => "state mv",
        }
    }

    /// The subcommand's arguments.
    pub fn addresses(&self) -> Vec<&str> {
        match self {
            Self::Untaint { address } => vec![address],
            Self::Rm { addresses } => addresses.iter().map(String::as_str).collect(),
            Self::Mv { from, to } => vec![from, to],
        }
    }

    /// Why the arguments cannot be given to the engine, which then judges whether they are addresses.
    pub fn problem(&self) -> Option<String> {
        let addresses = self.addresses();
        if !(1..=MAX_ADDRESSES).contains(&addresses.len()) {
            return Some(format!("give between 1 and {MAX_ADDRESSES} addresses"));
        }
        addresses.into_iter().find_map(|address| {
            if address.len() > MAX_ADDRESS_BYTES {
                return Some(format!("an address can have at most {MAX_ADDRESS_BYTES} bytes"));
            }
            let is_invalid =
                address.trim().is_empty() || address.starts_with('-') || address.contains(char::is_control);
            is_invalid
                .then(|| format!("{address:?} is not an address such as module.app.aws_instance.web[0]"))
        })
    }
}

/// The command line, without the program.
impl fmt::Display for StateEdit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.subcommand(), self.addresses().join(" "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn options_and_oversized_arguments_are_refused() {
        let rm = |addresses: &[&str]| StateEdit::Rm {
            addresses: addresses.iter().map(|one| (*one).to_owned()).collect(),
        };

        assert_eq!(rm(&["a.b[\"x y\"]", "module.m"]).problem(), None);
        for bad in [&[][..], &[""], &["a.b", "-lock=false"], &["a.b\n"], &[&"a".repeat(1025)], &["a.b"; 101]]
        {
            assert!(rm(bad).problem().is_some(), "{bad:?}");
        }
    }
}
