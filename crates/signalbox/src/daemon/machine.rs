//! Checks the changed settings that depend on the kernel or on a Kubernetes cluster, for reloads and for `config diff`.

use api::ConfigOrigin;
use config::{Config, KubernetesConfig};
use executor::Isolation;
use futures::future::BoxFuture;

use super::isolation;

/// The daemon's [`api::MachineCheck`].
pub(super) fn check<'a>(
    config: &'a mut Config,
    running: &'a Config,
    origin: ConfigOrigin,
) -> BoxFuture<'a, Result<Vec<String>, String>> {
    Box::pin(async move {
        if config.server.isolation != running.server.isolation {
            isolation::supported(config.server.isolation, Isolation::detect())
                .map_err(|error| error.to_string())?;
        }
        let checked = match origin {
            ConfigOrigin::Installed => kube_jobs::check(config, Some(running)).await.map(|()| Vec::new()),
            ConfigOrigin::Candidate => check_candidate_pools(config.clone(), running).await,
        };
        checked.map_err(|error| error.to_string())
    })
}

/// A kubeconfig can name a program to execute, so a client's candidate gets to use only those that the daemon already uses.
async fn check_candidate_pools(
    mut config: Config,
    running: &Config,
) -> Result<Vec<String>, kube_jobs::Error> {
    let is_new = |settings: &KubernetesConfig| {
        let mut used = running.agent_pools.values().flat_map(|pool| &pool.kubernetes);
        used.all(|other| other.kubeconfig != settings.kubeconfig)
    };
    let new = config.agent_pools.extract_if(.., |_, pool| pool.kubernetes.as_ref().is_some_and(is_new));
    let mut unchecked = Vec::new();
    for (name, pool) in new {
        kube_jobs::check_offline(&pool)?;
        unchecked.push(format!(
            "only the reload checks the access of the agent pool {name} to Kubernetes, because its credentials are new"
        ));
    }
    kube_jobs::check(&mut config, Some(running)).await?;
    Ok(unchecked)
}
