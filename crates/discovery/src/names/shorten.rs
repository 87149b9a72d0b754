//! Shortens ASCII names, and keeps the words that distinguish them.

use std::cmp::Reverse;
use std::collections::HashMap;

use crate::paths::is_stage;

const SEPARATORS: [char; 2] = ['-', '_'];

/// Shortens each text to `limit` characters. The most frequent words go first. The last word, stages such as `prod`,
/// and each word at which a text departs from another are kept, unless they alone exceed the limit.
pub(super) fn all(texts: &[String], limit: usize) -> Vec<String> {
    if texts.iter().all(|text| text.len() <= limit) {
        return texts.to_vec();
    }
    let trie = Trie::of(texts);
    texts.iter().map(|text| middle(&trie.drop_words(text, limit), limit)).collect()
}

/// Cuts characters from the middle of a text that exceeds `limit`.
pub(super) fn middle(text: &str, limit: usize) -> String {
    if text.len() <= limit {
        return text.to_owned();
    }
    let head = limit / 3;
    let tail = &text[text.len() - (limit - head - 1)..];
    format!("{}-{}", text[..head].trim_end_matches('-'), tail.trim_start_matches('-'))
}

/// The texts as a prefix tree of words. Nodes are numbered, and the root is 0.
struct Trie<'a> {
    edges: HashMap<(usize, &'a str), usize>,
    /// The number of different words that follow each node. The end of a text counts as one.
    branches: Vec<usize>,
    frequency: HashMap<&'a str, usize>,
}

impl<'a> Trie<'a> {
    fn of(texts: &'a [String]) -> Self {
        let (mut edges, mut branches, mut frequency) = (HashMap::new(), vec![0], HashMap::new());
        for text in texts.iter().filter(|text| !text.is_empty()) {
            let mut node = 0;
            for word in text.split(SEPARATORS).chain(["/"]) {
                *frequency.entry(word).or_default() += 1;
                node = *edges.entry((node, word)).or_insert_with(|| {
                    branches[node] += 1;
                    branches.push(0);
                    branches.len() - 1
                });
            }
        }
        Self { edges, branches, frequency }
    }

    fn drop_words(&self, text: &str, limit: usize) -> String {
        let mut pieces: Vec<_> = text.split_inclusive(SEPARATORS).collect();
        let (mut node, mut optional) = (0, Vec::new());
        for (index, piece) in pieces.iter().enumerate() {
            let word = piece.trim_end_matches(SEPARATORS);
            if self.branches[node] == 1 && index + 1 < pieces.len() && !is_stage(word) {
                optional.push((Reverse(self.frequency.get(word)), index));
            }
            node = self.edges.get(&(node, word)).copied().unwrap_or(node);
        }
        optional.sort();
        let mut length = text.len();
        for (_, index) in optional {
            if length > limit {
                length -= std::mem::take(&mut pieces[index]).len();
            }
        }
        pieces.concat().trim_matches('-').to_owned()
    }
}
