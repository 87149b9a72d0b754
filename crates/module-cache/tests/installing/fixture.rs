//! A cache, and the runs that share it.

use std::cell::RefCell;
use std::fs;
use std::path::PathBuf;
use std::process::Command;

use cli_config::Environment;
use module_cache::InstallRequest;
use tempfile::TempDir;
use versions::Engine;

use crate::server::{GitServer, HELPER, PASSWORD};

pub struct Fixture {
    pub server: GitServer,
    pub cache: TempDir,
}

pub struct Run {
    pub request: InstallRequest,
    pub environment: Environment,
    directory: TempDir,
}

impl Fixture {
    pub fn new() -> Self {
        Self { server: GitServer::start(), cache: tempfile::tempdir().unwrap() }
    }

    /// A run whose root module has this `main.tf`.
    pub fn run(&self, main_tf: &str) -> Run {
        let directory = tempfile::tempdir().unwrap();
        let path = |name: &str| directory.path().join(name);
        let request = InstallRequest {
            engine: Engine::Terraform,
            work: path("work"),
            root: path("work/root"),
            route: String::new(),
            exports: path("exports.json"),
            cache_dir: self.cache.path().to_owned(),
            max_cache_bytes: module_cache::MAX_CACHE_BYTES,
            scratch: path("scratch"),
            complete_marker: path("complete"),
            login: None,
            only_with_login: false,
        };
        let run = Run { request, environment: Environment::new(), directory };
        run.write("main.tf", main_tf);
        run.with("PATH", &std::env::var("PATH").unwrap())
            .with("CHECKPOINT_DISABLE", "1")
            .with("GIT_TERMINAL_PROMPT", "0")
            .with("MODULES_PASSWORD", PASSWORD)
            .with_git("credential.helper", HELPER)
    }

    /// A run that calls one module on the server, named `m`.
    pub fn calling(&self, address: &str) -> Run {
        self.run(&self.server.call("m", address))
    }
}

impl Run {
    pub fn with(mut self, name: &str, value: &str) -> Self {
        self.environment.insert(name.to_owned(), value.to_owned());
        self
    }

    pub fn with_git(self, key: &str, value: &str) -> Self {
        let index: usize = self.environment.get("GIT_CONFIG_COUNT").map_or(0, |count| count.parse().unwrap());
        self.with(&format!("GIT_CONFIG_KEY_{index}"), key)
            .with(&format!("GIT_CONFIG_VALUE_{index}"), value)
            .with("GIT_CONFIG_COUNT", &(index + 1).to_string())
    }

    /// A path relative to the root module.
    pub fn path(&self, path: &str) -> PathBuf {
        self.request.root.join(path)
    }

    pub fn write(&self, path: &str, text: &str) {
        fs::create_dir_all(self.path(path).parent().unwrap()).unwrap();
        fs::write(self.path(path), text).unwrap();
    }

    /// Returns the log.
    pub fn install(&self) -> String {
        let request =
            InstallRequest { route: module_cache::route(&self.environment, None), ..self.request.clone() };
        let log = RefCell::new(Vec::new());
        module_cache::install(&request, &self.environment, &|line| log.borrow_mut().push(line.to_owned()));
        assert!(!request.scratch.exists());
        log.into_inner().join("\n")
    }

    /// Installs, and returns the output of the module `m`, if the cache supplied it.
    pub fn installed_value(&self) -> Option<String> {
        let log = self.install();
        let text = fs::read_to_string(self.path(".terraform/modules/m/main.tf")).ok();
        assert_eq!(text.is_some(), self.is_complete(), "{log}");
        text.map(|text| text.split('"').nth(3).unwrap().to_owned())
    }

    pub fn is_complete(&self) -> bool {
        self.request.complete_marker.exists()
    }

    /// Returns the output of a command that must succeed. `SIGNALBOX_TEST_ENGINE` names another engine.
    pub fn terraform(&self, arguments: &[&str]) -> String {
        let mut engine =
            Command::new(std::env::var("SIGNALBOX_TEST_ENGINE").unwrap_or("terraform".to_owned()));
        engine.args(arguments).arg("-no-color").current_dir(&self.request.root);
        let output =
            engine.env_clear().envs(&self.environment).env("HOME", self.directory.path()).output().unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8(output.stdout).unwrap()
    }
}
