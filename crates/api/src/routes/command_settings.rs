//! The workspace attributes that control how runs invoke the engine.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::sync::LazyLock;

use admin::Admin;
use axum::http::HeaderMap;
use axum::http::header::USER_AGENT;
use engine::Refusal;
use lifecycle::option_kinds::{self, Kind, check_all, check_backend_key};
use store::{Digest, Settings};
use wire::{Patch, WorkspaceSettings};

const SECRETS: &str = "/data/attributes/sensitive-backend-config";

/// A request's changes to these attributes, with its secrets already stored.
pub(super) struct CommandPatch {
    body: WorkspaceSettings,
    new_secrets: BTreeMap<String, Digest>,
}

impl CommandPatch {
    pub(super) async fn new(
        admin: &Admin,
        body: &WorkspaceSettings,
        headers: &HeaderMap,
    ) -> Result<Self, Refusal> {
        let mut body = body.clone();
        // `tofu init` sets a new workspace to its own version, which is not a Terraform version.
        let is_tofu = headers.get(USER_AGENT).is_some_and(|agent| agent.as_bytes().starts_with(b"OpenTofu/"));
        if is_tofu && body.engine.is_kept() && matches!(body.terraform_version, Patch::Set(_)) {
            body.engine = Patch::Set(versions::Engine::Tofu.to_string());
        }
        let mut new_secrets = BTreeMap::new();
        if let Patch::Set(secrets) = &body.sensitive_backend_config {
            check_all(secrets.keys(), check_backend_key).map_err(|why| invalid(SECRETS, why))?;
            for (name, value) in secrets.iter().filter(|(_, value)| !value.is_null()) {
                new_secrets.insert(name.clone(), admin.store_backend_secret(value).await?);
            }
        }
        Ok(Self { body, new_secrets })
    }

    pub(super) fn apply(self, settings: &mut Settings) -> Result<(), Refusal> {
        let Self { body, new_secrets } = self;
        let options = &mut settings.command_options;
        set("/data/attributes/engine", &mut settings.chosen_engine, body.engine, |name| {
            name.parse().map(Some)
        })?;
        macro_rules! set_options {
            ($(#[$doc:meta] $name:ident: $kind:ident $reference:tt)*) => {$({
                static POINTER: LazyLock<String> = LazyLock::new(|| pointer_to(stringify!($name)));
                set(&POINTER, &mut options.$name, body.$name, option_kinds::$kind::parse)?;
            })*};
        }
        lifecycle::workspace_options!(set_options);
        set(
            "/data/attributes/backend-config",
            &mut options.backend_config,
            body.backend_config,
            |arguments| check_all(arguments.keys(), check_backend_key).map(|()| arguments),
        )?;

        let secrets = &mut settings.backend_secrets;
        if !body.sensitive_backend_config.is_kept() {
            let wanted = body.sensitive_backend_config.apply(None).unwrap_or_default();
            secrets.retain(|name, _| wanted.contains_key(name));
            secrets.extend(new_secrets);
            if let Some(name) = wanted.keys().find(|name| !secrets.contains_key(*name)) {
                return Err(invalid(SECRETS, format!("{name} has no stored value to keep; provide one")));
            }
        }
        match secrets.keys().find(|name| options.backend_config.contains_key(*name)) {
            Some(name) => {
                Err(invalid(SECRETS, format!("{name} is also in backend-config; remove one of the two")))
            }
            None => Ok(()),
        }
    }
}

fn invalid(pointer: &'static str, why: impl Display) -> Refusal {
    Refusal::Invalid { pointer, detail: why.to_string() }
}

fn pointer_to(field: &str) -> String {
    format!("/data/attributes/{}", field.replace('_', "-"))
}

/// Applies a patch. `null` resets the field to its default.
fn set<I, T: Default, E: Display>(
    pointer: &'static str,
    field: &mut T,
    patch: Patch<I>,
    parse: impl FnOnce(I) -> Result<T, E>,
) -> Result<(), Refusal> {
    let value = patch.map(parse).apply(Some(Ok(std::mem::take(field))));
    *field = value.transpose().map_err(|why| invalid(pointer, why))?.unwrap_or_default();
    Ok(())
}
