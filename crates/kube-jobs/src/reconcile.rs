//! One reconciliation pass over a pool, which creates, diagnoses and deletes its Jobs.

use std::collections::{HashMap, HashSet};
use std::time::{Duration, Instant};

use config::KubernetesConfig;
use engine::{Engine, JobSigner, PoolJob};
use jiff::{SignedDuration, Timestamp};
use kube::ResourceExt as _;
use lifecycle::Stage;
use lifecycle::id::RunId;
use lifecycle::job::JobState;
use runner::protocol::Ticket;

use crate::cluster::{Cluster, Failure};
use crate::diagnosis::{Diagnosis, diagnose, one_line};
use crate::manifest::{self, JOB_LABEL, Launch, Template};

/// State carried between passes. Losing it only restarts the time limits.
#[derive(Default)]
pub(crate) struct PassState {
    /// When each offered job became eligible to start.
    since: HashMap<Ticket, Instant>,
    /// The UIDs of the Jobs whose Secrets were created.
    with_secret: HashSet<String>,
}

/// A Job in the cluster.
struct Found {
    name: String,
    uid: String,
    diagnosis: Diagnosis,
}

/// The outcome of an attempt to start an offered job.
enum Attempt {
    Waiting(String),
    Failed(String),
}

pub(crate) struct Pass<'a> {
    pub(crate) engine: &'a Engine,
    pub(crate) cluster: &'a Cluster,
    pub(crate) signer: &'a JobSigner,
    pub(crate) pool: &'a str,
    /// `None` if the pool no longer uses this namespace. Its remaining Jobs are then only removed.
    pub(crate) settings: Option<&'a KubernetesConfig>,
    pub(crate) memory: &'a mut PassState,
}

fn internal(error: impl std::fmt::Display) -> Failure {
    Failure::Unavailable(error.to_string())
}

