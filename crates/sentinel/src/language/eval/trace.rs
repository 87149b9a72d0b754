//! Evaluation traces: rule values, print output and the policy's description.

use std::collections::HashMap;

use serde::{Deserialize, Serialize};

use crate::data::{Data, show};
use crate::language::compile::ir::Rule;
use crate::source::{Position, Source};

/// An evaluated rule. Serializes with the Sentinel CLI's field names.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RuleTrace {
    /// The rule's name.
    pub ident: String,
    /// The comment directly above the rule, or an empty string.
    #[serde(rename = "desc")]
    pub description: String,
    /// The rule's source position.
    pub position: Position,
    /// The rule's value. Omitted from JSON if undefined.
    #[serde(default = "undefined", skip_serializing_if = "is_undefined")]
    pub value: Data,
}

fn undefined() -> Data {
    Data::Undefined
}

fn is_undefined(value: &Data) -> bool {
    matches!(value, Data::Undefined)
}

/// The maximum total [`show::size`] of all rule values. Output expands shared values, so a small value could otherwise
/// exhaust memory.
const MAX_TRACE: usize = 1_000_000;

/// The rules that were evaluated so far.
#[derive(Default)]
pub(super) struct Rules {
    traces: Vec<RuleTrace>,
    /// Maps a rule's source offset to its index in `traces` and its value's size.
    known: HashMap<u32, (usize, usize)>,
    size: usize,
}

impl Rules {
    /// Records a rule's value. A rule evaluated repeatedly in a function or loop retains only its last value, which
    /// bounds the trace.
    pub(super) fn record(&mut self, rule: &Rule, ident: &str, source: &Source, value: Data) {
        let offset = rule.span.start;
        let known = self.known.get(&offset).copied();
        self.size -= known.map_or(0, |(_, size)| size);
        let room = MAX_TRACE - self.size;
        let (value, size) = match show::size(&value, room.min(show::MAX_DISPLAY_SIZE)) {
            Some(size) => (value, size),
            None => (Data::from(show::TOO_LARGE), 0),
        };
        self.size += size;
        let at = known.map_or(self.traces.len(), |(at, _)| at);
        self.known.insert(offset, (at, size));
        match self.traces.get_mut(at) {
            Some(trace) => trace.value = value,
            None => self.traces.push(RuleTrace {
                ident: ident.to_owned(),
                description: rule.doc.clone().unwrap_or_default(),
                position: source.position(offset),
                value,
            }),
        }
    }

    pub(super) fn into_traces(self) -> Vec<RuleTrace> {
        self.traces
    }
}

/// The trace of one evaluation.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct Trace {
    /// The comment at the top of the policy; empty when there is none.
    pub description: String,
    /// The print output, one line per call.
    pub print: String,
    /// The policy's evaluated named rules, in order of first completion, each with its last value.
    pub rules: Vec<RuleTrace>,
}

impl Trace {
    /// The value of a rule, when it was evaluated.
    pub fn rule(&self, ident: &str) -> Option<&Data> {
        self.rules.iter().rev().find(|rule| rule.ident == ident).map(|rule| &rule.value)
    }
}
