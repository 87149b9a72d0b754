//! The form for a notification of a workspace or of its project.

use axum::extract::{Form, Path};
use axum::response::{Redirect, Response};
use client::{Client, DEFAULT_TRIGGERS, Scope, TRIGGERS};
use wire::{Notification, NotificationSettings, Patch};

use crate::fields::Submitted;
use crate::form::{Deletion, Field, FormPage, edited, not_allowed, require_editable};
use crate::problem::{Result, unless_hidden};
use crate::session::CurrentUser;
use crate::workspace_head::{ItemPath, WorkspaceHeader};

fn fields(notification: Option<&Notification>) -> Vec<Field> {
    let is_new = notification.is_none();
    let mut fields =
        vec![Field::line("name", "Name", notification.map_or("", |one| &one.name)).required(true)];
    let types = [("slack", "Slack"), ("microsoft-teams", "Microsoft Teams"), ("generic", "Webhook (JSON)")];
    fields.extend(is_new.then(|| Field::select("destination-type", "Type", "", types)));
    let help = |for_new| if is_new { for_new } else { "Leave it empty to keep the current one." };
    fields.extend([
        Field::line("url", "URL", "").secret(true).required(is_new).help(help("It is not shown again.")),
        Field::line("token", "Signing key", "").secret(true).help(help("Optional, for webhooks.")),
        Field::checkbox("enabled", "Enabled", notification.is_none_or(|one| one.enabled))
            .help("Saving an enabled notification sends a test message. Choose its events:"),
    ]);
    let is_sent = |name| {
        notification
            .map_or(DEFAULT_TRIGGERS.contains(&name), |one| one.triggers.iter().any(|own| own == name))
    };
    fields.extend(TRIGGERS.map(|(name, label)| Field::checkbox(name, label, is_sent(name))));
    fields
}

fn settings(submitted: &Submitted, current: Option<&Notification>) -> NotificationSettings {
    let is_new = current.is_none();
    let names = TRIGGERS.map(|(name, _)| name);
    let sets_triggers = is_new || names.iter().any(|name| !submitted.toggled(name).is_kept());
    // The list is sent whole, so an event that the user left alone keeps its current value.
    let is_sent = |name: &&str| match current.filter(|_| submitted.toggled(name).is_kept()) {
        Some(current) => current.triggers.iter().any(|own| own == name),
        None => submitted.is_checked(name),
    };
    let triggers = names.into_iter().filter(is_sent).map(str::to_owned).collect();
    NotificationSettings {
        name: submitted.changed("name"),
        destination_type: submitted.changed("destination-type"),
        enabled: if is_new {
            Patch::Set(submitted.is_checked("enabled"))
        } else {
            submitted.toggled("enabled")
        },
        url: submitted.secret("url").map(|url| url.trim().to_owned()),
        token: submitted.secret("token"),
        triggers: if sets_triggers { Patch::Set(triggers) } else { Patch::Keep },
    }
}

/// The notifications of a workspace, or those of its project.
pub(super) struct Notifications {
    /// The segment of their forms' paths.
    pub(super) segment: &'static str,
    pub(super) all: Vec<Notification>,
    scope: Scope,
}

impl Notifications {
    /// `None` if the user may not manage them.
    pub(super) async fn of(
        client: &Client,
        head: &WorkspaceHeader,
        of_project: bool,
    ) -> Result<Option<Self>> {
        let (segment, scope) = match head.workspace.relationships.project.to_one() {
            Some(project) if of_project => ("project-notifications", Scope::Project(project.id.clone())),
            _ => ("notifications", Scope::Workspace(head.workspace.id.clone())),
        };
        Ok(unless_hidden(client.notifications(&scope).await)?.map(|all| Self { segment, all, scope }))
    }
}

/// A notification that the user may edit or create.
struct Target {
    client: Client,
    scope: Scope,
    found: Option<Notification>,
    form: FormPage,
    /// The path of the page that lists it.
    parent: String,
}

impl Target {
    async fn of(user: &CurrentUser, path: &ItemPath, of_project: bool) -> Result<Self> {
        let (client, layout, head) = WorkspaceHeader::of(user, &path.workspace, "settings").await?;
        let owner = if of_project { "project" } else { "workspace" };
        let Some(Notifications { segment, all, scope }) =
            Notifications::of(&client, &head, of_project).await?
        else {
            return Err(not_allowed(&format!("change this {owner}'s notifications")));
        };
        let found = edited(all, &path.id, |one| &one.id)?;
        require_editable("notification", found.as_ref().and_then(|one| one.signalbox.as_ref()))?;
        let deletion = found.as_ref().map(|one| Deletion {
            path: format!("{}/{segment}/{}", head.address, one.id),
            label: "Delete notification",
            warning: "No more messages are sent to its URL.",
        });
        let verb = if found.is_some() { "Edit" } else { "New" };
        let title = format!("{verb} {}notification", if of_project { "project " } else { "" });
        let form =
            FormPage::new(layout, title, head.link_to_tab(), fields(found.as_ref())).deletion(deletion);
        Ok(Self { client, scope, found, form, parent: head.tab_path() })
    }
}

pub(super) async fn edit<const OF_PROJECT: bool>(
    user: CurrentUser,
    Path(path): Path<ItemPath>,
) -> Result<Response> {
    Target::of(&user, &path, OF_PROJECT).await?.form.show()
}

pub(super) async fn save<const OF_PROJECT: bool>(
    user: CurrentUser,
    Path(path): Path<ItemPath>,
    Form(submitted): Form<Submitted>,
) -> Result<Response> {
    let Target { client, scope, found, form, parent } = Target::of(&user, &path, OF_PROJECT).await?;
    let settings = settings(&submitted, found.as_ref());
    let id = found.as_ref().map(|one| one.id.as_str());
    let save = async { client.save_notification(&scope, id, &settings).await.map(|_| parent) };
    form.finish(&submitted, save).await
}

pub(super) async fn delete<const OF_PROJECT: bool>(
    user: CurrentUser,
    Path(path): Path<ItemPath>,
) -> Result<Redirect> {
    let target = Target::of(&user, &path, OF_PROJECT).await?;
    target.client.delete_notification(&path.id).await?;
    Ok(Redirect::to(&target.parent))
}
