//! Whether a configuration has modules to download.

use std::collections::HashSet;
use std::fs;
use std::path::Path;

use hcl_reader::Kind;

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
    if file.extension()? == "json" {
        return None;
    }
    let text = fs::read_to_string(file).ok()?;
    if hcl_reader::extract_labelled_blocks(&text, "module").is_empty() {
        return Some(Vec::new());
    }
    let document = hcl_reader::parse(&text, MAX_FILE_BYTES).ok()?;
    let modules = document.body.blocks.iter().filter(|block| block.kind.as_str() == "module");
    modules
        .map(|module| match &module.body.attribute("source")?.value.kind {
            Kind::String(source) if source.starts_with("./") || source.starts_with("../") => {
                Some(source.to_string())
            }
            _ => None,
        })
        .collect()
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
