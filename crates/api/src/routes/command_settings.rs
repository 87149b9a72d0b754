//! The workspace attributes that control how runs invoke the engine.

use std::collections::BTreeMap;
use std::fmt::Display;

use admin::Admin;
use axum::http::HeaderMap;
use axum::http::header::USER_AGENT;
use engine::Refusal;
use lifecycle::command_options::{
    MAX_ENTRIES, check_backend_key, check_file, check_terraform_workspace, lock_timeout, parallelism,
};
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
            check_all(SECRETS, secrets.keys(), check_backend_key)?;
            for (name, value) in secrets.iter().filter(|(_, value)| !value.is_null()) {
                new_secrets.insert(name.clone(), admin.store_backend_secret(value).await?);
            }
        }
        Ok(Self { body, new_secrets })
    }

    pub(super) fn apply(self, settings: &mut Settings) -> Result<(), Refusal> {
        let Self { body, new_secrets } = self;
        let options = &mut settings.command_options;
        set("/data/attributes/engine", &mut settings.chosen_engine, body.engine.map(|name| name.parse()))?;
        let name = body.terraform_workspace.map(|name| check_terraform_workspace(&name).map(|()| name));
        set("/data/attributes/terraform-workspace", &mut options.terraform_workspace, name)?;
        set(
            "/data/attributes/parallelism",
            &mut options.parallelism,
            body.parallelism.map(|limit| parallelism(&limit.to_string())),
        )?;
        set(
            "/data/attributes/lock-timeout",
            &mut options.lock_timeout,
            body.lock_timeout.map(|text| lock_timeout(&text)),
        )?;
        for (pointer, files, patch) in [
            ("/data/attributes/var-files", &mut options.var_files, body.var_files),
            (
                "/data/attributes/backend-config-files",
                &mut options.backend_config_files,
                body.backend_config_files,
            ),
        ] {
            replace(files, patch);
            check_all(pointer, files.iter(), check_file)?;
        }
        replace(&mut options.backend_config, body.backend_config);
        check_all("/data/attributes/backend-config", options.backend_config.keys(), check_backend_key)?;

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

fn set<T, E: Display>(
    pointer: &'static str,
    field: &mut Option<T>,
    patch: Patch<Result<T, E>>,
) -> Result<(), Refusal> {
    *field = patch.apply(field.take().map(Ok)).transpose().map_err(|why| invalid(pointer, why))?;
    Ok(())
}

fn replace<T: Default>(field: &mut T, patch: Patch<T>) {
    *field = patch.apply(Some(std::mem::take(field))).unwrap_or_default();
}

fn check_all<'a, E: Display>(
    pointer: &'static str,
    mut entries: impl ExactSizeIterator<Item = &'a String>,
    check: fn(&str) -> Result<(), E>,
) -> Result<(), Refusal> {
    if entries.len() > MAX_ENTRIES {
        return Err(invalid(pointer, format!("more than {MAX_ENTRIES} entries")));
    }
    entries
        .try_for_each(|entry| check(entry).map_err(|why| invalid(pointer, format!("\"{entry:.80}\": {why}"))))
}
