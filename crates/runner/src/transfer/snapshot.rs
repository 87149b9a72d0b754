//! Archives and restores working directories.

use std::fs::File;
use std::io::{self, BufReader, BufWriter, Read, Write};
use std::path::{Path, PathBuf};

use checkout::Replaced;
use flate2::Compression;
use flate2::bufread::GzDecoder;
use flate2::write::GzEncoder;
use lifecycle::{Stage, StageError};
use serde::{Deserialize, Serialize};
use source_fetch::FetchReport;

use super::file::{FileId, Incoming, relative, safe_join};
use crate::checkouts::{self, Base};
use crate::owner::Owner;
use crate::run_dir::RunDir;
use crate::run_files::{blocking, open_required, read_json, write_private, write_private_text};
use crate::workdir::Workdir;

/// The archive's entry with the run's temporary directories.
const TEMPORARY: &str = ".signalbox-temporary";

/// The fetch report and markers, which are stored outside the working directory.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct FetchMetadata {
    /// The fetch report, with relative paths.
    report: FetchReport,
    no_modules: bool,
    no_backend: bool,
    /// Whether the plan's hooks exported variables.
    #[serde(default)]
    has_exports: bool,
}

impl FetchMetadata {
    pub(super) fn read(run_dir: &RunDir, work: &Path) -> Result<Option<Self>, StageError> {
        let Some(mut report) = read_json::<FetchReport>(&run_dir.fetch_report())? else { return Ok(None) };
        report.root = relative(work, &report.root)?;
        report.state_file = report.state_file.map(|path| relative(work, &path)).transpose()?;
        let (no_modules, no_backend) =
            (run_dir.no_modules_marker().exists(), run_dir.no_backend_marker().exists());
        Ok(Some(Self { report, no_modules, no_backend, has_exports: run_dir.exports(Stage::Plan).exists() }))
    }

    pub(super) fn write(&self, run_dir: &RunDir, work: &Path) -> Result<(), StageError> {
        let mut report = self.report.clone();
        report.root = safe_join(work, &report.root)?;
        report.state_file = report.state_file.map(|path| safe_join(work, &path)).transpose()?;
        for (exists, marker) in
            [(self.no_modules, run_dir.no_modules_marker()), (self.no_backend, run_dir.no_backend_marker())]
        {
            if exists {
                write_private_text(&marker, "")?;
            }
        }
        write_private(&run_dir.fetch_report(), &report)
    }

    /// The directory in which the engine runs, relative to the working directory.
    pub(super) fn root(&self) -> &Path {
        &self.report.root
    }
}

/// A working directory with its generated files, modules and lock file, and without providers. It includes the run's `/tmp`.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Snapshot {
    /// The digest of the `.tar.gz` archive.
    pub archive: FileId,
    pub(super) taken: FetchMetadata,
    /// If set, the archive has only the run's changes, and its tar stream is preceded by the list of [`Replaced`] paths.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub base: Option<Base>,
}

impl Snapshot {
    /// Parks the run's working directory, and packs what remains into its transfers. Blocks.
    pub fn take(run_dir: &RunDir, durable: bool) -> Result<Self, StageError> {
        let place = run_dir.workdir()?;
        let work = place.directory();
        let missing = || {
            StageError::Permanent(format!(
                "{} is missing; queue the run again",
                run_dir.fetch_report().display()
            ))
        };
        let taken = FetchMetadata::read(run_dir, work)?.ok_or_else(missing)?;
        let (pool, replaced) = run_dir.park(work).map_err(checkouts::failure)?.unzip();
        let revision = || read_json(&run_dir.revision())?.ok_or_else(missing);
        let base = pool.map(|pool| revision().map(|revision| Base { pool, revision })).transpose()?;
        let mut file = Incoming::begin(run_dir)?;
        pack(work, &run_dir.replacements(), &taken.root().join(".terraform/providers"), replaced, &mut file)
            .map_err(|error| StageError::file("pack", work, &error))?;
        Ok(Self { archive: file.finish(durable)?, taken, base })
    }

    /// The digests of the files that restore it.
    pub(crate) fn inputs(&self) -> impl Iterator<Item = &str> {
        self.base.iter().flat_map(Base::digests).chain([self.archive.as_str()])
    }

    /// Whether the plan's hooks exported variables.
    pub(crate) const fn has_exports(&self) -> bool {
        self.taken.has_exports
    }

    /// Writes the fetch report without unpacking the archive.
    pub fn restore_report(&self, run_dir: &RunDir) -> Result<(), StageError> {
        self.taken.write(run_dir, &run_dir.work())
    }

    /// Unpacks the snapshot into an empty working directory.
    pub(crate) async fn restore(
        &self,
        run_dir: &RunDir,
        place: &Workdir,
        owner: &impl Owner,
    ) -> Result<(), StageError> {
        let path =
            owner.input(self.archive.as_str(), run_dir.plaintext_copies().join("snapshot.tar.gz")).await?;
        let (work, has_base) = (place.directory().to_owned(), self.base.is_some());
        let temporary = run_dir.replacements();
        let replaced = blocking(move || {
            let unpack = |file| {
                let (replaced, changes) = open(file, has_base)?;
                tar::Archive::new(changes).unpack(&work)?;
                if work.join(TEMPORARY).is_dir() {
                    files::remove_tree(&temporary)?;
                    files::rename_directory(&work.join(TEMPORARY), &temporary)?;
                }
                Ok(replaced)
            };
            unpack(open_required(&path)?).map_err(|error| StageError::file("unpack", &path, &error))
        })
        .await?;
        if let Some(base) = &self.base {
            checkouts::restore(run_dir, place, base, replaced, owner).await?;
        }
        self.taken.write(run_dir, place.directory())
    }
}

/// Returns the replaced paths and the tar stream of a snapshot's archive.
fn open(archive: File, has_base: bool) -> io::Result<(Replaced, impl Read)> {
    let mut stream = GzDecoder::new(BufReader::new(archive));
    Ok((if has_base { Replaced::read(&mut stream)? } else { Replaced::default() }, stream))
}

/// Keeps modes, times and symbolic links, and follows none. Sockets and pipes are left out.
fn pack(
    work: &Path,
    temporary: &Path,
    omitted: &Path,
    replaced: Option<Replaced>,
    into: impl Write,
) -> io::Result<()> {
    let mut builder = tar::Builder::new(GzEncoder::new(BufWriter::new(into), Compression::fast()));
    replaced.map(|replaced| replaced.write(builder.get_mut())).transpose()?;
    builder.follow_symlinks(false);
    let mut directories = vec![(work.to_owned(), PathBuf::new())];
    directories.extend(temporary.exists().then(|| (temporary.to_owned(), TEMPORARY.into())));
    while let Some((directory, prefix)) = directories.pop() {
        for entry in std::fs::read_dir(directory)? {
            let entry = entry?;
            let (name, kind) = (prefix.join(entry.file_name()), entry.file_type()?);
            let is_omitted = name == omitted || name == Path::new(TEMPORARY);
            if is_omitted || !(kind.is_dir() || kind.is_file() || kind.is_symlink()) {
                continue;
            }
            builder.append_path_with_name(entry.path(), &name)?;
            if kind.is_dir() {
                directories.push((entry.path(), name));
            }
        }
    }
    builder.into_inner()?.finish()?.flush()
}
