//! Values that may be partly unknown.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

/// A placeholder for unknown text within a string.
pub(crate) const ANY: &str = "\u{1}";
/// Values that exceed this size or the depth limit become unknown, which bounds every traversal.
const MAX_WEIGHT: usize = 4 << 20;
const MAX_DEPTH: usize = 48;
const MAX_CHOICES: usize = 16;
/// The weight of a value, apart from its text and elements.
pub(crate) const NODE_WEIGHT: usize = 32;

pub(crate) type Map = BTreeMap<Rc<str>, Value>;

/// A possibly unknown HCL value. Cloning is cheap.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Value {
    Unknown,
    /// An evaluation error. Terragrunt would fail too, unless `try` or `can` catches it.
    Error,
    Null,
    Bool(bool),
    /// An integer. Other numbers are treated as unknown.
    Integer(i64),
    /// A string, which may contain [`ANY`].
    Text(Rc<str>),
    List(Rc<[Value]>, Extent),
    /// Sorted, distinct strings.
    Set(Rc<[Value]>, Extent),
    Map(Rc<Map>, Extent),
    /// Any number of strings that match this pattern, as from `fileset`.
    Matches(Rc<str>),
    /// One of these strings, as from a conditional whose condition is unknown.
    OneOf(Rc<[Rc<str>]>),
}

/// A collection's weight and depth. Shared elements count once per use.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct Extent {
    weight: usize,
    depth: usize,
}

impl Extent {
    fn of<'v>(elements: impl Iterator<Item = &'v Value>, key_bytes: usize) -> Option<Self> {
        let start = Self { weight: NODE_WEIGHT + key_bytes, depth: 1 };
        let sum = elements.map(Value::extent).fold(start, |sum, element| Self {
            weight: sum.weight.saturating_add(element.weight),
            depth: sum.depth.max(element.depth + 1),
        });
        (sum.weight <= MAX_WEIGHT && sum.depth <= MAX_DEPTH).then_some(sum)
    }
}

impl Value {
    pub(crate) fn text(text: &str) -> Self {
        if text == ANY { Self::Unknown } else { Self::Text(text.into()) }
    }

    /// Concatenates strings. Text beyond the size limit becomes unknown.
    pub(crate) fn concat(parts: impl IntoIterator<Item = impl AsRef<str>>) -> Self {
        let mut text = String::new();
        for part in parts {
            text.push_str(part.as_ref());
            if text.len() > MAX_WEIGHT {
                text.truncate(text.floor_char_boundary(MAX_WEIGHT));
                text.push_str(ANY);
                break;
            }
        }
        Self::text(&text)
    }

    pub(crate) fn list(items: impl IntoIterator<Item = Self>) -> Self {
        let items: Rc<[Self]> = items.into_iter().take(MAX_WEIGHT / NODE_WEIGHT).collect();
        Extent::of(items.iter(), 0).map_or(Self::Unknown, |extent| Self::List(items, extent))
    }

    pub(crate) fn map(map: Map) -> Self {
        Extent::of(map.values(), map.keys().map(|key| key.len()).sum())
            .map_or(Self::Unknown, |extent| Self::Map(map.into(), extent))
    }

    fn extent(&self) -> Extent {
        match self {
            Self::List(_, extent) | Self::Set(_, extent) | Self::Map(_, extent) => *extent,
            Self::Text(text) | Self::Matches(text) => Extent { weight: NODE_WEIGHT + text.len(), depth: 0 },
            Self::OneOf(texts) => {
                Extent { weight: texts.iter().map(|text| NODE_WEIGHT + text.len()).sum(), depth: 0 }
            }
            _ => Extent { weight: NODE_WEIGHT, depth: 0 },
        }
    }

    /// Returns the cost of traversing the value.
    pub(crate) fn weight(&self) -> usize {
        self.extent().weight
    }

    /// Returns the value's interpolated text, with [`ANY`] for unknown parts.
    pub(crate) fn pattern(&self) -> Rc<str> {
        match self {
            Self::Text(text) => text.clone(),
            Self::Bool(value) => value.to_string().into(),
            Self::Integer(value) => value.to_string().into(),
            Self::OneOf(texts) => format!("{}{ANY}", common_prefix(texts)).into(),
            _ => ANY.into(),
        }
    }

    /// Like [`Self::pattern`], but with each alternative.
    pub(crate) fn choices(&self) -> Vec<Rc<str>> {
        if let Self::OneOf(texts) = self { texts.to_vec() } else { vec![self.pattern()] }
    }

