//! Finds where a growing log starts to show a stage's results: the diff of a plan, the outputs of an apply, or its errors.
//!
//! They can hold copies of secrets that are known only once the stage has ended. The engine prints them last.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt as _;
use std::sync::{Arc, Mutex, PoisonError};

/// What precedes the first value.
const HEADINGS: [&str; 8] = [
    "No changes.",
    "Planning failed.",
    // The red frame of an error.
    "\x1b[31m╷",
    "Objects have changed outside of ",
    " will perform the following actions:",
    " planned the following actions, but then encountered a problem:",
    "Changes to Outputs:",
    "\nOutputs:\n",
];
/// What precedes the output of provisioners, that of the hooks after an apply, and an error without colours.
const BEFORE_SCRIPTS: [&str; 3] = [": Provisioning with '", "Apply complete!", "\nError: "];
/// What precedes the use of another workspace's outputs.
const REMOTE_STATE: [&str; 1] = ["data.terraform_remote_state."];
const OVERLAP: u64 = 128;
const CHUNK_BYTES: u64 = 1 << 20;

#[derive(Debug, Clone, Copy)]
enum Search {
    NotBefore(u64),
    Found(u64),
}

/// The search in one log. Clones share it, so that each byte is read once.
#[derive(Debug, Clone)]
pub struct ResultsStart {
    search: Arc<Mutex<Search>>,
    headings: &'static [&'static [&'static str]],
}

impl Default for ResultsStart {
    fn default() -> Self {
        Self { search: Arc::new(Mutex::new(Search::NotBefore(0))), headings: &[&HEADINGS] }
    }
}

impl ResultsStart {
    /// For an apply that generates a credential, which any later script can print. All readers of a log must agree on it.
    #[must_use]
    pub fn including_scripts(self) -> Self {
        Self { headings: &[&HEADINGS, &BEFORE_SCRIPTS], ..self }
    }

    /// The start of the log.
    pub fn at_once() -> Self {
        Self { search: Arc::new(Mutex::new(Search::Found(0))), headings: &[] }
    }

    /// Where a plan first reads another state.
    pub fn at_remote_state() -> Self {
        Self { headings: &[&REMOTE_STATE], ..Self::default() }
    }

    /// How many of the log's first `length` bytes precede the results.
    pub(crate) fn within(&self, log: &File, length: u64) -> io::Result<u64> {
        let mut search = self.search.lock().unwrap_or_else(PoisonError::into_inner);
        loop {
            let searched = match *search {
                Search::Found(start) => return Ok(start.min(length)),
                Search::NotBefore(searched) if searched >= length => return Ok(length),
                Search::NotBefore(searched) => searched,
            };
            let from = searched.saturating_sub(OVERLAP);
            let to = length.min(searched + CHUNK_BYTES);
            let mut bytes = vec![0; usize::try_from(to - from).map_err(io::Error::other)?];
            log.read_exact_at(&mut bytes, from)?;
            let end_of =
                |heading: &str| Some(memchr::memmem::find(&bytes, heading.as_bytes())? + heading.len());
            let found = self.headings.iter().copied().flatten().copied().filter_map(end_of).min();
            *search = found.map_or(Search::NotBefore(to), |end| Search::Found(from + end as u64));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn holds_what_follows_a_heading_however_the_log_grows() {
        let shown = "a.b (local-exec): Outputs:\nApply complete!\n\nOutputs:\n";
        let text = format!("{shown}\ncopy = \"secret\"\n");
        let log = tempfile::tempfile().unwrap();
        log.write_all_at(text.as_bytes(), 0).unwrap();
        let start = ResultsStart::default();
        for length in 0..=text.len() as u64 {
            assert_eq!(start.within(&log, length).unwrap(), length.min(shown.len() as u64));
        }
    }
}
