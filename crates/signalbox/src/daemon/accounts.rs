//! Maps OIDC accounts (`oidc` in the config file) to Signalbox users.

use admin::{Admin, TokenRequest};
use authz::Principal;
use config::{Config, OidcConfig};
use engine::Engine;
use futures::future::{BoxFuture, FutureExt as _};
use jiff::Timestamp;
use store::{AuditEvent, CreatedUser, Credential, SignIn};
use web_ui::{Account, Accounts, NoUser, Provider, SessionToken};

/// Looks up the config file's users by email address, and creates others if that is enabled.
pub(super) struct ConfigAccounts(pub(super) Engine);

impl Accounts for ConfigAccounts {
    fn provider(&self) -> Option<Provider> {
        let config = self.0.config();
        let OidcConfig {
            issuer,
            client_id,
            client_secret,
            trust_email,
            scopes,
            groups_claim,
            extra_audiences,
            create_users: _,
        } = config.server.oidc.as_ref()?;
        let maps_groups = config.teams.values().any(|team| !team.oidc_groups.is_empty());
        Some(Provider {
            issuer: issuer.clone(),
            client_id: client_id.clone(),
            client_secret: client_secret.as_ref().map(|secret| secret.expose().clone()),
            trust_email: *trust_email,
            scopes: scopes.clone(),
            groups_claim: maps_groups.then(|| groups_claim.clone()),
            extra_audiences: extra_audiences.clone(),
        })
    }

    fn sign_in(
        &self,
        account: Account,
        until: Timestamp,
    ) -> BoxFuture<'static, Result<Result<SessionToken, NoUser>, String>> {
        let engine = self.0.clone();
        async move {
            warn_about_group_paths(&engine.config(), &account.groups);
            let Some((name, email)) = Box::pin(user_of(&engine, &account)).await? else {
                return Ok(Err(why_no_user(&engine, &account)));
            };
            if !engine.authorizer().has_access(&name) {
                return Ok(Err(NoUser::Suspended));
            }
            let Account { issuer, groups, .. } = account;
            let sign_in = SignIn { issuer, groups, expires_at: until };
            let (admin, user) = (Admin::new(engine), Principal::User(&name));
            admin.record_sign_in(&name, &email, sign_in).await.map_err(|error| error.to_string())?;
            let request = TokenRequest {
                description: wire::SESSION_DESCRIPTION.to_owned(),
                made_with: vec![Credential::SignIn(email)],
                expires_at: Some(until),
                ..TokenRequest::default()
            };
            let event = AuditEvent {
                actor: name.clone(),
                action: "oidc.sign-in".to_owned(),
                target: format!("user.{name}"),
                ..AuditEvent::default()
            };
            let (created, _) = store::audited(event, admin.create_token(user, user, request)).await;
            let (token, secret) = created.map_err(|error| error.to_string())?;
            Ok(Ok(SessionToken { id: token.id.to_string(), secret }))
        }
        .boxed()
    }
}

/// The account's user and the address of its sign-ins. A user that single sign-on created is found only by issuer and subject.
async fn user_of(engine: &Engine, account: &Account) -> Result<Option<(String, String)>, String> {
    let Account { issuer, subject, email, groups } = account;
    let find = || {
        let (config, created) = (engine.config(), engine.created_user(issuer, subject));
        let user =
            created.and_then(|name| config.users.get(&name)).or_else(|| config.user_by_email(email))?;
        Some((user.name.clone(), user.sign_in_address()?.to_owned()))
    };
    let (config, name) = (engine.config(), email.to_lowercase());
    let is_mapped =
        config.teams.values().flat_map(|team| &team.oidc_groups).any(|group| groups.contains(group));
    // No block's name has an `@`, and every other principal's has a colon.
    let is_valid = name.contains('@')
        && name.len() <= 254
        && name.chars().all(|c| c.is_ascii_alphanumeric() || "@.+-_'".contains(c));
    if find().is_none()
        && is_mapped
        && is_valid
        && config.server.oidc.as_ref().is_some_and(|oidc| oidc.create_users)
    {
        let user = CreatedUser { name, issuer: issuer.clone(), subject: subject.clone() };
        engine.create_user(user).await.map_err(|error| error.to_string())?;
    }
    Ok(find())
}

fn why_no_user(engine: &Engine, account: &Account) -> NoUser {
    let creates_users = engine.config().server.oidc.as_ref().is_some_and(|oidc| oidc.create_users);
    let is_taken = engine.created_user_named(&account.email.to_lowercase()).is_some();
    if creates_users && is_taken { NoUser::OfAnotherAccount } else { NoUser::Unknown }
}

/// Keycloak sends `/ops` for the group `ops`. Subgroups can share a name, so only the whole path matches.
fn warn_about_group_paths(config: &Config, groups: &[String]) {
    let mapped = config.teams.values().flat_map(|team| &team.oidc_groups);
    for name in mapped.filter(|name| !groups.contains(name)) {
        if let Some(path) = groups.iter().find(|path| path.ends_with(&format!("/{name}"))) {
            tracing::warn!("the group {path:?} does not match {name:?}; write its path in `oidc_groups`");
        }
    }
}