    pub(crate) fn one_of(texts: impl IntoIterator<Item = Rc<str>>) -> Self {
        let texts: Vec<_> = texts.into_iter().collect::<BTreeSet<_>>().into_iter().collect();
        match texts.as_slice() {
            [] => Self::Error,
            [only] => Self::text(only),
            _ if texts.len() > MAX_CHOICES => Self::concat([common_prefix(&texts), ANY]),
            _ => Self::OneOf(texts.into()),
        }
    }

    /// Evaluates a template, retaining the alternatives of the first part that has any.
    pub(crate) fn interpolate(parts: &[Self]) -> Self {
        let joined = |parts: &[Self]| Self::concat(parts.iter().map(Self::pattern)).pattern();
        match parts.iter().position(|part| matches!(part, Self::OneOf(_))) {
            Some(at) if parts.iter().map(Self::weight).sum::<usize>() < MAX_WEIGHT / MAX_CHOICES => {
                let (start, end) = (joined(&parts[..at]), joined(&parts[at + 1..]));
                Self::one_of(parts[at].choices().iter().map(|choice| format!("{start}{choice}{end}").into()))
            }
            _ => Self::text(&joined(parts)),
        }
    }

    pub(crate) fn known_text(&self) -> Option<Rc<str>> {
        Some(self.pattern()).filter(|text| !text.contains(ANY))
    }

    pub(crate) fn as_bool(&self) -> Option<bool> {
        self.pattern().parse().ok()
    }

    pub(crate) fn as_integer(&self) -> Option<i64> {
        self.pattern().parse().ok()
    }

    pub(crate) fn as_index(&self) -> Option<usize> {
        self.as_integer()?.try_into().ok()
    }

    pub(crate) fn as_list(&self) -> Option<&[Self]> {
        if let Self::List(items, _) | Self::Set(items, _) = self { Some(items) } else { None }
    }

    pub(crate) fn as_map(&self) -> Option<&Map> {
        if let Self::Map(map, _) = self { Some(map) } else { None }
    }

    /// The entries of a map. Other values have none.
    pub(crate) fn entries(&self) -> impl Iterator<Item = (&Rc<str>, &Self)> {
        self.as_map().into_iter().flatten()
    }

    /// The direct elements of a list, set or map.
    pub(crate) fn children(&self) -> impl Iterator<Item = &Self> {
        self.as_list().into_iter().flatten().chain(self.entries().map(|(_, value)| value))
    }

    /// Returns the elements of a list setting. An unknown list yields one placeholder element.
    pub(crate) fn possible_items(&self) -> Vec<Self> {
        match self {
            Self::Null => Vec::new(),
            Self::Matches(form) => vec![Self::Text(form.clone())],
            _ => self.as_list().map_or_else(|| vec![Self::Unknown], <[Self]>::to_vec),
        }
    }

    /// Returns a block's attribute, or null if the block or the attribute is unset.
    pub(crate) fn setting(&self, name: &str) -> &Self {
        match self {
            Self::Map(map, _) => map.get(name).unwrap_or(&Self::Null),
            Self::Null => &Self::Null,
            _ => &Self::Unknown,
        }
    }

    /// Evaluates `self[key]`.
    pub(crate) fn index(&self, key: &Self) -> Self {
        let found = match (self, key.known_text()) {
            _ if *self == Self::Error || *key == Self::Error => None,
            (Self::Map(map, _), Some(key)) => map.get(&key),
            (Self::List(items, _), Some(_)) => key.as_index().and_then(|index| items.get(index)),
            (Self::Unknown | Self::Matches(_) | Self::Map(..) | Self::List(..), _) => Some(&Self::Unknown),
            _ => None,
        };
        found.cloned().unwrap_or(Self::Error)
    }

    pub(crate) fn is_known(&self) -> bool {
        match self {
            Self::Unknown | Self::Error | Self::Matches(_) | Self::OneOf(_) => false,
            Self::Text(text) => !text.contains(ANY),
            _ => self.children().all(Self::is_known),
        }
    }

    /// Returns a value that represents either `self` or `other`.
    pub(crate) fn or(&self, other: &Self) -> Self {
        match (self, other) {
            _ if self == other => self.clone(),
            (Self::Text(_) | Self::OneOf(_), Self::Text(_) | Self::OneOf(_)) => {
                Self::one_of([self.choices(), other.choices()].concat())
            }
            _ => Self::Unknown,
        }
    }
}

/// Returns the common prefix of sorted strings. It is empty if `..` follows, because unknown text is assumed not to
/// leave its directory.
fn common_prefix(texts: &[Rc<str>]) -> &str {
    let [first, .., last] = texts else { return "" };
    let same = first.bytes().zip(last.bytes()).take_while(|(first, last)| first == last).count();
    let start = first[..first.floor_char_boundary(same)].trim_end_matches('.');
    if start == "/" || texts.iter().any(|text| text[start.len()..].contains("..")) { "" } else { start }
}
