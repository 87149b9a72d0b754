//! Finds the paths that the operator gives a run by naming them. No setting of the API gives one.

use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use cli_config::CliConfig;

use super::environment::{Environment, minimal};
use crate::clouds::CLOUDS;
use crate::job::{Access, Setup};
use crate::machine::Runner;
use crate::secret_files::with_future_versions;
use crate::stage_settings::Given;

/// The variables that choose the CLI configuration.
const CHOOSE_CLI_CONFIG: [&str; 3] = ["TF_CLI_CONFIG_FILE", "HOME", "XDG_CONFIG_HOME"];

/// The existing paths in a value or a command, such as a list like `PATH`, or `ssh -i ~/key`.
pub(super) fn paths_in(text: &str, home: &str) -> Vec<PathBuf> {
    let words = text.split(|char: char| char.is_whitespace() || ":;,=\"'()<>|&".contains(char));
    let path = |word: &str| match ["~/", "$HOME/"].iter().find_map(|prefix| word.strip_prefix(prefix)) {
        Some(rest) => Some(Path::new(home).join(rest)),
        None => word.starts_with('/').then(|| Path::new(word).components().collect()),
    };
    let named = [text].into_iter().chain(text.split(':')).chain(words).filter_map(path);
    named.filter(|path| path.exists()).map(|path| with_future_versions(&path)).collect()
}

fn is_program(path: &Path) -> bool {
    let is_script = path.extension().is_some_and(|extension| extension == "sh" || extension == "py");
    path.metadata()
        .is_ok_and(|found| found.is_file() && (is_script || found.permissions().mode() & 0o111 != 0))
}

/// What a workspace's settings, and the machine's basic variables, give its run.
pub(super) fn by_settings(runner: &Runner, setup: &Setup) -> Given {
    let Setup { access, hooks, .. } = setup;
    let host = runner.host();
    let mut own: Environment = access.environment.clone();
    own.retain(|name, _| !access.api_environment.contains(name));
    let basic = minimal(host);
    let values = basic.values().chain(own.values());
    let mut paths = Vec::from_iter(values.flat_map(|value| paths_in(value, &host.home)));
    paths.extend(
        hooks.iter().flat_map(|hook| paths_in(&hook.command, &host.home)).filter(|path| is_program(path)),
    );
    paths.push(runner.program().to_owned());
    paths.extend(setup.source.clone());
    // The files also hold the identities that a weaker environment must not have.
    let picked =
        CLOUDS.iter().filter(|cloud| !access.withholds_machine_credentials && cloud.is_picked_by(&own));
    paths.extend(picked.flat_map(|cloud| cloud.files(&host.variables)));

    // A program in `bin` needs the `lib` beside it.
    let prefixes = paths.iter().filter(|path| path.ends_with("bin")).filter_map(|path| path.parent());
    let inputs = setup.named_paths.iter().flat_map(|text| paths_in(text, &host.home));
    Given { inputs: prefixes.map(Path::to_owned).chain(inputs).collect(), paths: paths.into_iter().collect() }
}

/// The provider mirrors and other paths in the run's CLI configuration.
pub(super) fn by_cli_config(config: &CliConfig, access: &Access) -> Vec<PathBuf> {
    let is_operators = CHOOSE_CLI_CONFIG.iter().all(|name| !access.api_environment.contains(*name));
    if is_operators { config.paths() } else { Vec::new() }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn finds_existing_paths_in_lists_commands_and_urls() {
        let home = tempfile::tempdir().unwrap();
        let at = |name: &str| home.path().join(name);
        for name in ["key", "a b"] {
            std::fs::write(at(name), "").unwrap();
        }
        let root = home.path().to_str().unwrap();
        for (text, expected) in [
            (format!("{root}/a b"), "a b"),
            (format!("{root}/missing:{root}/a b"), "a b"),
            (format!("ssh -i '{root}/key' -v"), "key"),
            (format!("file://{root}/key"), "key"),
            ("cat ~/key; cat $HOME/key key".to_owned(), "key"),
        ] {
            assert_eq!(BTreeSet::from_iter(paths_in(&text, root)), [at(expected)].into(), "{text}");
        }
    }
}
