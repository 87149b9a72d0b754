//! Values that may be partly unknown.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use crate::wildcards::ANY;

/// Values that exceed this size or the depth limit become unknown, which bounds every traversal.
pub(crate) const MAX_WEIGHT: usize = 4 << 20;
const MAX_DEPTH: usize = 48;
/// The maximum number of alternatives that are not strings.
pub(crate) const MAX_CHOICES: usize = 64;
/// Above this many alternative strings, only their common prefix is known.
const MAX_TEXTS: usize = 1024;
/// The weight of a value, apart from its text and elements.
pub(crate) const NODE_WEIGHT: usize = 32;

/// The entries of a map or object.
pub type Map = BTreeMap<Rc<str>, Value>;

/// A possibly unknown HCL value. Cloning is cheap.
#[derive(Debug, Clone, PartialEq)]
pub enum Value {
    /// Any value, or an error.
    Unknown,
    /// An evaluation error. The real program would fail too, unless `try` or `can` catches it.
    Error,
    /// `null`.
    Null,
    /// A boolean.
    Bool(bool),
    /// An integer. Other numbers are treated as unknown.
    Integer(i64),
    /// A string, which may contain [`ANY`].
    Text(Rc<str>),
    /// A list or tuple.
    List(Rc<[Value]>, Extent),
    /// Distinct, known values.
    Set(Rc<[Value]>, Extent),
    /// A map or object whose keys are known.
    Map(Rc<Map>, Extent),
    /// A collection of unknown size, as from `fileset`. Holds what each key and each element can be.
    Open(Rc<[Value; 2]>, Extent),
    /// One of these values, as from a conditional whose condition is unknown.
    OneOf(Rc<[Value]>, Extent),
}

