//! `signalbox config diff [FILE]`.

use std::path::Path;

use cli::context::Context;
use cli::failure::{Exit, Failure};
use cli::paint::{self, Paint};
use cli::{rejected_reload, terminal};
use config::diff::{group_alike, is_fact};
use config::{Config, Severity, SystemHost};
use serde_json::{Value, json};
use wire::{
    ConfigAction, ConfigBlockChange, ConfigDiffRequest, ConfigPreview, ConfigSettingChange, ConfigStatus,
    WorkspaceEffect, WorkspaceEffectKind,
};

/// How many workspaces of a group are named.
const NAMED: usize = 3;

pub(super) async fn run(candidate: Option<&Path>, context: &Context) -> Result<Exit, Failure> {
    let (client, output) = (&context.client, context.output);
    let status = client.config_status().await?;
    let loaded = candidate.map(|file| Config::read_candidate(file, Path::new(&status.file), &SystemHost));
    let preview = match loaded.transpose() {
        Ok(loaded) => {
            let candidate = loaded.map(serde_json::to_value).transpose().map_err(|error| {
                Failure::usage(format!("cannot send the copy: {error}"), "give its files names in UTF-8")
            })?;
            client.config_preview(&ConfigDiffRequest { candidate }).await?
        }
        Err(findings) => {
            let errors = findings.iter().filter(|finding| finding.severity == Severity::Error);
            ConfigPreview::rejected(errors.map(ToString::to_string).collect())
        }
    };
    let diff = &preview.diff;
    // Otherwise the errors below are the reason for the rejection.
    if candidate.is_some() || diff.errors.is_empty() {
        rejected_reload::warn(context).await;
    }
    if output.json {
        output.document(&document(&status, &preview), false)?;
    } else if diff.errors.is_empty() {
        output.print(&render_changes(&diff.changes, output.paint))?;
        output.print(&render_effects(&preview.workspaces, output.paint))?;
        let label = output.paint.with(paint::ATTENTION, "warning:");
        for warning in &preview.warnings {
            output.print(&format!("{label} {}\n", terminal::line(warning)))?;
        }
        diff.changes.iter().filter_map(ended_access).for_each(|line| output.note(&terminal::line(&line)));
    } else {
        diff.errors.iter().for_each(|error| output.note(&terminal::line(error)));
        let bad = output.notes.with(paint::BAD, "error:");
        output.note(&format!(
            "{bad} a reload would be rejected, and the daemon would keep its running configuration"
        ));
    }
    let holds = preview.workspaces.iter().any(|effect| effect.action == WorkspaceEffectKind::Hold);
    Ok(if diff.errors.is_empty() && !holds { Exit::Success } else { Exit::Usage })
}

/// A note on a change of a user that reverting the file does not undo.
fn ended_access(change: &ConfigBlockChange) -> Option<String> {
    let user = change.address.strip_prefix("user.")?;
    let changes = |name: &str| change.settings.iter().any(|setting| setting.name == name);
    let ends = "sessions, API tokens and confirmations for good";
    let effect = match change.action {
        ConfigAction::Remove => format!("removing {user} ends their API team memberships, {ends}"),
        ConfigAction::Change if changes("token_sha256") && changes("email") => {
            format!(
                "if no token stays in the block, {user} becomes another person, which ends the earlier one's {ends}"
            )
        }
        ConfigAction::Change if changes("token_sha256") => format!(
            "a token that leaves the block of {user} counts as stolen, which revokes all that were made with it; see \
             `signalbox token list {user}`. To keep those, first use `signalbox token revoke --only ID`"
        ),
        ConfigAction::Change if changes("email") => {
            format!(
                "an address that leaves the block of {user} ends its sessions, the tokens made in them, and its teams"
            )
        }
        ConfigAction::Add if changes("email") => {
            format!(
                "if single sign-on has created a user with this address, {user} replaces it, which ends its {ends}"
            )
        }
        _ => return None,
    };
    Some(format!("note: {effect}"))
}

fn document(status: &ConfigStatus, ConfigPreview { diff, workspaces, warnings }: &ConfigPreview) -> Value {
    let parsed =
        |text: &Option<String>| text.as_deref().and_then(|text| serde_json::from_str::<Value>(text).ok());
    let setting = |setting: &ConfigSettingChange| {
        json!({
            "name": setting.name,
            "action": setting.action,
            "before": parsed(&setting.before),
            "after": parsed(&setting.after),
            "needs_restart": setting.needs_restart,
        })
    };
    let block = |block: &ConfigBlockChange| {
        let settings: Vec<_> = block.settings.iter().map(setting).collect();
        json!({ "address": block.address, "action": block.action, "settings": settings })
    };
    let effect = |effect: &WorkspaceEffect| {
        let mut document = json!({
            "name": effect.name,
            "action": effect.action,
            "message": effect.message,
            "renamed_from": effect.renamed_from,
            "resource_count": effect.resource_count,
        });
        if let Some(run) = &effect.run {
            document["run"] = json!(run);
        }
        document
    };
    json!({
        "file": status.file,
        "valid": diff.errors.is_empty(),
        "errors": diff.errors,
        "changes": diff.changes.iter().map(block).collect::<Vec<_>>(),
        "workspaces": workspaces.iter().map(effect).collect::<Vec<_>>(),
        "warnings": warnings,
        "rejected_reload": status.rejected_reload.as_ref().map(|rejected| json!({ "at": rejected.at, "errors": rejected.errors })),
    })
}

