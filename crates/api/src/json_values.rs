//! Limits the number of values in a JSON document, because a parsed value takes many times its encoded size.

use std::io::{self, Read};

/// The maximum number of values per document. A thousand variables use about a fifth of it.
const MAX_VALUES: usize = 50_000;

/// A streaming counter of JSON values.
#[derive(Default)]
pub(crate) struct ValueCounter {
    count: usize,
    in_string: bool,
    is_escaped: bool,
}

impl ValueCounter {
    /// Counts the values in `bytes` and returns whether the total is still within the limit.
    pub(crate) fn within_limit(&mut self, bytes: &[u8]) -> bool {
        for byte in bytes {
            match byte {
                _ if self.is_escaped => self.is_escaped = false,
                b'\\' if self.in_string => self.is_escaped = true,
                b'"' => self.in_string = !self.in_string,
                b',' | b'[' | b'{' if !self.in_string => self.count += 1,
                _ => {}
            }
        }
        self.count <= MAX_VALUES
    }
}

pub(crate) fn too_many() -> String {
    format!("it has more than {MAX_VALUES} values: send it in parts")
}

/// A reader that fails once the value limit is exceeded.
pub(crate) struct Counted<R> {
    pub(crate) inner: R,
    pub(crate) values: ValueCounter,
}

impl<R: Read> Read for Counted<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.inner.read(buffer)?;
        if self.values.within_limit(&buffer[..count]) {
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
        let are_few = |text: &str| ValueCounter::default().within_limit(text.as_bytes());
        let text = format!(r#"{{"a": "\"{}", "b": 1}}"#, ",[{".repeat(MAX_VALUES));
        assert!(are_few(&text));
        assert!(!are_few(&format!("[{}0]", "0,".repeat(MAX_VALUES))));
        // Chunk boundaries do not affect the count.
        let mut values = ValueCounter::default();
        assert!(text.as_bytes().iter().all(|byte| values.within_limit(&[*byte])));
    }
}
