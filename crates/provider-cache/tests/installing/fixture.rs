//! A cache, the sources of its packages, and runs that use them.

use std::collections::BTreeMap;
use std::fs;
use std::io::{Cursor, Write as _};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Mutex;

use cli_config::{CliConfig, Environment, ReadScope};
use provider_cache::InstallRequest;
use serde_json::json;
use tempfile::TempDir;
use toolchain::platform;
use versions::Engine;

use crate::server::{Server, sha256};

pub(crate) const LOCK_FILE: &str = ".terraform.lock.hcl";
pub(crate) const USES_A: (&str, &str) = ("main.tf", "resource \"a_thing\" \"x\" {}\n");

#[derive(Debug, Clone, Copy)]
pub(crate) enum Via {
    Registry,
    NetworkMirror,
    FilesystemMirror,
}

impl Via {
    pub(crate) const ALL: [Self; 3] = [Self::Registry, Self::NetworkMirror, Self::FilesystemMirror];
}

fn program() -> String {
    std::env::var("SIGNALBOX_TEST_ENGINE").unwrap_or_else(|_| "terraform".to_owned())
}

pub(crate) fn engine() -> Engine {
    if program().ends_with("tofu") { Engine::Tofu } else { Engine::Terraform }
}

pub(crate) fn registry() -> &'static str {
    if engine() == Engine::Tofu { "registry.opentofu.org" } else { "registry.terraform.io" }
}

pub(crate) fn address(name: &str) -> String {
    format!("{}/hashicorp/{name}", registry())
}

pub(crate) fn packed_path(name: &str, version: &str) -> String {
    format!("{}/terraform-provider-{name}_{version}_{}.zip", address(name), platform())
}

pub(crate) fn requiring(entries: &str) -> String {
    format!("terraform {{\n required_providers {{\n{entries}\n}}\n}}\n")
}

pub(crate) fn write(path: &Path, content: impl AsRef<[u8]>) {
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    fs::write(path, content).unwrap();
}

pub(crate) fn zip(files: &[(&str, &str)]) -> Vec<u8> {
    let mut zip = zip::ZipWriter::new(Cursor::new(Vec::new()));
    for (name, content) in files {
        zip.start_file(*name, zip::write::SimpleFileOptions::default().unix_permissions(0o755)).unwrap();
        zip.write_all(content.as_bytes()).unwrap();
    }
    zip.finish().unwrap().into_inner()
}

pub(crate) fn package(name: &str, content: &str) -> Vec<u8> {
    zip(&[(&format!("terraform-provider-{name}"), content), ("docs/a", "a"), ("docs.txt", "b")])
}

pub(crate) struct Fixture {
    pub(crate) server: Server,
    root: TempDir,
}

