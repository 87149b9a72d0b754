//! Fingerprints of the configuration that a workspace's settings select.

use serde::Serialize;
use store::{Digest, Settings, Source};

/// Fingerprints the source and the working directory.
pub(crate) fn of_source(settings: &Settings) -> String {
    let source = settings.source.clone().map(|source| match source {
        // A rotated token is no change.
        Source::Git { url, reference } if url.starts_with("http") => {
            Source::Git { url: source::without_credentials(&url), reference }
        }
        other => other,
    });
    if settings.command_options.terragrunt {
        return of(&(source, &settings.working_directory, "terragrunt"));
    }
    of(&(source, &settings.working_directory))
}

pub(crate) fn of_var_files(settings: &Settings) -> String {
    of(&settings.command_options.var_files)
}

/// Fingerprints are stored, so a change to this function or its input makes every workspace look changed.
pub(crate) fn of(value: &impl Serialize) -> String {
    Digest::of(&serde_json::to_vec(value).unwrap_or_default()).to_string()
}
