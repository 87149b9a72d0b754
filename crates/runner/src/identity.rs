//! Gives a run its workload identity tokens.

use std::collections::BTreeMap;

use lifecycle::StageError;
use lifecycle::identity::{Delivery, Phase, Placed, TokenRequest};
use serde::{Deserialize, Serialize};

use crate::run_dir::RunDir;
use crate::run_files::write_private_text;

/// A signed token.
#[derive(Clone, Serialize, Deserialize)]
pub struct IssuedToken {
    /// The stage that it is for.
    pub phase: Phase,
    /// The request that the token was issued for.
    pub wanted: TokenRequest,
    /// The JWT.
    pub token: String,
}

/// Writes the tokens into the run's directory, where masking finds them, and adds the variables that refer to them.
pub fn provide(
    tokens: &[IssuedToken],
    run_dir: &RunDir,
    environment: &mut BTreeMap<String, String>,
) -> Result<(), StageError> {
    let placed = tokens.iter().enumerate().map(|(index, IssuedToken { phase, wanted, token })| Placed {
        request: wanted,
        token,
        token_file: run_dir.identity_token(phase.as_str(), index),
        current_token_file: run_dir.identity_token("current", index),
        settings_file: run_dir.identity_settings(index),
        cli_directory: run_dir.temporary().join(format!("login-{}-{index}", phase.as_str())),
    });
    let Delivery { variables, files } =
        Delivery::of(&Vec::from_iter(placed), &run_dir.run().to_string(), environment);
    for (path, text) in &files {
        write_private_text(path, text)?;
    }
    environment.extend(variables);
    Ok(())
}
