//! Regular expressions: RE2's syntax, run by `regex-automata`.
//!
//! A pattern is rewritten before it is compiled ([`translate`]). The text is rewritten too when it is not UTF-8.

mod translate;

use std::borrow::Cow;
use std::collections::HashMap;
use std::error::Error as _;

use regex_automata::hybrid::dfa::{self, Cache, DFA};
use regex_automata::nfa::thompson::{self, WhichCaptures};
use regex_automata::{Input, util::syntax};

use crate::data::{Str, show};
use crate::error::Error;
use crate::limits::Meter;
use crate::stack;

pub use translate::translate;

/// A bounded per-evaluation cache of many small and a few large compiled patterns. Recompiling an evicted pattern is
/// charged to the policy.
#[derive(Default)]
pub(crate) struct Regexps {
    small: HashMap<Str, Pattern>,
    large: HashMap<Str, Pattern>,
}

/// The size limit in bytes and the cache capacity for small patterns.
const SMALL: (usize, usize) = (256 << 10, 256);
const LARGE: (usize, usize) = (4 << 20, 8);

/// The maximum pattern length. Parsing uses a few hundred times as much memory.
const MAX_PATTERN: usize = 64 << 10;

/// The base cost of compiling a pattern, in steps.
const COMPILE_STEPS: usize = 5_000;
const COMPILE_STEPS_PER_BYTE: usize = 4;

impl Regexps {
    /// Whether `pattern` matches anywhere in `text`. Charges the meter incrementally.
    pub(crate) fn is_match(&mut self, pattern: &Str, text: &[u8], meter: &Meter) -> Result<bool, Error> {
        meter.scan(pattern.len())?;
        let text = &characters(text, meter)?;
        if let Some(known) = self.small.get_mut(pattern) {
            return known.is_match(text, meter);
        }
        if let Some(known) = self.large.get_mut(pattern) {
            return known.is_match(text, meter);
        }
        if pattern.len() > MAX_PATTERN {
            let message =
                format!("a pattern has at most {MAX_PATTERN} bytes, and this one has {}", pattern.len());
            return Err(Error::runtime(message));
        }
        meter.steps(COMPILE_STEPS + COMPILE_STEPS_PER_BYTE * pattern.len())?;
        let refused = |why: String| {
            let text = show::excerpt_of(&pattern.to_text());
            Error::runtime(format!("`{text}` is not a regular expression: {why}"))
        };
        let text_of = pattern.as_str().ok_or_else(|| Error::runtime("the pattern is not UTF-8"))?;
        let translated = translate(text_of).map_err(refused)?;
        let build = |size| stack::foreign(|| Pattern::build(&translated, size));
        let (built, kept, max) = match build(SMALL.0) {
            Err(PatternError::TooLarge) => (build(LARGE.0), &mut self.large, LARGE.1),
            built => (built, &mut self.small, SMALL.1),
        };
        let built = built.map_err(|error| match error {
            PatternError::TooLarge => refused("it is too large when it is compiled".into()),
            PatternError::Invalid(why) => refused(why),
        })?;
        if kept.len() >= max {
            kept.clear();
        }
        kept.entry(pattern.clone()).or_insert(built).is_match(text, meter)
    }
}

/// Replaces each invalid UTF-8 byte with U+FFFD, as RE2 does.
fn characters<'t>(text: &'t [u8], meter: &Meter) -> Result<Cow<'t, [u8]>, Error> {
    meter.scan(text.len())?;
    if std::str::from_utf8(text).is_ok() {
        return Ok(Cow::Borrowed(text));
    }
    meter.read(text.len())?;
    meter.check_memory(text.len() * 3)?;
    let mut read = Vec::with_capacity(text.len() * 3);
    for chunk in text.utf8_chunks() {
        read.extend_from_slice(chunk.valid().as_bytes());
        for _ in chunk.invalid() {
            read.extend_from_slice("\u{FFFD}".as_bytes());
        }
    }
    Ok(Cow::Owned(read))
}

/// A lazy DFA with a fixed-size cache. There is no fallback engine, so the cost is predictable: at worst, each input
/// byte builds a state in time proportional to the NFA's size.
struct Pattern {
    dfa: DFA,
    cache: Cache,
    /// The number of NFA states.
    states: usize,
}

/// An error from compiling a pattern.
enum PatternError {
    TooLarge,
    Invalid(String),
}

/// The search work (bytes times states) that counts as one step.
const SEARCH_COST_PER_STEP: usize = 1024;

/// The fixed cost per input byte, expressed in states.
const BASE_COST_PER_BYTE: usize = 64;

/// The number of steps between limit checks during a search.
const SLICE: usize = 4096;

impl Pattern {
    fn build(pattern: &str, size: usize) -> Result<Pattern, PatternError> {
        // Match on bytes; `characters` has already ensured valid UTF-8.
        let nfa = thompson::Compiler::new()
            .syntax(syntax::Config::new().utf8(false))
            .configure(
                thompson::Config::new()
                    .utf8(false)
                    .which_captures(WhichCaptures::None)
                    .nfa_size_limit(Some(size)),
            )
            .build(pattern)
            .map_err(|error| reason(&error))?;
        let states = nfa.states().len();
        let dfa = DFA::builder()
            .configure(dfa::Config::new().cache_capacity(size).skip_cache_capacity_check(true))
            .build_from_nfa(nfa)
            .map_err(|error| PatternError::Invalid(error.to_string()))?;
        let cache = dfa.create_cache();
        Ok(Pattern { dfa, cache, states })
    }

    fn is_match(&mut self, text: &[u8], meter: &Meter) -> Result<bool, Error> {
        let failed = |_| Error::runtime("the pattern needs more states than there is room for");
        let cost = BASE_COST_PER_BYTE + self.states;
        let Pattern { dfa, cache, .. } = self;
        let mut state = dfa
            .start_state_forward(cache, &Input::new(text))
            .map_err(|_| Error::runtime("the pattern has no start"))?;
        for slice in text.chunks((SLICE * SEARCH_COST_PER_STEP / cost).max(1)) {
            meter.steps(1 + slice.len() * cost / SEARCH_COST_PER_STEP)?;
            for byte in slice {
                state = dfa.next_state(cache, state, *byte).map_err(failed)?;
                if state.is_tagged() {
                    if state.is_match() {
                        return Ok(true);
                    }
                    if state.is_dead() {
                        return Ok(false);
                    }
                }
            }
        }
        // The DFA reports a match one byte after its end.
        Ok(dfa.next_eoi_state(cache, state).map_err(failed)?.is_match())
    }
}

/// Extracts the last line of the parser's message. Earlier lines quote the translated pattern, which the user did not
/// write.
fn reason(error: &thompson::BuildError) -> PatternError {
    if error.size_limit().is_some() {
        return PatternError::TooLarge;
    }
    let text = error.source().map_or_else(|| error.to_string(), ToString::to_string);
    let last = text.lines().last().unwrap_or_default();
    PatternError::Invalid(last.trim_start_matches("error: ").to_owned())
}
