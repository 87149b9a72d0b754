//! Keeps changes of secrets visible in a masked plan.
//!
//! Masking overwrites each byte of a secret with `*`, and a secret number with `null` or a shorter string. Two different
//! secrets of the same length would then look unchanged.

use std::collections::HashMap;
use std::io::{self, BufRead, BufReader, Read};

/// The start of the string that replaces a masked number.
pub(crate) const MASKED_NUMBER: &str = "(sensitive number ";

/// The mask of the shortest secret.
pub(crate) const STARS: &str = "****";

/// An invisible character between a value's own asterisk and a mask.
pub(crate) const BOUNDARY: char = '\u{2060}';

/// Splits a text at its first numbered mask, such as `******(1)`. Asterisks without a number are the plan's own.
pub(crate) fn split_mask(text: &str) -> Option<(&str, &str, &str)> {
    let mut from = 0;
    loop {
        let start = from + text[from..].find(STARS)?;
        let rest = text[start..].trim_start_matches('*');
        let number = rest.strip_prefix('(').unwrap_or_default();
        let after = number.trim_start_matches(|char: char| char.is_ascii_digit());
        if let Some(after) = after.strip_prefix(')').filter(|_| after.len() < number.len()) {
            let before = &text[..start];
            return Some((
                before.strip_suffix(BOUNDARY).unwrap_or(before),
                &text[start..text.len() - after.len()],
                after,
            ));
        }
        from = text.len() - rest.len();
    }
}

/// An address in the same form, whether or not its plan was read [for a diff](MaskedPlan::for_diff).
pub(crate) fn without_first_numbers(address: &str) -> String {
    address.replace("*(1)", "*").replace(BOUNDARY, "")
}

/// Reads a masked plan, in which the second distinct secret of a length is followed by `(2)`, and so on.
///
/// The original is only compared: none of its bytes is output.
#[derive(Debug)]
pub struct MaskedPlan<R> {
    original: BufReader<R>,
    masked: BufReader<R>,
    /// Distinct secrets in order of appearance, by length. Numbers are listed under length 0.
    seen: HashMap<usize, Vec<Vec<u8>>>,
    pending: io::Cursor<Vec<u8>>,
    is_for_diff: bool,
}

impl<R: Read> MaskedPlan<R> {
    /// Creates a reader over a plan and its masked copy, which must have the same length.
    pub fn new(original: R, masked: R) -> Self {
        let (original, masked) = (BufReader::new(original), BufReader::new(masked));
        Self { original, masked, seen: HashMap::new(), pending: io::Cursor::default(), is_for_diff: false }
    }

    /// Numbers the first secret of a length too, which tells masks from the plan's own asterisks.
    /// [`PlanDiff`](crate::PlanDiff) and [`Values`](crate::Values) need that.
    #[must_use]
    pub fn for_diff(self) -> Self {
        Self { is_for_diff: true, ..self }
    }

    /// Consumes bytes while `matches(original, masked)`, and returns those of the original.
    fn take_while(&mut self, matches: fn(u8, u8) -> bool) -> io::Result<Vec<u8>> {
        let mut taken = Vec::new();
        while let (Some(&original), Some(&masked)) =
            (self.original.fill_buf()?.first(), self.masked.fill_buf()?.first())
            && matches(original, masked)
        {
            taken.push(original);
            self.original.consume(1);
            self.masked.consume(1);
        }
        if taken.is_empty() {
            return Err(io::Error::new(
                io::ErrorKind::InvalidData,
                "the masked plan does not match the plan",
            ));
        }
        Ok(taken)
    }

    /// Returns the secret's 1-based index among the distinct secrets in its group.
    fn ordinal(&mut self, group: usize, secret: Vec<u8>) -> usize {
        let seen = self.seen.entry(group).or_default();
        let known = seen.iter().position(|other| *other == secret);
        1 + known.unwrap_or_else(|| {
            seen.push(secret);
            seen.len() - 1
        })
    }

