//! `signalbox demo`: three runs and a multi-workspace change, on a temporary daemon.

use std::ffi::OsString;
use std::path::Path;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::Context as _;
use cli::context::Context;
use cli::failure::Exit;
use cli::follow::{self, PromptMode};
use cli::output::Output;
use cli::{change, paint};
use client::{Client, Decision, NewRun, RunVariable};
use config::{Config, Host, SystemHost, TokenDigest};
use tempfile::TempDir;
use tokio::signal::unix::{SignalKind, signal};
use web_ui::Site;

use crate::commands::args::admin::DemoArgs;
use crate::commands::{terraform, token};
use crate::daemon::Daemon;

/// The embedded files of `config/demo`.
const FILES: [(&str, &str); 5] = [
    ("pier/main.tf", include_str!("../../../config/demo/pier/main.tf")),
    ("signalbox.hcl", include_str!("../../../config/demo/signalbox.hcl")),
    ("harbour/main.tf", include_str!("../../../config/demo/harbour/main.tf")),
    ("policies/policies.hcl", include_str!("../../../config/demo/policies/policies.hcl")),
    ("policies/harbour.rego", include_str!("../../../config/demo/policies/harbour.rego")),
];

const WORKSPACE: &str = "harbour";
/// How long to wait for canceled runs to finish.
const CANCEL_TIMEOUT: Duration = Duration::from_secs(30);

pub(crate) async fn run(args: &DemoArgs, output: Output) -> anyhow::Result<ExitCode> {
    if !cfg!(feature = "rego") {
        anyhow::bail!("the demo has policies in Rego, which this build of signalbox can't evaluate");
    }
    if !args.yes && !args.page && !output.can_prompt {
        anyhow::bail!("the demo asks before it applies: run it at a terminal, with --yes, or with --page");
    }
    terraform::ensure_installed(output).await.context("the demo runs the real terraform")?;
    // Install the handlers before creating anything that needs cleanup.
    let (mut terminate, mut hangup) = (signal(SignalKind::terminate())?, signal(SignalKind::hangup())?);
    let told_to_end = async move {
        tokio::select! {
            _ = terminate.recv() => {}
            _ = hangup.recv() => {}
        }
    };
    let dir = tempfile::Builder::new().prefix("signalbox-demo-").tempdir()?;
    let token = token::generate()?;
    let config = write_config(&dir, &token)?;
    let daemon = Daemon::start(config, Vec::new(), crate::daemon::Role::Single).await?;
    let address = daemon.public_url().to_string();
    let client = Client::new(&address, &token)?;
    let show = Demo {
        context: Context { client, output },
        answer: if args.yes { PromptMode::AutoApprove } else { PromptMode::Interactive },
    };
    show.announce(&format!(
        "A daemon listens on {address} and stores its data in {} until the demo ends.",
        dir.path().display()
    ));
    let shown = if args.page {
        show.page(daemon.site(), token, told_to_end).await
    } else {
        tokio::select! {
            shown = show.tour() => shown,
            () = told_to_end => Ok(Exit::Interrupted),
        }
    };
    let ended = show.cancel_unfinished_runs().await;
    daemon.stop().await;
    dir.close().context("the demo's directory can't be removed")?;
    ended?;
    let exit = shown?;
    if exit == Exit::Success && !args.page {
        show.print_summary();
    }
    Ok(exit.into())
}

struct Demo {
    context: Context,
    answer: PromptMode,
}

impl Demo {
    async fn tour(&self) -> anyhow::Result<Exit> {
        let runs = [
            (
                "First run: two berths. Terraform plans them, two policies check the plan, and you confirm it.",
                NewRun { message: Some("Build the harbour".into()), ..NewRun::default() },
            ),
            (
                "Second run: the same configuration. It ends with No Changes, and needs no confirmation.",
                NewRun { message: Some("Check for changes".into()), ..NewRun::default() },
            ),
            (
                "Third run: five berths. A soft-mandatory policy stops it, until an owner overrides it (you are one).",
                NewRun {
                    message: Some("Five berths, over the policy's limit".into()),
                    variables: vec![RunVariable { key: "berths".into(), value: "5".into() }],
                    ..NewRun::default()
                },
            ),
        ];
        let workspace = self.context.client.workspace(WORKSPACE).await?;
        for (words, run) in runs {
            self.announce(words);
            let run = self.context.client.create_run(&workspace.id, &run).await?;
            let options = follow::Options { answer: self.answer, ..follow::Options::default() };
            let exit = follow::follow(&run.id, options, &self.context).await?;
            if exit != Exit::Success {
                self.announce("The demo ends here.");
                return Ok(exit);
            }
        }
        Box::pin(self.review_change()).await
    }

    /// Builds three piers, plans new lamps for them, and returns the ID of that change.
    async fn plan_change(&self) -> anyhow::Result<String> {
        let piers = change::start::select("pier-*", &[], None, false, &self.context).await?;
        let settle = async |run: NewRun| {
            let (id, _) = self.context.client.queue_change(&piers, &run).await?;
            let id = id.context("cannot queue the runs of the piers")?;
            change::follow::until_settled(&id, None, false, &self.context).await?;
            Ok::<_, anyhow::Error>(id)
        };
        self.announce("Three piers, each a workspace, are built with auto-apply.");
        settle(NewRun {
            message: Some("Build the piers".into()),
            auto_apply: Some(true),
            ..NewRun::default()
        })
        .await?;
        self.announce(
            "One change gives them new lamps. Their plans are grouped, and the destructive one comes first.",
        );
        let variables = vec![RunVariable { key: "lamp".into(), value: "\"led\"".into() }];
        settle(NewRun { message: Some("Fit LED lamps".into()), variables, ..NewRun::default() }).await
    }

