//! Sums up what one edit does to many workspaces.

use std::hash::Hash;

use indexmap::IndexMap;

/// Up to this many items that are alike are still listed one by one.
const MAX_LISTED: usize = 10;

/// Puts the items with one key in a group, at the place of the first, if there are more than ten. Every other item, and
/// each without a key, is a group of one.
pub fn group_alike<T, K: Hash + Eq>(items: Vec<T>, key: impl Fn(&T) -> Option<K>) -> Vec<Vec<T>> {
    let mut by_key: IndexMap<Option<K>, Vec<(usize, T)>> = IndexMap::new();
    for (place, item) in items.into_iter().enumerate() {
        by_key.entry(key(&item)).or_default().push((place, item));
    }
    let mut groups = Vec::new();
    for (key, members) in by_key {
        if key.is_some() && members.len() > MAX_LISTED {
            groups.push((members[0].0, members.into_iter().map(|(_, item)| item).collect()));
        } else {
            groups.extend(members.into_iter().map(|(place, item)| (place, vec![item])));
        }
    }
    groups.sort_by_key(|(place, _)| *place);
    groups.into_iter().map(|(_, group)| group).collect()
}
