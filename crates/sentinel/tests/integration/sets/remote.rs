//! Remote sources without a checksum.

use sentinel::set::{Files, LocalFiles, Sources};
use sentinel::{ErrorKind, HostError};

/// Fetches any source that lacks a checksum, and none that has one.
struct UnpinnedFiles;

impl Files for UnpinnedFiles {
    fn read(&self, path: &str) -> std::io::Result<Vec<u8>> {
        LocalFiles.read(path)
    }

    fn list(&self, folder: &str) -> std::io::Result<Vec<String>> {
        LocalFiles.list(folder)
    }

    fn fetch_unsummed(&self, _: &str) -> Option<Result<Vec<u8>, HostError>> {
        Some(Ok(b"main = true".to_vec()))
    }
}

#[test]
fn missing_checksum_requires_opt_in() {
    let refusal = |files: &dyn Files, source: &str| {
        Sources::new(files).compile("", source).err().map(|error| error.kind())
    };
    for source in ["https://example.com/p.sentinel", "git::https://example.com/r.git//p.sentinel"] {
        assert_eq!(refusal(&UnpinnedFiles, source), None, "{source}");
        assert_eq!(refusal(&LocalFiles, source), Some(ErrorKind::Remote), "{source}");
    }
    let summed = format!("https://example.com/p.sentinel?checksum=sha256:{}", "0".repeat(64));
    for source in ["http://example.com/p.sentinel", &summed] {
        assert_eq!(refusal(&UnpinnedFiles, source), Some(ErrorKind::Remote), "{source}");
    }
}
