//! Reads a log with its secrets masked.

use std::fmt::Debug;
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt as _;
use std::sync::Arc;

use crate::new_ids;
use crate::printed_state::PrintedStates;
use crate::results_start::ResultsStart;
use crate::secrets::Secrets;
use mask::Mask;

/// The stored bytes of a finished log.
pub trait StoredLog: Debug + Send + Sync {
    /// Its size in bytes.
    fn size(&self) -> u64;

    /// Fills the buffer from this offset.
    fn read_exact_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()>;
}

/// An open log. Reads replace each byte of a secret with an asterisk.
#[derive(Debug)]
pub struct Log {
    bytes: Bytes,
    secrets: Option<Secrets>,
    states: Option<PrintedStates>,
    results: Option<ResultsStart>,
    new_ids: Option<ResultsStart>,
}

/// A log's backing storage.
#[derive(Debug)]
enum Bytes {
    /// A file that may still grow.
    Growing(File),
    Stored(Box<dyn StoredLog>),
}

impl Bytes {
    fn len(&self) -> io::Result<u64> {
        match self {
            Self::Growing(file) => Ok(file.metadata()?.len()),
            Self::Stored(blob) => Ok(blob.size()),
        }
    }

    fn read_exact_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()> {
        match self {
            Self::Growing(file) => file.read_exact_at(buffer, offset),
            Self::Stored(blob) => blob.read_exact_at(buffer, offset),
        }
    }
}

/// Opens a log without masking.
impl From<File> for Log {
    fn from(file: File) -> Self {
        Self { bytes: Bytes::Growing(file), secrets: None, states: None, results: None, new_ids: None }
    }
}

impl Log {
    /// A finished log that masks nothing.
    pub fn stored(bytes: impl StoredLog + 'static) -> Self {
        Self {
            bytes: Bytes::Stored(Box::new(bytes)),
            secrets: None,
            states: None,
            results: None,
            new_ids: None,
        }
    }

    /// Sets the secrets to mask.
    #[must_use]
    pub fn masking(self, secrets: Option<Secrets>) -> Self {
        Self { secrets, ..self }
    }

    /// Masks any printed state. Stored logs have already had their states erased.
    #[must_use]
    pub fn masking_states(self, states: Option<PrintedStates>) -> Self {
        Self { states, ..self }
    }

    /// Holds back the stage's results until it is over, when the file itself has been masked.
    #[must_use]
    pub fn holding(self, results: ResultsStart) -> Self {
        Self { results: Some(results), ..self }
    }

    /// Masks the IDs that the stage reports from this place on. A stored log is masked with the secrets that they may hold.
    #[must_use]
    pub fn masking_new_ids(self, from: Option<ResultsStart>) -> Self {
        Self { new_ids: from, ..self }
    }

    /// Returns the readable length. Unless `over` is set, excludes held results, and a suffix that could be the start of a secret.
    pub fn len(&self, over: bool) -> io::Result<u64> {
        let mut length = self.bytes.len()?;
        if matches!(self.bytes, Bytes::Growing(_)) && !over {
            length = length.min(executor::STABLE_LOG);
        }
        if let (Bytes::Growing(file), Some(results), false) = (&self.bytes, &self.results, over) {
            length = results.within(file, length)?;
        }
        let Some(mask) = self.secrets.as_ref().filter(|_| !over).and_then(Secrets::mask) else {
            return Ok(length);
        };
        let from = length.saturating_sub(mask.margin() as u64);
        let held = mask.unfinished(&self.part(from, length)?);
        Ok(length - held as u64)
    }

    /// The mask that reads apply. Blocks while it is built.
    pub(crate) fn mask(&self) -> Option<Arc<Mask>> {
        self.secrets.as_ref()?.mask()
    }

    /// Whether [`Self::len`] and [`Self::read`] build or apply a mask, and so belong on a blocking thread.
    pub fn has_secrets(&self) -> bool {
        self.secrets.as_ref().is_some_and(|secrets| !secrets.is_empty())
    }

    /// Whether `offset` is near the end of a growing log, so that a read will probably hit the page cache.
    pub fn is_likely_cached(&self, offset: u64) -> bool {
        const LAST_LINES: u64 = 8 * 1024;
        matches!(self.bytes, Bytes::Growing(_))
            && self.states.as_ref().is_none_or(|states| states.has_searched(offset))
            && self.bytes.len().is_ok_and(|length| length.saturating_sub(offset) <= LAST_LINES)
    }

    /// Reads up to `limit` masked bytes from `offset`. Returns fewer only at the end of the log.
    pub fn read(&self, offset: u64, limit: u64) -> io::Result<Vec<u8>> {
        let length = self.bytes.len()?;
        let end = offset.saturating_add(limit).min(length);
        if offset >= end {
            return Ok(Vec::new());
        }
        // Secrets are recorded before they can be printed, so the current set covers everything logged so far.
        let Some(mask) = self.secrets.as_ref().and_then(Secrets::mask) else { return self.part(offset, end) };
        // Read a margin on both sides to catch secrets that cross the range's boundaries.
        let margin = mask.margin() as u64;
        let from = offset.saturating_sub(margin);
        let mut bytes = self.part(from, end.saturating_add(margin).min(length))?;
        mask.apply(&mut bytes);
        let place = |at: u64| usize::try_from(at - from).map_err(io::Error::other);
        bytes.truncate(place(end)?);
        Ok(bytes.split_off(place(offset)?))
    }

    fn part(&self, from: u64, to: u64) -> io::Result<Vec<u8>> {
        let mut bytes = vec![0; usize::try_from(to - from).map_err(io::Error::other)?];
        self.bytes.read_exact_at(&mut bytes, from)?;
        if let (Bytes::Growing(file), Some(states)) = (&self.bytes, &self.states) {
            states.mask(file, from, &mut bytes)?;
        }
        if let (Bytes::Growing(file), Some(start)) = (&self.bytes, &self.new_ids) {
            new_ids::mask(file, start.within(file, to)?, from, &mut bytes)?;
        }
        Ok(bytes)
    }
}
