//! VCS connections. Each has one token, whose ID has the same suffix.

use admin::OAuthClientChange;
use lifecycle::OrganizationPermissionSet;
use lifecycle::id::{self, Kind, OAuthTokenId};
use store::{OAuthClient, Object, ObjectFilter};
use wire::{
    Body, Identifier, Included, OAuthClientAttributes, OAuthClientRelationships, OAuthClientSettings,
    OAuthTokenAttributes, OAuthTokenRelationships, One, OrganizationAttributes, Patch, Relationship,
};

use super::organizations::invalid_attribute;
use crate::jsonapi::Result;
use crate::operation::{
    AuthorizedRequest, Created, NoContent, OnOAuthClient, OnOrganization, Operation, Page, delete, get,
    patch, post,
};
use crate::reader::Reader;

const INCLUDES: [&str; 2] = ["oauth_tokens", "projects"];

pub(super) fn operations() -> Vec<Operation> {
    const SEE: OrganizationPermissionSet = OrganizationPermissionSet::SEE;
    const MANAGE: OrganizationPermissionSet = OrganizationPermissionSet::MANAGE_VCS_SETTINGS;
    const ALL: &str = "/api/v2/organizations/{organization}/oauth-clients";
    const ONE: &str = "/api/v2/oauth-clients/{oauth_client}";
    const TOKEN: &str = "/api/v2/oauth-tokens/{oauth_token}";
    vec![
        get(ALL, SEE).summary("Lists the VCS connections.").includes(&INCLUDES).to(list),
        post(ALL, MANAGE).summary("Creates a VCS connection with an access token.").to(create),
        get(ONE, SEE).summary("Reads a VCS connection.").includes(&INCLUDES).to(read),
        patch(ONE, MANAGE).summary("Renames a VCS connection, or replaces its secrets.").to(change),
        delete(ONE, MANAGE)
            .summary("Deletes a VCS connection, and disconnects its workspaces.")
            .to(remove::<id::OAuthClient>),
        get("/api/v2/organizations/{organization}/oauth-tokens", SEE)
            .summary("Lists the tokens of all VCS connections.")
            .to(list_tokens),
        get("/api/v2/oauth-clients/{oauth_client}/oauth-tokens", SEE)
            .summary("Lists the token of a VCS connection.")
            .to(token_of_client),
        get(TOKEN, SEE).summary("Reads the token of a VCS connection, without its secret.").to(read_token),
        delete(TOKEN, MANAGE)
            .summary("Deletes a token together with its VCS connection.")
            .to(remove::<id::OAuthToken>),
    ]
}

fn document(reader: &Reader, client: &Object<OAuthClient>) -> wire::OAuthClient {
    let OAuthClient { service_provider, kind, http_url, api_url, webhook_secret, .. } = client.data.clone();
    let attributes = OAuthClientAttributes {
        name: client.name.clone(),
        service_provider,
        service_provider_display_name: kind.profile().display_name.to_owned(),
        http_url,
        api_url,
        webhook_url: webhook_secret
            .map(|_| format!("{}/webhooks/vcs/{}", reader.api.engine().address(), client.id)),
        organization_scoped: true,
        created_at: client.created_at,
    };
    let token: OAuthTokenId = client.id.sibling();
    let relationships = OAuthClientRelationships {
        organization: Relationship::one::<OrganizationAttributes>(
            reader.user.authorizer.organization_name(client.organization),
        ),
        oauth_tokens: Relationship::many(vec![Identifier::of::<OAuthTokenAttributes>(token)]),
    };
    wire::OAuthClient::new(client.id, attributes)
        .related(relationships)
        .link("self", format!("/api/v2/oauth-clients/{}", client.id))
}

fn token(client: &Object<OAuthClient>) -> wire::OAuthToken {
    let id: OAuthTokenId = client.id.sibling();
    wire::OAuthToken::new(id, OAuthTokenAttributes { has_ssh_key: false, created_at: client.created_at })
        .related(OAuthTokenRelationships {
            oauth_client: Relationship::one::<OAuthClientAttributes>(client.id),
        })
        .link("self", format!("/api/v2/oauth-tokens/{id}"))
}

