//! `policy_set` blocks.

use std::ops::RangeInclusive;
use std::time::Duration;

use hcl_reader::Block;

use super::connection::{Connections, forge_link};
use super::labels::only_label;
use super::patterns::{projects, workspace_patterns};
use super::settings::{hide_sensitive_literals, parameters};
use super::source::repository;
use crate::context::{Context, Issue};
use crate::decode::List;
use crate::diagnostic::Code;
use crate::fields::Fields;
use crate::git::Subdirectory;
use crate::model::{GitSource, PolicySetConfig, PolicySource};
use crate::schema::{POLICY_SET, POLICY_SOURCE};
use crate::suggest::quoted;
use crate::text::{LocalPath, Program};
use crate::values::HttpHost;

/// The default wall-clock limit per policy.
const TIME_LIMIT: Duration = Duration::from_secs(10);
const TIME_LIMITS: RangeInclusive<Duration> = Duration::from_millis(100)..=Duration::from_secs(300);

/// A `policy_set` block.
pub(crate) fn policy_set(
    name: &str,
    block: &Block<'_>,
    connections: &Connections,
    context: &mut Context<'_>,
) -> Option<PolicySetConfig> {
    hide_sensitive_literals(block, context);
    let span = block.header();
    let fields =
        Fields::read(&block.body, format!("the policy set {}", quoted(name)), &span, &POLICY_SET, context);
    let source = source(&fields, connections, context);
    let policies_path = match fields.node("policies_path") {
        None => Some(String::new()),
        Some(_) => fields.optional("policies_path", context).map(|Subdirectory(path)| path),
    };
    let projects = projects(&fields, context);
    let workspaces = workspace_patterns(&fields, &format!("the policy set {}", quoted(name)), context)?;
    let time_limit = fields.optional::<Duration>("time_limit", context).unwrap_or(TIME_LIMIT);
    if let (false, Some(node)) = (TIME_LIMITS.contains(&time_limit), fields.node("time_limit")) {
        let message = "invalid `time_limit`: it must be between 100 ms and 5 minutes";
        let issue = Issue::error(Code::InvalidValue, &node.span, message);
        context.report(issue.help("a few seconds are enough for most policies"));
    }
    let opa = fields.optional("opa", context).map(|Program(path)| path);
    let (parameters, sensitive_parameters) = parameters(&fields, context);
    let List(hosts) = fields.optional::<List<HttpHost>>("http_hosts", context).unwrap_or(List(Vec::new()));
    let set = PolicySetConfig {
        name: name.to_owned(),
        source: source?,
        policies_path: policies_path?,
        workspaces,
        projects,
        time_limit,
        opa,
        parameters,
        sensitive_parameters,
        http_hosts: hosts.into_iter().map(|(host, _)| host).collect(),
        defined_at: context.defined_at(&span),
    };
    report_missing(&set, &fields, context);
    Some(set)
}

fn source(set: &Fields<'_>, connections: &Connections, context: &mut Context<'_>) -> Option<PolicySource> {
    let mut blocks = set.blocks("source");
    let Some(block) = blocks.next() else {
        return set.required("path", context).map(|LocalPath(path)| PolicySource::Directory(path));
    };
    let span = block.header();
    let (kind, _) = only_label(block, "source \"git\" { … }", context)?;
    if kind != "git" || blocks.next().is_some() || set.node("path").is_some() {
        let issue = Issue::error(
            Code::InvalidValue,
            &span,
            "a policy set has either a `path` or one `source \"git\"`",
        );
        context.report(issue.help("for a directory in the repository, set `path` inside the source"));
        return None;
    }
    let fields = Fields::read(&block.body, "this source".into(), &span, &POLICY_SOURCE, context);
    let path = fields.optional("path", context).map(|Subdirectory(path)| path).unwrap_or_default();
    let git = repository(&fields, context)?;
    let forge = forge_link(&git.url, &fields, &span, connections, context);
    Some(PolicySource::Git { repository: GitSource { forge, ..git }, path })
}

/// Warns if the set's directory is missing. This is not an error, so that other runs continue; runs that need the set
/// fail closed in their policy check.
fn report_missing(set: &PolicySetConfig, fields: &Fields<'_>, context: &mut Context<'_>) {
    let PolicySource::Directory(path) = &set.source else { return };
    let folder: std::path::PathBuf = path.join(&set.policies_path).components().collect();
    if context.host.is_dir(&folder) {
        return;
    }
    let attribute = if context.host.is_dir(path) { "policies_path" } else { "path" };
    let Some(node) = fields.node(attribute) else { return };
    let message = match context.quotable(node) {
        Some(_) => format!("`{attribute}`: {} is not a directory", quoted(&folder.to_string_lossy())),
        None => format!("`{attribute}` is not a directory"),
    };
    let help = "every run that the set applies to fails its policy check until it exists; a relative path starts at the config \
     file's directory";
    context.report(
        Issue::warning(Code::NotADirectory, &node.span, message).label("no such directory").help(help),
    );
}
