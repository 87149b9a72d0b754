//! Static analysis of path expressions.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

/// Stands for `path.module` in expanded text. No path contains it.
const MODULE: &str = "\0";
/// Stands for unknown text, which may contain slashes.
const ANY: &str = "**";
const MAX_PATH_BYTES: usize = 1024;
/// Above this many combinations, a part of a path counts as unknown.
const MAX_COMBINATIONS: usize = 64;
const MAX_DEPTH: usize = 64;
/// The work limit for expanding one module's paths, in steps plus bytes.
const BUDGET: usize = 4 << 20;

/// An expression, reduced to the strings that it can yield. A collection stands for its elements.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum PathValue {
    Unknown,
    Text(Arc<str>),
    /// `path.module`
    Module,
    /// `local.NAME` or `var.NAME`
    Named(Arc<str>),
    Concat(Arc<[Self]>),
    OneOf(Arc<[Self]>),
    /// The matches of a `fileset` pattern.
    Glob(Arc<Self>),
}

impl PathValue {
    pub(crate) fn text(text: &str) -> Self {
        if text.len() > MAX_PATH_BYTES { Self::Unknown } else { Self::Text(text.into()) }
    }

    pub(crate) fn concat(parts: impl IntoIterator<Item = Self>) -> Self {
        Self::Concat(parts.into_iter().collect())
    }

    pub(crate) fn one_of(choices: impl IntoIterator<Item = Self>) -> Self {
        Self::OneOf(choices.into_iter().collect())
    }

    /// Whether the value starts like a relative path.
    pub(crate) fn looks_like_path(&self) -> bool {
        match self {
            Self::Module => true,
            Self::Text(text) => &**text == "." || text.starts_with("./") || text.starts_with("../"),
            Self::Concat(parts) => parts.first().is_some_and(Self::looks_like_path),
            Self::Unknown | Self::Named(_) | Self::OneOf(_) | Self::Glob(_) => false,
        }
    }
}

/// Expands the values of one module to text with wildcards.
pub(crate) struct Expander<'a> {
    /// Override files can define a name again.
    definitions: HashMap<&'a str, Vec<&'a PathValue>>,
    budget: usize,
}

impl<'a> Expander<'a> {
    pub(crate) fn new(named: impl Iterator<Item = &'a (String, PathValue)>) -> Self {
        let mut definitions: HashMap<_, Vec<_>> = HashMap::new();
        for (name, value) in named {
            definitions.entry(name.as_str()).or_default().push(value);
        }
        Self { definitions, budget: BUDGET }
    }

    /// The relative paths that a value can be, and whether its start can be unknown. `None` if it is cyclic or too complex.
    pub(crate) fn paths(&mut self, value: &PathValue) -> Option<(Vec<RelativePath>, bool)> {
        let texts = self.expand(value, 0)?;
        let is_open = texts.iter().any(|text| text.starts_with(ANY) && !text.contains(MODULE));
        Some((texts.iter().filter_map(|text| RelativePath::parse(text)).collect(), is_open))
    }

    fn expand(&mut self, value: &PathValue, depth: usize) -> Option<BTreeSet<String>> {
        self.budget = self.budget.checked_sub(1).filter(|_| depth < MAX_DEPTH)?;
        let mut texts = BTreeSet::new();
        match value {
            PathValue::Unknown => texts.extend([ANY.to_owned()]),
            PathValue::Module => texts.extend([MODULE.to_owned()]),
            PathValue::Text(text) => texts.extend([text.to_string()]),
            PathValue::Glob(glob) => {
                texts.extend(self.expand(glob, depth + 1)?.iter().map(|glob| widen(glob)))
            }
            PathValue::Named(name) => {
                for value in
                    self.definitions.get(&**name).cloned().unwrap_or_else(|| vec![&PathValue::Unknown])
                {
                    texts.extend(self.expand(value, depth + 1)?);
                }
            }
            PathValue::OneOf(choices) => {
                for choice in choices.iter() {
                    texts.extend(self.expand(choice, depth + 1)?);
                }
            }
            PathValue::Concat(parts) => {
                texts.insert(String::new());
                for (index, part) in parts.iter().enumerate() {
                    let mut ends = self.expand(part, depth + 1)?;
                    if index > 0 && ends.len() > 1 && texts.len() * ends.len() > MAX_COMBINATIONS {
                        ends = [ANY.to_owned()].into();
                    }
                    self.budget =
                        self.budget.checked_sub(size(&texts) * ends.len() + size(&ends) * texts.len())?;
                    texts = texts
                        .iter()
                        .flat_map(|start| ends.iter().map(move |end| format!("{start}{end}")))
                        .collect();
                }
            }
        }
        self.budget = self.budget.checked_sub(size(&texts))?;
        texts.iter().all(|text| text.len() <= 16 * MAX_PATH_BYTES).then_some(texts)
    }
}

fn size(texts: &BTreeSet<String>) -> usize {
    texts.iter().map(|text| text.len() + 1).sum()
}

/// Rewrites a `fileset` pattern with `*` and `**` alone. The result may match more.
fn widen(glob: &str) -> String {
    let glob = glob.replace("**/", ANY).replace('?', "*").replace('\\', "");
    match glob.find(['{', '[']).zip(glob.rfind(['}', ']'])).filter(|(start, end)| start < end) {
        Some((start, end)) => {
            let wildcard =
                if glob[start..end].contains('/') || glob[start..end].contains(ANY) { ANY } else { "*" };
            format!("{}{wildcard}{}", &glob[..start], &glob[end + 1..])
        }
        None => glob,
    }
}

/// A path whose start is known.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct RelativePath {
    /// Whether the path is relative to the module's directory. Other paths are relative to the working directory, even
    /// in a child module.
    pub(crate) from_module: bool,
    /// The components before the first wildcard.
    pub(crate) literal: String,
    /// The remaining components.
    pub(crate) wildcard: Option<Wildcard>,
}

impl RelativePath {
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let (from_module, text) = match text.rsplit_once(MODULE) {
            Some((_, rest)) => (true, rest),
            None if text.starts_with(['/', '~', '*']) => return None,
            None => (false, text),
        };
        let (mut literal, mut rest) = (Vec::new(), Vec::new());
        for name in text.split('/').filter(|name| !matches!(*name, "" | ".")) {
            if rest.is_empty() && !name.contains('*') {
                literal.push(name);
            } else if name == ".." {
                rest.pop();
            } else {
                rest.push(name);
            }
        }
        let wildcard = (!rest.is_empty()).then(|| Wildcard(rest.join("/").into()));
        Some(Self { from_module, literal: literal.join("/"), wildcard })
    }
}

/// A pattern for paths below a directory. Only one with `**` matches at any depth.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Wildcard(Arc<str>);

impl Wildcard {
    pub(crate) fn matches(&self, path: &str) -> bool {
        matches_path(&self.0, path)
    }

    /// Whether a directory with this path could contain a match.
    pub(crate) fn may_match_below(&self, path: &str) -> bool {
        match self.0.split_once(ANY) {
            Some((start, _)) if text::matches_wildcard(&format!("{start}*"), path) => true,
            _ => self.0.match_indices('/').any(|(end, _)| matches_path(&self.0[..end], path)),
        }
    }

    pub(crate) fn as_str(&self) -> &str {
        &self.0
    }
}

fn matches_path(pattern: &str, path: &str) -> bool {
    text::matches_wildcard(pattern, path)
        && (pattern.contains(ANY) || pattern.matches('/').count() == path.matches('/').count())
}
