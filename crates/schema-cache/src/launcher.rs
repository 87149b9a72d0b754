//! The script that the engine starts in place of the provider.
//!
//! The engine runs the first file of a package whose name has the provider's prefix, and verifies the hash of all its files.

/// The launcher's name in the package. It sorts before the provider's.
pub const NAME: &str = "terraform-provider-aws";

/// The start of the name of the provider's executable.
pub const PROVIDER_PREFIX: &str = "terraform-provider-aws_v";

/// The program that runs [`SCRIPT`].
pub const INTERPRETER: &str = "/bin/sh";

/// The launcher.
pub const SCRIPT: &str = r#"#!/bin/sh
if [ -e "$SIGNALBOX_SCHEMAS" ] && [ -x "$SIGNALBOX_SCHEMA_STUB" ]; then
  exec "$SIGNALBOX_SCHEMA_STUB" serve-schemas "$0"_v* "$@"
fi
exec "$0"_v* "$@"
"#;

/// Names the file of schemas. The start that removes it serves them.
pub(crate) const SCHEMAS_VARIABLE: &str = "SIGNALBOX_SCHEMAS";

/// Names the file of the [`Swap`](crate::Swap) that the stub undoes.
pub(crate) const SWAP_VARIABLE: &str = "SIGNALBOX_SCHEMA_SWAP";

/// Names the file in which the stub records a call that only the provider could have answered.
pub(crate) const REFUSAL_VARIABLE: &str = "SIGNALBOX_SCHEMA_REFUSAL";

/// Names this binary.
pub(crate) const STUB_VARIABLE: &str = "SIGNALBOX_SCHEMA_STUB";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn script_matches_its_interface() {
        for part in [INTERPRETER, SCHEMAS_VARIABLE, STUB_VARIABLE, crate::SERVE] {
            assert!(SCRIPT.contains(part), "{part}");
        }
    }
}
