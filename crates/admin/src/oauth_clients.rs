//! VCS connections that are managed through the API.

use engine::Refusal;
use lifecycle::id::OrganizationId;
use store::{Digest, OAuthClient, Object};
use vcs_types::{ForgeKind, Secret, Site};

use crate::Admin;

/// The attributes to set on a connection. `None` leaves an attribute unchanged.
#[derive(Default)]
pub struct OAuthClientChange {
    /// A display name; empty removes it.
    pub name: Option<String>,
    /// The access token.
    pub token: Option<String>,
    /// The secret that webhooks are signed with; empty removes it.
    pub webhook_secret: Option<String>,
}

fn invalid(pointer: &'static str, detail: impl Into<String>) -> Refusal {
    Refusal::Invalid { pointer, detail: detail.into() }
}

fn kind(service_provider: &str) -> Result<ForgeKind, Refusal> {
    ForgeKind::named(service_provider, |profile| profile.service_providers).map_err(|supported| {
        let detail = format!("the supported service providers are {}", supported.join(", "));
        invalid("/data/attributes/service-provider", detail)
    })
}

fn checked_name(name: &str) -> Result<Option<String>, Refusal> {
    if name.chars().count() > 90 || name.contains(char::is_control) {
        return Err(invalid("/data/attributes/name", "the name must be one line of at most 90 characters"));
    }
    Ok(Some(name.to_owned()).filter(|name| !name.is_empty()))
}

const TOKEN: &str = "/data/attributes/oauth-token-string";

impl Admin {
    /// Creates a connection. `urls` are the forge's web and API addresses.
    ///
    /// # Errors
    /// [`Refusal::Invalid`] with the attribute.
    pub async fn create_oauth_client(
        &self,
        organization: OrganizationId,
        service_provider: &str,
        urls: [&str; 2],
        change: &OAuthClientChange,
    ) -> Result<Object<OAuthClient>, Refusal> {
        let kind = kind(service_provider)?;
        for (url, pointer) in urls.into_iter().zip(["/data/attributes/http-url", "/data/attributes/api-url"])
        {
            let url = Site::parse_url(url).map_err(|why| invalid(pointer, why))?;
            self.port().egress_policy().check(&url).await.map_err(|why| invalid(pointer, why))?;
        }
        let name = checked_name(change.name.as_deref().unwrap_or_default())?;
        let [http_url, api_url] = urls.map(str::to_owned);
        let data = OAuthClient {
            service_provider: service_provider.to_owned(),
            kind,
            http_url,
            api_url,
            token: self.store_client_secret(TOKEN, change.token.as_deref().unwrap_or_default()).await?,
            webhook_secret: self.store_webhook_secret(change).await?,
        };
        let created = self
            .create_object(Object::new(organization, organization, name, data, self.engine.now()))
            .await?;
        self.port().invalidate_automation();
        Ok(created)
    }

    /// Renames a connection or replaces its secrets.
    ///
    /// # Errors
    /// [`Refusal::Invalid`] with the attribute.
    pub async fn change_oauth_client(
        &self,
        client: &Object<OAuthClient>,
        change: &OAuthClientChange,
    ) -> Result<Object<OAuthClient>, Refusal> {
        let name = change.name.as_deref().map(checked_name).transpose()?;
        let token = match &change.token {
            Some(token) => Some(self.store_client_secret(TOKEN, token).await?),
            None => None,
        };
        let webhook_secret =
            change.webhook_secret.is_some().then_some(self.store_webhook_secret(change).await?);
        let apply = move |client: &mut Object<OAuthClient>| {
            client.name = name.unwrap_or(client.name.take());
            client.data.token = token.unwrap_or(client.data.token);
            client.data.webhook_secret = webhook_secret.unwrap_or(client.data.webhook_secret);
            Ok(())
        };
        let changed = self.update_object(client.id, apply).await?;
        self.port().invalidate_automation();
        Ok(changed)
    }

    /// Deletes a connection and disconnects its workspaces, as Terraform Enterprise does.
    pub async fn delete_oauth_client(&self, client: &Object<OAuthClient>) -> Result<(), Refusal> {
        let (store, id) = (self.store(), client.id);
        let uses_it = move |settings: &store::Settings| {
            settings
                .vcs_repo
                .as_ref()
                .is_some_and(|repository| repository.host == store::RepoHost::Client(id))
        };
        for (workspace, _) in
            store.automated_workspaces().await?.iter().filter(|(_, settings)| uses_it(settings))
        {
            let disconnect = move |_: &mut store::Workspace, settings: &mut store::Settings| {
                if uses_it(settings) {
                    (settings.vcs_repo, settings.source) = (None, None);
                }
                Ok::<_, Refusal>(())
            };
            store.change_workspace(workspace.id, None, self.engine.now(), disconnect).await?;
        }
        self.delete_object::<OAuthClient>(id).await?;
        self.port().invalidate_automation();
        Ok(())
    }

    async fn store_client_secret(&self, pointer: &'static str, text: &str) -> Result<Digest, Refusal> {
        let secret = Secret::new(text).filter(|_| text.len() <= 4096);
        let required = "a secret of one line and at most 4096 bytes is required";
        let secret = secret.ok_or_else(|| invalid(pointer, required))?;
        Ok(self.store().blobs().put_secret(secret.expose()).await?)
    }

    async fn store_webhook_secret(&self, change: &OAuthClientChange) -> Result<Option<Digest>, Refusal> {
        match change.webhook_secret.as_deref() {
            None | Some("") => Ok(None),
            Some(secret) => {
                self.store_client_secret("/data/attributes/webhook-secret", secret).await.map(Some)
            }
        }
    }
}
