//! Limits the number of values in a JSON document, because a parsed value takes many times its encoded size.

use std::io::{self, Read};

/// The maximum number of values per document. A thousand variables use about a fifth of it.
const MOST: usize = 50_000;

/// A streaming counter of JSON values.
#[derive(Default)]
pub(crate) struct Values {
    count: usize,
    in_text: bool,
    is_escaped: bool,
}

impl Values {
    /// Counts the values in `bytes` and returns whether the total is still within the limit.
    pub(crate) fn are_few(&mut self, bytes: &[u8]) -> bool {
        for byte in bytes {
            match byte {
                _ if self.is_escaped => self.is_escaped = false,
                b'\\' if self.in_text => self.is_escaped = true,
                b'"' => self.in_text = !self.in_text,
                b',' | b'[' | b'{' if !self.in_text => self.count += 1,
                _ => {}
            }
        }
        self.count <= MOST
    }
}

pub(crate) fn too_many() -> String {
    format!("it has more than {MOST} values: send it in parts")
}

/// A reader that fails once the value limit is exceeded.
pub(crate) struct Counted<R> {
    pub(crate) inner: R,
    pub(crate) values: Values,
}

impl<R: Read> Read for Counted<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.inner.read(buffer)?;
        if self.values.are_few(&buffer[..count]) {
            Ok(count)
        } else {
            Err(io::Error::new(io::ErrorKind::InvalidData, too_many()))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn string_counts_as_one_value() {
        let are_few = |text: &str| Values::default().are_few(text.as_bytes());
        let text = format!(r#"{{"a": "\"{}", "b": 1}}"#, ",[{".repeat(MOST));
        assert!(are_few(&text));
        assert!(!are_few(&format!("[{}0]", "0,".repeat(MOST))));
        // Chunk boundaries do not affect the count.
        let mut values = Values::default();
        assert!(text.as_bytes().iter().all(|byte| values.are_few(&[*byte])));
    }
}