    async fn review_change(&self) -> anyhow::Result<Exit> {
        let output = self.context.output;
        let id = tokio::select! {
        id = Box::pin(self.plan_change()) => id?,
        _ = tokio::signal::ctrl_c() => return Ok(Exit::Interrupted),
        };
        let view = cli::review::View::default();
        let review = change::show::fetch(&id, &view, &self.context).await?;
        output.note(&format!("\n{}", change::show::text(&review, &view, output.notes)));
        let selected = change::decide::plans_to_confirm(&review, &[], &[], None, output)?;
        self.announce("The demo confirms the other two together, as `signalbox change confirm` would.");
        let confirmed =
            change::decide::send(&review, Decision::Confirm, &selected, None, true, &self.context).await?;
        Ok(change::follow::until_settled(&id, Some(&confirmed), false, &self.context).await?)
    }

    /// Serves the web UI until a signal arrives.
    async fn page(
        &self,
        site: &Site,
        token: String,
        told_to_end: impl Future<Output = ()>,
    ) -> anyhow::Result<Exit> {
        let mut interrupt = signal(SignalKind::interrupt())?;
        let workspace = self.context.client.workspace(WORKSPACE).await?;
        let run = NewRun { message: Some("Build the harbour".into()), ..NewRun::default() };
        self.context.client.create_run(&workspace.id, &run).await?;
        Box::pin(self.plan_change()).await?;
        self.announce("A run and a change need your confirmation. Open this single-use sign-in link:");
        self.context.output.print(&format!("{}\n", site.create_sign_in_link(token)?))?;
        self.announce("Ctrl-C stops the daemon, and deletes its data.");
        tokio::select! {
            _ = interrupt.recv() => {}
            () = told_to_end => {}
        }
        Ok(Exit::Success)
    }

    /// Cancels unfinished runs, which would otherwise outlive the demo's daemon.
    async fn cancel_unfinished_runs(&self) -> anyhow::Result<()> {
        let client = &self.context.client;
        let left = async || -> anyhow::Result<Vec<client::Run>> {
            let page = client.runs(&client::RunFilter::default(), 1, 100).await?;
            Ok(page.items.into_iter().filter(|run| !run.is_final()).collect())
        };
        for run in left().await? {
            // The run may have finished in the meantime.
            let _ = client.act_on_run(&run.id, client::RunAction::Cancel, None).await;
        }
        let gone = async {
            while !left().await?.is_empty() {
                tokio::time::sleep(Duration::from_millis(100)).await;
            }
            Ok(())
        };
        tokio::time::timeout(CANCEL_TIMEOUT, gone).await.context("a run of the demo did not end in time")?
    }

    fn announce(&self, words: &str) {
        let output = self.context.output;
        output.note(&format!("\n{}\n", output.notes.with(paint::HEADING, words)));
    }

    fn print_summary(&self) {
        self.announce("The first three runs went through these states:");
        self.context.output.note(
            "  Pending, Planning, Policy Check, Policy Checked, Applying, Applied\n  Pending, Planning, No \
             Changes\n  Pending, Planning, Policy Check, Policy Override, Policy Checked, Applying, Applied\n\nEach \
             stage ran in its own process: if the daemon had died, terraform would have continued, and the \
             next\ndaemon would have resumed the run. The daemon is now stopped, and its directory is \
             deleted.\n\nNext steps:\n  signalbox init DIRECTORY                 write a config file for your \
             terraform configurations\n  signalbox serve --config signalbox.hcl   start the daemon\n  signalbox run \
             start WORKSPACE --follow   start your first run\n  signalbox open                           print a \
             sign-in link for the web UI",
        );
    }
}

/// Writes the embedded files to `dir`, and loads the config file among them.
fn write_config(dir: &TempDir, token: &str) -> anyhow::Result<Config> {
    for (name, content) in FILES {
        let path = dir.path().join(name);
        if let Some(parent) = path.parent() {
            std::fs::create_dir_all(parent)?;
        }
        std::fs::write(&path, content).with_context(|| format!("can't write {}", path.display()))?;
    }
    let host = DemoHost { token_sha256: TokenDigest::of(token).to_string() };
    let loaded = Config::load(&dir.path().join("signalbox.hcl"), &host);
    let mut config = loaded.map_err(|diagnostics| anyhow::anyhow!("{}", diagnostics.render(false)))?.config;
    // It runs only its own code, and has no secrets.
    if executor::Isolation::detect() == executor::Isolation::None {
        config.server.isolation = config::IsolationMode::Off;
    }
    Ok(config)
}

/// The system host, with the digest of the demo's token added to the environment.
struct DemoHost {
    token_sha256: String,
}

impl Host for DemoHost {
    fn env(&self, name: &str) -> Option<OsString> {
        match name {
            "SIGNALBOX_DEMO_TOKEN_SHA256" => Some(self.token_sha256.clone().into()),
            other => SystemHost.env(other),
        }
    }

    fn is_dir(&self, path: &Path) -> bool {
        SystemHost.is_dir(path)
    }

    fn read_file(&self, path: &Path) -> std::io::Result<Vec<u8>> {
        SystemHost.read_file(path)
    }

    fn find_files(&self, directory: &Path, pattern: &str) -> std::io::Result<Vec<std::path::PathBuf>> {
        SystemHost.find_files(directory, pattern)
    }
}
