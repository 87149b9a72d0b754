//! Builds a step's Landlock rules.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::{fs, io};

use landlock::{
    ABI, Access as _, AccessFs, BitFlags, CompatLevel, Compatible as _, PathBeneath, PathFd, Ruleset,
    RulesetAttr as _, RulesetCreatedAttr as _, Scope,
};

use crate::confinement::Confinement;

/// The newest Landlock ABI used for file access. The crate skips features that the kernel lacks.
const LANDLOCK_ABI: ABI = ABI::V5;

/// Devices that steps may use.
const DEVICES: [&str; 7] =
    ["/dev/null", "/dev/zero", "/dev/full", "/dev/random", "/dev/urandom", "/dev/tty", "/dev/ptmx"];

/// Directories under `/dev` that steps may use.
const DEVICE_DIRECTORIES: [&str; 2] = ["/dev/pts", "/dev/fd"];

/// Applies the Landlock rules. `hidden` indicates that mounts already cover the hidden paths.
pub(super) fn restrict(confinement: &Confinement, hidden: bool) -> io::Result<()> {
    let refused = |error: &dyn std::fmt::Display| io::Error::other(format!("can't be confined: {error}"));
    let (read, all) = (AccessFs::from_read(LANDLOCK_ABI), AccessFs::from_all(LANDLOCK_ABI));
    let mut rules = Ruleset::default()
        .set_compatibility(CompatLevel::BestEffort)
        .handle_access(all)
        .and_then(|rules| rules.scope(Scope::Signal | Scope::AbstractUnixSocket))
        .and_then(Ruleset::create)
        .map_err(|error| refused(&error))?;
    for (path, access) in allowed(confinement, hidden, read, all) {
        // Skip paths that no longer exist.
        let Ok(handle) = PathFd::new(&path) else { continue };
        let of_file = AccessFs::from_file(LANDLOCK_ABI);
        let access = if path.is_dir() { access } else { access & of_file };
        rules = rules.add_rule(PathBeneath::new(handle, access)).map_err(|error| refused(&error))?;
    }
    rules.restrict_self().map(drop).map_err(|error| refused(&error))
}

/// Builds the Landlock rules as `(path, access)` pairs.
fn allowed(
    confinement: &Confinement,
    hidden: bool,
    read: BitFlags<AccessFs>,
    all: BitFlags<AccessFs>,
) -> Vec<(PathBuf, BitFlags<AccessFs>)> {
    // Paths that no mount covers are excluded by allowing only their siblings.
    let mut left_out: Vec<&Path> = vec![Path::new("/dev")];
    let replaced = confinement.replaced.iter().map(|one| one.shared.as_path());
    let mut writable = Vec::from_iter(confinement.writable.iter().map(PathBuf::as_path));
    if hidden {
        writable.extend(replaced);
    } else {
        left_out.extend(confinement.hidden.iter().map(PathBuf::as_path).chain(replaced));
    }
    let readable = [Path::new("/")].into_iter().chain(confinement.visible.iter().map(PathBuf::as_path));
    let mut rules = Vec::new();
    for (path, access) in
        readable.map(|path| (path, read)).chain(writable.into_iter().map(|path| (path, all)))
    {
        let is_inside = |left: &&Path| left.starts_with(path) && (*left != path || path.is_file());
        let inside: Vec<&Path> = left_out.iter().copied().filter(is_inside).collect();
        rules.extend(paths_excluding(path, &inside).into_iter().map(|part| (part, access)));
    }
    rules.extend(listable(&left_out).map(|directory| (directory.to_owned(), AccessFs::ReadDir.into())));
    let device = AccessFs::ReadFile | AccessFs::WriteFile | AccessFs::IoctlDev | AccessFs::Truncate;
    rules.extend(DEVICES.map(|path| (PathBuf::from(path), device)));
    rules.extend(DEVICE_DIRECTORIES.map(|path| (PathBuf::from(path), all)));
    rules
}

/// Returns the directories that contain only excluded files, and no excluded directory. Listing them reveals no content, and a
/// source directory that holds the config file cannot be copied otherwise.
fn listable<'a>(left_out: &[&'a Path]) -> impl Iterator<Item = &'a Path> {
    // A path that does not exist may become a directory.
    let (files, directories): (Vec<&Path>, Vec<&Path>) = left_out.iter().partition(|path| path.is_file());
    // A rule applies to everything below its directory.
    let is_apart =
        |path: &&Path| directories.iter().all(|other| !other.starts_with(path) && !path.starts_with(other));
    let outermost = files.into_iter().filter_map(|file| file.ancestors().skip(1).take_while(is_apart).last());
    BTreeSet::from_iter(outermost).into_iter()
}

/// Returns paths that together cover all of `directory` except `left_out`.
fn paths_excluding(directory: &Path, left_out: &[&Path]) -> Vec<PathBuf> {
    if left_out.iter().any(|left| directory.starts_with(left)) {
        return Vec::new();
    }
    let inside: BTreeSet<&Path> =
        left_out.iter().copied().filter(|left| left.starts_with(directory)).collect();
    if inside.is_empty() {
        return vec![directory.to_owned()];
    }
    // Skip symlinks: each target either has its own rule or is excluded.
    let entries = fs::read_dir(directory).into_iter().flatten().flatten();
    let entries = entries.filter(|entry| entry.file_type().is_ok_and(|found| !found.is_symlink()));
    entries.flat_map(|entry| paths_excluding(&entry.path(), left_out)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Checks the rules, because no test may attempt these accesses.
    #[test]
    fn no_rule_grants_host_devices_or_system_writes() {
        let (read, all) = (AccessFs::from_read(LANDLOCK_ABI), AccessFs::from_all(LANDLOCK_ABI));
        let confinement = Confinement { writable: vec!["/tmp".into()], ..Confinement::default() };
        for has_mounts in [true, false] {
            let rules = allowed(&confinement, has_mounts, read, all);
            let granted = |path: &str| -> BitFlags<AccessFs> {
                rules
                    .iter()
                    .filter(|(rule, _)| Path::new(path).starts_with(rule))
                    .map(|(_, access)| *access)
                    .collect()
            };
            for device in ["/dev/sda", "/dev/nvme0n1", "/dev/mem"] {
                assert!(granted(device).is_empty(), "{device}");
            }
            for file in
                ["/etc/passwd", "/usr/bin/env", "/proc/sysrq-trigger", "/proc/sys/kernel/core_pattern"]
            {
                assert_eq!(granted(file), read, "{file}");
            }
        }
    }

    #[test]
    fn excludes_path_by_listing_siblings() {
        let directory = tempfile::tempdir().unwrap();
        let at = |path: &str| directory.path().join(path);
        for path in ["a/data/x", "a/b", "c"] {
            fs::create_dir_all(at(path)).unwrap();
        }
        fs::write(at("file"), "").unwrap();
        std::os::unix::fs::symlink("a/data", at("link")).unwrap();
        let hidden = at("a/data");
        let mut found = paths_excluding(directory.path(), &[&hidden]);
        found.sort();
        assert_eq!(found, [at("a/b"), at("c"), at("file")]);
        assert_eq!(paths_excluding(&at("c"), &[&hidden]), [at("c")]);
        assert!(paths_excluding(&at("a/data/x"), &[&hidden]).is_empty());
    }
}
