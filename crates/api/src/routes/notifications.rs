//! Notification configurations for workspaces and projects.

use admin::{NotificationChange, ShownNotification};
use lifecycle::access::{Action, ProjectRights};
use lifecycle::id::{OrganizationId, ProjectId, WorkspaceId};
use store::{Delivery, Notification, Object, ObjectFilter};
use wire::{
    Body, DeliveryResponse, FileDefinition, Identifier, NotificationAttributes, NotificationRelationships,
    NotificationSettings, One, Patch, ProjectAttributes, Relationship, WorkspaceAttributes,
};

use super::organizations::refused;
use crate::jsonapi::{ApiError, Result};
use crate::operation::{
    Ask, Created, NoContent, OnNotification, OnProject, OnWorkspace, Operation, Page, delete, get, patch,
    post,
};
use crate::reader::Reader;

pub(super) fn operations() -> Vec<Operation> {
    const OF_WORKSPACE: &str = "/api/v2/workspaces/{workspace}/notification-configurations";
    const OF_PROJECT: &str = "/api/v2/projects/{project}/notification-configurations";
    const ONE: &str = "/api/v2/notification-configurations/{notification_configuration}";
    const ENABLE: &str = "/api/v2/notification-configurations/{notification_configuration}/actions/enable";
    const VERIFY: &str = "/api/v2/notification-configurations/{notification_configuration}/actions/verify";
    vec![
        get(OF_WORKSPACE, Action::Manage).says("Lists the notifications of a workspace.").to(of_workspace),
        post(OF_WORKSPACE, Action::Manage).says("Creates a notification for a workspace.").to(create),
        get(OF_PROJECT, ProjectRights::UPDATE).says("Lists the notifications of a project.").to(of_project),
        post(OF_PROJECT, ProjectRights::UPDATE)
            .says("Creates a notification for all workspaces of a project.")
            .to(create_for_project),
        get(ONE, Action::Manage).says("Reads a notification, without its token.").to(read),
        patch(ONE, Action::Manage).says("Updates a notification.").to(change),
        delete(ONE, Action::Manage).says("Deletes a notification.").refuses().to(remove),
        post(ENABLE, Action::Manage)
            .says("Enables a notification, if its URL accepts a test message.")
            .asks_others()
            .refuses()
            .to(enable),
        post(VERIFY, Action::Manage).says("Sends a test message.").asks_others().to(verify),
    ]
}

fn response(url: &str, delivery: &Delivery) -> Option<DeliveryResponse> {
    let answer: webhooks::Answer = serde_json::from_value(delivery.answer.clone()?).ok()?;
    Some(DeliveryResponse {
        url: url.to_owned(),
        body: answer.body,
        code: answer.code.map(|code| code.to_string()).unwrap_or_default(),
        headers: answer.headers,
        sent_at: answer.sent_at,
        successful: answer.successful.to_string(),
    })
}

fn document(
    shown: &ShownNotification,
    deliveries: &[Delivery],
    definition: Option<FileDefinition>,
) -> wire::Notification {
    let ShownNotification { notification, url } = shown;
    let data = &notification.data;
    let attributes = NotificationAttributes {
        name: notification.name().to_owned(),
        destination_type: data.destination.as_str().into(),
        enabled: data.enabled,
        url: url.clone(),
        token: None,
        triggers: data.triggers.clone(),
        email_addresses: Vec::new(),
        delivery_responses: deliveries.iter().filter_map(|delivery| response(url, delivery)).collect(),
        created_at: notification.created_at,
        updated_at: notification.updated_at,
        signalbox: definition,
    };
    let parent = match notification.parent.parse::<ProjectId>() {
        Ok(project) => Identifier::of::<ProjectAttributes>(project),
        Err(_) => Identifier::of::<WorkspaceAttributes>(&notification.parent),
    };
    let relationships = NotificationRelationships {
        subscribable: Relationship::optional(Some(parent)),
        users: Relationship::many(Vec::new()),
    };
    wire::Notification::new(notification.id, attributes)
        .related(relationships)
        .link("self", format!("/api/v2/notification-configurations/{}", notification.id))
}

