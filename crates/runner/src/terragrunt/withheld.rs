//! Lets Terragrunt copy a `//` source that has withheld entries, on which it would fail. The fetch has already refused a unit
//! that uses one.

use std::collections::BTreeMap;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::{fs, io};

use terragrunt::{Source, Unit};

/// The links that were removed, with their targets.
#[derive(Default)]
pub(super) struct Hidden(BTreeMap<PathBuf, PathBuf>);

impl Hidden {
    /// Removes the withheld entries from the directory that Terragrunt copies for a unit.
    pub(super) fn add(&mut self, work: &Path, unit: &Unit) -> io::Result<()> {
        let Source::Local { root, module } = &unit.source else { return Ok(()) };
        if root == module || !work.join(root).is_dir() {
            return Ok(());
        }
        for (path, target) in source_fetch::withheld_links(&work.join(root))? {
            fs::remove_file(&path)?;
            self.0.insert(path, target);
        }
        Ok(())
    }

    /// Puts them back, and into the copy that has the unit's root module at `generated`, so that none seems not to exist.
    pub(super) fn restore(self, work: &Path, unit: &Unit, generated: &Path) -> io::Result<()> {
        let copied = || {
            let Source::Local { root, module } = &unit.source else { return None };
            let depth = Path::new(module).strip_prefix(root).ok()?.components().count();
            Some((work.join(root), generated.ancestors().nth(depth)?))
        };
        for (path, target) in &self.0 {
            symlink(target, path)?;
            let copy = copied().and_then(|(root, copy)| Some(copy.join(path.strip_prefix(root).ok()?)));
            // Terragrunt omits hidden directories.
            if let Some(copy) = copy.filter(|copy| copy.parent().is_some_and(Path::is_dir) && !copy.exists())
            {
                symlink(target, copy)?;
            }
        }
        Ok(())
    }
}
