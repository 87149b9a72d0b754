//! One verb of a format string, such as `%-8.2[1]f`.

use unicode_segmentation::UnicodeSegmentation as _;

use crate::call::{Failure, Outcome, invalid};

const MAX_PRECISION: usize = 1000;

pub(super) struct Verb<'t> {
    flags: &'t str,
    pub(super) width: usize,
    pub(super) precision: Option<usize>,
    /// The value that `[n]` selects, counted from 1.
    pub(super) position: Option<usize>,
    pub(super) letter: char,
}

impl<'t> Verb<'t> {
    pub(super) const GENERAL: Self =
        Self { flags: "", width: 0, precision: None, position: None, letter: 'g' };

    /// Consumes the text after a `%`.
    pub(super) fn parse(rest: &mut &'t str) -> Outcome<Self> {
        let malformed = || invalid("the format has an incomplete verb (a percent sign is `%%`)");
        let flags = take_while(rest, |flag| "0#-+ ".contains(flag));
        let width = number(rest);
        let precision = skip(rest, '.').then(|| number(rest));
        let position = skip(rest, '[').then(|| number(rest));
        if position.is_some_and(|position| position == 0 || !skip(rest, ']')) {
            return Err(malformed());
        }
        let letter = rest.chars().next().filter(char::is_ascii_alphabetic).ok_or_else(malformed)?;
        skip(rest, letter);
        if precision > Some(MAX_PRECISION) {
            return Err(Failure::Unsupported(
                format!("a precision exceeds {MAX_PRECISION}"),
                "use a smaller one",
            ));
        }
        Ok(Self { flags, width, precision, position, letter })
    }

    pub(super) fn has(&self, flag: char) -> bool {
        self.flags.contains(flag)
    }

    pub(super) fn pad(&self, text: &str, filler: &str) -> String {
        let padding = filler.repeat(self.width - text.graphemes(true).take(self.width).count());
        if self.has('-') { format!("{text}{padding}") } else { padding + text }
    }
}

fn take_while<'t>(rest: &mut &'t str, accepts: impl Fn(char) -> bool) -> &'t str {
    let (taken, after) = rest.split_at(rest.len() - rest.trim_start_matches(accepts).len());
    *rest = after;
    taken
}

fn skip(rest: &mut &str, expected: char) -> bool {
    rest.strip_prefix(expected).map(|after| *rest = after).is_some()
}

fn number(rest: &mut &str) -> usize {
    match take_while(rest, |digit| digit.is_ascii_digit()) {
        "" => 0,
        digits => digits.parse().unwrap_or(usize::MAX),
    }
}
