//! Classifies I/O errors for retries.

use std::fmt;
use std::io;

use rustix::io::Errno;

/// Whether an I/O error is worth retrying. Resource exhaustion and timeouts are transient; missing files, denied
/// permissions and wrong file types are not.
///
/// All crates share this classification. Unknown errors count as transient, because retries are bounded.
pub fn is_transient(error: &io::Error) -> bool {
    match Errno::from_io_error(error) {
        Some(errno) => !matches!(
            errno,
            Errno::PERM
                | Errno::ACCESS
                | Errno::NOENT
                | Errno::NOTDIR
                | Errno::ISDIR
                | Errno::EXIST
                | Errno::NOTEMPTY
                | Errno::INVAL
                | Errno::LOOP
                | Errno::NAMETOOLONG
                | Errno::XDEV
                | Errno::FBIG
                | Errno::NXIO
                | Errno::NODEV
                | Errno::NOSYS
                | Errno::NOTSUP
                | Errno::NOEXEC
                | Errno::TOOBIG
                | Errno::OVERFLOW
                | Errno::ILSEQ
        ),
        None => !matches!(
            error.kind(),
            io::ErrorKind::NotFound
                | io::ErrorKind::PermissionDenied
                | io::ErrorKind::AlreadyExists
                | io::ErrorKind::InvalidInput
                | io::ErrorKind::InvalidData
                | io::ErrorKind::InvalidFilename
                | io::ErrorKind::ArgumentListTooLong
                | io::ErrorKind::FileTooLarge
                | io::ErrorKind::CrossesDevices
                | io::ErrorKind::NotADirectory
                | io::ErrorKind::IsADirectory
                | io::ErrorKind::DirectoryNotEmpty
                | io::ErrorKind::Unsupported
        ),
    }
}

/// A cloneable I/O error: its message, and whether it is [transient](is_transient).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Failure {
    message: String,
    is_transient: bool,
}

impl Failure {
    /// Whether a retry may succeed.
    pub const fn is_transient(&self) -> bool {
        self.is_transient
    }
}

impl From<&io::Error> for Failure {
    fn from(error: &io::Error) -> Self {
        Self { message: error.to_string(), is_transient: is_transient(error) }
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn classifies_transient_and_permanent_errors() {
        for (errno, passes) in [
            (Errno::NOSPC, true),
            (Errno::DQUOT, true),
            (Errno::MFILE, true),
            (Errno::NFILE, true),
            (Errno::NOMEM, true),
            (Errno::AGAIN, true),
            (Errno::IO, true),
            (Errno::ROFS, true),
            (Errno::STALE, true),
            (Errno::ACCESS, false),
            (Errno::PERM, false),
            (Errno::NOENT, false),
            (Errno::NAMETOOLONG, false),
        ] {
            let error = io::Error::from(errno);
            assert_eq!(is_transient(&error), passes, "{error}");
            assert_eq!(Failure::from(&error).is_transient(), passes);
            // Adding context drops the errno, but preserves the kind.
            let told = io::Error::new(error.kind(), format!("x: {error}"));
            if !passes {
                assert!(!is_transient(&told), "{told}");
            }
        }
    }
}
