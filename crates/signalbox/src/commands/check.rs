//! `signalbox config check FILE`.

use std::path::Path;

use cli::failure::{Exit, Failure};
use cli::output::Output;
use cli::paint;
use config::{Checked, Config, Severity, Source, SystemHost};
use serde_json::json;

const MAX_NAMED: usize = 5;

/// Reports all errors in the config file and its policy sets, with locations. Warnings do not fail the check.
pub(crate) fn run(file: &Path, output: Output) -> Result<Exit, Failure> {
    let Checked { findings, config } = Config::check(file, &SystemHost);
    let of_sets =
        config.as_ref().map(|config| check_policy_sets(config.policy_sets.values())).unwrap_or_default();
    let missing = config.as_ref().map(check_local_paths).unwrap_or_default();
    let advice = Vec::from_iter(config.as_ref().and_then(advice_on_deletions));
    let diagnostics = findings.count(Severity::Error) + of_sets.broken.len();
    let warnings = findings.count(Severity::Warning) + of_sets.warnings.len() + missing.len();
    let exit = if diagnostics == 0 && config.is_some() { Exit::Success } else { Exit::Usage };
    if output.json {
        let document = json!({
            "file": file.display().to_string(),
            "valid": exit == Exit::Success,
            "policy_sets": of_sets.broken,
            "policy_set_warnings": of_sets.warnings,
            "missing": missing,
            "advice": advice,
            "errors": findings.count(Severity::Error),
            "warnings": findings.count(Severity::Warning),
            "diagnostics": findings,
        });
        output.document(&document, false)?;
        return Ok(exit);
    }
    let rendered = findings.render(output.notes.colour());
    if !rendered.is_empty() {
        output.note(rendered.trim_end_matches('\n'));
        output.note("");
    }
    for warning in of_sets.warnings.iter().chain(&missing) {
        output.note(&format!("{} {warning}\n", output.notes.with(paint::ATTENTION, "warning:")));
    }
    for advice in &advice {
        output.note(&format!("{} {advice}\n", output.notes.with(paint::FAINT, "advice:")));
    }
    for diagnostic in &of_sets.broken {
        output.note(&format!("{} {diagnostic}\n", output.notes.with(paint::BAD, "error:")));
    }
    let counts = counts(diagnostics, warnings);
    match config {
        Some(config) if exit == Exit::Success => {
            let (explicit, blocks) = (config.workspaces.len(), config.discover.len());
            let mut has =
                Vec::from_iter((explicit > 0 || blocks == 0).then(|| text::count(explicit, "workspace")));
            has.extend((blocks > 0).then(|| format!("{} with `discover`", text::count(blocks, "block"))));
            has.extend([
                text::count(config.users.len(), "user"),
                text::count(config.teams.len(), "team"),
                text::count(config.policy_sets.len(), "policy set"),
            ]);
            has.extend((!config.modules.is_empty()).then(|| text::count(config.modules.len(), "module")));
            let good = output.paint.with(paint::GOOD, "ok");
            let counts = if counts.is_empty() { counts } else { format!("; {counts}") };
            output.print(&format!("{}: {good}: {}{counts}\n", file.display(), has.join(", ")))?;
        }
        _ => {
            let bad = output.notes.with(paint::BAD, "error:");
            output.note(&format!("{bad} {} can't be used: {counts}", file.display()));
        }
    }
    Ok(exit)
}

/// It is no warning, because the default is safe.
fn advice_on_deletions(config: &Config) -> Option<String> {
    let lacking = config.workspaces_and_templates().filter(|one| one.lacks_auto_apply_deletes());
    let names = Vec::from_iter(lacking.map(|one| one.name.clone()));
    (!names.is_empty()).then(|| {
        format!(
            "in {}, a push, trigger or schedule waits for confirmation if it deletes or replaces a resource that no pull request has \
             shown. List the resources that need none in `auto_apply_deletes`, or set it to []",
            text::some_listed(&names, MAX_NAMED, "and")
        )
    })
}

/// Reports configured directories and programs that are missing on this machine.
pub(crate) fn check_local_paths(config: &Config) -> Vec<String> {
    let mut missing = Vec::new();
    let path = std::env::var("PATH").unwrap_or_default();
    for workspace in config.workspaces_and_templates() {
        let mut is_missing = |what: String| missing.push(format!("workspace {:?}: {what}", workspace.name));
        match &workspace.source {
            Some(Source::Directory { path }) => {
                let root = path.join(&workspace.working_directory);
                if !path.is_dir() {
                    is_missing(format!("its source {} is not a directory", path.display()));
                } else if !root.is_dir() {
                    is_missing(format!("its working directory {} does not exist", root.display()));
                }
            }
            Some(Source::Git(git)) => {
                let local = git.url.strip_prefix("file://").unwrap_or(&git.url);
                if local.starts_with('/') && !Path::new(local).exists() {
                    is_missing(format!("its repository {local} does not exist"));
                }
            }
            None => {}
        }
        if let Some(terraform) =
            workspace.engine.terraform.as_ref().filter(|it| runner::find_program(it, &path).is_none())
        {
            is_missing(format!("its terraform, {}, was not found", terraform.display()));
        }
    }
    let of_server = config.server.engine.terraform.as_ref();
    if let Some(terraform) = of_server.filter(|it| runner::find_program(it, &path).is_none()) {
        missing.push(format!("the terraform of the server block, {}, was not found", terraform.display()));
    }
    missing
}

/// Loads the config file, or prints its errors and returns `None`.
pub(crate) fn load_or_report(file: &Path, output: Output) -> Option<Config> {
    let loaded = Config::load(file, &SystemHost);
    let shown = loaded.inspect_err(|diagnostics| {
        output.note(diagnostics.render(output.notes.colour()).trim_end_matches('\n'));
    });
    shown.ok().map(|loaded| loaded.config)
}

/// Diagnostics from loading the configured policy sets.
#[derive(Default)]
pub(crate) struct PolicySetFindings {
    /// The errors of each set that fails to load, and would therefore fail its runs.
    pub(crate) broken: Vec<String>,
    /// Warnings about settings without effect in the other sets.
    pub(crate) warnings: Vec<String>,
}

/// Loads the configured policy sets. This may take seconds, because it fetches remote sources.
pub(crate) fn check_policy_sets<'a>(
    sets: impl Iterator<Item = &'a config::PolicySetConfig>,
) -> PolicySetFindings {
    let mut findings = PolicySetFindings::default();
    // Skip sets in git: each policy check loads them from the current commit.
    for (set, path) in sets.filter_map(|set| Some((set, set.directory()?))) {
        let of =
            |what: &dyn std::fmt::Display| format!("policy set {:?} in {}: {what}", set.name, path.display());
        match policy::PolicySet::load(set.name.as_str(), path, &engine::set_settings(set)) {
            Ok(loaded) => findings.warnings.extend(loaded.warnings().iter().map(|warning| of(warning))),
            Err(error) => findings.broken.push(of(&error)),
        }
    }
    findings
}

fn counts(diagnostics: usize, warnings: usize) -> String {
    [(diagnostics, "mistake"), (warnings, "warning")]
        .into_iter()
        .filter(|(number, _)| *number > 0)
        .map(|(number, name)| text::count(number, name))
        .collect::<Vec<_>>()
        .join(", ")
}
