//! What it does to a run that others look: as many follow another log, and ask again and again as the terraform command does.

use std::path::Path;
use std::time::{Duration, Instant};

use client::RunAction;
use futures::StreamExt as _;
use tokio::task::JoinHandle;

use crate::daemon::{Daemon, TOKEN, Workspace};
use crate::measure::{Rows, directory, median, milliseconds, source};

const FOLLOWERS: usize = 200;
const POLLING: usize = 50;
/// How often terraform asks for a run that it waits for.
const EVERY: Duration = Duration::from_millis(500);
/// Runs differ by far more than the few percent that are looked for: it takes many, in short turns.
const TURNS: usize = 20;
const RUNS_IN_TURN: usize = 3;
const RESOURCES: usize = 100;

/// Runs of one workspace, without and with the others, who live in this process and need a part of the same cores.
pub(crate) async fn measure(rows: &mut Rows) -> anyhow::Result<()> {
    let dir = directory()?;
    let busy = dir.path().join("busy");
    std::fs::create_dir_all(&busy)?;
    std::fs::write(
        busy.join("main.tf"),
        "resource \"terraform_data\" \"busy\" {\n  provisioner \"local-exec\" {\n    command = \"for i in $(seq 6000); do \
         date; sleep 0.1; done\"\n  }\n}\n",
    )?;
    let measured = source(dir.path(), RESOURCES)?;
    let terraform = Path::new("terraform");
    let daemon = Daemon::start(
        dir,
        2,
        &[
            Workspace { name: "busy".into(), source: &busy, terraform },
            Workspace { name: "bench".into(), source: &measured, terraform },
        ],
    )
    .await?;
    let followed = daemon.queue(&daemon.client.workspace("busy").await?.id, true).await?;
    daemon.follow(&followed, "Applying").await?;
    let id = daemon.client.workspace("bench").await?.id.clone();
    run(&daemon, &id).await?;
    let (mut alone, mut beside) = (Vec::new(), Vec::new());
    // both in turn, so that the machine is the same
    for _ in 0..TURNS {
        for _ in 0..RUNS_IN_TURN {
            alone.push(run(&daemon, &id).await?);
        }
        let others = others(&daemon, &followed.id);
        tokio::time::sleep(EVERY).await;
        for _ in 0..RUNS_IN_TURN {
            beside.push(run(&daemon, &id).await?);
        }
        others.iter().for_each(JoinHandle::abort);
    }
    // an apply outlives its daemon
    daemon.client.act_on_run(&followed.id, RunAction::Cancel, None).await?;
    daemon.follow(&followed, "Canceled").await?;
    let (alone, beside) = (median(alone), median(beside));
    rows.push((format!("a run with {RESOURCES} resources, alone"), milliseconds(alone)));
    rows.push((
        format!("  while {FOLLOWERS} follow a log and {POLLING} terraforms ask (target 1.05)"),
        format!("{}, ratio {:.3}", milliseconds(beside), beside.as_secs_f64() / alone.as_secs_f64()),
    ));
    Ok(())
}

async fn run(daemon: &Daemon, workspace: &str) -> anyhow::Result<Duration> {
    let started = Instant::now();
    let run = daemon.queue(workspace, true).await?;
    daemon.follow(&run, "Applied").await?;
    Ok(started.elapsed())
}

fn others(daemon: &Daemon, run: &str) -> Vec<JoinHandle<()>> {
    let follow = |_| {
        let (client, run) = (daemon.client.clone(), run.to_owned());
        tokio::spawn(async move {
            let mut log = client.follow_log(&run, client::Stage::Apply, 0);
            while log.next().await.is_some() {}
        })
    };
    let url = format!("http://{}/api/v2/runs/{run}", daemon.address);
    let http = reqwest::Client::new();
    let poll = |_| {
        let (http, url) = (http.clone(), url.clone());
        tokio::spawn(async move {
            loop {
                if let Ok(answer) = http.get(&url).bearer_auth(TOKEN).send().await {
                    let _ = answer.bytes().await;
                }
                tokio::time::sleep(EVERY).await;
            }
        })
    };
    (0..FOLLOWERS).map(follow).chain((0..POLLING).map(poll)).collect()
}
