//! Decides which new item of a list is a changed old one.
//!
//! A plan's JSON writes lists and sets alike, and sorts a set by its content, so an edit can move an item. Pairing
//! objects by position would then report changes that nobody made. They are paired by similarity instead. Nothing in a
//! plan proves that a collection is a set, so every change of order is reported.

use std::collections::{BTreeMap, BTreeSet};

use crate::Json;
use crate::side::Side;
use crate::text_diff::align;

/// With more candidate pairs than this, changed objects are shown as removed and added.
const MAX_CANDIDATES: usize = 250_000;
/// Two objects that agree in one of these attributes are the same item.
const NAMES: [&str; 6] = ["name", "Name", "Sid", "id", "key", "device_name"];

/// The positions of an item in the old and the new list.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Pair {
    pub(crate) old: Option<usize>,
    pub(crate) new: Option<usize>,
    /// Set if the item changes places with another one.
    pub(crate) moved: Option<Move>,
}

/// Why an item changes places.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Move {
    /// The items are in another order.
    Reordered,
    /// Both sides are sorted by content, as a set is, and the item's edit gives it another place.
    Resorted,
}

/// Lists every item of both sides once, in the new order.
pub(crate) fn pairs(old: &[Side<'_>], new: &[Side<'_>], may_be_sets: bool) -> Vec<Pair> {
    if old.len() == 1 && new.len() == 1 {
        return vec![Pair { old: Some(0), new: Some(0), moved: None }];
    }
    let [old_keys, new_keys] = [old, new]
        .map(|items| items.iter().map(|item| (item.value, item.unknown.any_true())).collect::<Vec<_>>());
    let (mut partners, mut removed_at) = (Vec::new(), vec![0; old.len()]);
    let (mut removed, mut added) = (Vec::new(), Vec::new());
    for (before, after) in align(&old_keys, &new_keys) {
        removed_at[before.clone()].fill(after.start);
        if old_keys[before.clone()] == new_keys[after.clone()] {
            partners.extend(before.zip(after));
            continue;
        }
        let (old_objects, old_others): (Vec<_>, Vec<_>) = before.partition(|index| is_object(old[*index]));
        let (new_objects, new_others): (Vec<_>, Vec<_>) = after.partition(|index| is_object(new[*index]));
        partners.extend(old_others.into_iter().zip(new_others));
        removed.extend(old_objects);
        added.extend(new_objects);
    }
    partners.extend(most_similar(old, new, &removed, &added));
    partners.sort_unstable();
    let (mut stays, mut cause) = (vec![true; partners.len()], Move::Reordered);
    if !partners.is_sorted_by_key(|(_, after)| after) {
        // In a set, only an edit moves an item. In a list, the fewest items move, and if possible the unedited ones, so
        // that they are named.
        let may_be_set = may_be_sets && is_in_set_order(old) && is_in_set_order(new);
        cause = if may_be_set { Move::Resorted } else { cause };
        stays = heaviest_in_order(&partners, |(before, after)| {
            let is_edited = old_keys[before] != new_keys[after];
            let rank = if may_be_set { [!is_edited, true] } else { [true, is_edited] };
            [before == after, rank[0], rank[1]].map(usize::from)
        });
    }
    let mut pairs: Vec<_> = (0..new.len()).map(|at| Pair { old: None, new: Some(at), moved: None }).collect();
    let mut unpaired: BTreeSet<usize> = (0..old.len()).collect();
    for ((before, after), stays) in partners.into_iter().zip(stays) {
        // Only a block has a heading that can say that it moved.
        if stays || is_object(old[before]) && is_object(new[after]) {
            pairs[after] = Pair { old: Some(before), new: Some(after), moved: (!stays).then_some(cause) };
            unpaired.remove(&before);
        }
    }
    pairs.splice(..0, unpaired.into_iter().map(|at| Pair { old: Some(at), new: None, moved: None }));
    pairs.sort_by_key(|pair| pair.new.or(pair.old.map(|index| removed_at[index])));
    pairs
}

/// Selects the pairs that keep their order and have the greatest total weight. `pairs` are sorted by old position.
fn heaviest_in_order(pairs: &[(usize, usize)], weight: impl Fn((usize, usize)) -> [usize; 3]) -> Vec<bool> {
    // The best chain that ends at each new position: its weight and its last pair. The weights ascend.
    let mut chains = BTreeMap::<usize, ([usize; 3], usize)>::new();
    let mut previous = Vec::with_capacity(pairs.len());
    for (index, pair @ (_, after)) in pairs.iter().copied().enumerate() {
        let best = chains.range(..after).next_back().map(|(_, chain)| *chain);
        let (own, earlier) = (weight(pair), best.unwrap_or_default().0);
        let total: [usize; 3] = std::array::from_fn(|rank| own[rank] + earlier[rank]);
        previous.push(best.map(|(_, last)| last));
        while let Some((&end, _)) = chains.range(after..).next().filter(|(_, chain)| chain.0 <= total) {
            chains.remove(&end);
        }
        chains.insert(after, (total, index));
    }
    let mut selected = vec![false; pairs.len()];
    let last = chains.last_key_value().map(|(_, chain)| chain.1);
    std::iter::successors(last, |index| previous[*index]).for_each(|index| selected[index] = true);
    selected
}

