//! Measures how much a run slows down while other clients stream logs and poll like the Terraform CLI.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::ensure;
use client::RunAction;
use futures::StreamExt as _;
use tokio::task::JoinSet;
use tokio::time::sleep;

use crate::daemon::{Daemon, TOKEN, Workspace};
use crate::measure::{Rows, directory, median, milliseconds, source};

const FOLLOWERS: usize = 200;
const POLLING: u32 = 50;
/// Terraform's shortest poll interval, used for policy checks. It polls runs every 1 to 3 s.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// Run times vary far more than the few percent being measured, so many short rounds are needed.
const TURNS: u32 = 60;
const RUNS_IN_TURN: u32 = 2;
const RESOURCES: usize = 100;

/// Times runs with and without background clients, which run in this process and share the daemon's cores.
pub(crate) async fn measure(rows: &mut Rows) -> anyhow::Result<()> {
    let dir = directory()?;
    let busy = dir.path().join("busy");
    std::fs::create_dir_all(&busy)?;
    std::fs::write(
        busy.join("main.tf"),
        "resource \"terraform_data\" \"busy\" {\n  provisioner \"local-exec\" {\n    command = \"for i in $(seq 12000); do \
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
    let busy = daemon.client.workspace("busy").await?;
    let followed = daemon.queue(&busy.id, true).await?;
    daemon.follow(&followed, "Applying").await?;
    let mut waiting = Vec::new();
    for _ in 0..POLLING {
        waiting.push(daemon.queue(&busy.id, false).await?.id.clone());
    }
    let measured = turns(&daemon, &followed.id, &waiting).await;
    // An apply outlives its daemon, so cancel it even if the measurement failed.
    for run in waiting.iter().chain([&followed.id]) {
        daemon.client.act_on_run(run, RunAction::Cancel, None).await?;
    }
    daemon.follow(&followed, "Canceled").await?;
    let (alone, beside) = measured?;
    let ratios: Vec<_> =
        beside.iter().zip(&alone).map(|(with, without)| with.time.div_duration_f64(without.time)).collect();
    let (ratio, doubt) = geometric_mean(&ratios);
    let time = |turns: &[Turn]| milliseconds(median(turns.iter().map(|turn| turn.time).collect()));
    let cpu = |turns: &[Turn]| milliseconds(turns.iter().map(|turn| turn.cpu).sum::<Duration>() / TURNS);
    rows.push((format!("a run with {RESOURCES} resources, alone"), time(&alone)));
    rows.push((format!("  while {FOLLOWERS} follow a log and {POLLING} ask for their runs"), time(&beside)));
    rows.push(("  ratio".into(), format!("{ratio:.3} ± {doubt:.3}")));
    rows.push((
        "  the daemon's time of a core meanwhile".into(),
        format!("{}, alone {}", cpu(&beside), cpu(&alone)),
    ));
    Ok(())
}

/// Returns the samples without and with background load.
async fn turns(
    daemon: &Daemon,
    followed: &str,
    waiting: &[String],
) -> anyhow::Result<(Vec<Turn>, Vec<Turn>)> {
    let id = daemon.client.workspace("bench").await?.id.clone();
    turn(daemon, &id).await?;
    let (mut alone, mut beside) = (Vec::new(), Vec::new());
    // Interleave the samples so that both see the same machine conditions.
    for _ in 0..TURNS {
        alone.push(turn(daemon, &id).await?);
        let mut others = others(daemon, followed, waiting).await?;
        beside.push(turn(daemon, &id).await?);
        ensure!(others.try_join_next().is_none(), "one of the others was turned away");
        others.shutdown().await;
    }
    Ok((alone, beside))
}

/// Returns the geometric mean and the half-width of its 95% confidence interval.
fn geometric_mean(ratios: &[f64]) -> (f64, f64) {
    let count = ratios.len() as f64;
    let mean = ratios.iter().map(|ratio| ratio.ln()).sum::<f64>() / count;
    let variance = ratios.iter().map(|ratio| (ratio.ln() - mean).powi(2)).sum::<f64>() / (count - 1.0);
    (mean.exp(), mean.exp() * 2.0 * (variance / count).sqrt())
}

/// The mean wall-clock time and daemon CPU time per run in one round.
struct Turn {
    time: Duration,
    cpu: Duration,
}

async fn turn(daemon: &Daemon, workspace: &str) -> anyhow::Result<Turn> {
    // Let the background clients finish connecting or disconnecting.
    sleep(POLL_INTERVAL).await;
    let (started, cpu) = (Instant::now(), daemon.cpu_time()?);
    for _ in 0..RUNS_IN_TURN {
        daemon.follow(&daemon.queue(workspace, true).await?, "Applied").await?;
    }
    Ok(Turn {
        time: started.elapsed() / RUNS_IN_TURN,
        cpu: daemon.cpu_time()?.saturating_sub(cpu) / RUNS_IN_TURN,
    })
}

/// Spawns background clients that run until an error occurs. Log followers start at the end of the log.
async fn others(
    daemon: &Daemon,
    followed: &str,
    waiting: &[String],
) -> anyhow::Result<JoinSet<anyhow::Result<()>>> {
    let mut others = JoinSet::new();
    let end =
        daemon.client.log_part(followed, client::Stage::Apply, client::LogPosition::Last(0)).await?.length;
    for _ in 0..FOLLOWERS {
        let (client, run) = (daemon.client.clone(), followed.to_owned());
        others.spawn(async move {
            let mut log = client.follow_log(&run, client::Stage::Apply, end);
            while let Some(client::Update::New(_)) = log.next().await.transpose()? {}
            Ok(())
        });
    }
    let http = reqwest::Client::new();
    for (place, run) in (0..).zip(waiting) {
        let (http, url) = (http.clone(), format!("http://{}/api/v2/runs/{run}", daemon.address));
        others.spawn(async move {
            sleep(POLL_INTERVAL * place / POLLING).await;
            loop {
                http.get(&url).bearer_auth(TOKEN).send().await?.error_for_status()?.bytes().await?;
                sleep(POLL_INTERVAL).await;
            }
        });
    }
    Ok(others)
}
