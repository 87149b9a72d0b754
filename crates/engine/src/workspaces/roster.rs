//! Records the users of a configuration, and ends the access of those who have left it.

use std::sync::Arc;

use authz::roster::{self, Event, Step};
use authz::{config_pool_id, config_team_id};
use config::Config;
use futures::future::BoxFuture;
use lifecycle::id::OrganizationId;
use store::{ACCOUNTS, AuditEvent, ConfigNames, CreatedUser, Revoked, Tracked as _};

use super::running::WorkspaceSettings;

/// The caller holds [`WorkspaceSettings::synced`], and reloads the authorizer afterwards.
pub(crate) fn record<'a>(
    settings: &'a WorkspaceSettings,
    config: &'a Config,
) -> BoxFuture<'a, Result<(), store::Error>> {
    Box::pin(store::unaudited(async move {
        let (store, present) = (&settings.store, roster::people_of(config));
        record_names(settings, config).await?;
        let recorded = store.people().await?;
        let revoked = store.tracked::<Revoked>(ACCOUNTS).await?;
        let is_revoked = |credential: &_| revoked.iter().any(|Revoked(other)| other == credential);
        let steps = roster::steps(&recorded, &present, is_revoked, settings.now());
        // First, so that a crash cannot lose the suspension that a renamed block takes over.
        let notes = steps.iter().filter(|step| step.event == Event::Noted);
        store.track(notes.flat_map(|step| step.change.records.clone()).collect()).await?;
        for step in steps {
            match step.event {
                Event::Noted => {}
                Event::Removed => {
                    settings.authz.uses().forget_user(&step.user);
                    take(settings, step, "user.remove").await?;
                }
                Event::CredentialReplaced => take(settings, step, "user.replace-credential").await?,
                Event::NameReused => {
                    take(settings, step, "user.reuse-name").await?;
                    settings.freezes.load(store).await?;
                }
            }
        }
        forget_replaced_accounts(settings, config).await
    }))
}

/// Tells the audit log the names behind the IDs that have no record.
async fn record_names(settings: &WorkspaceSettings, config: &Config) -> Result<(), store::Error> {
    let stored = settings.store.tracked::<ConfigNames>(ACCOUNTS).await?.pop().unwrap_or_default();
    let mut names = stored.clone();
    let teams = config.teams.keys().map(String::as_str).chain([config::OWNERS]);
    names.0.extend(teams.map(|name| (config_team_id(name).to_string(), name.to_owned())));
    names.0.extend(config.agent_pools.keys().map(|name| (config_pool_id(name).to_string(), name.clone())));
    names.0.insert(OrganizationId::CONFIG_FILE.to_string(), config.organization.clone());
    settings.store.track(Vec::from_iter((names != stored).then(|| names.saved(ACCOUNTS)))).await
}

async fn take(
    settings: &WorkspaceSettings,
    Step { user, change, .. }: Step,
    action: &str,
) -> Result<(), store::Error> {
    let event = AuditEvent::of_config_file(action, format!("user.{user}"), Vec::new());
    let revoked = store::audited(event, settings.store.change_access(change, settings.now())).await.0?;
    for token in revoked {
        let (id, of, description) = (token.id, token.data.who, token.data.description);
        tracing::warn!(%id, of, description, "a token was revoked, because the block of the user {user} has changed");
    }
    Ok(())
}

/// A created user whose address has got a block must not return when that block is deleted.
async fn forget_replaced_accounts(settings: &WorkspaceSettings, config: &Config) -> Result<(), store::Error> {
    let mut derived = settings.derived();
    if !derived.users.keys().any(|name| config.user_by_email(name).is_some()) {
        return Ok(());
    }
    let replaced =
        Arc::make_mut(&mut derived).users.extract_if(.., |name, _| config.user_by_email(name).is_some());
    let writes =
        replaced.map(|(name, (issuer, subject))| CreatedUser { name, issuer, subject }.removed(ACCOUNTS));
    let writes = writes.collect();
    settings.store.track(writes).await?;
    settings.derived.send_replace(derived);
    Ok(())
}