    fn stars(&mut self) -> io::Result<String> {
        let original = self.take_while(|_, masked| masked == b'*')?;
        // The asterisks beside a secret are the value's own, such as the wildcard of a policy.
        let is_secret = |byte: &u8| *byte != b'*';
        let Some((first, last)) =
            original.iter().position(is_secret).zip(original.iter().rposition(is_secret))
        else {
            return Ok("*".repeat(original.len()));
        };
        let mut shown = "*".repeat(first);
        shown.extend((first > 0 && self.is_for_diff).then_some(BOUNDARY));
        let length = (last + 1 - first).max(STARS.len());
        shown += &"*".repeat(length);
        let ordinal = self.ordinal(length, original[first..=last].to_vec());
        if ordinal > 1 || self.is_for_diff {
            shown += &format!("({ordinal})");
        }
        Ok(shown + &"*".repeat(original.len() - last - 1))
    }

    fn number(&mut self) -> io::Result<String> {
        let secret =
            self.take_while(|original, masked| original != masked && b"nul \"*".contains(&masked))?;
        Ok(match self.is_for_diff {
            true => format!("\"{STARS}({})\"", self.ordinal(STARS.len(), secret)),
            false => format!("\"{MASKED_NUMBER}{})\"", self.ordinal(0, secret)),
        })
    }
}

impl<R: Read> Read for MaskedPlan<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let pending = self.pending.read(buffer)?;
        if pending > 0 || buffer.is_empty() {
            return Ok(pending);
        }
        let (original, masked) = (self.original.fill_buf()?, self.masked.fill_buf()?);
        let pairs = original.iter().zip(masked).take(buffer.len());
        let same = pairs.take_while(|(original, masked)| original == masked && **masked != b'*').count();
        if same > 0 || masked.is_empty() {
            buffer[..same].copy_from_slice(&masked[..same]);
            self.original.consume(same);
            self.masked.consume(same);
            return Ok(same);
        }
        let replacement = if masked.starts_with(b"*") { self.stars()? } else { self.number()? };
        self.pending = io::Cursor::new(replacement.into_bytes());
        self.pending.read(buffer)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(original: &str, masked: &str) -> io::Result<String> {
        io::read_to_string(MaskedPlan::new(original.as_bytes(), masked.as_bytes()))
    }

    #[test]
    fn different_secrets_stay_different() {
        let original = r#"["hunter1","a hunter2 b","hunter1","iam:*",123456,654321,123456,null]"#;
        let masked = r#"["*******","a ******* b","*******","iam:*",null  ,null  ,null  ,null]"#;
        let numbers = r#""(sensitive number 1)","(sensitive number 2)","(sensitive number 1)""#;
        let expected = format!(r#"["*******","a *******(2) b","*******","iam:*",{numbers},null]"#);
        assert_eq!(read(original, masked).unwrap(), expected);
    }

    #[test]
    fn diff_tells_masks_from_asterisks() {
        let (original, masked) = (r#"["hunter1 *****",123456]"#, r#"["******* *****",null  ]"#);
        let read = io::read_to_string(MaskedPlan::new(original.as_bytes(), masked.as_bytes()).for_diff());
        assert_eq!(read.unwrap(), r#"["*******(1) *****","****(1)"]"#);
        assert_eq!(split_mask("***** ****() ****(12)!"), Some(("***** ****() ", "****(12)", "!")));
    }

    #[test]
    fn wildcards_beside_a_secret_are_kept() {
        let read = MaskedPlan::new(&b"hunter1 *hunter1*"[..], &b"******* *********"[..]).for_diff();
        let read = io::read_to_string(read).unwrap();
        let (_, first, rest) = split_mask(&read).unwrap();
        assert_eq!(split_mask(rest), Some((" *", first, "*")));
    }

    #[test]
    fn mismatched_plans_are_rejected() {
        assert!(read("[1]", "[2]").is_err());
        assert!(read("[1]", "[1] ").is_err());
    }
}