impl Fixture {
    /// Starts with version 1.0.0 of provider `a`.
    pub(crate) fn new() -> Self {
        let fixture = Self { server: Server::start(), root: tempfile::tempdir().unwrap() };
        write(&fixture.path("ca.pem"), &fixture.server.ca);
        fs::create_dir(fixture.path("data")).unwrap();
        fixture.server.put("/.well-known/terraform.json", r#"{"providers.v1": "/v1/"}"#);
        fixture.publish("a", &["1.0.0"]);
        fixture
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.root.path().join(name)
    }

    pub(crate) fn count(&self, cache_subdirectory: &str) -> usize {
        fs::read_dir(self.path("data/cache").join(cache_subdirectory)).unwrap().count()
    }

    /// Publishes provider versions. Each executable contains its version number.
    pub(crate) fn publish(&self, name: &str, versions: &[&str]) {
        let list: Vec<_> = versions.iter().map(|version| json!({ "version": version })).collect();
        self.server.put(&format!("/v1/hashicorp/{name}/versions"), json!({ "versions": list }).to_string());
        let map: BTreeMap<_, _> = versions.iter().map(|version| (version, json!({}))).collect();
        self.server
            .put(&format!("/mirror/{}/index.json", address(name)), json!({ "versions": map }).to_string());
        for version in versions {
            self.release(name, version, &package(name, version));
        }
    }

    pub(crate) fn release(&self, name: &str, version: &str, archive: &[u8]) {
        let (platform, sum) = (platform(), sha256(archive));
        let (os, arch) = platform.split_once('_').unwrap();
        let [url, sums_url, signature_url] =
            ["zip", "sums", "sig"].map(|end| format!("/files/{name}-{version}.{end}"));
        let sums = format!("{sum}  package.zip\n");
        self.server.put(&url, archive);
        self.server.put(&signature_url, release_mirror::signature(sums.as_bytes()).unwrap());
        self.server.put(&sums_url, sums);
        let download = json!({
            "protocols": ["5.0"], "os": os, "arch": arch, "filename": "package.zip", "shasum": sum,
            "download_url": url, "shasums_url": sums_url, "shasums_signature_url": signature_url,
            "signing_keys": { "gpg_public_keys": [{ "ascii_armor": release_mirror::public_key().unwrap() }] },
        });
        self.server
            .put(&format!("/v1/hashicorp/{name}/{version}/download/{os}/{arch}"), download.to_string());
        let release = json!({ "archives": { &platform: { "url": url, "hashes": [format!("zh:{sum}")] } } });
        self.server.put(&format!("/mirror/{}/{version}.json", address(name)), release.to_string());
        write(&self.path("mirror").join(packed_path(name, version)), archive);
    }

    pub(crate) fn run(&self, via: Via, files: &[(&str, &str)]) -> Run {
        let directory = tempfile::tempdir_in(self.path("data")).unwrap();
        let work = directory.path().join("work");
        files.iter().for_each(|(name, text)| write(&work.join(name), text));
        let host = &self.server.host;
        let environment = [
            ("HOME", self.path("home").display().to_string()),
            ("SSL_CERT_FILE", self.path("ca.pem").display().to_string()),
            ("SSL_CERT_DIR", self.path("none").display().to_string()),
            // Keeps every request on this server.
            ("HTTPS_PROXY", format!("http://{host}")),
        ];
        let request = InstallRequest {
            has_private_sockets: false,
            engine: engine(),
            cli_config: work.join("run.tfrc"),
            environment: provider_cache::relevant_environment(
                &environment.map(|(name, value)| (name.into(), value)).into(),
            ),
            scope: ReadScope { hidden: vec![self.path("data")], visible: vec![work.clone()] },
            working_dir: work,
            cache_dir: self.path("data/cache"),
            max_cache_bytes: provider_cache::DEFAULT_MAX_CACHE_BYTES,
            is_single_use: false,
            packages_dir: directory.path().join("packages"),
            schemas: None,
            shortcuts: provider_cache::Shortcuts::Given(provider_cache::Shortcut::ALL.into()),
            init: Default::default(),
        };
        let run = Run { request, _directory: directory };
        run.configure(|config| {
            config.set_service(registry(), "providers.v1", &format!("https://{host}/v1/"))
        });
        match via {
            Via::Registry => {}
            Via::NetworkMirror => {
                run.use_methods(&format!("network_mirror {{ url = \"https://{host}/mirror/\" }}"))
            }
            Via::FilesystemMirror => {
                run.use_methods(&format!("filesystem_mirror {{ path = {:?} }}", self.path("mirror")))
            }
        }
        run
    }

    pub(crate) fn log_in(&self, run: &Run, token: &str) {
        for host in [registry(), &self.server.host] {
            run.configure(|config| config.set_credentials(host, token));
        }
    }
}

pub(crate) struct Run {
    pub(crate) request: InstallRequest,
    _directory: TempDir,
}

impl Run {
    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.request.working_dir.join(name)
    }

    fn configure(&self, change: impl FnOnce(&mut CliConfig)) {
        let file = &self.request.cli_config;
        let mut config = CliConfig::read(file, &Environment::new(), &ReadScope::default()).unwrap();
        change(&mut config);
        write(file, config.render());
    }

    pub(crate) fn use_methods(&self, methods: &str) {
        let text = fs::read_to_string(&self.request.cli_config).unwrap();
        write(&self.request.cli_config, format!("{text}provider_installation {{ {methods} }}"));
        self.configure(|_| {});
    }

