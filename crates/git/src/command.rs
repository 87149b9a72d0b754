//! The two environments in which git runs.

use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use rustix::fs::{Access, access};

const SETTINGS: [&str; 5] = [
    "protocol.ext.allow=never",
    "core.hooksPath=/dev/null",
    "core.fsmonitor=",
    "gc.auto=0",
    "maintenance.auto=false",
];

/// The variables that point git to another repository. Git sets some of them for its hooks, which may run Signalbox.
const REPOSITORY_VARIABLES: [&str; 8] = [
    "GIT_DIR",
    "GIT_WORK_TREE",
    "GIT_INDEX_FILE",
    "GIT_OBJECT_DIRECTORY",
    "GIT_ALTERNATE_OBJECT_DIRECTORIES",
    "GIT_COMMON_DIR",
    "GIT_NAMESPACE",
    "GIT_SHALLOW_FILE",
];

/// A command that inherits no environment variable, and finds git in `search_path`. It runs in `/`, so that git finds no
/// repository unless an argument names one.
pub fn isolated(search_path: Option<&OsStr>) -> Command {
    // Given a bare name, the standard library forks the whole process instead of using `posix_spawn`.
    let is_program =
        |path: &PathBuf| path.is_absolute() && path.is_file() && access(path, Access::EXEC_OK).is_ok();
    let directories = search_path.into_iter().flat_map(std::env::split_paths);
    let found = directories.map(|directory| directory.join("git")).find(is_program);
    let mut command = Command::new(found.unwrap_or_else(|| "git".into()));
    command.env_clear().envs(search_path.map(|path| ("PATH", path)));
    with_settings(unattended(command, Path::new("/")))
}

/// A command that runs in `directory`, with the configuration and credentials of this process's user.
pub fn with_user_configuration(directory: &Path) -> Command {
    with_settings(extension("git", directory))
}

/// Like [`with_user_configuration`], for a program such as `git-lfs`, which takes none of git's options.
pub fn extension(program: &str, directory: &Path) -> Command {
    let mut command = Command::new(program);
    for name in REPOSITORY_VARIABLES {
        command.env_remove(name);
    }
    unattended(command, directory)
}

fn unattended(mut command: Command, directory: &Path) -> Command {
    command.env("GIT_TERMINAL_PROMPT", "0").current_dir(directory).stdin(Stdio::null());
    command
}

fn with_settings(mut command: Command) -> Command {
    command.args(SETTINGS.iter().flat_map(|setting| ["-c", setting]));
    command
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;

    #[test]
    fn neither_mode_runs_hooks() {
        let directory = tempfile::tempdir().unwrap();
        let (path, search_path) = (directory.path(), std::env::var_os("PATH"));
        assert!(with_user_configuration(path).args(["init", "--quiet"]).status().unwrap().success());
        let hook = path.join(".git/hooks/pre-commit");
        fs::create_dir_all(hook.parent().unwrap()).unwrap();
        fs::write(&hook, "#!/bin/sh\nexit 1\n").unwrap();
        fs::set_permissions(&hook, fs::Permissions::from_mode(0o755)).unwrap();
        for mut git in [with_user_configuration(path), isolated(search_path.as_deref())] {
            git.arg("-C").arg(path);
            git.args("-c user.name=a -c user.email=a commit -q --allow-empty --no-gpg-sign -m a".split(' '));
            assert!(git.status().unwrap().success());
        }
    }

    #[test]
    fn repository_of_a_calling_hook_is_not_inherited() {
        let command = with_user_configuration(Path::new("."));
        assert!(command.get_envs().any(|variable| variable == ("GIT_DIR".as_ref(), None)));
    }
}
