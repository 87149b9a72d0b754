//! `module` blocks, and the server's `hostname_aliases`.

use std::path::Path;

use hcl_reader::Block;
use indexmap::IndexMap;
use versions::Version;

use super::connection::{Connections, forge_link};
use super::labels::{only_label, register_name, single_labeled_block};
use super::source::repository_url;
use super::vcs::texts;
use crate::context::{Context, Issue, Names, Span};
use crate::decode::List;
use crate::diagnostic::Code;
use crate::fields::Fields;
use crate::git::{Reference, Subdirectory};
use crate::model::{GitSource, ModuleConfig};
use crate::schema::{MODULE, MODULE_SOURCE};
use crate::suggest::quoted;
use crate::text::{FromText, ValueError};
use crate::values::HttpHost;

/// All `module` blocks. As in other registries, their names ignore case.
pub(crate) fn modules(
    file: &Fields<'_>,
    connections: &Connections,
    context: &mut Context<'_>,
) -> IndexMap<String, ModuleConfig> {
    let (mut modules, mut names) = (IndexMap::new(), Names::new());
    for block in file.blocks("module") {
        let Some((label, span)) = only_label(block, "module \"name/provider\" { … }", context) else {
            continue;
        };
        let name = label.to_ascii_lowercase();
        register_name("module", &name, span, &mut names, context);
        modules.extend(module(&name, block, connections, context).map(|module| (name, module)));
    }
    modules
}

fn module(
    name: &str,
    block: &Block<'_>,
    connections: &Connections,
    context: &mut Context<'_>,
) -> Option<ModuleConfig> {
    let header = block.header();
    let fields = Fields::read(&block.body, format!("the module {}", quoted(name)), &header, &MODULE, context);
    let tag_prefix = fields.optional("tag_prefix", context).map(|TagPrefix(prefix)| prefix);
    let withdrawn = fields.optional("withdrawn_versions", context).map_or_else(Vec::new, |List(all)| all);
    let allow_untrusted_plans = fields.optional("allow_untrusted_plans", context).unwrap_or(false);
    let exclude = texts(&fields, "exclude", context);
    let (source, span) = git_source(&fields, &header, context)?;
    let path = source.optional("path", context).map(|Subdirectory(path)| path);
    let url = repository_url(&source, context)?;
    let forge = forge_link(&url, &source, &span, connections, context);
    Some(ModuleConfig {
        name: name.to_owned(),
        repository: GitSource { url, reference: String::new(), forge },
        path: path.unwrap_or_default(),
        exclude,
        tag_prefix: tag_prefix.unwrap_or_default(),
        withdrawn_versions: withdrawn.into_iter().map(|(ExactVersion(version), _)| version).collect(),
        allow_untrusted_plans,
    })
}

fn git_source<'a>(
    module: &'a Fields<'a>,
    header: &Span,
    context: &mut Context<'_>,
) -> Option<(Fields<'a>, Span)> {
    const EXAMPLE: &str = "source \"git\" { url = … }";
    if let Some((block, span)) = single_labeled_block(module, "source", context)
        && only_label(block, EXAMPLE, context)?.0 == "git"
    {
        return Some((Fields::read(&block.body, "this source".into(), &span, &MODULE_SOURCE, context), span));
    }
    if !module.is_attempted("source") {
        let issue = Issue::error(Code::Missing, header, "a module needs a git source");
        context.report(issue.help(format!("write `{EXAMPLE}`")));
    }
    None
}

pub(super) fn hostname_aliases(server: &Fields<'_>, context: &mut Context<'_>) -> Vec<String> {
    let aliases = server.optional("hostname_aliases", context).map_or_else(Vec::new, |List(all)| all);
    aliases.into_iter().map(|(Alias(host), _)| host).collect()
}

struct TagPrefix(String);

impl FromText for TagPrefix {
    fn from_text(text: &str, base: &Path) -> Result<Self, ValueError> {
        let help = "write the text before the version, such as \"vpc/\" for the tag vpc/v1.2.0";
        Reference::from_text(&format!("{text}1.0.0"), base)
            .map_err(|fault| ValueError::new(fault.problem, help))?;
        Ok(Self(text.to_owned()))
    }
}

struct ExactVersion(Version);

impl FromText for ExactVersion {
    fn from_text(text: &str, _: &Path) -> Result<Self, ValueError> {
        let version = Version::parse(text).ok().filter(|version| version.build.is_empty());
        version.map(Self).ok_or_else(|| ValueError::new("not a version", "write it like \"1.2.0\""))
    }
}

struct Alias(String);

impl FromText for Alias {
    fn from_text(text: &str, base: &Path) -> Result<Self, ValueError> {
        let is_label = |label: &str| {
            !label.is_empty()
                && label.trim_matches('-') == label
                && label.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-')
        };
        let name = text.split(':').next().unwrap_or_default().to_ascii_lowercase();
        if ["registry.terraform.io", "registry.opentofu.org"].contains(&name.as_str()) {
            return Err(ValueError::new("runs could no longer install public providers", "remove it"));
        }
        match HttpHost::from_text(text, base) {
            Ok(host) if name.split('.').all(is_label) => Ok(Self(host.as_str().to_owned())),
            _ => {
                Err(ValueError::new("not a hostname", "write it like \"app.terraform.io\", without https://"))
            }
        }
    }
}
