//! Keeps ssh working in a user namespace.
//!
//! ssh refuses a configuration file unless root or the user owns it, and a user namespace shows root's files as `nobody`'s.
//! So each such file is covered with a copy that the user owns.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::Read as _;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

const SYSTEM: &str = "/etc/ssh";
const MAX_FILES: usize = 256;
const MAX_BYTES: u64 = 1 << 20;

/// The contents of root's configuration files, by canonical path. Call it outside the namespace, where owners are visible.
pub(super) fn owned_by_root(home: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let (system, user) = (Path::new(SYSTEM), home.join(".ssh"));
    let mut pending = vec![(system.join("ssh_config"), system), (user.join("config"), user.as_path())];
    let (mut seen, mut found) = (Vec::new(), BTreeMap::new());
    while let Some((path, base)) = pending.pop().filter(|_| seen.len() < MAX_FILES) {
        let Some(path) = fs::canonicalize(path).ok().filter(|path| !seen.contains(path)) else { continue };
        seen.push(path.clone());
        let Ok(files::Found::File(file)) = files::open(&path) else { continue };
        let Some((content, is_trusted)) = read(file) else { continue };
        for pattern in includes(&String::from_utf8_lossy(&content)) {
            let pattern =
                pattern.strip_prefix("~/").map_or_else(|| base.join(pattern), |rest| home.join(rest));
            pending.extend(expand(&pattern).into_iter().map(|included| (included, base)));
        }
        if is_trusted {
            found.insert(path, content);
        }
    }
    found
}

/// The content, and whether the file passes ssh's check as one of root's.
fn read(file: File) -> Option<(Vec<u8>, bool)> {
    let metadata = file.metadata().ok().filter(|metadata| metadata.len() <= MAX_BYTES)?;
    let mut content = Vec::new();
    file.take(MAX_BYTES).read_to_end(&mut content).ok()?;
    Some((content, metadata.uid() == 0 && metadata.mode() & 0o022 == 0))
}

/// The arguments of the `Include` lines.
fn includes(config: &str) -> Vec<&str> {
    let mut patterns = Vec::new();
    for line in config.lines() {
        let Some((keyword, rest)) = line.trim_start().split_once([' ', '\t', '=']) else { continue };
        if keyword.eq_ignore_ascii_case("include") {
            // Odd-numbered parts are inside quotes.
            for (index, part) in rest.trim_start_matches([' ', '\t', '=']).split('"').enumerate() {
                if index % 2 == 1 {
                    patterns.push(part);
                } else {
                    patterns.extend(part.split_whitespace());
                }
            }
        }
    }
    patterns
}

/// A superset of the paths that a pattern matches: a component with a wildcard stands for every entry.
fn expand(pattern: &Path) -> Vec<PathBuf> {
    pattern.components().fold(vec![PathBuf::new()], |parents, component| {
        if !component.as_os_str().to_string_lossy().contains(['*', '?', '[']) {
            return parents.iter().map(|parent| parent.join(component)).collect();
        }
        let entries = parents.iter().filter_map(|parent| fs::read_dir(parent).ok()).flatten().flatten();
        entries.take(MAX_FILES).map(|entry| entry.path()).collect()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_include_syntax_variants() {
        let config = "# Include no\nInclude /a/*.conf b\n  include=\"c d\" e\r\nINCLUDE\t= f\nHost include\n";
        assert_eq!(includes(config), ["/a/*.conf", "b", "c d", "e", "f"]);
    }
}
