//! Writes a lock file in the engine's layout.

use std::collections::BTreeSet;

use crate::lock_file::Locked;

/// The content of a `provider` block.
pub(super) struct Block {
    pub(super) version: String,
    pub(super) constraints: Option<String>,
    pub(super) hashes: BTreeSet<String>,
}

impl From<&Locked> for Block {
    fn from(Locked { version, constraints, hashes, .. }: &Locked) -> Self {
        Self {
            version: version.to_string(),
            constraints: constraints.clone(),
            hashes: hashes.iter().cloned().collect(),
        }
    }
}

/// The comments at the start of `earlier`, and then the blocks.
pub(super) fn render<'a>(earlier: &str, blocks: impl IntoIterator<Item = (&'a str, Block)>) -> String {
    let quoted = |text: &str| hcl_reader::literal_of(&text.into());
    let mut text = String::from_iter(
        earlier.lines().take_while(|line| line.starts_with('#')).flat_map(|line| [line, "\n"]),
    );
    for (address, Block { version, constraints, hashes }) in blocks {
        text += &format!("\nprovider {} {{\n", quoted(address));
        text += &match constraints {
            Some(constraints) => {
                format!("  version     = {}\n  constraints = {}\n", quoted(&version), quoted(&constraints))
            }
            None => format!("  version = {}\n", quoted(&version)),
        };
        if !hashes.is_empty() {
            let lines = String::from_iter(hashes.iter().map(|hash| format!("    {},\n", quoted(hash))));
            text += &format!("  hashes = [\n{lines}  ]\n");
        }
        text += "}\n";
    }
    text
}
