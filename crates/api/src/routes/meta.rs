//! Service discovery, health checks, account details and the OpenAPI document.

use std::collections::BTreeMap;
use std::sync::OnceLock;

use axum::body::Body as Content;
use serde_json::Value;
use wire::{Account, AccountAttributes, AccountSettings, Body, LOGIN, One, Patch, Service};

use super::organizations::refused;
use crate::document::user;
use crate::jsonapi::Result;
use crate::openapi;
use crate::operation::{
    Anybody, Ask, NoContent, OnAccount, Operation, Plain, PlainText, Public, Raw, Token, get, patch,
};

pub(super) fn operations() -> Vec<Operation> {
    vec![
        get("/.well-known/terraform.json", Public)
            .says("Serves Terraform's service discovery.")
            .to(discovery),
        get("/.well-known/openid-configuration", Public)
            .says("Serves the OpenID configuration for workload identity tokens.")
            .to(identity_provider),
        get("/.well-known/jwks", Public)
            .says("Lists the public keys for workload identity tokens.")
            .to(identity_keys),
        get("/healthz", Public)
            .says("Checks that the daemon responds, and can write to its data directory.")
            .to(health),
        get("/livez", Public).says("Checks only that the daemon responds.").to(live),
        get("/readyz", Public)
            .says("Checks that the daemon can write to its data directory, and reach its database.")
            .to(ready),
        get("/api/v2/ping", Public).says("Checks that the API is available.").to(ping),
        get("/api/v2/openapi.json", Public).says("Returns this OpenAPI document.").to(description),
        get("/api/v2/account/details", Token)
            .says("Reads the authenticated user's account.")
            .on_the_way()
            .to(account),
        patch("/api/v2/account/update", Token)
            .says("Accepts an unchanged account. Users are changed in the config file.")
            .refuses()
            .to(change_account),
    ]
}

async fn discovery(_: Anybody, _: Ask) -> Result<Plain<BTreeMap<&'static str, Service>>> {
    Ok(Plain(BTreeMap::from([
        ("tfe.v2", Service::Path("/api/v2/")),
        ("tfe.v2.1", Service::Path("/api/v2/")),
        ("tfe.v2.2", Service::Path("/api/v2/")),
        ("state.v2", Service::Path("/api/v2/")),
        ("login.v1", Service::Login(LOGIN)),
        ("modules.v1", Service::Path("/api/registry/v1/modules/")),
    ])))
}

async fn identity_provider(on: Anybody, _: Ask) -> Result<Plain<Value>> {
    Ok(Plain(on.api.engine().identity_provider()))
}

async fn identity_keys(on: Anybody, _: Ask) -> Result<Plain<Value>> {
    Ok(Plain(on.api.engine().identity_keys().await?))
}

async fn health(on: Anybody, _: Ask) -> Result<Raw<PlainText>> {
    if let Some(outage) = on.api.store().disk().outage().await {
        return Err(outage.into());
    }
    Ok(Raw::with(Content::from("ok"), []))
}

async fn live(_: Anybody, _: Ask) -> Result<Raw<PlainText>> {
    Ok(Raw::with(Content::from("ok"), []))
}

async fn ready(on: Anybody, ask: Ask) -> Result<Raw<PlainText>> {
    on.api.store().ping().await?;
    health(on, ask).await
}

async fn ping(_: Anybody, _: Ask) -> Result<NoContent> {
    Ok(NoContent)
}

async fn description(_: Anybody, _: Ask) -> Result<Plain<&'static Value>> {
    // Not a `LazyLock`: a static that refers to the operations makes the unit tests compile every handler.
    static DOCUMENT: OnceLock<Value> = OnceLock::new();
    Ok(Plain(DOCUMENT.get_or_init(|| openapi::document(&crate::operations()))))
}

async fn account(on: OnAccount, _: Ask) -> Result<One<AccountAttributes>> {
    Ok(account_of(&on).into())
}

fn account_of(on: &OnAccount) -> Account {
    let name = &on.reader.user.name;
    let known = on.reader.user.directory.config.users.get(name);
    user::account(name, known.and_then(|user| user.email.clone()))
}

async fn change_account(on: OnAccount, ask: Ask<Body<AccountSettings>>) -> Result<One<AccountAttributes>> {
    let (account, settings) = (account_of(&on), ask.body.data.attributes);
    let (name, email) = (Some(account.attributes.username.clone()), account.attributes.email.clone());
    let is_same = |wanted: Patch<String>, now: &Option<String>| wanted.apply(now.clone()) == *now;
    for (place, same) in
        [("username", is_same(settings.username, &name)), ("email", is_same(settings.email, &email))]
    {
        if !same {
            return Err(refused(place, "users are defined in the config file; change them there"));
        }
    }
    Ok(account.into())
}
