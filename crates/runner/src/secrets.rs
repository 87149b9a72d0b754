//! The secrets to mask in a run's logs. The set can grow while a log is read, because the configuration declares
//! sensitive variables and identity tokens are issued per stage.

use std::collections::HashSet;
use std::os::unix::fs::DirEntryExt as _;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use lifecycle::RunVariable;
use source_fetch::FetchReport;

use crate::run_dir::RunDir;
use crate::run_files::read_json;
use crate::secret_files;
use crate::variables::secret_texts;
use mask::Mask;

/// The secrets of one run.
pub struct Secrets {
    run_dir: RunDir,
    known: Mutex<Known>,
}

struct Known {
    texts: Vec<String>,
    /// Run variables whose sensitivity is unknown until the configuration is fetched.
    unclassified: Vec<RunVariable>,
    /// The inodes of token files already read. A replaced file has a new inode.
    tokens: HashSet<u64>,
    files: secret_files::Reader,
    mask: Option<Arc<Mask>>,
    /// How many of `texts` the mask covers.
    masked: usize,
}

impl std::fmt::Debug for Secrets {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Secrets").finish_non_exhaustive()
    }
}

impl Secrets {
    /// Creates the set. The `unclassified` run variables are masked if the configuration declares them secret.
    pub fn new(texts: Vec<String>, unclassified: Vec<RunVariable>, run_dir: RunDir) -> Self {
        Self {
            run_dir,
            known: Mutex::new(Known {
                texts,
                unclassified,
                tokens: HashSet::new(),
                files: Default::default(),
                mask: None,
                masked: 0,
            }),
        }
    }

    /// Returns a mask for all current and previous secrets, or `None` if there are none. Blocks while it builds the mask.
    pub fn mask(&self) -> Option<Arc<Mask>> {
        let mut known = self.current();
        if known.masked < known.texts.len() {
            known.mask = Mask::of(&known.texts).map(Arc::new);
            known.masked = known.texts.len();
        }
        known.mask.clone()
    }

    /// All current and previous secrets.
    pub fn texts(&self) -> Vec<String> {
        self.current().texts.clone()
    }

    /// Whether the run has had no secret so far.
    pub fn is_empty(&self) -> bool {
        self.current().texts.is_empty()
    }

    /// Adds the secrets that have appeared since the last call.
    fn current(&self) -> MutexGuard<'_, Known> {
        let mut guard = self.known.lock().unwrap_or_else(PoisonError::into_inner);
        let known = &mut *guard;
        known.texts.extend(known.files.read_new(&self.run_dir));
        for file in self.run_dir.identity_tokens() {
            if !known.tokens.contains(&file.ino())
                && let Ok(token) = std::fs::read_to_string(file.path())
            {
                known.tokens.insert(file.ino());
                known.texts.push(token);
            }
        }
        if !known.unclassified.is_empty()
            && let Ok(Some(report)) = read_json::<FetchReport>(&self.run_dir.fetch_report())
            && report.is_complete()
        {
            let is_secret =
                |own: &RunVariable| report.variables.get(&own.key).is_some_and(|declared| declared.is_secret);
            known.texts.extend(
                known.unclassified.drain(..).filter(is_secret).flat_map(|own| secret_texts(&own.value)),
            );
        }
        guard
    }
}

#[cfg(test)]
mod tests {
    use lifecycle::id::RunId;

    use super::*;
    use crate::run_files::write_private_text;

    #[test]
    fn masks_tokens_issued_during_read() {
        let dir = tempfile::tempdir().unwrap();
        let run_dir = RunDir::new(dir.path(), RunId::generate());
        let secrets = Secrets::new(Vec::new(), Vec::new(), run_dir.clone());
        assert!(secrets.mask().is_none());
        let starred = |text: &str| {
            let mut bytes = text.as_bytes().to_vec();
            secrets.mask().unwrap().apply(&mut bytes);
            !String::from_utf8(bytes).unwrap().contains(text)
        };
        write_private_text(&run_dir.identity_token("plan", 0), "first-token").unwrap();
        assert!(starred("first-token"));
        write_private_text(&run_dir.identity_token("plan", 0), "second-token").unwrap();
        assert!(starred("first-token") && starred("second-token"));
    }
}
