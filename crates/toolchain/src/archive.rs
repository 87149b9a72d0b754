//! Safely extracts release archives.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Read as _};
use std::os::unix::fs::{OpenOptionsExt as _, PermissionsExt as _};
use std::path::Path;

use zip::ZipArchive;

use crate::Error;

/// The maximum size of an unpacked binary, in bytes.
const MAX_PROGRAM: u64 = 1 << 30;

/// Extracts only the binary and its license into a directory. Rejects archives with path traversal, which no genuine
/// release has.
pub(crate) fn unpack(archive: &Path, program: &str, into: &Path) -> Result<(), Error> {
    let refused = |why: String| {
        let archive = archive.file_name().unwrap_or_default().to_string_lossy().into_owned();
        Error::BadArchive { archive, why }
    };
    let file = File::open(archive).map_err(Error::file("read", archive))?;
    let mut zip = ZipArchive::new(io::BufReader::new(file)).map_err(|error| refused(error.to_string()))?;
    let mut found = false;
    for index in 0..zip.len() {
        let entry = zip.by_index(index).map_err(|error| refused(error.to_string()))?;
        let name = entry.name().map_err(|error| refused(error.to_string()))?.into_owned();
        if entry.enclosed_name().is_none()
            || name.starts_with('/')
            || name.split('/').any(|part| part == "..")
        {
            return Err(refused(format!("the path {name:?} leads out of it")));
        }
        let mode = match name.as_str() {
            _ if name == program => 0o755,
            "LICENSE" | "LICENSE.txt" => 0o644,
            _ => continue,
        };
        if !entry.is_file() {
            return Err(refused(format!("{name:?} is not a file")));
        }
        found |= name == program;
        let path = into.join(&name);
        let created = OpenOptions::new().write(true).create_new(true).mode(mode).open(&path);
        let mut file = created.map_err(Error::file("write", &path))?;
        let size = io::copy(&mut entry.take(MAX_PROGRAM + 1), &mut file);
        match size {
            Ok(0..=MAX_PROGRAM) => {}
            Ok(_) => return Err(refused(format!("{name:?} is longer than {}", text::bytes(MAX_PROGRAM)))),
            // A corrupt archive and a full disk are both `io::Error`s, but only the latter has an OS error code.
            Err(error) if error.raw_os_error().is_none() => {
                return Err(refused(format!("{name:?}: {error}")));
            }
            Err(error) => return Err(Error::file("write", &path)(error)),
        }
        file.sync_all().map_err(Error::file("write", &path))?;
    }
    if !found {
        return Err(refused(format!("there is no {program:?} in it")));
    }
    // Override the umask, because other users may need to run the binary.
    let mode = fs::Permissions::from_mode(0o755);
    fs::set_permissions(into.join(program), mode).map_err(Error::file("write", into))?;
    files::sync_directory(into).map_err(Error::file("write", into))
}