fn is_object(item: Side<'_>) -> bool {
    item.json().as_object().is_some() && !item.is_sensitive()
}

/// Pairs the objects that agree in more than half of their attributes, the best matches first.
fn most_similar(
    old: &[Side<'_>],
    new: &[Side<'_>],
    removed: &[usize],
    added: &[usize],
) -> Vec<(usize, usize)> {
    if !(1..=MAX_CANDIDATES).contains(&removed.len().saturating_mul(added.len())) {
        return Vec::new();
    }
    let added: Vec<_> = added.iter().map(|index| (*index, Traits::of(new[*index]))).collect();
    let mut candidates = Vec::new();
    for before in removed {
        let traits = Traits::of(old[*before]);
        let scores = added.iter().map(|(after, other)| match old[*before].value == new[*after].value {
            true => (usize::MAX, *before, *after),
            false => (traits.similarity(other), *before, *after),
        });
        candidates.extend(scores.filter(|(score, ..)| *score > 50));
    }
    candidates.sort_by_key(|(score, before, after)| (std::cmp::Reverse(*score), before.abs_diff(*after)));
    let (mut olds, mut news) = (BTreeSet::new(), BTreeSet::new());
    candidates.retain(|(_, before, after)| {
        !olds.contains(before) && !news.contains(after) && olds.insert(*before) && news.insert(*after)
    });
    candidates.into_iter().map(|(_, before, after)| (before, after)).collect()
}

/// The plain values inside each attribute that is set. `None` if the attribute is sensitive or not known yet.
struct Traits<'v>(BTreeMap<&'v str, Option<BTreeSet<&'v Json>>>);

impl<'v> Traits<'v> {
    fn of(object: Side<'v>) -> Self {
        fn collect<'v>(value: &'v Json, all: &mut BTreeSet<&'v Json>) {
            match value {
                Json::List(items) => items.iter().for_each(|item| collect(item, all)),
                Json::Object(members) => members.values().for_each(|member| collect(member, all)),
                // Providers fill in these defaults, so unrelated objects share them.
                _ if value.is_empty() || *value == Json::Bool(false) => {}
                _ => all.extend([value]),
            }
        }
        let attribute = |key: &'v String| {
            let (member, mut values) = (object.member(key), BTreeSet::new());
            if member.sensitive.any_true() || member.unknown.any_true() {
                return Some((key.as_str(), None));
            }
            collect(member.json(), &mut values);
            (!values.is_empty()).then_some((key.as_str(), Some(values)))
        };
        Self(object.keys().filter_map(attribute).collect())
    }

    /// The agreement in percent, plus 100 for the same name.
    fn similarity(&self, other: &Self) -> usize {
        let mut compared =
            other.0.iter().filter(|(key, own)| own.is_some() && !self.0.contains_key(*key)).count();
        let (mut sum, mut bonus) = (0, 0);
        for (key, own) in &self.0 {
            match (own, other.0.get(key)) {
                (None, _) | (_, Some(None)) => continue,
                (Some(own), Some(Some(others))) => {
                    sum += 100 * own.intersection(others).count() / own.len().min(others.len());
                    bonus = if own == others && NAMES.contains(key) { 100 } else { bonus };
                }
                (Some(_), None) => {}
            }
            compared += 1;
        }
        bonus + sum / compared.max(1)
    }
}

/// Whether the items are sorted as Terraform sorts a set of objects: by a text form of their values.
fn is_in_set_order(items: &[Side<'_>]) -> bool {
    fn write(side: Side<'_>, text: &mut String) {
        let (open, parts, close) = match side.json() {
            _ if side.is_unknown() => return text.push('?'),
            Json::Null => return text.push('~'),
            Json::Bool(value) => return text.push(if *value { 'T' } else { 'F' }),
            Json::List(_) => ('[', side.items(), ']'),
            Json::Object(_) => {
                let keys: BTreeSet<_> = side.keys().collect();
                ('<', keys.into_iter().map(|key| side.member(key)).collect(), '>')
            }
            other => return text.push_str(&other.to_string()),
        };
        text.push(open);
        for part in parts {
            write(part, text);
            text.push(';');
        }
        text.push(close);
    }
    items.iter().is_sorted_by_key(|item| {
        let mut text = String::new();
        write(*item, &mut text);
        text
    })
}