/// A collection's weight and depth. Shared elements count once per use.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Extent {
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
    /// A string, which may contain [`ANY`].
    pub fn text(text: &str) -> Self {
        if text == ANY { Self::Unknown } else { Self::Text(text.into()) }
    }

    /// Concatenates strings. Text beyond the size limit becomes unknown.
    pub fn concat(parts: impl IntoIterator<Item = impl AsRef<str>>) -> Self {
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

    /// A list, or an unknown value if it is too large.
    pub fn list(items: impl IntoIterator<Item = Self>) -> Self {
        let items: Rc<[Self]> = items.into_iter().take(MAX_WEIGHT / NODE_WEIGHT).collect();
        Extent::of(items.iter(), 0).map_or(Self::Unknown, |extent| Self::List(items, extent))
    }

    /// A map, or an unknown value if it is too large.
    pub fn map(map: Map) -> Self {
        Extent::of(map.values(), map.keys().map(|key| key.len()).sum())
            .map_or(Self::Unknown, |extent| Self::Map(map.into(), extent))
    }

    /// A collection with any number of these keys and elements.
    pub fn open(key: Self, element: Self) -> Self {
        let pair = [key, element];
        match Extent::of(pair.iter(), 0) {
            Some(extent) if pair != [Self::Unknown, Self::Unknown] => Self::Open(pair.into(), extent),
            _ => Self::Unknown,
        }
    }

    /// A value that stands for any of these. Without any, it is an error.
    pub fn one_of(values: impl IntoIterator<Item = Self>) -> Self {
        let (mut texts, mut others) = (BTreeSet::new(), Vec::new());
        for value in values {
            for choice in value.alternatives() {
                match choice {
                    Self::Text(text) => drop(texts.insert(text.clone())),
                    _ if others.len() > MAX_CHOICES || others.contains(choice) => {}
                    _ => others.push(choice.clone()),
                }
            }
        }
        let mut texts = Vec::from_iter(texts);
        if others.len() > MAX_CHOICES {
            others = vec![Self::Unknown];
        }
        if texts.len() > MAX_TEXTS {
            texts = vec![format!("{}{ANY}", common_prefix(&texts)).into()];
        }
        let mut all: Vec<_> = texts.iter().map(|text| Self::text(text)).chain(others).collect();
        match (all.len(), Extent::of(all.iter(), 0)) {
            (0 | 1, _) => all.pop().unwrap_or(Self::Error),
            (_, Some(extent)) => Self::OneOf(all.into(), extent),
            (_, None) => Self::Unknown,
        }
    }

    fn extent(&self) -> Extent {
        match self {
            Self::List(_, extent)
            | Self::Set(_, extent)
            | Self::Map(_, extent)
            | Self::Open(_, extent)
            | Self::OneOf(_, extent) => *extent,
            Self::Text(text) => Extent { weight: NODE_WEIGHT + text.len(), depth: 0 },
            _ => Extent { weight: NODE_WEIGHT, depth: 0 },
        }
    }

    /// Returns the cost of traversing the value.
    pub fn weight(&self) -> usize {
        self.extent().weight
    }

    /// The values that this one stands for. None of them is a [`Self::OneOf`].
    pub fn alternatives(&self) -> &[Self] {
        if let Self::OneOf(values, _) = self { values } else { std::slice::from_ref(self) }
    }

    /// Returns the value's interpolated text, with [`ANY`] for unknown parts.
    pub fn pattern(&self) -> Rc<str> {
        match self {
            Self::Text(text) => text.clone(),
            Self::Bool(value) => value.to_string().into(),
            Self::Integer(value) => value.to_string().into(),
            Self::OneOf(..) => format!("{}{ANY}", common_prefix(&self.choices())).into(),
            _ => ANY.into(),
        }
    }

    /// Like [`Self::pattern`], but sorted and with each alternative that is not an error or null.
    pub fn choices(&self) -> Vec<Rc<str>> {
        let Self::OneOf(values, _) = self else { return vec![self.pattern()] };
        let texts = values.iter().filter(|value| !matches!(value, Self::Error | Self::Null));
        texts.map(Self::pattern).collect::<BTreeSet<_>>().into_iter().collect()
    }

    /// The interpolated text, unless any of it is unknown.
    pub fn known_text(&self) -> Option<Rc<str>> {
        Some(self.pattern()).filter(|text| !text.contains(ANY))
    }

    /// Converts to a boolean, as HCL does.
    pub fn as_bool(&self) -> Option<bool> {
        self.pattern().parse().ok()
    }

    pub(crate) fn as_integer(&self) -> Option<i64> {
        self.pattern().parse().ok()
    }

    pub(crate) fn as_index(&self) -> Option<usize> {
        self.as_integer()?.try_into().ok()
    }

    /// The elements of a list or set of known size.
    pub fn as_list(&self) -> Option<&[Self]> {
        if let Self::List(items, _) | Self::Set(items, _) = self { Some(items) } else { None }
    }

    /// The entries of a map with known keys.
    pub fn as_map(&self) -> Option<&Map> {
        if let Self::Map(map, _) = self { Some(map) } else { None }
    }

    /// The entries of a map. Other values have none.
    pub fn entries(&self) -> impl Iterator<Item = (&Rc<str>, &Self)> {
        self.as_map().into_iter().flatten()
    }

    /// The values directly within this one: its elements or its alternatives.
    pub fn children(&self) -> impl Iterator<Item = &Self> {
        let items = match self {
            Self::List(items, _) | Self::Set(items, _) | Self::OneOf(items, _) => &items[..],
            Self::Open(pair, _) => &pair[..],
            _ => &[],
        };
        items.iter().chain(self.entries().map(|(_, value)| value))
    }

    /// The keys and elements that a loop over the value may visit.
    pub fn possible_entries(&self) -> Vec<(Self, Self)> {
        match self {
            Self::Null | Self::Error => Vec::new(),
            Self::List(items, _) => (0..).map(Self::Integer).zip(items.iter().cloned()).collect(),
            Self::Set(items, _) => items.iter().map(|item| (item.clone(), item.clone())).collect(),
            Self::Map(map, _) => map.iter().map(|(key, value)| (Self::text(key), value.clone())).collect(),
            Self::Open(pair, _) => vec![(pair[0].clone(), pair[1].clone())],
            Self::OneOf(values, _) => values.iter().flat_map(Self::possible_entries).collect(),
            _ => vec![(Self::Unknown, Self::Unknown)],
        }
    }

    /// The elements that a collection may have. An unknown collection yields one unknown element.
    pub fn possible_items(&self) -> Vec<Self> {
        self.possible_entries().into_iter().map(|(_, item)| item).collect()
    }

    /// Returns a block's attribute, or null if the block or the attribute is unset.
    pub fn setting(&self, name: &str) -> &Self {
        match self {
            Self::Map(map, _) => map.get(name).unwrap_or(&Self::Null),
            Self::Null => &Self::Null,
            _ => &Self::Unknown,
        }
    }

    /// Evaluates `self[key]`.
    pub(crate) fn index(&self, key: &Self) -> Self {
        let found = match (self, key.known_text()) {
            _ if *key == Self::Error => None,
            (Self::Map(map, _), Some(key)) => map.get(&key),
            (Self::List(items, _), Some(_)) => key.as_index().and_then(|index| items.get(index)),
            (Self::Map(..) | Self::List(..) | Self::Open(..), _) => {
                return Self::one_of(self.possible_items().into_iter().chain([Self::Error]));
            }
            (Self::Unknown, _) => Some(self),
            _ => None,
        };
        found.cloned().unwrap_or(Self::Error)
    }

    /// Whether no part of the value is unknown.
    pub fn is_known(&self) -> bool {
        match self {
            Self::Unknown | Self::Error | Self::Open(..) | Self::OneOf(..) => false,
            Self::Text(text) => !text.contains(ANY),
            _ => self.children().all(Self::is_known),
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
