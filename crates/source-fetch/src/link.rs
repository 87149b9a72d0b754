//! Checks that a symlink stays inside the configuration.
//!
//! Lexical normalization is not enough: if `a` is a symlink, `a/..` is the parent of its target. Symlinks are therefore
//! resolved as the kernel would resolve them, but over the configuration's entries.

use std::ffi::OsString;
use std::path::{Component, Path, PathBuf};

/// Returns the target of a path that is a symlink.
type Links<'a, 'e> = &'a dyn Fn(&Path) -> Option<&'e Path>;

/// Exceeds the symlink limits of the kernel (40) and Terraform (255), so a longer chain never resolves.
const MAX_FOLLOWED: u32 = 256;

enum End {
    Outside,
    Loop,
}

/// Whether a symlink from `path` to `target` cannot resolve outside the configuration.
pub(crate) fn stays_inside(links: Links<'_, '_>, path: &Path, target: &Path) -> bool {
    let mut at: Vec<OsString> = path
        .parent()
        .into_iter()
        .flat_map(Path::components)
        .map(|component| component.as_os_str().to_owned())
        .collect();
    let mut left = MAX_FOLLOWED;
    !matches!(follow(links, &mut at, target, &mut left), Err(End::Outside))
}

fn follow(links: Links<'_, '_>, at: &mut Vec<OsString>, target: &Path, left: &mut u32) -> Result<(), End> {
    for component in target.components() {
        match component {
            Component::CurDir => {}
            Component::Prefix(_) | Component::RootDir => return Err(End::Outside),
            Component::ParentDir => drop(at.pop().ok_or(End::Outside)?),
            Component::Normal(name) => {
                at.push(name.to_owned());
                // A missing entry is treated as a directory, so a later `..` still counts.
                if let Some(target) = links(&at.iter().collect::<PathBuf>()) {
                    *left = left.checked_sub(1).ok_or(End::Loop)?;
                    at.pop();
                    follow(links, at, target, left)?;
                }
            }
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn links_resolve_with_kernel_semantics() {
        // The link, its target, the other links, and whether it stays inside.
        type Case = (&'static str, &'static str, &'static [(&'static str, &'static str)], bool);
        let table: &[Case] = &[
            ("a", "b", &[], true),
            ("a", "./b/../c", &[], true),
            ("a", ".", &[], true),
            ("a", "..", &[], false),
            ("a", "../work/b", &[], false),
            ("a", "/etc/passwd", &[], false),
            ("d/a", "../b", &[], true),
            ("d/a", "../../b", &[], false),
            ("d/a", "missing/../../b", &[], true),
            ("d/a", "missing/../../../b", &[], false),
            // Lexically inside, but `here/..` is the parent of the configuration.
            ("a", "here/../secret", &[("here", ".")], false),
            ("a", "up/../../b", &[("up", "d/e/f")], true),
            ("a", "up/../../../../b", &[("up", "d/e/f")], false),
            ("a", "b", &[("b", "../x")], false),
            ("a", "b/x", &[("b", "/tmp")], false),
            // A loop never resolves.
            ("a", "b", &[("a", "b"), ("b", "a")], true),
            ("a", "a", &[("a", "a")], true),
            ("a", "a/..", &[("a", "a/..")], true),
            ("a", "b/../..", &[("b", "b")], true),
        ];
        for (path, target, others, inside) in table {
            let links = |path: &Path| {
                others.iter().find(|(link, _)| path == Path::new(link)).map(|(_, to)| Path::new(*to))
            };
            assert_eq!(
                stays_inside(&links, Path::new(path), Path::new(target)),
                *inside,
                "{path} -> {target} beside {others:?}"
            );
        }
    }
}
