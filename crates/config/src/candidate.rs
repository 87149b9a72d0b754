//! An edited copy of the configuration, in the form in which a client sends it to the daemon for a preview.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use crate::diagnostic::Diagnostics;
use crate::host::Host;
use crate::load::Loaded;
use crate::model::Config;
use crate::recipe::{Answers, Recorder};
use crate::staged::Staged;

/// Everything that the client has read for a copy, secrets included, by the paths that it has once it is installed.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Candidate {
    environment: BTreeMap<String, String>,
    directories: BTreeSet<PathBuf>,
    files: BTreeMap<PathBuf, String>,
    searches: Vec<((PathBuf, String), Vec<PathBuf>)>,
}

impl Config {
    /// Reads `candidate` as if it were installed at the absolute path `installed`, so that relative paths mean the same.
    /// Files and directories that the candidate lacks are taken from the installed configuration.
    ///
    /// # Errors
    ///
    /// As for [`load`](Self::load).
    pub fn read_candidate(
        candidate: &Path,
        installed: &Path,
        host: &dyn Host,
    ) -> Result<Candidate, Diagnostics> {
        let staged = Staged { host, candidate, installed };
        let recorder = Recorder(&staged, Answers::default().into());
        Self::check_as(candidate.display().to_string(), installed, &recorder).into_result()?;
        Ok(Candidate::of(recorder.1.into_inner()))
    }
}

impl Candidate {
    /// Omits what is not text, because a valid configuration cannot have used it.
    fn of(Answers { variables, directories, files, searches }: Answers) -> Self {
        let variables =
            variables.into_iter().filter_map(|(name, value)| Some((name, value.into_string().ok()?)));
        let files =
            files.into_iter().filter_map(|(path, bytes)| Some((path, String::from_utf8(bytes).ok()?)));
        Self {
            environment: variables.collect(),
            directories: directories
                .into_iter()
                .filter_map(|(path, is_one)| is_one.then_some(path))
                .collect(),
            files: files.collect(),
            searches: searches.into_iter().collect(),
        }
    }

    /// Loads the copy in place of the file `installed`. It gets none of the `daemon`'s files or values, which it could reveal.
    /// But as in a reload, a variable that the daemon lacks is not set.
    ///
    /// # Errors
    /// As for [`Config::load`].
    pub fn load(self, installed: &Path, daemon: &dyn Host) -> Result<Loaded, Diagnostics> {
        let Self { environment, directories, files, searches } = self;
        let shared = environment.into_iter().filter(|(name, _)| daemon.env(name).is_some());
        let answers = Answers {
            variables: shared.map(|(name, value)| (name, value.into())).collect(),
            directories: directories.into_iter().map(|path| (path, true)).collect(),
            files: files.into_iter().map(|(path, text)| (path, text.into_bytes())).collect(),
            searches: searches.into_iter().collect(),
        };
        Config::load(installed, &answers)
    }
}
