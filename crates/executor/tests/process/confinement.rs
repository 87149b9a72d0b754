//! A confined step's view of the file system, for root and for an ordinary user, with and without mounts.

use std::fs;
use std::os::unix::fs::{MetadataExt as _, symlink};
use std::os::unix::process::CommandExt as _;
use std::path::PathBuf;
use std::process::Command;

use executor::{Confinement, Isolation, Relocation, Spec, Step};
use landlock::{AccessFs, PathBeneath, PathFd, Ruleset, RulesetAttr as _, RulesetCreatedAttr as _};

use crate::support::{environment, example, shell};

/// The `daemon` or `bin` account. Not `nobody`, whose ID is also the one shown for unmapped users.
const ORDINARY: u32 = 1;

/// A data directory, and the user who runs executors on it.
struct Host {
    root: tempfile::TempDir,
    user: u32,
}

impl Host {
    /// Returns a host for the current user and, if that is root, one for an unprivileged user.
    fn all() -> impl Iterator<Item = Self> {
        let current = rustix::process::geteuid();
        [current.as_raw()].into_iter().chain(current.is_root().then_some(ORDINARY)).map(Self::new)
    }

    fn with_mounts() -> impl Iterator<Item = Self> {
        Self::all().filter(|host| {
            let mut unshare = host.command("unshare");
            let works = unshare.args(["-Urm", "true"]).status().is_ok_and(|status| status.success());
            test_host::has("user namespaces", works)
        })
    }

    fn new(user: u32) -> Self {
        let host = Self { root: tempfile::tempdir().unwrap(), user };
        // The build directory may be private.
        assert!(Command::new("cp").arg(example()).arg(host.path("executor")).status().unwrap().success());
        std::os::unix::fs::chown(host.root.path(), Some(user), None).unwrap();
        host.sh("mkdir -p data/own/sub data/cache execution; echo provider > data/cache/file");
        host
    }

    fn path(&self, relative: &str) -> PathBuf {
        self.root.path().canonicalize().unwrap().join(relative)
    }

    fn command(&self, program: &str) -> Command {
        let mut command = Command::new(program);
        command.current_dir(self.root.path());
        if self.user == ORDINARY {
            command.uid(ORDINARY).gid(ORDINARY);
        }
        command
    }

    fn sh(&self, script: &str) {
        let output = self.command("sh").args(["-ec", script]).output().unwrap();
        assert!(output.status.success(), "{output:?}");
    }

    fn confinement(&self) -> Confinement {
        Confinement {
            hidden: vec![self.path("data")],
            visible: vec![self.path("data/cache")],
            // Simulates a data directory under `/tmp`.
            writable: vec![self.path("data/own"), self.path("")],
            ..Confinement::default()
        }
    }

    fn relocated(&self, from: &str, to: &str) -> Confinement {
        Confinement {
            relocated: Some(Relocation { from: self.path(from), to: self.path(to) }),
            ..self.confinement()
        }
    }

    /// Runs `script` in `data/own/sub` and returns the log.
    fn run(&self, confinement: Confinement, script: &str) -> String {
        self.run_with(confinement, &[], script)
    }

    fn run_with(&self, confinement: Confinement, variables: &[(&str, &str)], script: &str) -> String {
        let mut spec = Spec::new("test", self.path("data/own/sub"));
        spec.environment = environment();
        spec.environment.insert("HOME".into(), self.path("home").display().to_string());
        spec.environment.extend(variables.iter().map(|(name, value)| (name.to_string(), value.to_string())));
        spec.steps = vec![Step { confinement: Some(confinement), ..shell("step", script) }];
        fs::write(self.path("spec.json"), serde_json::to_vec(&spec).unwrap()).unwrap();
        self.sh("rm -f execution/*; mv spec.json execution; umask 077; ./executor run \"$PWD/execution\"");
        fs::read_to_string(self.path("execution/log")).unwrap()
    }
}

/// Runs `test` where a user namespace can be created, but writing to `/proc/self/setgroups` and mounting are denied, as under
/// the default AppArmor policy of Ubuntu 24.04.
fn without_mounts(test: impl Fn(&Host) + Send + 'static) {
    if !test_host::has("Landlock of Linux 6.12", Isolation::detect() == Isolation::Full) {
        return;
    }
    let restricted = std::thread::spawn(move || {
        let access = AccessFs::WriteFile | AccessFs::Refer;
        let mut rules = Ruleset::default().handle_access(access).unwrap().create().unwrap();
        for path in [std::env::temp_dir(), "/dev".into()] {
            rules = rules.add_rule(PathBeneath::new(PathFd::new(path).unwrap(), access)).unwrap();
        }
        rules.restrict_self().unwrap();
        Host::all().for_each(|host| test(&host));
    });
    restricted.join().unwrap();
}

/// Tries to change the contents of `$file`, then prints them.
const CHANGE_CONTENTS: &str =
    "exec 2>/dev/null; echo x >> $file; truncate -s 0 $file; ln $file link && echo linked
    perl -e 'truncate shift, 0' $file; touch $file.new && echo created; rm -f $file; cat $file";

#[test]
fn visible_paths_are_read_only() {
    for host in Host::with_mounts() {
        host.sh("cp -r data/cache data/own/nested; cp -r data/cache outside");
        for directory in ["data/cache", "data/own/nested", "outside"] {
            let file = host.path(directory).join("file");
            let metadata =
                || file.metadata().map(|found| (found.mode(), found.mtime(), found.nlink())).unwrap();
            let before = metadata();
            let confinement = Confinement { visible: vec![host.path(directory)], ..host.confinement() };
            let script = format!("file={file:?}; {CHANGE_CONTENTS}; chmod 0 $file; touch -d @1 $file; true");
            assert_eq!(host.run(confinement, &script), "provider\n", "{directory}");
            assert_eq!(metadata(), before, "{directory}");
        }
    }
}

