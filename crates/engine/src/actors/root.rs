//! The root supervisor.

use std::sync::Arc;
use std::time::Duration;

use async_util::Backoff;
use ractor::{Actor, ActorProcessingErr, ActorRef, SupervisionEvent};

use super::workspaces::Workspaces;
use crate::actors::supervise::{Children, Exhausted, Policy, Restart, stop_children};
use crate::context::Context;

/// The root supervisor. If the workspaces supervisor fails repeatedly, the root fails too and the daemon exits.
pub(crate) struct Root;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct WorkspacesKey;

const POLICY: Policy = Policy {
    max_restarts: 5,
    window: Duration::from_secs(60),
    backoff: Backoff { first: Duration::from_millis(100), max: Duration::from_secs(10) },
    exhausted: Exhausted::Escalate,
};

impl Actor for Root {
    type Msg = Restart<WorkspacesKey>;
    type State = Children<WorkspacesKey, Workspaces>;
    type Arguments = Arc<Context>;

    async fn pre_start(
        &self,
        _myself: ActorRef<Self::Msg>,
        context: Self::Arguments,
    ) -> Result<Self::State, ActorProcessingErr> {
        Ok(Children::new("supervisor of the workspaces", POLICY, move |_, _| (Workspaces, context.clone())))
    }

    async fn post_start(
        &self,
        myself: ActorRef<Self::Msg>,
        workspaces: &mut Self::State,
    ) -> Result<(), ActorProcessingErr> {
        workspaces.ensure(&myself, &WorkspacesKey).await.map(drop)
    }

    async fn handle(
        &self,
        myself: ActorRef<Self::Msg>,
        restart: Self::Msg,
        workspaces: &mut Self::State,
    ) -> Result<(), ActorProcessingErr> {
        workspaces.restart(&myself, restart).await
    }

    async fn handle_supervisor_evt(
        &self,
        myself: ActorRef<Self::Msg>,
        event: SupervisionEvent,
        workspaces: &mut Self::State,
    ) -> Result<(), ActorProcessingErr> {
        workspaces.ended(&myself, &event).map(drop)
    }

    async fn post_stop(
        &self,
        myself: ActorRef<Self::Msg>,
        _: &mut Self::State,
    ) -> Result<(), ActorProcessingErr> {
        stop_children(&myself).await;
        Ok(())
    }
}
