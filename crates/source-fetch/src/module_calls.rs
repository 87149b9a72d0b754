//! Whether a configuration has modules to download.

use std::collections::HashSet;
use std::fs;
use std::path::Path;

use module_reader::{ModuleSource, Source};

use crate::module_files::{Dialect, terraform_files};

/// A larger file is not parsed.
const MAX_FILE_BYTES: usize = 1 << 20;

/// False only if every module that `root` calls, directly or not, is certainly a directory in `work`.
pub fn may_download_modules(work: &Path, root: &Path, dialect: Dialect) -> bool {
    let visit_all = || {
        let (work, mut pending, mut seen) =
            (work.canonicalize().ok()?, vec![root.to_owned()], HashSet::new());
        while let Some(directory) = pending.pop() {
            let directory = directory.canonicalize().ok().filter(|directory| directory.starts_with(&work))?;
            if seen.insert(directory.clone()) {
                for name in terraform_files(&directory, dialect).ok()? {
                    pending.extend(
                        local_sources(&directory.join(name))?.iter().map(|source| directory.join(source)),
                    );
                }
            }
        }
        Some(())
    };
    visit_all().is_none()
}

/// `None` if the file may have any other module source.
fn local_sources(file: &Path) -> Option<Vec<String>> {
    let text = fs::read_to_string(file).ok()?;
    if !text.contains("module") {
        return Some(Vec::new());
    }
    let source = Source::new(file.to_str()?, &text).ok().filter(|_| text.len() <= MAX_FILE_BYTES)?;
    let local = module_reader::calls(&source.body().ok()?).into_iter().map(|call| match call.source? {
        ModuleSource::Local(path) => Some(path),
        ModuleSource::Remote(_) | ModuleSource::Computed => None,
    });
    local.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_local_modules_need_no_download() {
        let work = tempfile::tempdir().unwrap();
        fs::create_dir(work.path().join("child")).unwrap();
        fs::write(work.path().join("main.tf"), "module child { source = \"./child\" }").unwrap();
        for (child, downloads) in [
            ("# module \"a\" {}\nlocals { module = 1 }", false),
            ("module \"cycle\" { source = \"../child\" }", false),
            ("module \"a\" { source = \"acme/vpc/aws\" }", true),
            ("module \"a\" { source = \"./${var.name}\" }", true),
            ("module \"outside\" { source = \"../../\" }", true),
            ("module a {}", true),
        ] {
            fs::write(work.path().join("child/main.tf"), child).unwrap();
            assert_eq!(
                may_download_modules(work.path(), work.path(), Dialect::Terraform),
                downloads,
                "{child}"
            );
        }
    }
}
