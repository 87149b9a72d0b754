//! Tests a pool's settings against its cluster, with dry runs.

use config::{Config, KubernetesConfig};
use lifecycle::Stage;
use lifecycle::id::RunId;
use runner::protocol::Ticket;

use crate::cluster::{Cluster, Failure, credential_files};
use crate::error::Error;
use crate::manifest::{self, Launch, Template};

const TEMPLATE: &str = "kubernetes.pod_template";
const NAMESPACE: &str = "kubernetes.namespace";
const KUBECONFIG: &str = "kubernetes.kubeconfig";

/// Checks the Kubernetes pools that differ from the `running` configuration, so an outage blocks no unrelated reload. Adds the
/// files that a kubeconfig refers to to the secret files of `config`.
///
/// # Errors
/// The first setting that is wrong.
pub async fn check(config: &mut Config, running: Option<&Config>) -> Result<(), Error> {
    for (name, pool) in &config.agent_pools {
        let Some(settings) = &pool.kubernetes else { continue };
        config.secret_files.extend(settings.kubeconfig.iter().flat_map(|path| credential_files(path)));
        if running.and_then(|running| running.agent_pools.get(name)) != Some(pool) {
            let checked = Box::pin(check_pool(settings)).await;
            checked.map_err(|(setting, problem)| Error { pool: name.clone(), setting, problem })?;
        }
    }
    Ok(())
}

async fn check_pool(settings: &KubernetesConfig) -> Result<(), (&'static str, String)> {
    let template = Template::parse(settings.pod_template.expose()).map_err(|problem| (TEMPLATE, problem))?;
    let cluster = Cluster::connect(settings).await.map_err(|failure| (KUBECONFIG, failure.to_string()))?;
    let cluster = cluster.dry_run();
    let ticket = Ticket { run: RunId::from_entropy([0; 16]), stage: Stage::Plan, epoch: 0 };
    let (pool, cancel_grace) = ("check", std::time::Duration::ZERO);
    let job = template.job(&Launch {
        pool,
        ticket,
        platform: None,
        address: &settings.address,
        pass_env: &settings.pass_env,
        cancel_grace,
    });
    judge(cluster.list(pool).await.map(drop))?;
    judge(cluster.creation_failure("check").await.map(drop))?;
    judge(cluster.create_job(&job).await.map(drop))?;
    judge(cluster.create_secret(&manifest::secret(pool, ticket, "check", "check")).await.map(drop))?;
    judge(cluster.delete_job(&manifest::name(ticket), "check").await)
}

/// Attributes a failed request to a setting.
fn judge(answer: Result<(), Failure>) -> Result<(), (&'static str, String)> {
    let Err(failure) = answer else { return Ok(()) };
    Err(match &failure {
        // a full quota is temporary
        Failure::Refused(403, message) if message.contains("exceeded quota") => return Ok(()),
        Failure::Refused(403, message) if message.contains(" cannot ") => (
            KUBECONFIG,
            format!("{failure}; check `namespace`, and grant the role in config/kubernetes/rbac.yaml"),
        ),
        Failure::Refused(404, _) => (NAMESPACE, format!("{failure}; create the namespace")),
        Failure::Refused(..) => (TEMPLATE, failure.to_string()),
        Failure::Unavailable(_) => {
            (KUBECONFIG, format!("{failure}; check the cluster's address and credentials"))
        }
    })
}
