//! The scope of an agent, authenticated by a pool token or a single-job token.

use axum::http::HeaderMap;
use engine::{AgentCaller, AgentError};
use runner::protocol::{KEY_HEADER, VERSION_HEADER};

use super::super::audit::Actor;
use super::super::permission::{Permission, PoolToken, Requirement};
use super::super::purpose::{Bearer, Purpose};
use super::{PathValues, Scope, Variable};
use crate::ApiState;
use crate::jsonapi::{ApiError, Result, bearer};

/// The calling agent. The engine checks job ownership.
pub(crate) struct OnAgent {
    pub(crate) api: ApiState,
    pub(crate) caller: AgentCaller,
}

impl Requirement for PoolToken {
    type Caller = OnAgent;

    fn permission(self) -> Permission {
        Permission::Agent
    }

    fn authenticate(api: &ApiState, headers: &HeaderMap) -> Result<OnAgent> {
        let token = bearer(headers).ok_or_else(ApiError::unauthorized)?;
        let header = |name: &str| headers.get(name).and_then(|value| value.to_str().ok()).unwrap_or_default();
        let caller = api.engine().authenticate_agent(token, header(VERSION_HEADER), header(KEY_HEADER))?;
        Ok(OnAgent { api: api.clone(), caller })
    }
}

impl Bearer for OnAgent {
    fn actor(&self) -> Actor {
        Actor { name: "system:agent".to_owned(), token: None }
    }

    fn purpose(&self) -> Purpose {
        Purpose::Any
    }
}

impl Scope for OnAgent {
    type Permission = PoolToken;
    const NAME: &'static str = "agent";

    fn variables() -> Vec<Variable> {
        vec![]
    }

    async fn resolve(agent: Self, _: PathValues, _: PoolToken) -> Result<Self> {
        Ok(agent)
    }
}

impl From<AgentError> for ApiError {
    fn from(error: AgentError) -> Self {
        match error {
            AgentError::Unauthorized => Self::unauthorized(),
            AgentError::Rejected(why) => Self::not_supported(why),
            AgentError::Withdrawn => Self::conflict(error.to_string()),
            AgentError::Store(error) => error.into(),
            AgentError::Stage(error) => Self::failure(store::Outage::of_stage(&error), &error),
        }
    }
}
