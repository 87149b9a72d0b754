//! Writes a proposal as HCL. Settings that most workspaces share go into `workspace_defaults`.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use hcl_reader::{is_identifier, literal_of, quoted};
use lifecycle::option_kinds::duration_text;
use serde_json::Value;
use vcs_types::PathPatterns;
use versions::Engine;

use crate::paths::{is_among, relative, words};
use crate::proposal::{Proposal, Source};
use crate::workspace::Workspace;

/// Longer lists and maps get one line per entry.
const WIDTH: usize = 80;
/// A repository can have more readers than its workspaces, so the file says who sees the values.
const VALUES_IN_COMMENTS: &str = "# Everyone who can read the repository sees the masked values. A public one gets none.\ncomment = \"values\"";
/// Words in the name of a value that must be masked.
const SECRET_WORDS: &str = "secret password passwd passphrase token credentials apikey conn";

/// When a setting may move to `workspace_defaults`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Sharing {
    /// The setting identifies a workspace or its state, so new workspaces must not inherit it.
    Never,
    /// Shared only if all workspaces agree, because a default would merge with a workspace's own value.
    IfUnanimous,
    IfMajority,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Setting {
    name: &'static str,
    /// An attribute's value, or whole blocks.
    text: String,
    is_block: bool,
    sharing: Sharing,
}

impl Proposal {
    /// The `vcs`, `project`, `workspace_defaults` and `workspace` blocks, each after an empty line.
    pub fn blocks(&self) -> String {
        let mut blocks = Vec::new();
        if let Source::Workflow(_, Some(forge)) = &self.source {
            let token = format!("token = env({})", quoted(forge.token_variable));
            blocks.push(block(&format!("vcs {}", quoted(forge.name)), &token));
        }
        let projects: BTreeSet<_> = self.workspaces.iter().filter_map(|one| one.project.as_deref()).collect();
        blocks.extend(projects.into_iter().map(|name| format!("project {} {{}}", quoted(name))));

        let explicit = self.workspaces.iter().filter(|workspace| workspace.discovered_by.is_none());
        let templates = self.selectors.iter().map(|selector| (&selector.label, self.template(selector)));
        let (names, all): (Vec<_>, Vec<_>) =
            templates.chain(explicit.map(|one| (&one.name, self.settings(one)))).unzip();
        let defaults = shared(&all);
        if !defaults.is_empty() {
            blocks.push(block("workspace_defaults", &body(&defaults)));
        }
        for (name, settings) in names.into_iter().zip(&all) {
            let unset = defaults.iter().filter(|default| settings.iter().all(|own| own.name != default.name));
            let unset = unset.map(|default| Setting { text: "null".into(), is_block: false, ..*default });
            let own: Vec<_> =
                settings.iter().filter(|own| !defaults.contains(own)).cloned().chain(unset).collect();
            blocks.push(block(&format!("workspace {}", quoted(name)), &body(&own)));
        }
        blocks.iter().flat_map(|block| ["\n", block, "\n"]).collect()
    }

    /// The settings of a block with `discover`: those that the repository does not supply.
    fn template(&self, selector: &config::Selector) -> Vec<Setting> {
        let members =
            || self.workspaces.iter().filter(|one| one.discovered_by.as_ref() == Some(&selector.label));
        let is_tofu = members().any(|one| one.is_engine_assumed && one.engine == Some(Engine::Tofu));
        let mut example = Workspace { engine: is_tofu.then_some(Engine::Tofu), ..Workspace::default() };
        example.options.terragrunt = members().any(|one| one.options.terragrunt);
        let patterns = list(selector.patterns.as_slice()).unwrap_or_default();
        let discover = Setting { name: "discover", text: patterns, is_block: false, sharing: Sharing::Never };
        let others = self.settings(&example).into_iter().filter(|setting| setting.name != "terragrunt");
        [discover].into_iter().chain(others).collect()
    }

