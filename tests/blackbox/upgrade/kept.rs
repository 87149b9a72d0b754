//! Unpacks an archive of `tests/real/keep_data.py`, and compares a daemon's answers with those of the release that wrote it.

use std::collections::BTreeMap;
use std::fs::File;
use std::path::PathBuf;
use std::process::Command;
use std::sync::LazyLock;

use client::Run;
use serde::Deserialize;
use serde_json::Value;

use crate::support::{Forge, Setup, World, binary, http, token};

const TRIGGERED: &str = "\"Triggered by the apply of ";

/// The version that made the archives' plans, because no other can apply them. It is installed unless `PATH` has it.
static TERRAFORM: LazyLock<PathBuf> = LazyLock::new(|| {
    let script = r#"if terraform version -json | grep -qF "\"$1\""; then command -v terraform; else "$0" terraform install "$1"; fi"#;
    let mut find = Command::new("sh");
    let output = find
        .args(["-c", script])
        .arg(binary())
        .arg("1.11.4")
        .env("CHECKPOINT_DISABLE", "1")
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap().trim().into()
});

/// `answers.json`. Paths are below `/api/`.
#[derive(Deserialize)]
pub struct Answers {
    /// The IDs of runs, by their part in the story.
    pub runs: BTreeMap<String, String>,
    /// The secrets of API tokens, by their holder.
    pub tokens: BTreeMap<String, String>,
    /// The stored facts in each document.
    pub documents: BTreeMap<String, Value>,
    /// The log of each plan and apply.
    logs: BTreeMap<String, String>,
    /// From format 8 on, the workspace that has each kind of flag.
    #[serde(default)]
    pub flagged: BTreeMap<String, String>,
    /// From format 8 on, documents with all of their members. A test chooses those that it compares.
    #[serde(default)]
    pub whole: BTreeMap<String, Value>,
}

pub struct Kept {
    pub world: World,
    pub answers: Answers,
    forge: Forge,
}

impl Kept {
    pub fn unpack(archive: &[u8]) -> Self {
        let world = Setup::new().server("max_requests_per_second = 1000000").build();
        let file = world.path().join("kept.tar.gz");
        std::fs::write(&file, archive).unwrap();
        let mut unpack = Command::new("sh");
        unpack.args(["-c", include_str!("../../kept/unpack.sh"), "unpack"]).arg(&*TERRAFORM);
        assert!(
            unpack.current_dir(world.path()).stdin(File::open(file).unwrap()).status().unwrap().success()
        );
        let read = |name: &str| std::fs::read_to_string(world.path().join(name)).unwrap();
        let own = read("signalbox.hcl");
        let server = own.split("organization =").next().unwrap();
        std::fs::write(world.config_file(), format!("{server}{}", read("team.hcl"))).unwrap();
        let forge = Forge::serve(world.path(), serde_json::from_str(&read("pulls.json")).unwrap());
        // Format 2 showed the value of a sensitive run variable, which the upgrade must erase.
        let answers = read("answers.json").replace(r#""\"password-of-a-run\"""#, "null");
        // The message of a triggered run loses the name of the upstream workspace, which its readers may not see.
        let answers = answers.split(TRIGGERED).enumerate().map(|(index, part)| match part.split_once('"') {
            Some((message, rest)) if index > 0 => format!("{}\"{rest}", message.split(' ').next().unwrap()),
            _ => part.to_owned(),
        });
        let answers = serde_json::from_str(&Vec::from_iter(answers).join(TRIGGERED)).unwrap();
        Self { world, answers, forge }
    }

    pub fn start_daemon(&mut self) {
        self.world.start_daemon_with_env(&environment(&self.forge));
    }

    /// Runs `doctor --deep`, which decodes every record and verifies every file.
    pub fn assert_intact(&self) {
        let mut doctor = self.world.cli("owner");
        doctor.args(["doctor", "--deep", "--config"]).arg(self.world.config_file());
        let output = doctor.envs(environment(&self.forge)).output().unwrap();
        let report = String::from_utf8_lossy(&output.stdout);
        assert!(output.status.success() && report.contains("all intact"), "{report}");
    }

    /// The run with this part in the story, unless the format is too old for it.
    pub async fn run(&self, part: &str) -> Option<Run> {
        Some(self.world.client("owner").run(self.answers.runs.get(part)?).await.unwrap())
    }

    /// Whether the daemon accepts the API token of this holder.
    pub async fn accepts(&self, holder: &str) -> bool {
        let path = "v2/organizations/acme/workspaces/app";
        match self.get(path, &self.answers.tokens[holder]).await.status().as_u16() {
            200 => true,
            401 => false,
            status => panic!("{holder} got {status}"),
        }
    }

    /// Compares every document and log, except those whose path has the ID of one of these runs.
    pub async fn assert_answers(&self, except: &[Run]) {
        // A run, its plan and its apply share what follows the prefix.
        let is_compared = |path: &str| !except.iter().any(|run| path.contains(&run.id["run-".len()..]));
        for (path, recorded) in self.answers.documents.iter().filter(|(path, _)| is_compared(path)) {
            let found = self.document(path).await;
            let is_same =
                if path.ends_with("/download") { found == *recorded } else { has(&found, recorded) };
            assert!(is_same, "{path} was\n{recorded}\nand is\n{found}");
        }
        for (path, recorded) in self.answers.logs.iter().filter(|(path, _)| is_compared(path)) {
            let stage = self.document(path).await;
            let url = stage["data"]["attributes"]["log-read-url"].as_str().unwrap();
            let found = http().build().unwrap().get(url).send().await.unwrap().text().await.unwrap();
            assert_eq!(found, *recorded, "{path}");
        }
    }

    /// The audit log has a document on each line.
    pub async fn document(&self, path: &str) -> Value {
        let text = self.get(path, &token("owner")).await.error_for_status().unwrap().text().await.unwrap();
        let parse = |text| serde_json::from_str::<Value>(text).unwrap();
        if path.ends_with("audit-log") { text.lines().map(parse).collect() } else { parse(&text) }
    }

    async fn get(&self, path: &str, token: &str) -> reqwest::Response {
        let url = format!("{}/api/{path}", self.world.daemon().address);
        http().build().unwrap().get(url).bearer_auth(token).send().await.unwrap()
    }
}

/// The repository's URL has no port, so the forge is reached as a proxy.
fn environment(forge: &Forge) -> [(&'static str, &str); 3] {
    static PATH: LazyLock<String> = LazyLock::new(|| {
        format!("{}:{}", TERRAFORM.parent().unwrap().display(), std::env::var("PATH").unwrap())
    });
    [("PATH", &PATH), ("http_proxy", forge.address()), ("no_proxy", "127.0.0.1")]
}

/// Whether `found` has every recorded member and element. It may have more.
pub fn has(found: &Value, recorded: &Value) -> bool {
    match (found, recorded) {
        (Value::Object(_), Value::Object(members)) => {
            members.iter().all(|(name, one)| has(&found[name], one))
        }
        (Value::Array(all), Value::Array(elements)) => {
            elements.iter().all(|one| all.iter().any(|other| has(other, one)))
        }
        _ => found == recorded,
    }
}