impl Reader {
    async fn notification(&self, one: Object<Notification>) -> Result<wire::Notification> {
        let deliveries = self.api.store().deliveries_of(one.id).await?;
        let shown = self.api.admin().shown_notification(one).await?;
        Ok(document(&shown, &deliveries, self.definition(shown.notification.id)))
    }

    async fn notifications_in(
        &self,
        parent: impl ToString,
        ask: &Ask,
    ) -> Result<Page<NotificationAttributes>> {
        let found = self.api.store().objects::<Notification>(&ObjectFilter::within(parent), ask.page).await?;
        let mut documents = Vec::with_capacity(found.items.len());
        for one in found.items {
            documents.push(self.notification(one).await?);
        }
        Ok(ask.paged(found.total, documents))
    }

    async fn make_notification(
        &self,
        organization: OrganizationId,
        parent: impl ToString + Send,
        settings: NotificationSettings,
    ) -> Result<Created<One<NotificationAttributes>>> {
        let made = self.api.admin().create_notification(organization, parent, change_of(settings)?).await?;
        Ok(Created(self.notification(made).await?.into()))
    }
}

/// Converts the request attributes to a [`NotificationChange`].
fn change_of(settings: NotificationSettings) -> Result<NotificationChange> {
    let NotificationSettings { name, destination_type, enabled, url, token, triggers } = settings;
    let destination = match destination_type {
        Patch::Keep | Patch::Clear => None,
        Patch::Set(word) => Some(match word.as_str() {
            "email" | "microsoft-teams" => {
                let why = format!(
                    "the destination {word} is not supported; use generic for a JSON webhook, or slack"
                );
                return Err(refused("destination-type", &why));
            }
            _ => word.parse().map_err(|why| refused("destination-type", &format!("{word:.40?} {why}")))?,
        }),
    };
    Ok(NotificationChange {
        name: name.apply(None),
        destination,
        enabled: enabled.apply(None),
        url: url.apply(None),
        // The token reads back as `null`, so only an empty string removes it.
        token: token.apply(None),
        triggers: triggers.apply(None),
    })
}

async fn of_workspace(on: OnWorkspace, ask: Ask) -> Result<Page<NotificationAttributes>> {
    let id: WorkspaceId = on.workspace.id;
    on.reader.notifications_in(id, &ask).await
}

async fn create(
    on: OnWorkspace,
    ask: Ask<Body<NotificationSettings>>,
) -> Result<Created<One<NotificationAttributes>>> {
    let workspace = &on.workspace;
    on.reader.make_notification(workspace.organization, workspace.id, ask.body.data.attributes).await
}

async fn of_project(on: OnProject, ask: Ask) -> Result<Page<NotificationAttributes>> {
    on.reader.notifications_in(on.project.id, &ask).await
}

async fn create_for_project(
    on: OnProject,
    ask: Ask<Body<NotificationSettings>>,
) -> Result<Created<One<NotificationAttributes>>> {
    let project = &on.project;
    on.reader.make_notification(project.organization, project.id, ask.body.data.attributes).await
}

async fn read(on: OnNotification, _: Ask) -> Result<One<NotificationAttributes>> {
    Ok(on.reader.notification(on.notification).await?.into())
}

async fn change(
    on: OnNotification,
    ask: Ask<Body<NotificationSettings>>,
) -> Result<One<NotificationAttributes>> {
    let change = change_of(ask.body.data.attributes)?;
    let changed = on.reader.api.admin().change_notification(&on.notification, change).await?;
    Ok(on.reader.notification(changed).await?.into())
}

async fn enable(on: OnNotification, _: Ask) -> Result<One<NotificationAttributes>> {
    let change = NotificationChange { enabled: Some(true), ..NotificationChange::default() };
    let changed = on.reader.api.admin().change_notification(&on.notification, change).await?;
    Ok(on.reader.notification(changed).await?.into())
}

async fn remove(on: OnNotification, _: Ask) -> Result<NoContent> {
    on.reader.api.admin().discard::<Notification>(on.notification.id).await?;
    Ok(NoContent)
}

async fn verify(on: OnNotification, _: Ask) -> Result<One<NotificationAttributes>> {
    let admin = on.reader.api.admin();
    admin.try_address(on.notification.id, &on.notification.data).await.map_err(ApiError::from)?;
    Ok(on.reader.notification(on.notification).await?.into())
}
