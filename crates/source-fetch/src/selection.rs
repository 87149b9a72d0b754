//! Selects the source entries that belong to the configuration.

use std::ffi::OsStr;
use std::path::{Component, Path, PathBuf};

use crate::ignore::{IgnoreRules, Verdict};

/// The filter for one source. It excludes:
///
/// - `.git`, `.terragrunt-cache` and `.terraform` at any depth. Archives retain `.terraform/modules`, which the
///   Terraform CLI uploads for servers that cannot download the modules.
/// - State files, their backups and locks, and crash logs in the working directory, where stale state would be used as
///   current. Elsewhere such files are data, as for `terraform_remote_state`.
/// - Paths that match `.terraformignore`.
#[derive(Debug, Default)]
pub(crate) struct Selection {
    /// Where terraform runs, relative to the configuration.
    pub(crate) root: PathBuf,
    /// Whether to include `.terraform/modules`.
    pub(crate) installed_modules: bool,
    /// The `.terraformignore` of the source.
    pub(crate) ignore: IgnoreRules,
    /// Files that are always excluded, relative to the configuration.
    pub(crate) excluded: Vec<PathBuf>,
}

impl Selection {
    /// Decides whether to include `path`, which must be relative and normalized.
    pub(crate) fn verdict(&self, path: &Path, directory: bool) -> Verdict {
        // Bytes, because this runs for every file of a repository, and parsing components is slower.
        let mut names = path.as_os_str().as_encoded_bytes().split(|byte| *byte == b'/').peekable();
        while let Some(name) = names.next() {
            if name == b".git" || name == b".terragrunt-cache" {
                return Verdict::Exclude;
            }
            if name == b".terraform" {
                match names.peek() {
                    Some(next) if self.installed_modules && *next == b"modules" => {}
                    None if self.installed_modules && directory => return Verdict::ExcludeButDescend,
                    _ => return Verdict::Exclude,
                }
            }
        }
        if self.top_level_name(path).is_some_and(is_run_artifact)
            || self.excluded.iter().any(|left| left == path)
        {
            return Verdict::Exclude;
        }
        self.ignore.verdict(path, directory)
    }

    /// Whether `path` is a local state file of the working directory, or is in its `terraform.tfstate.d`.
    pub(crate) fn is_state(&self, path: &Path) -> bool {
        self.top_level_name(path).is_some_and(is_state)
    }

    /// The first component of `path` below the working directory.
    fn top_level_name<'a>(&self, path: &'a Path) -> Option<&'a OsStr> {
        path.as_os_str().as_encoded_bytes().strip_prefix(self.root.as_os_str().as_encoded_bytes())?;
        match path.strip_prefix(&self.root).ok()?.components().next()? {
            Component::Normal(name) => Some(name),
            _ => None,
        }
    }
}

fn is_state(name: &OsStr) -> bool {
    let Some(rest) = name.as_encoded_bytes().strip_prefix(b"terraform.tfstate") else {
        return name == "errored.tfstate";
    };
    // Match backups and the workspace directory, but not a user's `terraform.tfstate.tf`.
    rest.is_empty() || rest == b".d" || rest.starts_with(b".") && rest.ends_with(b".backup")
}

/// Whether an entry of this name is excluded from the working directory.
pub(crate) fn is_run_artifact(name: &OsStr) -> bool {
    is_state(name) || name == ".terraform.tfstate.lock.info" || name == "crash.log"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn excludes_git_and_terraform_directories() {
        let selection = Selection::default();
        for path in
            [".git", ".git/config", "a/.git", "a/b/.git/HEAD", ".terraform", "a/.terraform/modules/x/main.tf"]
        {
            assert_eq!(selection.verdict(Path::new(path), false), Verdict::Exclude, "{path}");
        }
        for path in [".gitignore", "a.git", ".terraform.lock.hcl", ".terraformrc", "git/x", "terraform/x"] {
            assert_eq!(selection.verdict(Path::new(path), false), Verdict::Include, "{path}");
        }
    }

    #[test]
    fn archive_includes_installed_modules() {
        let selection = Selection { installed_modules: true, ..Selection::default() };
        let table = [
            (".terraform", true, Verdict::ExcludeButDescend),
            (".terraform/modules", true, Verdict::Include),
            (".terraform/modules/x/main.tf", false, Verdict::Include),
            (".terraform/modules/x/.git/config", false, Verdict::Exclude),
            (".terraform/providers/p", false, Verdict::Exclude),
            (".terraform/terraform.tfstate", false, Verdict::Exclude),
        ];
        for (path, directory, verdict) in table {
            assert_eq!(selection.verdict(Path::new(path), directory), verdict, "{path}");
        }
    }

    #[test]
    fn excludes_state_only_in_working_directory() {
        let selection = Selection { root: "network".into(), ..Selection::default() };
        for name in [
            "terraform.tfstate",
            "terraform.tfstate.backup",
            "terraform.tfstate.1700000000.backup",
            "terraform.tfstate.d/other/terraform.tfstate",
            "errored.tfstate",
        ] {
            let inside = Path::new("network").join(name);
            assert_eq!(selection.verdict(&inside, false), Verdict::Exclude, "{name}");
            assert!(selection.is_state(&inside), "{name}");
            assert_eq!(selection.verdict(Path::new(name), false), Verdict::Include, "{name} beside");
            assert!(!selection.is_state(Path::new(name)), "{name} beside");
        }
        for name in ["crash.log", ".terraform.tfstate.lock.info"] {
            assert_eq!(
                selection.verdict(&Path::new("network").join(name), false),
                Verdict::Exclude,
                "{name}"
            );
        }
        for name in [
            "prod.tfstate",
            "my.terraform.tfstate",
            "terraform.tfstate.tf",
            "terraform.tfstate-backend.tf.json",
            "terraform.tfstate.d.md",
            ".terraform.lock.hcl",
            "crash.log.md",
        ] {
            assert_eq!(
                selection.verdict(&Path::new("network").join(name), false),
                Verdict::Include,
                "{name}"
            );
        }
    }
}
