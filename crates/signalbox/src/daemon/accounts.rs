//! Maps OIDC accounts (`oidc` in the config file) to Signalbox users.

use admin::{Admin, TokenRequest};
use authz::Principal;
use config::{Config, OidcConfig};
use engine::Engine;
use futures::future::{BoxFuture, FutureExt as _};
use jiff::Timestamp;
use page::{Account, Accounts, Provider, SessionToken};
use store::{AuditEvent, SignIn};

/// Looks up the config file's users by email address.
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
    ) -> BoxFuture<'static, Result<Option<SessionToken>, String>> {
        let (engine, Account { issuer, email: address, groups }) = (self.0.clone(), account);
        async move {
            let user =
                engine.config().user_by_email(&address).map(|user| (user.name.clone(), user.email.clone()));
            let Some((name, Some(email))) = user else { return Ok(None) };
            warn_about_group_paths(&engine.config(), &groups);
            let sign_in = SignIn { issuer, groups, expires_at: until };
            let (admin, user) = (Admin::new(engine), Principal::User(&name));
            admin.record_sign_in(&name, &email, sign_in).await.map_err(|error| error.to_string())?;
            let request = TokenRequest {
                description: "a browser".to_owned(),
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
            Ok(Some(SessionToken { id: token.id.to_string(), secret }))
        }
        .boxed()
    }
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
