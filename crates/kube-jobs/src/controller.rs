//! Runs one task for each pool and namespace, and follows the configuration.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use config::KubernetesConfig;
use engine::Engine;
use lifecycle::job::JobState;
use tokio::task::{Id, JoinSet};
use tokio::time::{sleep, timeout};

use crate::cluster::{Cluster, Failure};
use crate::reconcile::{Pass, PassState};

/// The pauses between passes. A change in the daemon ends a pause early.
const MIN_PAUSE: Duration = Duration::from_millis(250);
const BUSY_PAUSE: Duration = Duration::from_secs(2);
const IDLE_PAUSE: Duration = Duration::from_secs(60);
/// How long a cluster that is no longer configured may be unavailable before its Jobs are left to Kubernetes.
const RETIRED_CLUSTER_TIMEOUT: Duration = Duration::from_secs(600);

/// A pool in one namespace.
#[derive(Clone)]
struct PoolNamespace {
    pool: String,
    /// Only the kubeconfig and the namespace are current.
    settings: KubernetesConfig,
}

impl PoolNamespace {
    fn matches(&self, pool: &str, other: &KubernetesConfig) -> bool {
        self.pool == pool
            && self.settings.namespace == other.namespace
            && self.settings.kubeconfig == other.kubeconfig
    }
}

/// Manages the Jobs of all Kubernetes pools. Dropping the future does not affect running pods.
pub async fn run(engine: Engine) {
    let (mut tasks, mut places) = (JoinSet::new(), HashMap::<Id, PoolNamespace>::new());
    let mut changes = engine.job_changes();
    loop {
        for (name, pool) in &engine.config().agent_pools {
            if let Some(settings) = &pool.kubernetes
                && !places.values().any(|place| place.matches(name, settings))
            {
                let place = PoolNamespace { pool: name.clone(), settings: settings.clone() };
                places.insert(tasks.spawn(manage(engine.clone(), place.clone())).id(), place);
            }
        }
        tokio::select! {
            () = changes.changed() => {}
            Some(ended) = tasks.join_next_with_id() => {
                let id = ended.map(|(id, ())| id).unwrap_or_else(|error| {
                    tracing::error!(%error, "the task of a Kubernetes pool failed; restarting it");
                    error.id()
                });
                places.remove(&id);
                sleep(BUSY_PAUSE).await;
            }
        }
    }
}

/// Reconciles a pool's namespace until it is no longer configured and has no Jobs.
async fn manage(engine: Engine, place: PoolNamespace) {
    let (pool, mut changes) = (place.pool.as_str(), engine.job_changes());
    let (mut connection, mut memory, mut failing_since) = (None, PassState::default(), None::<Instant>);
    loop {
        let config = engine.config();
        let configured = config.agent_pools.get(pool).and_then(|pool| pool.kubernetes.as_ref());
        if configured.is_none() {
            engine.explain_jobs(pool, HashMap::new());
        }
        let settings = configured.filter(|settings| place.matches(pool, settings));
        let pass = async {
            let cluster = match connection.take() {
                Some(cluster) => cluster,
                // Reconnect after each failure, so that new credentials take effect.
                None => Cluster::connect(&place.settings).await?,
            };
            let signer =
                engine.job_signer().await.map_err(|error| Failure::Unavailable(error.to_string()))?;
            let pass = Pass {
                engine: &engine,
                cluster: &cluster,
                signer: &signer,
                pool,
                settings,
                memory: &mut memory,
            };
            let is_busy = pass.run().await?;
            connection = Some(cluster);
            Ok::<_, Failure>(is_busy)
        };
        match Box::pin(pass).await {
            Ok(false) if settings.is_none() => return,
            Ok(is_busy) => {
                if failing_since.take().is_some() {
                    tracing::info!(pool, "Kubernetes is available again");
                }
                sleep(MIN_PAUSE).await;
                let _ = timeout(if is_busy { BUSY_PAUSE } else { IDLE_PAUSE }, changes.changed()).await;
            }
            Err(failure) => {
                let since = failing_since.get_or_insert_with(|| {
                    tracing::warn!(pool, error = %failure, "cannot manage Kubernetes Jobs; retrying");
                    Instant::now()
                });
                if settings.is_some() {
                    explain_outage(&engine, pool, &failure).await;
                } else if since.elapsed() > RETIRED_CLUSTER_TIMEOUT {
                    return;
                }
                // An outage does not count towards `start_time_limit`.
                memory = PassState::default();
                sleep(BUSY_PAUSE).await;
            }
        }
    }
}

async fn explain_outage(engine: &Engine, pool: &str, failure: &Failure) {
    let jobs = engine.jobs_of_pool(pool).await.unwrap_or_default();
    let offered = jobs.iter().filter(|job| job.state == JobState::Offered);
    let note = format!("the Kubernetes cluster of pool {pool}: {failure}");
    engine.explain_jobs(pool, offered.map(|job| (job.ticket.run, note.clone())).collect());
}