fn render_changes(changes: &[ConfigBlockChange], paint: Paint) -> String {
    if changes.is_empty() {
        return "No changes: the daemon is running this configuration.\n".to_owned();
    }
    let sign = |action| match action {
        ConfigAction::Add => paint.with(paint::GOOD, "+"),
        ConfigAction::Change => paint.with(paint::ATTENTION, "~"),
        ConfigAction::Remove => paint.with(paint::BAD, "-"),
    };
    let mut text = String::new();
    for group in groups(changes) {
        let first = group[0];
        let heading = match group.len() {
            1 => first.address.clone(),
            count => {
                let names = Vec::from_iter(group.iter().filter_map(|one| workspace(one)).map(str::to_owned));
                format!("{count} workspaces: {}", ::text::some_listed(&names, NAMED, "and"))
            }
        };
        text +=
            &format!("{} {}\n", sign(first.action), paint.with(paint::HEADING, &terminal::line(&heading)));
        for (place, setting) in first.settings.iter().enumerate() {
            let description = if group.iter().all(|one| one.settings[place] == *setting) {
                describe_setting(setting)
            } else {
                format!("{} = (varies; see --json)", setting.name)
            };
            text += &format!("    {} {}\n", sign(setting.action), terminal::line(&description));
        }
    }
    let count = |action| changes.iter().filter(|block| block.action == action).count();
    let [add, change, remove] = [ConfigAction::Add, ConfigAction::Change, ConfigAction::Remove].map(count);
    text + &format!("\n{add} to add, {change} to change, {remove} to remove.\n")
}

fn workspace(change: &ConfigBlockChange) -> Option<&str> {
    change.address.strip_prefix("workspace.").filter(|name| !name.ends_with('*'))
}

/// Sums up the many workspaces with the same change, and then those that differ only in values that grant nothing. The members of
/// a group have settings of the same names.
fn groups(changes: &[ConfigBlockChange]) -> Vec<Vec<&ConfigBlockChange>> {
    let equal =
        group_alike(Vec::from_iter(changes), |&one| workspace(one).map(|_| (one.action, &one.settings)));
    let outline = |setting: &ConfigSettingChange| {
        let is_kept = is_fact(&setting.name, setting.after.as_deref());
        (
            setting.name.clone(),
            setting.action,
            is_kept.then(|| (setting.before.clone(), setting.after.clone())),
        )
    };
    let similar = group_alike(equal, |group| match group[..] {
        [one] => workspace(one).map(|_| (one.action, Vec::from_iter(one.settings.iter().map(outline)))),
        _ => None,
    });
    similar.into_iter().map(|groups| groups.concat()).collect()
}

fn render_effects(effects: &[WorkspaceEffect], paint: Paint) -> String {
    let line = |group: Vec<&WorkspaceEffect>| {
        let effect = group[0];
        let others = Vec::from_iter(group[1..].iter().map(|other| other.name.clone()));
        let mut message = effect.message.clone();
        if !others.is_empty() {
            message += &format!("; likewise {}", text::some_listed(&others, NAMED, "and"));
        }
        let label = match effect.action {
            WorkspaceEffectKind::Hold => paint.with(paint::BAD, "conflict:"),
            WorkspaceEffectKind::Rename | WorkspaceEffectKind::Adopt => paint.with(paint::FAINT, "note:"),
            _ => paint.with(paint::ATTENTION, "warning:"),
        };
        format!("{label} {}\n", terminal::line(&message))
    };
    let shown = Vec::from_iter(effects.iter().filter(|effect| effect.resource_count != Some(0)));
    let groups = group_alike(shown, |effect| match effect.action {
        WorkspaceEffectKind::Discover if !effect.name.ends_with('*') => Some((effect.action, String::new())),
        action => Some((action, effect.message.replace(&effect.name, ""))),
    });
    groups.into_iter().map(line).collect()
}

fn describe_setting(setting: &ConfigSettingChange) -> String {
    let [before, after] =
        [&setting.before, &setting.after].map(|value| value.as_deref().unwrap_or("(hidden)"));
    let value = match setting.action {
        ConfigAction::Remove => before.to_owned(),
        ConfigAction::Change if before != after => format!("{before} -> {after}"),
        ConfigAction::Add | ConfigAction::Change => after.to_owned(),
    };
    format!("{} = {value}{}", setting.name, if setting.needs_restart { " (needs a restart)" } else { "" })
}
