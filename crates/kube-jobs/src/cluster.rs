//! Requests to the API server, within one namespace. config/kubernetes/rbac.yaml permits exactly these.

use std::path::{Path, PathBuf};
use std::time::Duration;

use config::KubernetesConfig;
use k8s_openapi::api::batch::v1::Job;
use k8s_openapi::api::core::v1::{Event, Pod, Secret};
use k8s_openapi::serde::de::DeserializeOwned;
use kube::api::{DeleteParams, ListParams, PostParams, Preconditions};
use kube::config::{Kubeconfig, KubeconfigError};
use kube::{Api, Client};
use serde_json::{Value, json};

use crate::diagnosis::one_line;
use crate::manifest::POOL_LABEL;

const TIME_LIMIT: Duration = Duration::from_secs(15);

/// Why a request failed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Failure {
    /// The API server refused this request, with this status code.
    #[error("Kubernetes refused the request: {1}")]
    Refused(u16, String),
    /// The API server is unreachable, overloaded or failing, which may end without a change of settings.
    #[error("cannot use the API server: {0}")]
    Outage(String),
    /// No request is likely to succeed now, for another reason.
    #[error("{0}")]
    Unavailable(String),
}

#[derive(Clone)]
pub(crate) struct Cluster {
    client: Client,
    namespace: String,
    dry_run: bool,
}

/// The files with secrets that a kubeconfig refers to.
pub(crate) fn credential_files(kubeconfig: &Path) -> Vec<PathBuf> {
    let users = read(kubeconfig).map(|file| file.auth_infos).unwrap_or_default();
    let users = users.into_iter().filter_map(|user| user.auth_info);
    users.flat_map(|user| [user.token_file, user.client_key]).flatten().map(PathBuf::from).collect()
}

fn read(path: &Path) -> Result<Kubeconfig, String> {
    // Opening a named pipe would block.
    if path.metadata().is_ok_and(|file| !file.is_file()) {
        return Err(format!("{} is not a regular file", path.display()));
    }
    Kubeconfig::read_from(path).map_err(|error| match error {
        // The parser quotes lines, which may hold credentials.
        KubeconfigError::Parse(_) => format!("{} is not a valid kubeconfig", path.display()),
        error => error.to_string(),
    })
}

fn client(kubeconfig: Option<&Path>) -> Result<Client, String> {
    let mut config = match kubeconfig {
        Some(path) => kube::Config::try_from(read(path)?).map_err(|error| error.to_string())?,
        None => kube::Config::incluster().map_err(|error| {
            format!(
                "the daemon has no in-cluster credentials ({error}); set `kubeconfig`, or run it in a pod"
            )
        })?,
    };
    // The next reconciliation pass retries.
    config.default_retry = false;
    Client::try_from(config).map_err(|error| describe(&error))
}

fn describe(error: &kube::Error) -> String {
    match error {
        // The original error includes the credential plugin's output.
        kube::Error::Auth(_) => "cannot obtain a token from the token file or credential plugin".to_owned(),
        error => one_line(&text::innermost(error)),
    }
}

fn is_network_failure(error: &kube::Error) -> bool {
    // A rejected certificate has the same error type as a refused connection.
    matches!(error, kube::Error::Service(_) | kube::Error::HyperError(_))
        && !describe(error).to_lowercase().contains("certificate")
}

async fn send<T>(request: impl Future<Output = kube::Result<T>>) -> Result<T, Failure> {
    let problem = match tokio::time::timeout(TIME_LIMIT, Box::pin(request)).await {
        Ok(Ok(answer)) => return Ok(answer),
        Ok(Err(kube::Error::Api(status))) => match status.code {
            401 => format!("401 {}", one_line(&status.message)),
            code @ (408 | 429 | 500..) => {
                return Err(Failure::Outage(format!("{code} {}", one_line(&status.message))));
            }
            code => return Err(Failure::Refused(code, one_line(&status.message))),
        },
        Ok(Err(error)) if is_network_failure(&error) => return Err(Failure::Outage(describe(&error))),
        Ok(Err(error)) => describe(&error),
        Err(_) => return Err(Failure::Outage(format!("no answer within {TIME_LIMIT:?}"))),
    };
    Err(Failure::Unavailable(format!("cannot use the API server: {problem}")))
}

/// Maps an "already exists" conflict to `None`.
fn created<T>(answer: Result<T, Failure>) -> Result<Option<T>, Failure> {
    match answer {
        Err(Failure::Refused(409, message)) if message.contains("already exists") => Ok(None),
        answer => answer.map(Some),
    }
}

