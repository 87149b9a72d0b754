//! Compiles regular expressions in Terraform's syntax, RE2.

use std::collections::HashMap;
use std::collections::hash_map::Entry;

use regex_automata::nfa::thompson::pikevm::PikeVM;
use regex_automata::nfa::thompson::{BuildError, Config};

use super::call::{Call, Failure, Outcome};
use crate::node::NODE_BYTES;

const MAX_PATTERN_KIB: usize = 4;
const MAX_COMPILED_KIB: usize = 256;
const MAX_GROUPS: usize = 64;

/// The compiled patterns of a configuration. They use the Pike VM, whose cost is known before a search.
#[derive(Default)]
pub struct Patterns(HashMap<String, PikeVM>);

impl Patterns {
    pub(super) fn get(&mut self, call: &mut Call, pattern: &str) -> Outcome<&PikeVM> {
        Ok(match self.0.entry(pattern.to_owned()) {
            Entry::Occupied(entry) => entry.into_mut(),
            Entry::Vacant(entry) => entry.insert(compile(call, pattern)?),
        })
    }
}

fn too_large(problem: &str) -> Failure {
    Failure::Unsupported(format!("the regular expression {problem}"), "use a simpler one")
}

fn compile(call: &mut Call, pattern: &str) -> Outcome<PikeVM> {
    if pattern.len() > MAX_PATTERN_KIB << 10 {
        return Err(too_large(&format!("is longer than {MAX_PATTERN_KIB} KiB")));
    }
    call.spend(pattern.len() * NODE_BYTES)?;
    let limit = Config::new().nfa_size_limit(Some(MAX_COMPILED_KIB << 10));
    let built = PikeVM::builder().thompson(limit).build(&translate(pattern));
    call.spend(match &built {
        Ok(regex) => regex.get_nfa().memory_usage(),
        Err(error) => error.size_limit().unwrap_or(0),
    })?;
    let regex = built.map_err(|error| explain(&error))?;
    if regex.get_nfa().group_info().all_group_len() > MAX_GROUPS + 1 {
        return Err(too_large(&format!("has more than {MAX_GROUPS} groups")));
    }
    Ok(regex)
}

fn explain(error: &BuildError) -> Failure {
    if error.size_limit().is_some() {
        return too_large(&format!("compiles to more than {MAX_COMPILED_KIB} KiB"));
    }
    // The last line has the cause. The others quote the pattern.
    let report = std::error::Error::source(error).map(ToString::to_string).unwrap_or_default();
    let cause = report.lines().last().and_then(|line| line.strip_prefix("error: ")).unwrap_or("syntax error");
    Failure::Unsupported(format!("invalid regular expression: {cause}"), "use RE2 syntax, as in Terraform")
}

/// Rewrites the constructs that mean something else in Rust's syntax.
fn translate(mut rest: &str) -> String {
    let (mut output, mut in_class) = (String::new(), false);
    while let Some(first) = rest.chars().next() {
        let through = |end: &str| rest.find(end).map(|at| at + end.len());
        let length = match first {
            '\\' if rest.starts_with(r"\Q") => through(r"\E").unwrap_or(rest.len()),
            '\\' if matches!(rest.get(1..3), Some("p{" | "P{" | "x{")) => through("}").unwrap_or(rest.len()),
            '\\' => rest.chars().take(2).map(char::len_utf8).sum(),
            '[' if !in_class => {
                ["[^]", "[]"].into_iter().find(|start| rest.starts_with(start)).map_or(1, str::len)
            }
            '[' if rest.starts_with("[:") => through(":]").unwrap_or(1),
            '{' if !in_class => through("}").filter(|end| is_repetition(&rest[1..end - 1])).unwrap_or(1),
            _ => first.len_utf8(),
        };
        let (token, after) = rest.split_at(length);
        match token {
            r"\d" => output += "[0-9]",
            r"\D" => output += "[^0-9]",
            r"\w" => output += "[[:word:]]",
            r"\W" => output += "[^[:word:]]",
            r"\s" => output += r"[\t\n\f\r ]",
            r"\S" => output += r"[^\t\n\f\r ]",
            r"\b" | r"\B" if !in_class => output += &format!("(?-u:{token})"),
            r"\<" | r"\>" => output += &token[1..],
            "{" => output += r"\{",
            "[" | "&" | "~" if in_class => output += &literal(token),
            _ => match token.strip_prefix(r"\Q") {
                Some(quoted) => output += &literal(quoted.strip_suffix(r"\E").unwrap_or(quoted)),
                None => output += token,
            },
        }
        in_class = if in_class { token != "]" } else { first == '[' };
        rest = after;
    }
    output
}

fn is_repetition(bounds: &str) -> bool {
    let (min, max) = bounds.split_once(',').unwrap_or((bounds, ""));
    !min.is_empty() && min.bytes().chain(max.bytes()).all(|byte| byte.is_ascii_digit())
}

fn literal(text: &str) -> String {
    text.escape_unicode().to_string()
}
