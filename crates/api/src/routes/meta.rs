//! Service discovery, health checks, account details and the OpenAPI document.

use std::collections::BTreeMap;
use std::sync::OnceLock;

use axum::body::Body as Content;
use serde_json::Value;
use wire::{Account, AccountAttributes, AccountSettings, Body, LOGIN, One, Patch, Service};

use super::organizations::invalid_attribute;
use crate::document::user;
use crate::jsonapi::Result;
use crate::openapi;
use crate::operation::{
    Anonymous, AuthorizedRequest, NoContent, OnAccount, Operation, Plain, PlainText, Public, Raw, Token, get,
    patch,
};

pub(super) fn operations() -> Vec<Operation> {
    vec![
        get("/.well-known/terraform.json", Public)
            .summary("Serves Terraform's service discovery.")
            .to(discovery),
        get("/.well-known/openid-configuration", Public)
            .summary("Serves the OpenID configuration for workload identity tokens.")
            .to(identity_provider),
        get("/.well-known/jwks", Public)
            .summary("Lists the public keys for workload identity tokens.")
            .to(identity_keys),
        get("/healthz", Public)
            .summary("Checks that the daemon responds, and can write to its data directory.")
            .to(health),
        get("/livez", Public).summary("Checks only that the daemon responds.").to(live),
        get("/readyz", Public)
            .summary("Checks that the daemon can write to its data directory, and reach its database.")
            .to(ready),
        get("/api/v2/ping", Public).summary("Checks that the API is available.").to(ping),
        get("/api/v2/openapi.json", Public).summary("Returns this OpenAPI document.").to(description),
        get("/api/v2/account/details", Token)
            .summary("Reads the authenticated user's account.")
            .allow_run_tokens()
            .to(account),
        patch("/api/v2/account/update", Token)
            .summary("Accepts an unchanged account. Users are changed in the config file.")
            .refuses()
            .to(change_account),
    ]
}

async fn discovery(_: Anonymous, _: AuthorizedRequest) -> Result<Plain<BTreeMap<&'static str, Service>>> {
    Ok(Plain(BTreeMap::from([
        ("tfe.v2", Service::Path("/api/v2/")),
        ("tfe.v2.1", Service::Path("/api/v2/")),
        ("tfe.v2.2", Service::Path("/api/v2/")),
        ("state.v2", Service::Path("/api/v2/")),
        ("login.v1", Service::Login(LOGIN)),
        ("modules.v1", Service::Path("/api/registry/v1/modules/")),
    ])))
}

async fn identity_provider(on: Anonymous, _: AuthorizedRequest) -> Result<Plain<Value>> {
    Ok(Plain(on.api.engine().identity_provider()))
}

async fn identity_keys(on: Anonymous, _: AuthorizedRequest) -> Result<Plain<Value>> {
    Ok(Plain(on.api.engine().identity_keys().await?))
}

async fn health(on: Anonymous, _: AuthorizedRequest) -> Result<Raw<PlainText>> {
    if let Some(outage) = on.api.store().disk().outage().await {
        return Err(outage.into());
    }
    Ok(Raw::with(Content::from("ok"), []))
}

async fn live(_: Anonymous, _: AuthorizedRequest) -> Result<Raw<PlainText>> {
    Ok(Raw::with(Content::from("ok"), []))
}

async fn ready(on: Anonymous, request: AuthorizedRequest) -> Result<Raw<PlainText>> {
    on.api.store().ping().await?;
    health(on, request).await
}

async fn ping(_: Anonymous, _: AuthorizedRequest) -> Result<NoContent> {
    Ok(NoContent)
}

async fn description(_: Anonymous, _: AuthorizedRequest) -> Result<Plain<&'static Value>> {
    // Not a `LazyLock`: a static that refers to the operations makes the unit tests compile every handler.
    static DOCUMENT: OnceLock<Value> = OnceLock::new();
    Ok(Plain(DOCUMENT.get_or_init(|| openapi::document(&crate::operations()))))
}

async fn account(on: OnAccount, _: AuthorizedRequest) -> Result<One<AccountAttributes>> {
    Ok(account_of(&on).into())
}

fn account_of(on: &OnAccount) -> Account {
    let name = &on.reader.user.name;
    let known = on.reader.user.authorizer.config.users.get(name);
    let permissions = on.reader.user.permissions(lifecycle::id::OrganizationId::CONFIG_FILE);
    let may_audit = permissions.contains(lifecycle::OrganizationPermissionSet::AUDIT);
    user::account(name, known.and_then(|user| user.email.clone()), may_audit)
}

async fn change_account(
    on: OnAccount,
    request: AuthorizedRequest<Body<AccountSettings>>,
) -> Result<One<AccountAttributes>> {
    let (account, settings) = (account_of(&on), request.body.data.attributes);
    let (name, email) = (Some(account.attributes.username.clone()), account.attributes.email.clone());
    let is_same = |wanted: Patch<String>, now: &Option<String>| wanted.apply(now.clone()) == *now;
    for (place, same) in
        [("username", is_same(settings.username, &name)), ("email", is_same(settings.email, &email))]
    {
        if !same {
            return Err(invalid_attribute(place, "users are defined in the config file; change them there"));
        }
    }
    Ok(account.into())
}
