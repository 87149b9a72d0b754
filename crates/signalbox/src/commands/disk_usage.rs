//! Names what takes the most space in a data directory.

use std::collections::BTreeMap;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

/// The largest parts, such as `runs/run-… 600 MiB, blobs 40 MiB`. A run, a workspace or a repository is a part of its own.
pub(super) fn largest(data_dir: &Path) -> String {
    let mut sizes: BTreeMap<PathBuf, u64> = BTreeMap::new();
    for entry in ignore::WalkBuilder::new(data_dir).standard_filters(false).build().flatten() {
        let Ok(path) = entry.path().strip_prefix(data_dir) else { continue };
        let depth = if path.starts_with("blobs") { 1 } else { 2 };
        let size = entry.metadata().map_or(0, |file| file.blocks() * 512);
        *sizes.entry(path.components().take(depth).collect()).or_default() += size;
    }
    let mut sizes = Vec::from_iter(sizes);
    sizes.sort_by_key(|(_, size)| std::cmp::Reverse(*size));
    let named = sizes.iter().take(5).map(|(path, size)| format!("{} {}", path.display(), text::bytes(*size)));
    Vec::from_iter(named).join(", ")
}
