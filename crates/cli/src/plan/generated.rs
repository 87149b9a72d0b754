//! Writes the configuration that a plan has generated for imports.

use std::fs::File;
use std::io::Write as _;
use std::path::Path;

use crate::context::Context;
use crate::failure::Failure;

const HEADER: &str = "# __generated__ by Terraform\n# Please review these resources and move them into your main configuration files.\n";
/// What replaces a secret in a plan.
const MASK: &str = "****";

/// Refuses a path that could not be written after the plan.
pub(super) fn check(path: &Path) -> Result<(), Failure> {
    if path.symlink_metadata().is_ok() {
        let help = "configuration is only generated into a new file; choose another name, or delete it";
        return Err(Failure::usage(format!("{} already exists", path.display()), help));
    }
    match path.parent().filter(|parent| !parent.as_os_str().is_empty() && !parent.is_dir()) {
        Some(parent) => {
            Err(Failure::usage(format!("{} is not a directory", parent.display()), "create it first"))
        }
        None => Ok(()),
    }
}

/// Like Terraform, it writes no file if nothing was generated.
pub(super) async fn write(
    path: &Path,
    run: &str,
    Context { client, output }: &Context,
) -> Result<(), Failure> {
    let failed = |why: String| {
        Failure::refused(
            format!("cannot write {}: {why}", path.display()),
            "run the command again, with a new file",
        )
    };
    let blocks =
        client.generated_configuration(run.parse().map_err(|error| failed(format!("{error}")))?).await?;
    if blocks.is_empty() {
        output.note(&format!("The plan generated no configuration, so {} was not written.", path.display()));
        return Ok(());
    }
    let text = format!("{HEADER}\n{}\n", blocks.join("\n\n"));
    let written = File::create_new(path).and_then(|mut file| file.write_all(text.as_bytes()));
    written.map_err(|error| failed(error.to_string()))?;
    output.note(&format!("Wrote {} to {}.", text::count(blocks.len(), "resource"), path.display()));
    if text.contains(MASK) {
        output.note(&format!("Secrets in it are masked. Replace each {MASK} with a variable."));
    }
    Ok(())
}
