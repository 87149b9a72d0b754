//! The root supervisor.

use std::sync::Arc;
use std::time::Duration;

use ractor::{Actor, ActorProcessingErr, ActorRef, SupervisionEvent};

use super::STOP_GRACE;
use super::workspaces::Workspaces;
use crate::actors::supervise::{Children, Exhausted, Policy, Restart};
use crate::automation::Automation;
use crate::context::Context;
use crate::follow_up::FollowUp;

/// The root supervisor. If the workspaces supervisor fails repeatedly, the root fails too and the daemon exits.
pub(crate) struct Root;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct WorkspacesKey;

/// The child key of the follow-up actor.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct FollowUpKey;

/// The child key of the automation actor.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct AutomationKey;

pub(crate) enum RootMessage {
    Automation(Restart<AutomationKey>),
    Workspaces(Restart<WorkspacesKey>),
    FollowUp(Restart<FollowUpKey>),
}

impl From<Restart<WorkspacesKey>> for RootMessage {
    fn from(restart: Restart<WorkspacesKey>) -> Self {
        Self::Workspaces(restart)
    }
}

impl From<Restart<FollowUpKey>> for RootMessage {
    fn from(restart: Restart<FollowUpKey>) -> Self {
        Self::FollowUp(restart)
    }
}

impl From<Restart<AutomationKey>> for RootMessage {
    fn from(restart: Restart<AutomationKey>) -> Self {
        Self::Automation(restart)
    }
}

/// The root's children.
pub(crate) struct RootState {
    workspaces: Children<WorkspacesKey, Workspaces>,
    follow_up: Children<FollowUpKey, FollowUp>,
    automation: Children<AutomationKey, Automation>,
}

const POLICY: Policy = Policy {
    max_restarts: 5,
    window: Duration::from_secs(60),
    initial_backoff: Duration::from_millis(100),
    max_backoff: Duration::from_secs(10),
    exhausted: Exhausted::Escalate,
};

/// Never escalates, because runs do not depend on the follow-up and automation actors.
const FOLLOW_UP: Policy = Policy { exhausted: Exhausted::KeepTrying, ..POLICY };

impl Actor for Root {
    type Msg = RootMessage;
    type State = RootState;
    type Arguments = Arc<Context>;

    async fn pre_start(
        &self,
        _myself: ActorRef<Self::Msg>,
        context: Self::Arguments,
    ) -> Result<Self::State, ActorProcessingErr> {
        let (followed, automated) = (context.clone(), context.clone());
        Ok(RootState {
            workspaces: Children::new("supervisor of the workspaces", POLICY, move |_, _| {
                (Workspaces, context.clone())
            }),
            follow_up: Children::new("follow-up actor", FOLLOW_UP, move |_, _| (FollowUp, followed.clone())),
            automation: Children::new("automation actor", FOLLOW_UP, move |_, _| {
                (Automation, automated.clone())
            }),
        })
    }

    async fn post_start(
        &self,
        myself: ActorRef<Self::Msg>,
        children: &mut Self::State,
    ) -> Result<(), ActorProcessingErr> {
        children.workspaces.ensure(&myself, &WorkspacesKey).await?;
        children.automation.ensure(&myself, &AutomationKey).await?;
        children.follow_up.ensure(&myself, &FollowUpKey).await.map(drop)
    }

    async fn handle(
        &self,
        myself: ActorRef<Self::Msg>,
        message: RootMessage,
        children: &mut Self::State,
    ) -> Result<(), ActorProcessingErr> {
        match message {
            RootMessage::Automation(restart) => children.automation.restart(&myself, restart).await,
            RootMessage::Workspaces(restart) => children.workspaces.restart(&myself, restart).await,
            RootMessage::FollowUp(restart) => children.follow_up.restart(&myself, restart).await,
        }
    }

    async fn handle_supervisor_evt(
        &self,
        myself: ActorRef<Self::Msg>,
        event: SupervisionEvent,
        children: &mut Self::State,
    ) -> Result<(), ActorProcessingErr> {
        children.workspaces.ended(&myself, &event)?;
        children.automation.ended(&myself, &event)?;
        children.follow_up.ended(&myself, &event).map(drop)
    }

    async fn post_stop(
        &self,
        myself: ActorRef<Self::Msg>,
        _: &mut Self::State,
    ) -> Result<(), ActorProcessingErr> {
        // ractor kills the children of a stopped actor, so stop them gracefully first.
        myself.get_cell().stop_children_and_wait(None, Some(STOP_GRACE)).await;
        Ok(())
    }
}