    /// Installs the providers, and returns the log.
    pub(crate) fn install(&self) -> String {
        let log = Mutex::new(String::new());
        provider_cache::install(&self.request, &|line| log.lock().unwrap().extend([line, "\n"])).unwrap();
        log.into_inner().unwrap()
    }

    /// Installs through the cache, and returns whether a package had to be fetched.
    #[track_caller]
    pub(crate) fn fetches(&self) -> bool {
        let log = self.install();
        assert!(log.contains("- Using") && !log.contains("Not using"), "{log}");
        log.contains("Fetching")
    }

    #[track_caller]
    pub(crate) fn assert_bypassed(&self, reason: &str) {
        let log = self.install();
        assert!(log.contains(reason), "{log}");
        assert_eq!(fs::read_dir(&self.request.packages_dir).map_or(0, Iterator::count), 0);
    }

    pub(crate) fn executable(&self) -> PathBuf {
        self.path(&format!(".terraform/providers/{}/1.0.0/{}/terraform-provider-a", address("a"), platform()))
    }

    pub(crate) fn terraform(&self, subcommand: &str) -> Result<String, String> {
        self.terraform_with(subcommand, Environment::new())
    }

    pub(crate) fn fast_init(&self) -> Result<String, String> {
        let json = fs::read(provider_cache::init_environment_file(&self.request.packages_dir));
        self.terraform_with(
            "init",
            json.map(|json| serde_json::from_slice(&json).unwrap()).unwrap_or_default(),
        )
    }

    fn terraform_with(&self, subcommand: &str, extra: Environment) -> Result<String, String> {
        let output = Command::new(program())
            .args([subcommand, "-no-color"])
            .current_dir(&self.request.working_dir)
            .env_clear()
            .env("PATH", std::env::var_os("PATH").unwrap())
            .env("CHECKPOINT_DISABLE", "1")
            .env("TF_CLI_CONFIG_FILE", &self.request.cli_config)
            .envs(&self.request.environment)
            .envs(extra)
            .output()
            .unwrap();
        let text = |bytes| String::from_utf8(bytes).unwrap();
        if output.status.success() { Ok(text(output.stdout)) } else { Err(text(output.stderr)) }
    }

    /// The version and `h1:` hashes of each provider in the lock file.
    pub(crate) fn selections(&self) -> BTreeMap<String, (String, Vec<String>)> {
        let text = fs::read_to_string(self.path(LOCK_FILE)).unwrap();
        let document = hcl_reader::parse(&text, text.len()).unwrap();
        let entries = document.body.blocks.iter().map(|block| {
            let value = |name| block.body.attribute(name).unwrap().value.to_json().unwrap();
            let mut hashes: Vec<String> = serde_json::from_value(value("hashes")).unwrap();
            hashes.retain(|hash| hash.starts_with("h1:"));
            hashes.sort();
            (block.labels[0].as_str().to_owned(), (value("version").to_string(), hashes))
        });
        entries.collect()
    }
}

/// Asserts that the cache installs exactly what the engine would, and leaves it nothing to install.
#[track_caller]
pub(crate) fn assert_installs_like_engine(new_run: impl Fn() -> Run) {
    let (bare, cached) = (new_run(), new_run());
    bare.terraform("init").unwrap();
    cached.fetches();
    assert_eq!(cached.selections(), bare.selections());
    cached.fast_init().unwrap();
    let output = cached.terraform("init").unwrap();
    assert!(output.contains("previously-installed") && !output.contains("- Installing"), "{output}");
}

/// Asserts that the cache declines, and that `init` then fails as it does without the cache.
#[track_caller]
pub(crate) fn assert_fails_like_engine(reason: &str, new_run: impl Fn() -> Run) {
    let cached = new_run();
    cached.assert_bypassed(reason);
    let summary = |run: Run| run.fast_init().unwrap_err().trim().lines().next().unwrap().to_owned();
    assert_eq!(summary(cached), summary(new_run()));
}