    fn settings(&self, workspace: &Workspace) -> Vec<Setting> {
        use Sharing::{IfMajority, IfUnanimous, Never};
        let options = &workspace.options;
        let directory = relative(self.source_root(workspace), &self.base.join(&workspace.directory));
        let plain = |values: &BTreeMap<_, _>| map(values, |name| !is_secret(name));
        let attributes = [
            ("working_directory", Never, (!directory.is_empty()).then(|| quoted(&directory))),
            ("terragrunt", IfUnanimous, workspace.options.terragrunt.then(|| "true".into())),
            ("engine", IfMajority, (workspace.engine == Some(Engine::Tofu)).then(|| quoted("tofu"))),
            ("terraform_version", IfMajority, workspace.version.as_deref().map(quoted)),
            ("terraform_workspace", Never, options.terraform_workspace.as_deref().map(quoted)),
            ("project", IfMajority, workspace.project.as_deref().map(quoted)),
            ("tag_names", Never, list(&workspace.tag_names)),
            ("tags", Never, map(&workspace.tags, |_| true)),
            ("var_files", IfUnanimous, list(&options.var_files)),
            ("variables", IfUnanimous, plain(&workspace.variables)),
            ("sensitive_variables", Never, map(&workspace.variables, is_secret)),
            ("environment", IfUnanimous, plain(&workspace.environment)),
            ("sensitive_environment", Never, map(&workspace.environment, is_secret)),
            ("backend_config_files", Never, list(&options.backend_config_files)),
            ("backend_config", Never, plain(&options.backend_config)),
            ("sensitive_backend_config", Never, map(&options.backend_config, is_secret)),
            ("parallelism", IfMajority, options.parallelism.map(|number| number.to_string())),
            ("lock_timeout", IfMajority, options.lock_timeout.map(|limit| quoted(&duration_text(limit)))),
            ("confirm_first_plan", IfUnanimous, Some("true".into())),
            ("run_on_changed_outputs", IfUnanimous, options.terragrunt.then(|| "true".into())),
            (
                "depends_on",
                Never,
                list(workspace.depends_on.iter().filter(|name| !workspace.unit_dependencies.contains(*name))),
            ),
            ("remote_state_consumers", Never, list(&workspace.remote_state_consumers)),
        ];
        let blocks = [
            ("source", IfMajority, Some(self.source_block(workspace))),
            ("vcs", IfMajority, self.vcs_block(workspace)),
            ("hook", IfUnanimous, hooks(workspace)),
        ];
        let all = attributes.map(|row| (row, false)).into_iter().chain(blocks.map(|row| (row, true)));
        all.filter_map(|((name, sharing, text), is_block)| {
            Some(Setting { name, text: text?, is_block, sharing })
        })
        .collect()
    }

    /// Returns the root of a workspace's source. A Terragrunt unit can include files from anywhere in the repository.
    fn source_root(&self, workspace: &Workspace) -> &Path {
        if workspace.options.terragrunt || self.source.repository().is_some() {
            &self.repository_root
        } else {
            &self.base
        }
    }

    fn source_block(&self, workspace: &Workspace) -> String {
        let Some(repository) = self.source.repository() else {
            return block(
                "source \"directory\"",
                &format!("path = {}", quoted(&self.source_root(workspace).to_string_lossy())),
            );
        };
        let branch = workspace.branch.as_ref().unwrap_or(&repository.branch);
        block("source \"git\"", &format!("url = {}\nref = {}", quoted(&repository.url), quoted(branch)))
    }

    fn vcs_block(&self, workspace: &Workspace) -> Option<String> {
        let Source::Workflow(_, forge) = &self.source else { return None };
        let prefix = PathPatterns::escape(
            &self.base.strip_prefix(&self.repository_root).ok()?.join("").to_string_lossy(),
        );
        let paths = workspace.trigger_paths.iter().map(|path| match path.strip_prefix('!') {
            Some(path) => format!("!{prefix}{path}"),
            None => format!("{prefix}{path}"),
        });
        let paths = list(&paths.collect::<Vec<_>>());
        let paths = paths.map(|paths| format!("\npaths = {paths}")).unwrap_or_default();
        let push = format!("push{} = true{paths}", if paths.is_empty() { "" } else { " " });
        let commands = match self.atlantis_file {
            Some(_) => r#"apply   = "after_merge""#,
            None => r#"# apply = "after_merge" # lets users apply by comment"#,
        };
        let pull_requests = block("pull_requests", &format!("{VALUES_IN_COMMENTS}\n{commands}"));
        let start = if forge.is_some() { "" } else { "# " };
        let pull_requests = String::from_iter(pull_requests.lines().map(|line| format!("\n{start}{line}")));
        (!workspace.is_manual).then(|| block("vcs", &format!("{push}{pull_requests}")))
    }
}