impl Cluster {
    /// Reads the credentials, which may run a plugin. Sends no request.
    pub(crate) async fn connect(settings: &KubernetesConfig) -> Result<Self, Failure> {
        let kubeconfig = settings.kubeconfig.clone();
        let client = async_util::spawn_blocking(move || client(kubeconfig.as_deref()));
        let client = match tokio::time::timeout(TIME_LIMIT, client).await {
            Ok(client) => client.map_err(|error| error.to_string()).flatten(),
            Err(_) => Err(format!("cannot obtain credentials within {TIME_LIMIT:?}")),
        };
        Ok(Self {
            client: client.map_err(Failure::Unavailable)?,
            namespace: settings.namespace.clone(),
            dry_run: false,
        })
    }

    /// Enables dry runs, in which the API server validates changes without applying them.
    pub(crate) fn dry_run(self) -> Self {
        Self { dry_run: true, ..self }
    }

    fn api<K>(&self) -> Api<K>
    where
        K: kube::Resource<Scope = k8s_openapi::NamespaceResourceScope, DynamicType = ()>,
    {
        Api::namespaced(self.client.clone(), &self.namespace)
    }

    /// The Jobs and pods of a pool. The pods are listed last, so a finished Job's pods are not out of date.
    pub(crate) async fn list(&self, pool: &str) -> Result<(Vec<Job>, Vec<Pod>), Failure> {
        let selector = ListParams::default().labels(&format!("{POOL_LABEL}={pool}"));
        let jobs = send(self.api::<Job>().list(&selector)).await?;
        Ok((jobs.items, send(self.api::<Pod>().list(&selector)).await?.items))
    }

    /// Why the Job controller last failed to create a pod. Only events record this.
    pub(crate) async fn creation_failure(&self, job_uid: &str) -> Result<Option<String>, Failure> {
        let selector =
            ListParams::default().fields(&format!("involvedObject.uid={job_uid},reason=FailedCreate"));
        let events = send(self.api::<Event>().list(&selector)).await?.items;
        let last = events.into_iter().max_by_key(|event| event.last_timestamp.clone());
        Ok(last.and_then(|event| event.message))
    }

    /// Sends untyped JSON, so that the API server judges every field of the template, however new or misspelled.
    pub(crate) async fn create_job(&self, job: &Value) -> Result<Option<Job>, Failure> {
        let dry_run = if self.dry_run { "&dryRun=All" } else { "" };
        let path =
            format!("/apis/batch/v1/namespaces/{}/jobs?fieldValidation=Strict{dry_run}", self.namespace);
        self.post(path, job).await
    }

    /// Submits a Job's pod in a dry run, because Pod Security is enforced on pods and not on Jobs.
    pub(crate) async fn try_pod(&self, job: &Value) -> Result<(), Failure> {
        let template = &job["spec"]["template"];
        let mut pod = json!({ "apiVersion": "v1", "kind": "Pod", "spec": template["spec"] });
        pod["metadata"] = template["metadata"].clone();
        pod["metadata"]["name"] = job["metadata"]["name"].clone();
        let path = format!("/api/v1/namespaces/{}/pods?dryRun=All", self.namespace);
        self.post::<Pod>(path, &pod).await.map(drop)
    }

    async fn post<K: DeserializeOwned>(&self, path: String, object: &Value) -> Result<Option<K>, Failure> {
        let request = http::Request::post(path).header(http::header::CONTENT_TYPE, "application/json");
        let request = request.body(object.to_string().into_bytes());
        created(send(async { self.client.request(request.map_err(kube::Error::HttpError)?).await }).await)
    }

    /// Creates a Secret. Returns `false` if it already exists.
    pub(crate) async fn create_secret(&self, secret: &Secret) -> Result<bool, Failure> {
        let options = PostParams { dry_run: self.dry_run, ..PostParams::default() };
        Ok(created(send(self.api::<Secret>().create(&options, secret)).await)?.is_some())
    }

    /// Deletes a Job. The garbage collector then deletes its pods and Secret.
    pub(crate) async fn delete_job(&self, name: &str, uid: &str) -> Result<(), Failure> {
        let preconditions = Some(Preconditions { uid: Some(uid.to_owned()), resource_version: None });
        let options = DeleteParams { dry_run: self.dry_run, preconditions, ..DeleteParams::background() };
        match send(self.api::<Job>().delete(name, &options)).await {
            Ok(_) | Err(Failure::Refused(404 | 409, _)) => Ok(()),
            Err(failure) => Err(failure),
        }
    }
}
