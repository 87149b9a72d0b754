//! A trie of patterns with Aho-Corasick failure links, built in linear time.
//!
//! General-purpose automata list every pattern that ends at a state, which takes quadratic time and space for repetitive
//! patterns. Masking needs only the longest, and has to walk the trie itself to skip the gaps between words.

use std::collections::VecDeque;
use std::ops::Range;

/// The byte that joins the words of a pattern.
pub(crate) const GAP: u8 = b' ';

/// A prefix of a pattern.
pub(crate) type State = u32;

/// The empty prefix. As a link, it means that there is no such state.
pub(crate) const ROOT: State = 0;

#[derive(Default)]
struct Node {
    /// Nodes are in breadth-first order, so the children are adjacent, and sorted by their byte.
    children: Range<State>,
    depth: u32,
    /// The longest proper suffix that is also a prefix.
    failure: State,
    /// The length of the longest suffix that is a whole pattern, or 0.
    matched: u32,
    /// The longest suffix that a pattern continues with a gap.
    before_gap: State,
}

pub(crate) struct Trie {
    nodes: Vec<Node>,
    /// The last byte of each state.
    bytes: Vec<u8>,
    /// The root's children by byte, because most of a text starts no pattern.
    first: Box<[State; 256]>,
    /// For each first byte, a bit for each byte that can follow it in a match.
    second: Box<[[u64; 4]; 256]>,
}

impl Trie {
    /// `patterns` must be sorted and distinct, none may be empty, and they must have less than 4 GiB together.
    pub(crate) fn of(patterns: &[Vec<u8>]) -> Self {
        let mut trie = Self {
            nodes: vec![Node::default()],
            bytes: vec![0],
            first: Box::new([ROOT; 256]),
            second: Box::new([[0; 4]; 256]),
        };
        for pattern in patterns {
            let bits = &mut trie.second[usize::from(pattern[0])];
            match pattern.get(1) {
                None | Some(&GAP) => *bits = [u64::MAX; 4],
                Some(second) => bits[usize::from(second / 64)] |= 1 << (second % 64),
            }
        }
        // For each node that has no children yet, the patterns that start with it.
        let mut queue = VecDeque::from([patterns]);
        let (mut state, mut unused) = (ROOT, ROOT + 1);
        while let Some(mut rest) = queue.pop_front() {
            let (depth, first_child) = (trie.depth(state), unused);
            let is_whole = rest.first().is_some_and(|pattern| pattern.len() == depth);
            rest = &rest[usize::from(is_whole)..];
            while let Some(pattern) = rest.first() {
                let byte = pattern[depth];
                let (same, others) = rest.split_at(rest.partition_point(|other| other[depth] == byte));
                trie.add_child(state, byte, unused);
                queue.push_back(same);
                (rest, unused) = (others, unused + 1);
            }
            trie.nodes[state as usize].children = first_child..unused;
            // A suffix is shorter, so its node is already complete.
            let &Node { matched, before_gap, .. } = trie.node(trie.failure(state));
            let has_gap = trie.child(state, GAP).is_some();
            let node = &mut trie.nodes[state as usize];
            node.matched = if is_whole { node.depth } else { matched };
            node.before_gap = if has_gap { state } else { before_gap };
            state += 1;
        }
        trie
    }

    fn add_child(&mut self, parent: State, byte: u8, child: State) {
        let failure = if parent == ROOT {
            self.first[usize::from(byte)] = child;
            ROOT
        } else {
            self.next(self.failure(parent), byte)
        };
        self.nodes.push(Node { depth: self.node(parent).depth + 1, failure, ..Node::default() });
        self.bytes.push(byte);
    }

    fn node(&self, state: State) -> &Node {
        &self.nodes[state as usize]
    }

    pub(crate) fn child(&self, state: State, byte: u8) -> Option<State> {
        let Range { start, end } = self.node(state).children;
        let found = if end == start + 1 {
            (self.bytes[start as usize] == byte).then_some(0)
        } else {
            self.bytes[start as usize..end as usize].binary_search(&byte).ok()
        };
        Some(start + u32::try_from(found?).ok()?)
    }

    /// The longest prefix that is a suffix of `state` followed by `byte`.
    pub(crate) fn next(&self, mut state: State, byte: u8) -> State {
        while state != ROOT {
            if let Some(child) = self.child(state, byte) {
                return child;
            }
            state = self.failure(state);
        }
        self.first[usize::from(byte)]
    }

    /// The first offset at which a match may start. That is the last byte at the latest.
    pub(crate) fn first_candidate(&self, bytes: &[u8]) -> usize {
        let may_start = |[first, second]: &[u8; 2]| {
            self.second[usize::from(*first)][usize::from(second / 64)] & 1 << (second % 64) != 0
        };
        bytes.array_windows().position(may_start).unwrap_or(bytes.len().saturating_sub(1))
    }

    pub(crate) fn state_of(&self, prefix: &[u8]) -> Option<State> {
        prefix.iter().try_fold(ROOT, |state, byte| self.child(state, *byte))
    }

    pub(crate) fn child_count(&self, state: State) -> usize {
        self.node(state).children.len()
    }

    pub(crate) fn depth(&self, state: State) -> usize {
        self.node(state).depth as usize
    }

    /// See [`Node::failure`].
    pub(crate) fn failure(&self, state: State) -> State {
        self.node(state).failure
    }

    /// See [`Node::matched`].
    pub(crate) fn matched(&self, state: State) -> usize {
        self.node(state).matched as usize
    }

    /// See [`Node::before_gap`].
    pub(crate) fn before_gap(&self, state: State) -> State {
        self.node(state).before_gap
    }
}