fn tokens(request: &AuthorizedRequest, clients: &[Object<OAuthClient>]) -> Included {
    let mut included = Included::default();
    for client in clients.iter().filter(|_| request.include.has("oauth_tokens")) {
        included.add(&token(client));
    }
    included
}

async fn list(on: OnOrganization, request: AuthorizedRequest) -> Result<Page<OAuthClientAttributes>> {
    let found = on.reader.api.store().objects(&ObjectFilter::within(on.id), request.page).await?;
    let documents = found.items.iter().map(|client| document(&on.reader, client)).collect();
    Ok(request.paged(found.total, documents).including(tokens(&request, &found.items)))
}

async fn read(on: OnOAuthClient, request: AuthorizedRequest) -> Result<One<OAuthClientAttributes>> {
    Ok(One::from(document(&on.reader, &on.client)).including(tokens(&request, &[on.client])))
}

fn requested(settings: &OAuthClientSettings) -> Result<OAuthClientChange> {
    for (name, value) in
        [("key", &settings.key), ("secret", &settings.secret), ("private-key", &settings.private_key)]
    {
        if value.as_ref().is_some_and(|value| !value.is_empty()) {
            return Err(invalid_attribute(
                name,
                "OAuth applications and SSH keys are not supported; set oauth-token-string",
            ));
        }
    }
    if settings.organization_scoped == Some(false) {
        return Err(invalid_attribute("organization-scoped", "a connection cannot be limited to projects"));
    }
    let text =
        |patch: &Patch<String>| (!patch.is_kept()).then(|| patch.clone().apply(None).unwrap_or_default());
    Ok(OAuthClientChange {
        name: text(&settings.name),
        token: settings.oauth_token_string.clone(),
        webhook_secret: text(&settings.webhook_secret),
    })
}

async fn create(
    on: OnOrganization,
    request: AuthorizedRequest<Body<OAuthClientSettings>>,
) -> Result<Created<One<OAuthClientAttributes>>> {
    let settings = request.body.data.attributes;
    let [provider, http_url, api_url] = [&settings.service_provider, &settings.http_url, &settings.api_url]
        .map(|text| text.as_deref().unwrap_or_default());
    let created = on
        .reader
        .api
        .admin()
        .create_oauth_client(on.id, provider, [http_url, api_url], &requested(&settings)?)
        .await?;
    Ok(Created(document(&on.reader, &created).into()))
}

async fn change(
    on: OnOAuthClient,
    request: AuthorizedRequest<Body<OAuthClientSettings>>,
) -> Result<One<OAuthClientAttributes>> {
    let (settings, stored) = (request.body.data.attributes, &on.client.data);
    // The stored token must never be sent to another address.
    for (name, new, old) in [
        ("service-provider", &settings.service_provider, &stored.service_provider),
        ("http-url", &settings.http_url, &stored.http_url),
        ("api-url", &settings.api_url, &stored.api_url),
    ] {
        if new.as_ref().is_some_and(|new| new != old) {
            return Err(invalid_attribute(name, "this cannot be changed; create another connection"));
        }
    }
    let changed = on.reader.api.admin().change_oauth_client(&on.client, &requested(&settings)?).await?;
    Ok(document(&on.reader, &changed).into())
}

async fn remove<K: Kind + 'static>(on: OnOAuthClient<K>, _: AuthorizedRequest) -> Result<NoContent> {
    on.reader.api.admin().delete_oauth_client(&on.client).await?;
    Ok(NoContent)
}

async fn list_tokens(on: OnOrganization, request: AuthorizedRequest) -> Result<Page<OAuthTokenAttributes>> {
    let found = on.reader.api.store().objects(&ObjectFilter::within(on.id), request.page).await?;
    Ok(request.paged(found.total, found.items.iter().map(token).collect()))
}

async fn token_of_client(
    on: OnOAuthClient,
    request: AuthorizedRequest,
) -> Result<Page<OAuthTokenAttributes>> {
    Ok(request.paged(1, (request.page.number <= 1).then(|| token(&on.client)).into_iter().collect()))
}

async fn read_token(
    on: OnOAuthClient<id::OAuthToken>,
    _: AuthorizedRequest,
) -> Result<One<OAuthTokenAttributes>> {
    Ok(token(&on.client).into())
}
