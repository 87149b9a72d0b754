//! Remote sources without a sum.

use sentinel::set::{Files, LocalFiles, Sources};
use sentinel::{ErrorKind, HostError};

/// Fetches whatever it is asked for without a sum, and nothing with one.
struct Trusting;

impl Files for Trusting {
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
fn a_sum_may_be_left_out_where_the_files_allow_it_and_is_never_passed_over() {
    let refusal = |files: &dyn Files, source: &str| {
        Sources::new(files).compile("", source).err().map(|error| error.kind())
    };
    for source in ["https://example.com/p.sentinel", "git::https://example.com/r.git//p.sentinel"] {
        assert_eq!(refusal(&Trusting, source), None, "{source}");
        assert_eq!(refusal(&LocalFiles, source), Some(ErrorKind::Remote), "{source}");
    }
    let summed = format!("https://example.com/p.sentinel?checksum=sha256:{}", "0".repeat(64));
    for source in ["http://example.com/p.sentinel", &summed] {
        assert_eq!(refusal(&Trusting, source), Some(ErrorKind::Remote), "{source}");
    }
}