fn hooks(workspace: &Workspace) -> Option<String> {
    let hooks = workspace.hooks.iter().zip(1..).map(|(hook, number)| {
        let body = format!("when    = {}\ncommand = {}", quoted(hook.when), script(&hook.command));
        block(&format!("hook \"step-{number}\""), &body)
    });
    Some(hooks.collect::<Vec<_>>().join("\n\n")).filter(|text| !text.is_empty())
}

/// A heredoc if the command has several lines and reads back unchanged, and a quoted string otherwise.
fn script(command: &str) -> String {
    let heredoc = format!("<<-EOT\n{}EOT", indented(&command.replace("${", "$${").replace("%{", "%%{")));
    let is_exact = hcl_reader::literal(&indented(&heredoc), usize::MAX) == Ok(format!("{command}\n").into());
    if command.contains('\n') && is_exact { heredoc } else { quoted(command) }
}

fn is_secret(name: &str) -> bool {
    let words: Vec<_> = words(name).collect();
    let is_key = |pair: &[String]| is_among(&pair[0], "access api private encryption") && pair[1] == "key";
    name != "secret_suffix"
        && (words.iter().any(|word| is_among(word, SECRET_WORDS)) || words.windows(2).any(is_key))
}

fn shared(all: &[Vec<Setting>]) -> Vec<Setting> {
    let mut counts: BTreeMap<&Setting, usize> = BTreeMap::new();
    all.iter().flatten().for_each(|setting| *counts.entry(setting).or_default() += 1);
    let is_shared = |setting: &&Setting| match (setting.sharing, counts.remove(*setting).unwrap_or(0)) {
        (Sharing::Never, _) | (_, 0 | 1) => false,
        (Sharing::IfUnanimous, count) => count == all.len(),
        (Sharing::IfMajority, count) => count * 2 > all.len(),
    };
    all.iter().flatten().filter(is_shared).cloned().collect()
}

/// Renders aligned attributes, followed by blocks.
fn body(settings: &[Setting]) -> String {
    let (blocks, attributes): (Vec<_>, Vec<_>) = settings.iter().partition(|setting| setting.is_block);
    let width = attributes.iter().map(|setting| setting.name.len()).max().unwrap_or(0);
    let lines: Vec<_> = attributes.iter().map(|one| format!("{:width$} = {}", one.name, one.text)).collect();
    let parts = [lines.join("\n")].into_iter().chain(blocks.iter().map(|block| block.text.clone()));
    parts.filter(|part| !part.is_empty()).collect::<Vec<_>>().join("\n\n")
}

fn block(header: &str, body: &str) -> String {
    if body.is_empty() { format!("{header} {{}}") } else { format!("{header} {{\n{}}}", indented(body)) }
}

fn indented(text: &str) -> String {
    text.lines().flat_map(|line| [if line.is_empty() { "" } else { "  " }, line, "\n"]).collect()
}

fn list<'a>(items: impl IntoIterator<Item = &'a String>) -> Option<String> {
    enclosed("[", &items.into_iter().map(|item| quoted(item)).collect::<Vec<_>>(), "]")
}

fn map(values: &BTreeMap<String, Value>, is_wanted: fn(&str) -> bool) -> Option<String> {
    let entries = values.iter().filter(|(key, _)| is_wanted(key)).map(|(key, value)| {
        let is_bare = is_identifier(key) && !is_among(key, "for null true false");
        format!("{} = {}", if is_bare { key.clone() } else { quoted(key) }, literal_of(value))
    });
    enclosed("{ ", &entries.collect::<Vec<_>>(), " }")
}

fn enclosed(open: &str, items: &[String], close: &str) -> Option<String> {
    match items.join(", ") {
        line if line.is_empty() => None,
        line if line.len() <= WIDTH => Some(format!("{open}{line}{close}")),
        _ => Some(format!("{}\n{}{}", open.trim(), indented(&(items.join(",\n") + ",")), close.trim())),
    }
}