#[test]
fn visible_files_are_protected_without_mounts() {
    without_mounts(|host| {
        let script = format!("file=../../cache/file; {CHANGE_CONTENTS}");
        assert_eq!(host.run(host.confinement(), &script), "provider\n");
    });
}

#[test]
fn writable_overrides_visible() {
    for host in Host::all() {
        let confinement = Confinement { visible: vec![host.path("data/own")], ..host.confinement() };
        assert_eq!(host.run(confinement, "echo written > file; cat file"), "written\n");
    }
}

#[test]
fn relocated_directory_appears_at_both_paths() {
    for host in Host::with_mounts() {
        assert!(executor::can_mount(&example()));
        host.sh("mkdir data/busy; touch data/busy/other");
        symlink("data", host.path("link")).unwrap();
        for to in ["busy", "missing/main"] {
            let mut confinement = host.relocated("link/own", &format!("link/{to}"));
            confinement.writable = vec![host.path("link/own")];
            let script = format!("pwd -P; ls ..; echo {to} > file; cat {:?}", host.path("data/own/sub/file"));
            let expected = format!("{}/{to}/sub\nsub\n{to}\n", host.path("data").display());
            assert_eq!(host.run(confinement, &script), expected);
        }
        host.sh("test ! -e data/missing; test \"$(ls data/busy)\" = other");

        let log = host.run(host.relocated("data/own", "elsewhere"), "true");
        assert!(log.contains("must be inside a hidden directory"), "{log}");
    }
}

#[test]
fn relocation_fails_without_mounts() {
    without_mounts(|host| {
        assert!(!executor::can_mount(&example()));
        let log = host.run(host.relocated("data/own", "data/main"), "touch started");
        assert!(log.contains("mounting is not permitted"), "{log}");
        assert!(!host.path("data/own/sub/started").exists());
    });
}

#[test]
fn step_keeps_uid_when_setgroups_is_denied() {
    without_mounts(|host| {
        host.sh("echo secret > data/secret");
        let log = host.run(host.confinement(), "cat ../../secret 2>/dev/null; id -u");
        assert_eq!(log, format!("{}\n", host.user));
    });
}

#[test]
fn root_owned_ssh_config_passes_ownership_check() {
    for host in Host::with_mounts().filter(|host| host.user == ORDINARY) {
        // The test process creates these, so root owns them.
        fs::create_dir_all(host.path("home/.ssh/conf.d")).unwrap();
        for (name, text, mode) in [
            ("config", "Include conf.d/*.conf\n", 0o644),
            ("conf.d/a.conf", "Include ~/.ssh/nested ~/.ssh/unsafe\n", 0o644),
            ("nested", "Port 2222\n", 0o644),
            ("unsafe", "", 0o666),
        ] {
            let path = host.path("home/.ssh").join(name);
            fs::write(&path, text).unwrap();
            fs::set_permissions(path, std::os::unix::fs::PermissionsExt::from_mode(mode)).unwrap();
        }
        let script = "cd ~/.ssh; stat -c %u config conf.d/a.conf nested unsafe; (echo x >> nested) 2>/dev/null; cat nested";
        assert_eq!(host.run(host.confinement(), script), "1\n1\n1\n65534\nPort 2222\n");
    }
}

#[test]
fn hidden_file_in_visible_directory_stays_hidden() {
    let test = |host: &Host| {
        host.sh("echo secret > data/cache/key");
        let mut confinement = host.confinement();
        confinement.hidden.push(host.path("data/cache/key"));
        assert_eq!(host.run(confinement, "cd ../../cache; cat key 2>/dev/null; cat file"), "provider\n");
    };
    Host::with_mounts().for_each(|host| test(&host));
    without_mounts(test);
}

#[test]
fn directory_of_hidden_file_can_be_listed() {
    let test = |host: &Host| {
        host.sh(
            "mkdir -p infra/keys; echo secret | tee infra/keys/key data/key > key; echo code > infra/main.tf",
        );
        let mut confinement = host.confinement();
        confinement.hidden.extend(["infra/keys/key", "data/key", "key"].map(|file| host.path(file)));
        let script = "exec 2>/dev/null; cd ../../..; ls data | grep key; cat key data/key infra/keys/key; \
                      ls infra infra/keys; cat infra/main.tf";
        assert_eq!(host.run(confinement, script), "infra:\nkeys\nmain.tf\n\ninfra/keys:\nkey\ncode\n");
    };
    Host::with_mounts().for_each(|host| test(&host));
    without_mounts(test);
}

#[test]
fn steps_get_default_umask() {
    for host in Host::all() {
        assert_eq!(host.run(host.confinement(), "umask"), "0022\n");
    }
}

#[test]
fn loader_variables_apply_only_inside_sandbox() {
    for host in Host::with_mounts() {
        // The loader creates this file in every process that starts with these variables.
        let output = host.path("data/loader").display().to_string();
        let variables = [("LD_DEBUG", "files"), ("LD_DEBUG_OUTPUT", output.as_str())];
        let log = host.run_with(host.confinement(), &variables, "echo \"set: $LD_DEBUG\"");
        assert!(log.contains("set: files"), "{log}");
        host.sh("! ls data/loader.*");
    }
}
