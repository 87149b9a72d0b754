//! `signalbox notification …`.

use client::Scope;
use serde_json::{Value, json};
use wire::{Notification, NotificationSettings, Patch};

use super::common::{self, patch};
use crate::args::manage::{NotificationArgs, NotificationCommand, NotificationOptions};
use crate::context::Context;
use crate::failure::Failure;
use crate::output::Output;
use crate::{names, secret};

pub(crate) async fn run(command: NotificationCommand, context: &Context) -> Result<(), Failure> {
    let (client, output) = (&context.client, context.output);
    let (notification, done) = match command {
        NotificationCommand::List { scope } => {
            let all = client.notifications(&common::scope(&scope, context).await?).await?;
            let columns = [
                ("NAME", "name"),
                ("TYPE", "type"),
                ("ENABLED", "enabled"),
                ("HOST", "host"),
                ("TRIGGERS", "triggers"),
            ];
            return common::list(output, "notifications", columns, all.iter().map(shape).collect());
        }
        NotificationCommand::Delete { notification } => {
            let (_, found) = find(&notification, context).await?;
            client.delete_notification(&found.id).await?;
            return common::report_deleted(output, &found.id, &found.name);
        }
        NotificationCommand::Create { notification, destination, mut options } => {
            let scope = common::scope(&notification.scope, context).await?;
            options.enabled.get_or_insert(true);
            options.trigger.get_or_insert_with(|| client::DEFAULT_TRIGGERS.map(str::to_owned).into());
            let mut settings = settings(Some(notification.notification), options, output)?;
            settings.destination_type = Patch::Set(destination);
            (client.save_notification(&scope, None, &settings).await?, "created")
        }
        NotificationCommand::Edit { notification, name, options } => {
            let (scope, found) = find(&notification, context).await?;
            let settings = settings(name, options, output)?;
            if settings == NotificationSettings::default() {
                return Err(common::nothing_to_change());
            }
            (client.save_notification(&scope, Some(&found.id), &settings).await?, "changed")
        }
        NotificationCommand::Test { notification } => {
            let (_, found) = find(&notification, context).await?;
            client.verify_notification(&found.id).await?;
            (found, "the test message was accepted")
        }
    };
    common::report(output, &shape(&notification), &format!("{}: {done}", notification.name))
}

async fn find(args: &NotificationArgs, context: &Context) -> Result<(Scope, Notification), Failure> {
    let scope = common::scope(&args.scope, context).await?;
    let all = context.client.notifications(&scope).await?;
    Ok((scope, names::one_of(all, "notification", &args.notification, |one| &one.name)?))
}

fn settings(
    name: Option<String>,
    options: NotificationOptions,
    output: Output,
) -> Result<NotificationSettings, Failure> {
    if options.url.as_deref() == Some("-") && options.signing_key == options.url {
        return Err(Failure::usage(
            "stdin can be read only once",
            "set the signing key afterwards, with `notification edit`",
        ));
    }
    let read = |given: Option<String>, what: &str| match given.as_deref() {
        Some("-") => secret::read(what, output).map(Patch::Set),
        _ => Ok(patch(given)),
    };
    Ok(NotificationSettings {
        name: patch(name),
        destination_type: Patch::Keep,
        enabled: patch(options.enabled),
        url: read(options.url, "URL")?,
        token: read(options.signing_key, "signing key")?,
        triggers: patch(options.trigger),
    })
}

fn shape(notification: &Notification) -> Value {
    let shape = json!({
        "id": notification.id,
        "name": notification.name,
        "type": notification.destination_type,
        "enabled": notification.enabled,
        "host": client::notification_host(notification),
        "triggers": notification.triggers,
    });
    common::with_definition(shape, notification.signalbox.as_ref())
}
