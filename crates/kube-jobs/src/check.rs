//! Tests a pool's settings against its cluster, with dry runs.

use config::{AgentPoolConfig, Config, KubernetesConfig};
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
/// The first setting that is wrong. An outage rejects a reload, but does not prevent a start.
pub async fn check(config: &mut Config, running: Option<&Config>) -> Result<(), Error> {
    for (name, pool) in &config.agent_pools {
        let Some(settings) = &pool.kubernetes else { continue };
        config.secret_files.extend(settings.kubeconfig.iter().flat_map(|path| credential_files(path)));
        if running.and_then(|running| running.agent_pools.get(name)) == Some(pool) {
            continue;
        }
        let error = |(setting, problem)| Error { pool: name.clone(), setting, problem };
        let template = template(pool, settings)?;
        let connected = Cluster::connect(settings).await;
        let cluster = connected.map_err(|failure| error((KUBECONFIG, failure.to_string())))?.dry_run();
        match Box::pin(try_requests(&cluster, settings, &template)).await {
            Err(outage @ Failure::Outage(_)) if running.is_none() => {
                tracing::warn!("{}; the pool's runs will wait", error(attribute(&outage)));
            }
            tried => tried.map_err(|failure| error(attribute(&failure)))?,
        }
    }
    Ok(())
}

/// Checks what needs no access to the pool's cluster.
///
/// # Errors
/// The pod template is invalid.
pub fn check_offline(pool: &AgentPoolConfig) -> Result<(), Error> {
    pool.kubernetes.as_ref().map_or(Ok(()), |settings| template(pool, settings).map(drop))
}

fn template(pool: &AgentPoolConfig, settings: &KubernetesConfig) -> Result<Template, Error> {
    let error = |problem| Error { pool: pool.name.clone(), setting: TEMPLATE, problem };
    Template::parse(settings.pod_template.expose()).map_err(error)
}

async fn try_requests(
    cluster: &Cluster,
    settings: &KubernetesConfig,
    template: &Template,
) -> Result<(), Failure> {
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
    cluster.list(pool).await?;
    cluster.creation_failure("check").await?;
    ignore_quota(cluster.create_job(&job).await)?;
    ignore_quota(cluster.create_secret(&manifest::secret(pool, ticket, "check", "check")).await)?;
    cluster.delete_job(&manifest::name(ticket), "check").await?;
    match ignore_quota(cluster.try_pod(&job).await) {
        // The permission is optional, and other admission rules may treat the Job controller's pods differently.
        Err(Failure::Refused(_, reason)) if !reason.contains("violates PodSecurity") => {
            tracing::warn!(namespace = settings.namespace, reason, "a dry run of the pool's pod was refused");
            Ok(())
        }
        tried => tried,
    }
}

/// A full quota is temporary.
fn ignore_quota<T>(response: Result<T, Failure>) -> Result<(), Failure> {
    match response {
        Err(Failure::Refused(403, message)) if message.contains("exceeded quota") => Ok(()),
        response => response.map(drop),
    }
}

/// Attributes a failed request to a setting.
fn attribute(failure: &Failure) -> (&'static str, String) {
    match failure {
        Failure::Refused(403, message) if message.contains(" cannot ") => (
            KUBECONFIG,
            format!("{failure}; check `namespace`, and grant the role in config/kubernetes/rbac.yaml"),
        ),
        Failure::Refused(404, _) => (NAMESPACE, format!("{failure}; create the namespace")),
        Failure::Refused(..) => (TEMPLATE, failure.to_string()),
        Failure::Outage(_) | Failure::Unavailable(_) => {
            (KUBECONFIG, format!("{failure}; check the cluster's address and credentials"))
        }
    }
}
