//! `workspace_defaults` blocks, and how a workspace inherits from them.

use std::collections::{BTreeMap, HashMap, HashSet};

use hcl_functions::{Entry, Node, Value};
use hcl_reader::Block;

use super::settings::hide_sensitive_literals;
use crate::context::{Context, Issue, Span};
use crate::diagnostic::Code;
use crate::fields::Fields;
use crate::model::VariableOrigin;
use crate::schema::WORKSPACE_DEFAULTS;

/// The definitions of each inherited variable by `(is_environment, name)`, highest precedence first.
pub(super) type VariableOrigins = BTreeMap<(bool, String), Vec<VariableOrigin>>;

const VARIABLES: &[&str] = &["variables", "sensitive_variables"];
const ENVIRONMENT: &[&str] = &["environment", "sensitive_environment"];

/// Maps that are merged by key. The maps of one group share their keys.
const MERGED: [&[&str]; 5] =
    [VARIABLES, ENVIRONMENT, &["backend_config", "sensitive_backend_config"], &["access"], &["tags"]];

/// Blocks that replace only the inherited block of the same name.
const NAMED: [&str; 4] = ["schedule", "notification", "run_task", "hook"];

/// The block that is merged by attribute.
const EXTENDED: &str = "vcs";

/// Attributes that exclude each other, so setting one overrides both.
const ALTERNATIVES: [&str; 2] = ["terraform", "terraform_version"];

/// The `workspace_defaults` blocks, keyed by their file's offset. The main file's offset is 0.
pub(super) struct Defaults<'a>(BTreeMap<usize, &'a Block<'a>>);

impl<'a> Defaults<'a> {
    pub(super) fn new(
        blocks: &[&'a Block<'a>],
        workspaces: &[&Block<'_>],
        context: &mut Context<'_>,
    ) -> Self {
        let users: HashSet<usize> = workspaces.iter().map(|block| file_of(block, context)).collect();
        let mut by_file = BTreeMap::new();
        for &block in blocks {
            hide_sensitive_literals(block, context);
            let (span, file) = (block.header(), file_of(block, context));
            if !block.labels.is_empty() {
                let issue = Issue::error(Code::WrongLabels, &span, "`workspace_defaults` takes no name");
                context.report(issue.help("for separate defaults, put the workspaces into an included file"));
            }
            let first = by_file.entry(file).or_insert(block).header();
            if first != span {
                let issue =
                    Issue::error(Code::Duplicate, &span, "this file has two `workspace_defaults` blocks");
                context.report(issue.label("again here").related(&first, "first here").help("merge them"));
            } else if users.is_empty() || file != 0 && !users.contains(&file) {
                let issue = Issue::warning(Code::NoEffect, &span, "these defaults apply to no workspace");
                context.report(
                    issue.help("defaults apply to their own file, and those of the main file to all files"),
                );
                Fields::read_some(&block.body, String::new(), &span, &WORKSPACE_DEFAULTS, |_| false, context);
            }
        }
        Self(by_file)
    }

    /// Returns the blocks that a workspace inherits from, lowest precedence first.
    pub(super) fn of(&self, workspace: &Block<'_>, context: &Context<'_>) -> Vec<&'a Block<'a>> {
        let own = Some(file_of(workspace, context)).filter(|file| *file != 0);
        [0].into_iter().chain(own).filter_map(|file| self.0.get(&file).copied()).collect()
    }
}

fn file_of(block: &Block<'_>, context: &Context<'_>) -> usize {
    context.sources().of(&block.kind.span).start
}

/// Fills in unset settings from `defaults`. They are evaluated per workspace, because they may use its name.
pub(super) fn with_defaults<'a>(
    own: Fields<'a>,
    header: &Span,
    defaults: &[&'a Block<'a>],
    context: &mut Context<'_>,
) -> (Fields<'a>, VariableOrigins) {
    let (mut inherited, mut origins) = (None, VariableOrigins::new());
    for block in defaults {
        let layer = Fields::read(&block.body, String::new(), &block.header(), &WORKSPACE_DEFAULTS, context);
        let origin = VariableOrigin { is_default: true, defined_at: context.defined_at(&block.header()) };
        inherited = Some(add_layer(layer, inherited, &origin, &mut origins));
    }
    if inherited.is_none() {
        return (own, origins);
    }
    let origin = VariableOrigin { is_default: false, defined_at: context.defined_at(header) };
    (add_layer(own, inherited, &origin, &mut origins), origins)
}

