//! Authenticates an agent's requests.

use config::TokenDigest;
use lifecycle::StageError;
use lifecycle::id::{AgentId, AgentPoolId};
use lifecycle::job::Claim;
use runner::protocol::{self, Ticket};
use store::{Digest, JobRecord};

use super::job_token;
use crate::Engine;
use crate::context::Context;
use crate::run_data::job_result;

/// An agent whose token was valid when its request began.
#[derive(Debug, Clone, Copy)]
pub struct AgentCaller {
    pub(super) id: AgentId,
    pub(super) pool: AgentPoolId,
    pub(super) credential: Credential,
}

#[derive(Debug, Clone, Copy)]
pub(super) enum Credential {
    /// A token for every job of the pool.
    Pool(TokenDigest),
    /// A token for this claim only.
    Job(Ticket),
}

/// Why an agent's request is refused.
#[derive(Debug, thiserror::Error)]
pub enum AgentError {
    /// The token is not a valid pool token.
    #[error("the token is not a valid agent pool token")]
    Unauthorized,
    /// The request is invalid, and must not be retried.
    #[error("{0}")]
    Rejected(String),
    /// The job does not exist, has ended, or belongs to another agent.
    #[error("the job is not assigned to this agent")]
    Withdrawn,
    /// A store operation failed.
    #[error(transparent)]
    Store(#[from] store::Error),
    /// The daemon could not prepare the stage or handle its files.
    #[error(transparent)]
    Stage(#[from] StageError),
}

impl Engine {
    /// Authenticates an agent. `key` is the agent's own secret, which prevents impersonation within a pool.
    ///
    /// # Errors
    /// [`AgentError::Unauthorized`], or [`AgentError::Rejected`] for another protocol version or a missing key.
    pub fn authenticate_agent(
        &self,
        token: &str,
        version: &str,
        key: &str,
    ) -> Result<AgentCaller, AgentError> {
        let digest = TokenDigest::of(token);
        let of_pool = self.authorizer().authenticate_pool(&digest, self.context.now());
        let of_pool = of_pool.inspect(|_| self.token_uses().note(&digest, self.context.now()));
        let of_job = || {
            let (pool, ticket) = job_token::verify(&self.context.signing_keys.get()?.first.job_key, token)?;
            Some((pool, Credential::Job(ticket)))
        };
        let (pool, credential) = of_pool
            .map(|pool| (pool, Credential::Pool(digest)))
            .or_else(of_job)
            .ok_or(AgentError::Unauthorized)?;
        // An agent prints this error and keeps its jobs. It would give up a job that is `Withdrawn`.
        if version != protocol::VERSION {
            return Err(AgentError::Rejected(format!(
                "the agent uses protocol version {version:.20?}, and the daemon uses \"{}\"; install the daemon's version of \
                 signalbox ({}) on the agent. An apply on an older agent must end before the upgrade. If one is still \
                 running, let it end and keep the agent's data directory, so that the upgraded agent reports its result",
                protocol::VERSION,
                env!("CARGO_PKG_VERSION")
            )));
        }
        if key.len() < 32 {
            return Err(AgentError::Rejected(format!(
                "the header {} needs at least 32 characters",
                protocol::KEY_HEADER
            )));
        }
        let id = AgentId::from_entropy(Digest::of(format!("{pool} {key}").as_bytes()).first_half());
        Ok(AgentCaller { id, pool, credential })
    }
}

impl AgentCaller {
    pub(super) const fn claim(&self, ticket: Ticket) -> Claim {
        Claim { agent: self.id, epoch: ticket.epoch }
    }

    /// The job, if the ticket is this agent's current claim.
    pub(super) async fn job(&self, context: &Context, ticket: Ticket) -> Result<JobRecord, AgentError> {
        if matches!(self.credential, Credential::Job(own) if own != ticket) {
            return Err(AgentError::Unauthorized);
        }
        let record = context.store.job(ticket.run, ticket.stage).await?;
        record.filter(|record| record.job.belongs_to(self.claim(ticket))).ok_or(AgentError::Withdrawn)
    }

    /// Returns the agent's name, for logs and messages.
    pub(super) async fn name(&self, context: &Context) -> Result<String, store::Error> {
        job_result::agent_name(&context.store, self.id).await
    }
}
