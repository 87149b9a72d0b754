//! `replace`, `regex` and `regexall`.

use std::collections::BTreeMap;

use regex_automata::PatternID;
use regex_automata::nfa::thompson::pikevm::PikeVM;
use regex_automata::util::captures::Captures;

use super::call::{Call, Outcome, invalid, texts};
use super::pattern::Patterns;
use crate::node::{Node, Value};

/// The number of search steps that cost one byte of the evaluation budget.
const STEPS_PER_BYTE: usize = 16;

/// Visits up to `limit` matches. Each search is charged for its worst case: every NFA state at every remaining byte.
fn each_match(
    call: &mut Call,
    regex: &PikeVM,
    text: &str,
    limit: usize,
    mut visit: impl FnMut(&mut Call, &Captures, regex_automata::Span) -> Outcome<()>,
) -> Outcome<()> {
    let nfa = regex.get_nfa();
    let steps = nfa.states().len() * nfa.group_info().all_group_len().div_ceil(8);
    call.spend(steps)?;
    let mut cache = regex.create_cache();
    let (mut matches, mut position) = (regex.captures_iter(&mut cache, text), 0);
    for _ in 0..limit {
        call.spend(steps.saturating_mul(text.len() - position) / STEPS_PER_BYTE)?;
        let Some(groups) = matches.next() else { break };
        let Some(whole) = groups.get_group(0) else { break };
        position = whole.end;
        visit(call, &groups, whole)?;
    }
    Ok(())
}

pub(super) fn replace(call: &mut Call, patterns: &mut Patterns, arguments: Vec<Node>) -> Outcome {
    let [text, old, new] = texts(arguments)?;
    let Some(pattern) = old.strip_prefix('/').and_then(|rest| rest.strip_suffix('/')) else {
        call.spend(text.matches(&old).count().saturating_mul(new.len()))?;
        return Ok(call.derived(Value::String(text.replace(&old, &new))));
    };
    let (regex, references) = (patterns.get(call, pattern)?, new.matches('$').count());
    let (mut output, mut position) = (String::new(), 0);
    each_match(call, regex, &text, usize::MAX, |call, groups, whole| {
        // An unclosed `${` scans the rest of the replacement.
        call.spend(references.saturating_mul(whole.len() + new.len()).saturating_add(new.len()))?;
        output += &text[position..whole.start];
        groups.interpolate_string_into(&text, &new, &mut output);
        position = whole.end;
        Ok(())
    })?;
    Ok(call.derived(Value::String(output + &text[position..])))
}

/// Each match as a string, a list of unnamed groups, or a map of named groups.
fn find(call: &mut Call, patterns: &mut Patterns, arguments: Vec<Node>, limit: usize) -> Outcome<Vec<Node>> {
    let [pattern, text] = texts(arguments)?;
    let regex = patterns.get(call, &pattern)?;
    let info = regex.get_nfa().group_info();
    let names: Vec<String> = info.pattern_names(PatternID::ZERO).flatten().map(str::to_owned).collect();
    if !names.is_empty() && names.len() + 1 != info.all_group_len() {
        return Err(invalid("the regular expression has both named and unnamed groups"));
    }
    let mut found = Vec::new();
    each_match(call, regex, &text, limit, |call, groups, whole| {
        let values = groups.iter().skip(1).map(|group| match group {
            Some(group) => call.string(&text[group.range()]),
            None => call.scalar(Value::Null),
        });
        let values: Vec<_> = values.collect::<Outcome<_>>()?;
        found.push(match (values.is_empty(), names.is_empty()) {
            (true, _) => call.string(&text[whole.range()])?,
            (false, true) => call.list(values)?,
            (false, false) => call.map(names.iter().cloned().zip(values).collect::<BTreeMap<_, _>>())?,
        });
        Ok(())
    })?;
    Ok(found)
}

pub(super) fn regex(call: &mut Call, patterns: &mut Patterns, arguments: Vec<Node>) -> Outcome {
    find(call, patterns, arguments, 1)?.pop().ok_or_else(|| invalid("the string does not match"))
}

pub(super) fn regexall(call: &mut Call, patterns: &mut Patterns, arguments: Vec<Node>) -> Outcome {
    let found = find(call, patterns, arguments, usize::MAX)?;
    call.list(found)
}
