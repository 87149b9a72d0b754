//! The ID under which an agent asks to launch a job. The daemon accepts one per claim.
//!
//! An agent that dies between that request and the launch needs the same ID again, but a copy of the agent must not have it. The ID
//! therefore derives from a file that exists only in that interval, from its inode and change time, and from the boot ID.

use std::fs;
use std::io::{self, Write as _};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use files::Hashed;

use crate::data_dir::random_id;

pub(crate) struct ExecutionId {
    file: PathBuf,
    id: Option<String>,
}

impl ExecutionId {
    /// Resumes the ID of an interrupted launch, if there is one.
    pub(crate) fn open(file: PathBuf) -> Self {
        Self { id: derive(&file).ok(), file }
    }

    /// Returns the ID, or `None` if this process cannot have launched the job.
    pub(crate) fn get(&self) -> Option<&str> {
        self.id.as_deref()
    }

    pub(crate) fn get_or_create(&mut self) -> io::Result<String> {
        if let Some(id) = &self.id {
            return Ok(id.clone());
        }
        fs::write(&self.file, random_id()?)?;
        Ok(self.id.insert(derive(&self.file)?).clone())
    }

    /// Prevents any other process from launching under this ID.
    pub(crate) fn retire(&self) {
        if let Err(error) = files::remove(&self.file) {
            tracing::debug!(%error, "cannot remove the execution's ID");
        }
    }
}

fn derive(file: &Path) -> io::Result<String> {
    let (metadata, mut hashed) = (file.metadata()?, Hashed::new(io::sink()));
    hashed.write_all(&fs::read(file)?)?;
    hashed.write_all(&fs::read("/proc/sys/kernel/random/boot_id")?)?;
    write!(hashed, "{} {} {} {}", metadata.dev(), metadata.ino(), metadata.ctime(), metadata.ctime_nsec())?;
    Ok(hex::encode(hashed.finish()?.0))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_original_file_resumes_id() {
        let directory = tempfile::tempdir().unwrap();
        let [file, copy] = ["file", "copy"].map(|name| directory.path().join(name));
        let mut first = ExecutionId::open(file.clone());
        let id = first.get_or_create().unwrap();
        assert_eq!(ExecutionId::open(file.clone()).get_or_create().unwrap(), id);
        fs::copy(&file, &copy).unwrap();
        assert_ne!(ExecutionId::open(copy).get_or_create().unwrap(), id);
        first.retire();
        assert_eq!((first.get(), ExecutionId::open(file).get()), (Some(id.as_str()), None));
    }
}
