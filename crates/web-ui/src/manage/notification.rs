//! The form for a notification of a workspace.

use axum::extract::{Form, Path};
use axum::response::{Redirect, Response};
use client::{Client, DEFAULT_TRIGGERS, Scope, TRIGGERS};
use wire::{Notification, NotificationSettings, Patch};

use crate::fields::Submitted;
use crate::form::{Deletion, Field, FormPage, edited, require_editable};
use crate::problem::Result;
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

async fn form(
    user: &CurrentUser,
    path: &ItemPath,
) -> Result<(Client, WorkspaceHeader, Option<Notification>, FormPage)> {
    let (client, layout, head) = WorkspaceHeader::of(user, &path.workspace, "settings").await?;
    head.require_admin("change this workspace's notifications")?;
    let all = client.notifications(&Scope::Workspace(head.workspace.id.clone())).await?;
    let found = edited(all, &path.id, |one| &one.id)?;
    require_editable("notification", found.as_ref().and_then(|one| one.signalbox.as_ref()))?;
    let deletion = found.as_ref().map(|one| Deletion {
        path: format!("{}/notifications/{}", head.address, one.id),
        label: "Delete notification",
        warning: "No more messages are sent to its URL.",
    });
    let title = if found.is_some() { "Edit notification" } else { "New notification" };
    let form = FormPage::new(layout, title, head.link_to_tab(), fields(found.as_ref())).deletion(deletion);
    Ok((client, head, found, form))
}

pub(super) async fn edit(user: CurrentUser, Path(path): Path<ItemPath>) -> Result<Response> {
    form(&user, &path).await?.3.show()
}

pub(super) async fn save(
    user: CurrentUser,
    Path(path): Path<ItemPath>,
    Form(submitted): Form<Submitted>,
) -> Result<Response> {
    let (client, head, found, form) = form(&user, &path).await?;
    let scope = Scope::Workspace(head.workspace.id.clone());
    let settings = settings(&submitted, found.as_ref());
    let id = found.as_ref().map(|one| one.id.as_str());
    let save = async { client.save_notification(&scope, id, &settings).await.map(|_| head.tab_path()) };
    form.finish(&submitted, save).await
}

pub(super) async fn delete(user: CurrentUser, Path(path): Path<ItemPath>) -> Result<Redirect> {
    let (client, head, ..) = form(&user, &path).await?;
    client.delete_notification(&path.id).await?;
    Ok(Redirect::to(&head.tab_path()))
}
