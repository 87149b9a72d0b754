//! Runs git in the user's clone.

use std::io::{Seek as _, Write as _};
use std::process::Command;

use crate::failure::Failure;

/// The output of a command that is given `input`.
pub(super) fn run(mut git: Command, arguments: &[&str], input: &[u8]) -> Result<Vec<u8>, Failure> {
    let output = (|| {
        let mut stdin = tempfile::tempfile()?;
        stdin.write_all(input)?;
        stdin.rewind()?;
        git.args(arguments).stdin(stdin).output()
    })();
    let output = output.map_err(|error| Failure::Local(format!("can't run git: {error}")))?;
    if !output.status.success() {
        return Err(Failure::Local(format!(
            "git failed: {}",
            String::from_utf8_lossy(&output.stderr).trim()
        )));
    }
    Ok(output.stdout)
}

/// The parts of a command's output, each of which ends with `terminator`.
pub(super) fn split(output: Vec<u8>, terminator: char) -> Result<Vec<String>, Failure> {
    let text = String::from_utf8(output).map_err(|_| {
        Failure::refused("the name of a changed file is not UTF-8", "rename it, or add it to .gitignore")
    })?;
    Ok(text.split_terminator(terminator).map(str::to_owned).collect())
}