impl Pass<'_> {
    /// Runs the pass. Returns whether the pool has any open jobs or Kubernetes Jobs.
    pub(crate) async fn run(mut self) -> Result<bool, Failure> {
        let (jobs, pods) = self.cluster.list(&self.signer.pool_identity(self.pool)).await?;
        // Read the store after the cluster, so a pod that has reported and exited never looks like a failure.
        let open = self.engine.jobs_of_pool(self.pool).await.map_err(internal)?;
        let mut found = HashMap::new();
        for job in &jobs {
            let Some(ticket) = job.labels().get(JOB_LABEL).and_then(|label| label.parse::<Ticket>().ok())
            else {
                continue;
            };
            let (name, uid) = (job.name_any(), job.uid().unwrap_or_default());
            let job = Found { name, uid, diagnosis: diagnose(job, &pods) };
            if open.iter().any(|open| open.ticket == ticket) || self.may_hold_state(ticket, &job).await? {
                found.insert(ticket, job);
                continue;
            }
            match self.cluster.delete_job(&job.name, &job.uid).await {
                // Continue with the rest of the pool.
                Err(error @ Failure::Refused(..)) => {
                    tracing::warn!(job = job.name, %error, "cannot delete a Kubernetes Job")
                }
                deleted => deleted?,
            }
        }
        self.memory.since.retain(|ticket, _| open.iter().any(|open| open.ticket == *ticket));
        self.memory.with_secret.retain(|uid| found.values().any(|job| job.uid == *uid));
        let Some(settings) = self.settings else { return Ok(!found.is_empty()) };
        let notes = self.advance(settings, &open, &found).await?;
        self.engine.explain_jobs(self.pool, notes);
        Ok(!(open.is_empty() && found.is_empty()))
    }

    /// The pod of an apply that was force-canceled, or that a restored daemon does not know, may have the only copy of a state.
    async fn may_hold_state(&self, ticket: Ticket, job: &Found) -> Result<bool, Failure> {
        if ticket.stage != Stage::Apply || job.diagnosis != Diagnosis::Running {
            return Ok(false);
        }
        let record = self.engine.store().job(ticket.run, ticket.stage).await.map_err(internal)?;
        Ok(!record.is_some_and(|record| matches!(record.job.state, JobState::Ended(_) | JobState::Revoked)))
    }

    /// Starts offered jobs, and returns each run's wait reason.
    async fn advance(
        &mut self,
        settings: &KubernetesConfig,
        open: &[PoolJob],
        found: &HashMap<Ticket, Found>,
    ) -> Result<HashMap<RunId, String>, Failure> {
        let (mut notes, mut taken) = (HashMap::new(), found.len());
        for job in open {
            let (ticket, found) = (job.ticket, found.get(&job.ticket));
            let name = format!("Kubernetes Job {}/{}", settings.namespace, manifest::name(ticket));
            if job.state != JobState::Offered {
                notes.extend(stall_reason(job, found, &name).map(|note| (ticket.run, note)));
                continue;
            }
            if found.is_none() && taken >= settings.max_jobs {
                self.memory.since.remove(&ticket);
                let limit = settings.max_jobs;
                notes.insert(
                    ticket.run,
                    format!("a Job to end in pool {}, whose max_jobs is {limit}", self.pool),
                );
                continue;
            }
            taken += usize::from(found.is_none());
            let waited = self.memory.since.entry(ticket).or_insert_with(Instant::now).elapsed();
            let attempt = match self.attempt(settings, job, found).await {
                Err(refusal @ Failure::Refused(..)) => Attempt::Waiting(refusal.to_string()),
                attempt => attempt?,
            };
            let error = match attempt {
                Attempt::Waiting(why) if waited < settings.start_time_limit => {
                    notes.insert(ticket.run, format!("{name}: {why}"));
                    continue;
                }
                Attempt::Waiting(why) => {
                    format!(
                        "{name} did not start within {} (start_time_limit): {why}",
                        format_duration(settings.start_time_limit)
                    )
                }
                Attempt::Failed(why) => {
                    format!("{name} failed before it started the {}: {why}", ticket.stage)
                }
            };
            self.engine.refuse_job(ticket, error).await.map_err(internal)?;
        }
        Ok(notes)
    }

    async fn attempt(
        &mut self,
        settings: &KubernetesConfig,
        job: &PoolJob,
        found: Option<&Found>,
    ) -> Result<Attempt, Failure> {
        const NO_POD: &str = "the pod has not been created";
        let Some(Found { name, uid, diagnosis }) = found else {
            let template = match Template::parse(settings.pod_template.expose()) {
                Ok(template) => template,
                Err(problem) => return Ok(Attempt::Failed(problem)),
            };
            let manifest = template.job(&Launch {
                pool: &self.signer.pool_identity(self.pool),
                ticket: job.ticket,
                platform: job.platform.as_deref(),
                address: &settings.address,
                pass_env: &settings.pass_env,
                cancel_grace: self.engine.config().server.cancel_grace,
            });
            if let Some(uid) = self.cluster.create_job(&manifest).await?.and_then(|created| created.uid()) {
                tracing::info!(
                    job = manifest::name(job.ticket),
                    pool = self.pool,
                    "created a Kubernetes Job"
                );
                self.provide_secret(job.ticket, &uid).await?;
            }
            return Ok(Attempt::Waiting(NO_POD.to_owned()));
        };
        Ok(match diagnosis {
            Diagnosis::Failed(why) => Attempt::Failed(why.clone()),
            Diagnosis::Disrupted(why) => {
                // Nothing has started, so the next pass can recreate the Job.
                self.cluster.delete_job(name, uid).await?;
                Attempt::Waiting(why.clone())
            }
            Diagnosis::Running => Attempt::Waiting(format!(
                "the pod is running, but has not contacted the daemon at {}",
                settings.address
            )),
            Diagnosis::Pending(why) => {
                self.provide_secret(job.ticket, uid).await?;
                Attempt::Waiting(why.clone())
            }
            Diagnosis::NoPod => {
                self.provide_secret(job.ticket, uid).await?;
                let refusal = self.cluster.creation_failure(uid).await?;
                Attempt::Waiting(
                    refusal.map_or(NO_POD.to_owned(), |why| format!("{NO_POD}: {}", one_line(&why))),
                )
            }
        })
    }

    /// An existing Secret may belong to a deleted Job of the same name, and be about to disappear, so only a creation counts.
    async fn provide_secret(&mut self, ticket: Ticket, uid: &str) -> Result<(), Failure> {
        if !self.memory.with_secret.contains(uid) {
            let (pool, token) = (self.signer.pool_identity(self.pool), self.signer.token(self.pool, ticket));
            if self.cluster.create_secret(&manifest::secret(&pool, ticket, uid, &token)).await? {
                self.memory.with_secret.insert(uid.to_owned());
            }
        }
        Ok(())
    }
}

/// Explains a started job whose pod is unlikely to report.
fn stall_reason(job: &PoolJob, found: Option<&Found>, name: &str) -> Option<String> {
    let JobState::Started(_, lease) = job.state else { return None };
    let why = match found.map(|found| &found.diagnosis) {
        Some(Diagnosis::Failed(why)) => why,
        _ if lease > Timestamp::now() => return None,
        Some(Diagnosis::Disrupted(why)) => why,
        Some(_) => "the pod is not responding",
        None => "the Job was deleted",
    };
    let advice = if job.ticket.stage == Stage::Apply {
        "; to give up, cancel and then force-cancel the run"
    } else {
        ""
    };
    Some(format!("the result of {name}: {why}{advice}"))
}

fn format_duration(duration: Duration) -> String {
    format!("{:#}", SignedDuration::try_from(duration).unwrap_or(SignedDuration::MAX))
}