/// Merges a block over those of lower precedence, and records which variables it defines or removes.
fn add_layer<'a>(
    layer: Fields<'a>,
    weaker: Option<Fields<'a>>,
    origin: &VariableOrigin,
    origins: &mut VariableOrigins,
) -> Fields<'a> {
    for (is_environment, name) in variable_keys(&layer) {
        let key = (is_environment, name.to_owned());
        if let Some(overridden) = origins.get_mut(&key) {
            overridden.insert(0, origin.clone());
        } else if origin.is_default {
            origins.insert(key, vec![origin.clone()]);
        }
    }
    let Some(weaker) = weaker else { return layer };
    let merged = inherit(layer, weaker);
    let remaining = variable_keys(&merged);
    origins.retain(|(is_environment, name), _| remaining.contains(&(*is_environment, name.as_str())));
    merged
}

fn variable_keys<'f>(fields: &'f Fields<'_>) -> HashSet<(bool, &'f str)> {
    let mut keys = HashSet::new();
    for (name, node) in &fields.attributes {
        let Value::Map(map) = &node.value else { continue };
        let is_environment = ENVIRONMENT.contains(name);
        if is_environment || VARIABLES.contains(name) {
            keys.extend(map.iter().map(|entry| (is_environment, entry.key.as_str())));
        }
    }
    keys
}

fn inherit<'a>(mut own: Fields<'a>, mut defaults: Fields<'a>) -> Fields<'a> {
    for group in MERGED {
        override_keys(group, &mut own, &mut defaults);
    }
    if ALTERNATIVES.iter().any(|name| own.node(name).is_some()) {
        defaults.attributes.retain(|(name, _)| !ALTERNATIVES.contains(name));
    }
    for (name, default) in std::mem::take(&mut defaults.attributes) {
        let Some((_, node)) = own.attributes.iter_mut().find(|(own, _)| *own == name) else {
            own.attributes.push((name, default));
            continue;
        };
        if let (Value::Map(map), Value::Map(inherited)) = (&mut node.value, default.value) {
            let mut entries = inherited.into_entries();
            entries.extend(std::mem::take(map).into_entries());
            *map = entries.into();
        }
    }
    defaults.blocks.retain(|block| !own.removed.contains(&block.kind.as_str()));
    if own.blocks(EXTENDED).next().is_some() && !own.removed.contains(&EXTENDED) {
        own.extended = defaults.extended.iter().copied().chain(defaults.blocks(EXTENDED)).collect();
    } else if !own.removed.contains(&EXTENDED) {
        own.extended = defaults.extended;
    }
    own.blocks = override_blocks(&own.blocks, &defaults.blocks);
    own.attempted.extend(defaults.attempted);
    own
}

/// A block takes the position of the one that it replaces. New blocks follow the inherited ones.
fn override_blocks<'a>(own: &[&'a Block<'a>], inherited: &[&'a Block<'a>]) -> Vec<&'a Block<'a>> {
    let identity = |block: &'a Block<'a>| match block.kind.as_str() {
        kind if NAMED.contains(&kind) => (kind, block.labels.first().map(hcl_reader::Word::as_str)),
        kind => (kind, None),
    };
    let positions: HashMap<_, usize> = inherited.iter().copied().map(identity).zip(0..).collect();
    let replaced: HashSet<_> = own.iter().copied().map(identity).collect();
    let retained = inherited.iter().filter(|block| !replaced.contains(&identity(block)));
    let mut blocks: Vec<_> = retained.chain(own).copied().collect();
    blocks.sort_by_key(|block| positions.get(&identity(block)).copied().unwrap_or(usize::MAX));
    blocks
}

/// Drops the inherited entries that are set again, and the `null` entries that only remove one.
fn override_keys(group: &[&str], own: &mut Fields<'_>, defaults: &mut Fields<'_>) {
    let (mut own_keys, mut overridden) = (HashSet::new(), HashSet::new());
    retain(group, own, |entry| {
        own_keys.insert(entry.key.clone());
        true
    });
    retain(group, defaults, |entry| {
        overridden.extend(own_keys.get(&entry.key));
        !own_keys.contains(&entry.key)
    });
    retain(group, own, |entry| !entry.value.is_null() || !overridden.contains(&entry.key));
}

fn retain(group: &[&str], fields: &mut Fields<'_>, mut keep: impl FnMut(&Entry) -> bool) {
    for (_, node) in fields.attributes.iter_mut().filter(|(name, _)| group.contains(name)) {
        if let Node { value: Value::Map(map), .. } = node {
            let mut entries = std::mem::take(map).into_entries();
            entries.retain(&mut keep);
            *map = entries.into();
        }
    }
}
