//! Joins the retained expressions of a module's files.

use hcl_reader::Body;

use crate::file::ModuleFile;

/// The retained text of all files in one buffer, so that an offset identifies its file.
pub(crate) struct Joined {
    pub(crate) text: String,
    ends: Vec<usize>,
}

impl Joined {
    pub(crate) fn new(files: &[&ModuleFile]) -> Self {
        let mut joined = Self { text: String::new(), ends: Vec::new() };
        for file in files {
            joined.text.push_str(&file.retained);
            joined.ends.push(joined.text.len());
        }
        joined
    }

    /// Parses each file. One with newer syntax has no expressions, so its local values are unknown.
    pub(crate) fn bodies(&self) -> Vec<Body<'_>> {
        let starts = [0].into_iter().chain(self.ends.iter().copied());
        let parsed = starts
            .zip(&self.ends)
            .map(|(start, end)| hcl_reader::parse_from(&self.text[..*end], start, usize::MAX));
        parsed.map(|parsed| parsed.map(|document| document.body).unwrap_or_default()).collect()
    }

    /// The index of the file at an offset.
    pub(crate) fn file_at(&self, offset: usize) -> usize {
        self.ends.partition_point(|end| *end <= offset)
    }
}
