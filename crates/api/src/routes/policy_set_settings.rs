//! Applies the attributes of a request to a policy set.

use store::{PolicyKind, PolicySet};
use wire::{Patch, PolicySetSettings};

use super::organizations::invalid_attribute;
use super::patches::{spelling, store_verbatim};
use super::policies::{checked_name, kind};
use crate::jsonapi::Result;

pub(super) fn apply(
    settings: PolicySetSettings,
    is_new: bool,
    name: &mut Option<String>,
    data: &mut PolicySet,
) -> Result<()> {
    let PolicySetSettings {
        name: new_name,
        description,
        kind: word,
        global,
        overridable,
        policies_path,
        agent_enabled,
        policy_tool_version,
        policy_update_patterns,
        vcs_repo,
    } = settings;
    *name = new_name.apply(name.take());
    checked_name(name.as_deref().unwrap_or_default())?;
    // Some clients send an empty object for none.
    if matches!(&vcs_repo, wire::Patch::Set(repo) if repo.as_object().is_none_or(|fields| !fields.is_empty()))
    {
        let why = "only a policy_set of the config file can come from git; upload versions instead";
        return Err(invalid_attribute("vcs-repo", why));
    }
    data.kind = kind(word, (!is_new).then_some(data.kind))?;
    if data.kind == PolicyKind::Opa {
        data.forbids_override = overridable.apply((!is_new).then_some(!data.forbids_override)) != Some(true);
    } else if overridable == Patch::Set(false) {
        return Err(invalid_attribute(
            "overridable",
            "make its policies hard-mandatory, which cannot be overridden",
        ));
    }
    data.description = description.apply(Some(std::mem::take(&mut data.description))).unwrap_or_default();
    data.global = global.apply(Some(data.global)).unwrap_or_default();
    let path = policies_path.clone().apply(Some(std::mem::take(&mut data.policies_path))).unwrap_or_default();
    let parts: Vec<&str> = path.split('/').filter(|part| !part.is_empty() && *part != ".").collect();
    if parts.contains(&"..") {
        return Err(invalid_attribute("policies-path", "this directory is not within the policy set"));
    }
    data.policies_path = parts.join("/");
    let notes = [
        ("policies-path", spelling(policies_path, &data.policies_path)),
        ("agent-enabled", agent_enabled.map(Into::into)),
        ("policy-tool-version", policy_tool_version.map(Into::into)),
        ("policy-update-patterns", policy_update_patterns.map(Into::into)),
    ];
    store_verbatim(&mut data.notes, notes);
    Ok(())
}
